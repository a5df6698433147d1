using Xunit;

namespace Quorate.Fixtures;

/// <summary>The ways in which Redis data goes. In a command, # stands for a number and % for a value.</summary>
internal static class RedisRemovals
{
    private const string Set = "SET k# %";
    private const string Hash = "HSET h f# %";

    public static IEnumerable<Removal> All() =>
    [
        Of(Set, "UNLINK k#"),
        Of(Set, "GETDEL k#"),
        Of(Set, "DEL k1 k2 k3 k4 k5 k6 k7 k8"),
        Of(Set, "MULTI;DEL k#;EXPIRE k# 1;EXEC"),
        Of(Set, "FLUSHDB"),
        Of(Set, "FLUSHALL ASYNC"),
        Of(Set, "EXPIRE k# 30"),
        Of(Set, "GETEX k# EX 30"),
        Of(Set, "EVAL return(redis.call('del',KEYS[1])) 1 k#"),
        Of(Set, "EVAL return(redis.call('del',KEYS[1],KEYS[2])) 2 k# other"),
        Of(Hash, "HDEL h f#"),
        Of(Hash, "HGETEX h EX 30 FIELDS 1 f#"),
        Of(Hash, "HEXPIRE h 30 FIELDS 1 f#"),
        Of(Hash, "HPEXPIREAT h 1 FIELDS 1 f#"),
        Of("RPUSH l %", "LPOP l"),
        Of("RPUSH l %", "LTRIM l 1 -1"),
        Of("SADD s %", "SPOP s"),
        Of("ZADD z # %", "ZREMRANGEBYSCORE z # #"),
        Of("XADD x #-0 f %", "XDEL x #-0"),
        Of("XADD y #-0 f %", "XTRIM y MAXLEN 0"),
        Of("JSON.SET j# $ {\"a\":\"%\"}", "JSON.DEL j# $.a"),
        Of("SCRIPT LOAD return'%'", "SCRIPT FLUSH"),
        Of($"{Set} EX 60", "a TTL") with { RemoveAsync = null },
    ];

    private static Removal Of(string store, string remove) => new(remove, async client =>
    {
        for (int i = 0; i < Removal.Values; i++) { await RunAsync(client, remove, i, ""); }
    })
    {
        StoreAsync = (client, number, value) => RunAsync(client, store, number, value),
        After = TimeSpan.FromMinutes(1),
    };

    private static async Task RunAsync(KindConnection client, string commands, int number, string value)
    {
        string text = commands.Replace("#", $"{number + 1}", StringComparison.Ordinal)
            .Replace("%", value, StringComparison.Ordinal);
        await client.SendAsync([.. $"{text};PING".Split(';').SelectMany(one => RedisSample.Command(one.Split(' ')))]);
        while (await client.ReadLineAsync() is not "+PONG" and var line) { Assert.False(line is ['-', ..], line); }
    }
}
