using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>The shards of one keyspace report their changes to its door at the same time.</summary>
public sealed class ParallelShardTests
{
    private const int Shards = 4;
    private const int Rounds = 200;
    private const string Push = "return(redis.call('rpush',KEYS[1],ARGV[1]))";

    private readonly ShardListeners _listeners = new();
    private readonly RedisKeyspace _keyspace;
    private readonly Keyspace _map;

    public ParallelShardTests()
    {
        var node = new SpreadNode(Shards, _listeners);
        _keyspace = new(node, _listeners, "cache", RedisKind.Machine.Id);
        _map = node.Keyspaces.Find("cache")!;
    }

    [Fact]
    public async Task NOLOOP_hides_no_change_that_another_shard_applies_during_the_clients_write()
    {
        RespClient client = await TrackAsync();
        IChangeListener own = _listeners.Of(_map.Groups[0].Shard);
        IChangeListener other = _listeners.Of(_map.Groups[1].Shard);

        own.Begins(client.Session.Tracking.Origin);
        other.Changed(0, "{other}"u8, EventKind.String, "set"u8);
        other.Begins(0);
        own.Changed(0, "{own}"u8, EventKind.String, "set"u8);
        own.Begins(0);
        own.Changed(0, "{last}"u8, EventKind.String, "set"u8);

        Assert.Equal(["{last}", "{other}"], (await ReadKeysAsync(client, count: 2)).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Clients_get_the_events_and_invalidations_of_shards_that_are_written_in_parallel()
    {
        var subscriber = new RespClient(_keyspace);
        Assert.Equal("+OK", await subscriber.Do("CONFIG SET notify-keyspace-events EA"));
        await subscriber.Do("PSUBSCRIBE __keyevent@0__:*");
        RespClient[] writers =
            [await TrackAsync(), .. Enumerable.Range(1, Shards - 1).Select(_ => new RespClient(_keyspace))];
        string[][] keys = [.. _map.Groups.Select(KeysOf)];
        List<string>[] invalidated = [.. writers.Select(static _ => new List<string>())];

        await Threaded.RunAsync(Shards, async shard =>
        {
            foreach ((int i, string key) in keys[shard].Index())
            {
                string output = await writers[shard].Do(i % 2 == 0 ? $"SET {key} value" : $"EVAL {Push} 1 {key} value");
                Assert.Contains(i % 2 == 0 ? "+OK" : ":1", output.Split(' '));
                invalidated[shard].AddRange(KeysIn(output));
            }
        });

        List<string> events = await ReadKeysAsync(subscriber, Shards * Rounds);
        foreach (string[] written in keys) { Assert.Equal(written, events.Where(written.Contains)); }
        string[] foreign = [.. keys.Skip(1).SelectMany(static written => written).Order(StringComparer.Ordinal)];
        invalidated[0].AddRange(await ReadKeysAsync(writers[0], foreign.Length - invalidated[0].Count));
        Assert.Equal(foreign, invalidated[0].Order(StringComparer.Ordinal));
    }

    private static IEnumerable<string> KeysIn(string output) =>
        output.Split(' ').Where(static word => word.StartsWith('{'));

    private static async Task<List<string>> ReadKeysAsync(RespClient client, int count)
    {
        var keys = new List<string>();
        await Eventually.TrueAsync(
            async () =>
            {
                keys.AddRange(KeysIn(await client.Do("PING")));
                return keys.Count >= count;
            },
            $"{count} keys");
        return keys;
    }

    private string[] KeysOf(KeyspaceGroup shard)
    {
        string tag = Enumerable.Range(0, 1000).Select(static i => $"{{{i}}}")
            .First(one => _map.ShardOf(KeySlot.Of(Encoding.ASCII.GetBytes(one))) == shard.Shard);
        return [.. Enumerable.Range(0, Rounds).Select(i => $"{tag}{i}")];
    }

    private async Task<RespClient> TrackAsync()
    {
        var client = new RespClient(_keyspace);
        await client.Do("HELLO 3");
        await client.Do("GET none"); // The door finds its keyspace.
        Assert.Equal("+OK", await client.Do("CLIENT TRACKING ON BCAST NOLOOP"));
        return client;
    }
}
