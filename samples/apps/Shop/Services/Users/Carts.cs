using StackExchange.Redis;

namespace Shop.Users;

/// <summary>Stores each cart as a Redis hash of quantities, which expires a week after its last change.</summary>
internal sealed class Carts(IDatabase redis)
{
    // A hash has no order, but a repeated checkout must send the same request.
    public async Task<Line[]> GetAsync(string user) =>
    [
        .. (await redis.HashGetAllAsync(Key(user)))
            .Select(static entry => new Line(entry.Name!, (int)entry.Value))
            .OrderBy(static line => line.Product, StringComparer.Ordinal),
    ];

    public Task SetAsync(string user, Line line)
    {
        ITransaction transaction = redis.CreateTransaction();
        _ = line.Quantity == 0
            ? transaction.HashDeleteAsync(Key(user), line.Product)
            : transaction.HashSetAsync(Key(user), line.Product, line.Quantity);
        _ = transaction.KeyExpireAsync(Key(user), TimeSpan.FromDays(7));
        return transaction.ExecuteAsync();
    }

    public async Task ClearAsync(string user) => await redis.KeyDeleteAsync(Key(user));

    private static string Key(string user) => $"users:cart:{user}";
}
