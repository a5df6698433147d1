using System.Globalization;
using System.Text;
using Quorate.Fixtures;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Server.Tests.Costs;

/// <summary>
/// A few keys in database 1. A unit has 20 keys, 20 deleted keys, a key and a hash field with a TTL in database 0,
/// 5 more elements in each large collection, a subscriber, a client that waits for another list, and an idle worker.
/// A string, a script and a library of functions grow with the number of units.
/// </summary>
internal sealed class RedisLoad(SimKindCluster cluster, KindSample kind) : CostLoad(cluster, kind)
{
    // A worker sends its polls in advance, so it waits again after each entry.
    private const int PollsPerWorker = 10;
    private const int UnitsPerReplacement = 33;

    private string _scriptHash = "";

    public override IEnumerable<CostRequest> Requests =>
    [
        Row("GET", "GET string"),
        Row("SET with a TTL", "SET expiring value EX 3600"),
        Row("SET, DEL", "SET short value", "DEL short"),
        Row("SCAN", "SCAN 0 COUNT 100"),
        Row("KEYS, DBSIZE", "KEYS s*", "DBSIZE"),
        Row("SET, FLUSHDB of another database", "SELECT 2", "SET short value", "FLUSHDB", "SELECT 1"),
        Row("HSET, HGET, HLEN of a large hash", "HSET hash own 1", "HGET hash own", "HLEN hash"),
        Row("RPUSH, LPOP of a long list", "RPUSH list value", "LPOP list"),
        Row("ZINCRBY, ZRANGE of a large set", "ZINCRBY sorted 1 own", "ZRANGE sorted 0 4"),
        Row("SADD, SPOP of a large set", "SADD set own", "SPOP set"),
        Row("XREVRANGE of a long stream", "XREVRANGE stream + - COUNT 1"),
        Row("XADD for one of many idle workers", "XADD jobs * job 1"),
        Row("PUBLISH", "PUBLISH own message"),
        Row("MULTI, INCR, EXEC", "MULTI", "INCR number", "EXEC"),
        Row("EXPIRE, STRLEN, PERSIST of a large string", "EXPIRE page 3600", "STRLEN page", "PERSIST page"),
        Row("RENAME of a large string", "RENAME page moved", "RENAME moved page"),
        new("EVALSHA of a long script", () => RunAsync($"EVALSHA {_scriptHash} 0")),
        Row("FCALL beside many functions", "FCALL f0 0"),
    ];

    public override async Task PrepareAsync()
    {
        await RunAsync("SELECT 1", "SET string value", "XGROUP CREATE jobs workers $ MKSTREAM");
        await Connect().SendAsync(Bytes("SUBSCRIBE own"));
    }

    public override async Task GrowAsync(int unit)
    {
        await RunAsync(
            "SELECT 0",
            $"MSET {Words(20, i => $"other-{unit}-{i} value gone-{unit}-{i} value")}",
            $"DEL {Words(20, i => $"gone-{unit}-{i}")}",
            $"SET expiring-{unit} value EX 3600",
            $"HSETEX fields-{unit} EX 3600 FIELDS 1 field value",
            "SELECT 1",
            $"HSET hash {Words(5, i => $"field-{unit}-{i} value")}",
            $"RPUSH list {Words(5, static _ => "value")}",
            $"ZADD sorted {Words(5, i => $"{unit} member-{unit}-{i}")}",
            $"SADD set {Words(5, i => $"member-{unit}-{i}")}");
        await RunAsync([.. Times(5, static _ => "XADD stream * field value")]);
        if (unit % UnitsPerReplacement == 0) { await ReplaceLargeValuesAsync(unit + 1); }
        await Connect().SendAsync(Bytes($"SUBSCRIBE channel-{unit}"));
        await Connect().SendAsync(Bytes("SELECT 1", $"BLPOP empty-{unit} 0"));
        string poll = $"XREADGROUP GROUP workers worker-{unit} COUNT 1 BLOCK 0 STREAMS jobs >";
        await Connect().SendAsync(Bytes(["SELECT 1", .. Enumerable.Repeat(poll, PollsPerWorker)]));
    }

    private static string Words(int count, Func<int, string> make) => string.Join(' ', Times(count, make));

    private static byte[] Bytes(params string[] commands) =>
        [.. commands.SelectMany(static command => RedisSample.Command(command.Split(' ')))];

    private CostRequest Row(string name, params string[] commands) => new(name, () => RunAsync(commands));

    private async Task ReplaceLargeValuesAsync(int units)
    {
        string script = "return 1 --" + new string('x', 1000 * units);
        string functions = Words(5 * units, static i => $"redis.register_function('f{i}', function() return 1 end)");
        _scriptHash = RedisPart.HashOfScript(Encoding.ASCII.GetBytes(script));
        await RunAsync($"SET page {new string('x', 20_000 + (2000 * units))}");
        await Client.SendAsync(RedisSample.Command(["SCRIPT", "LOAD", script]));
        await Client.SendAsync(RedisSample.Command(["FUNCTION", "LOAD", "REPLACE", $"#!lua name=all\n{functions}"]));
        await ReadAsync(2);
    }

    private async Task RunAsync(params string[] commands)
    {
        await Client.SendAsync(Bytes(commands));
        await ReadAsync(commands.Length);
    }

    private async Task ReadAsync(int replies)
    {
        for (; replies > 0; replies--)
        {
            string line = await Client.ReadLineAsync();
            Assert.False(line.StartsWith('-'), line);
            if (line is ['*', not '-', ..]) { replies += int.Parse(line[1..], CultureInfo.InvariantCulture); }
            if (line is ['$', not '-', ..]) { await Client.ReadLineAsync(); }
        }
    }
}
