using Shop.Common;
using StackExchange.Redis;

namespace Shop.Users;

/// <summary>Turns order events into notifications, which are a Redis sorted set for each user.</summary>
internal sealed class Notifications(IDatabase redis, IConfiguration configuration, ILogger<Notifications> log)
    : EventConsumer<OrderEnded>(configuration, OrderEnded.Topic, "users", log)
{
    private const int PageSize = 8;

    /// <summary>Returns the latest notifications, newest first.</summary>
    public async Task<OrderEnded[]> GetAsync(string user)
    {
        RedisValue[] latest = await redis.SortedSetRangeByRankAsync(Key(user), 0, PageSize - 1, Order.Descending);
        return [.. latest.Select(static value => Json.Read<OrderEnded>(value.ToString()))];
    }

    // A duplicate event is the same member of the set, so it changes nothing.
    protected override Task HandleAsync(OrderEnded value) => redis.SortedSetAddAsync(
        Key(value.User), Json.Write(value), DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), SortedSetWhen.NotExists);

    private static string Key(string user) => $"users:notifications:{user}";
}
