using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.Redis;

/// <summary>The standalone ports of three real members are one Redis.</summary>
public sealed class OneRedisTests
{
    [Fact]
    [Trait("Category", "Long")]
    public async Task Clients_of_three_members_see_one_server()
    {
        using var redis = new RedisCluster(3);
        using RedisClient first = redis.Connect(0);
        using RedisClient second = redis.Connect(1);
        using RedisClient third = redis.Connect(2);
        using RedisClient admin = redis.Connect(0);
        RedisClient[] subscribers = [first, second, third];
        long[] ids =
            [.. subscribers.Select(static one => long.Parse(one.Do("CLIENT ID"), CultureInfo.InvariantCulture))];
        Assert.Distinct(ids);
        Assert.All(ids, static id => Assert.InRange(id, 1, (1L << 53) - 1));
        Assert.All(subscribers, static one => Assert.Equal("[subscribe news 1]", one.Do("SUBSCRIBE news")));
        await Eventually.HoldsAsync(() => Assert.Equal("[news 3]", admin.Do("PUBSUB NUMSUB news")));
        await Eventually.HoldsAsync(() => Assert.Contains($"id={ids[2]} ", admin.Do("CLIENT LIST TYPE pubsub")));

        // The subscriber of a dead member stops counting, and the remaining members still reach each other's clients.
        redis.Cluster.Servers[2].Kill();
        await Eventually.HoldsAsync(() => Assert.Equal("[news 2]", admin.Do("PUBSUB NUMSUB news")));
        admin.Do($"CLIENT KILL ID {ids[1]}");
        Assert.ThrowsAny<IOException>(second.Read);
        await Eventually.HoldsAsync(() => Assert.Equal("[news 1]", admin.Do("PUBSUB NUMSUB news")));
    }
}
