using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>
/// Connections outlive the first split of their keyspace. The key b stays, and a and d go to the new shard.
/// </summary>
public sealed class ConvertedSessionTests
{
    private const string Script = "return(1)";

    private static readonly KeyspaceGroup Child = new(new(3), SlotRange.Part(1, 2));

    private readonly Keyspace _whole =
        new("cache", new(2), RedisKind.Machine.Id, [], QuotaBytes: 0) { Splits = [new(new(2), Child, [])] };

    private readonly SpreadNode _node;
    private readonly RedisKeyspace _door;
    private readonly RespClient _client;

    public ConvertedSessionTests()
    {
        (var listeners, var budgets) = (new ShardListeners(), new RedisBudgets { ConvertedScriptBytes = 20 });
        _node = new(new(new(4), [_whole]), ShardOf(new(_whole.Shard, default)), ShardOf(Child));
        _node[1].Started = _node[0].Started;
        _door = new(_node, listeners, "cache", RedisKind.Machine.Id);
        _client = new(_door);

        FakeNode ShardOf(KeyspaceGroup group) =>
            new(RedisKind.WithListeners(_ => listeners.Of(group.Shard), budgets), group.Slots);
    }

    [Theory]
    [InlineData("MSET a 1 b 2", "DBSIZE", ":2")]
    [InlineData("MSET a 1 b 2", "MGET a b", "*2 $1 1 $1 2")]
    [InlineData("MSET a 1 b 2", "FLUSHDB;EXISTS a b", "+OK :0")]
    [InlineData("MSET a 1 b 2", "SCAN 0", "*2 $1 0 *2 $1 b $1 a")]
    [InlineData("SELECT 5;SET a 1", "INCR a;RENAME a b;INCR b", ":2 +OK :3")]
    [InlineData("MULTI;INCR a", "INCR b;EXEC", "+QUEUED *2 :1 :1")]
    [InlineData("MULTI;CLIENT GETNAME", "EXEC", "*1 $-1")]
    [InlineData("SET d 1;WATCH a b d;MULTI;INCR a", "EXEC", "*1 :1")]
    [InlineData("WATCH a", "SET a 1;DEL a;MULTI;INCR b;EXEC", "+OK :1 +OK +QUEUED *-1")]
    [InlineData("WATCH a;SET a 1;MULTI;INCR b", "EXEC", "*-1")]
    [InlineData("SET a 1;MOVE a 1;WATCH a", "SWAPDB 0 1;DEL a;MULTI;EXEC", "+OK :1 +OK *-1")]
    [InlineData("PING", "WATCH a b;MULTI;INCR a;EXEC", "+OK +OK +QUEUED *1 :1")]
    public async Task A_client_goes_on(string before, string after, string expected)
    {
        foreach (ConvertedSessionTests test in new[] { this, new() })
        {
            await test._client.DoTogether(before.Split(';'));
            test.Convert();
            if (test == this) { Publish(_whole.AfterSplit()); }
            Assert.Equal(expected, await test._client.DoTogether(after.Split(';')));
        }
    }

    [Fact]
    public async Task A_cluster_clients_pipeline_keeps_its_transaction()
    {
        var client = new RespClient(_door, isCluster: true);
        Convert();
        Assert.Equal(
            ":1 +OK +QUEUED *1 :1 :2", await client.DoTogether("INCR b", "MULTI", "INCR a", "EXEC", "INCR b"));
        Assert.Equal("-ERR Invalid or out of range slot", await client.Do("CLUSTER COUNTKEYSINSLOT -1"));
    }

    [Fact]
    public async Task The_split_may_overtake_the_markers_of_watch()
    {
        BeforeNextProposal(Convert);
        Assert.Equal("+OK +OK +QUEUED *1 :1", await _client.DoTogether("WATCH a b", "MULTI", "INCR a", "EXEC"));
    }

    [Fact]
    public async Task Blocked_clients_and_subscribers_hear_of_the_new_shard()
    {
        await _client.Do("CONFIG SET notify-keyspace-events Kt");
        var subscriber = new RespClient(_door);
        await subscriber.Do("SUBSCRIBE __keyspace@0__:d");
        Task<string> pop = new RespClient(_door).Do("BLPOP b a 0");
        Convert();
        await _client.DoTogether("RPUSH a x", "XADD d 1-1 f v");
        Assert.Equal("*2 $1 a $1 x", await pop);
        Assert.Equal("*3 $7 message $16 __keyspace@0__:d $4 xadd *2 $4 pong $0", await subscriber.Do("PING"));
        Assert.False(subscriber.IsCut);
        Assert.Equal(1UL, _door.OutboxOf(Child.Shard).Last); // So members without that shard get the event too.
    }

    [Fact]
    public async Task A_read_of_two_streams_begins_at_their_ends()
    {
        await _client.Do("XADD a 1-1 f v");
        Convert();
        Task<string> read = _client.Do("XREAD BLOCK 0 STREAMS a b $ $");
        await Eventually.TrueAsync(() => _client.Session.Blocking.IsWaiting);
        await new RespClient(_door).Do("XADD a 2-1 f v");
        Assert.Equal("*1 *2 $1 a *1 *2 $3 2-1 *2 $1 f $1 v", await read);
    }

    [Theory]
    [InlineData(Script, true)]
    [InlineData(Script + "--too-long-for-the-split", false)]
    public async Task The_new_shard_runs_earlier_scripts(string script, bool isCluster)
    {
        string call = $"EVALSHA {(await _client.Do($"SCRIPT LOAD {script}"))[4..]} 1 a";
        Convert();
        var client = new RespClient(_door, isCluster);
        Assert.Equal(":1", await client.Do(call));
        Assert.Equal("+OK +QUEUED *1 :1", await client.DoTogether("MULTI", call, "EXEC"));
        Assert.StartsWith("-NOSCRIPT", await client.Do($"EVALSHA {new string('0', 40)} 1 a"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_script_that_the_split_overtakes_is_known_in_both_shards()
    {
        Convert();
        await _client.Do($"EVAL {Script} 1 a");
        Assert.Equal(":1", await _client.Do($"EVALSHA {RedisPart.HashOfScript("return(1)"u8)} 1 b"));
    }

    [Fact]
    public async Task A_refused_batch_does_not_admit_a_client_without_the_password()
    {
        var other = new RedisKeyspace(_node, new(), "cache", RedisKind.Machine.Id);
        var newcomer = new RespClient(other);
        await _client.Do("CONFIG SET requirepass secret");
        Convert();
        Assert.StartsWith("-NOAUTH", await newcomer.Do("SET b 1"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_keyspace_becomes_a_cache_only_after_its_last_split()
    {
        Convert();
        Publish(_whole.AfterSplit() with { TargetShardCount = 4 });
        Assert.Equal($"-{MemoryLimit.GrowingError}", await _client.Do("CONFIG SET maxmemory 1mb"));
        Publish(_whole.AfterSplit());
        Assert.Equal("+OK", await _client.Do("CONFIG SET maxmemory 1mb"));
    }

    // The script removes an expired field, so it commits the key's record as it has read it.
    [Fact]
    public async Task A_readers_script_notices_that_its_collection_has_moved()
    {
        await _client.DoTogether(
            $"HSET a long {new string('x', 2000)} f 1 g 2", "HPEXPIRE a 10 FIELDS 1 f",
            "ACL SETUSER reader on nopass ~* +@read +eval_ro", "AUTH reader x");
        _node[0].Clock = _node[1].Clock = 100;
        const string Read = "EVAL_RO return(redis.call('hget',KEYS[1],'g')) 1 a";
        await new RespClient(_door).Do($"SCRIPT LOAD {Read.Split(' ')[1]}");
        BeforeNextProposal(MoveRows);
        Assert.Equal("$1 2", await _client.Do(Read));
        Assert.Null(_node[0].BeforeProposal);
        Assert.Equal("*1 $1 a", await _client.Do("EVAL_RO return(redis.call('keys','*')) 0"));
        Convert();
        Assert.Equal("$1 2", await _client.Do(Read));
    }

    private void Publish(Keyspace keyspace) => _node.Keyspaces = _node.Keyspaces.With(keyspace);

    private void BeforeNextProposal(Action action) => _node[0].BeforeProposal = _ =>
    {
        _node[0].BeforeProposal = null;
        action();
    };

    private CommittedCommand HostCommand() => new(
        new(1), HybridTime.FromUnixMilliseconds(_node.AgreedTime.ToUnixTimeMilliseconds()), default, _node[0].Clock);

    private void MoveRows() =>
        _node[0].ApplyAsHost((machine, store) => ((ISplitMachine)machine).ConvertRows(HostCommand(), store));

    // The map still has one shard afterwards.
    private void Convert()
    {
        int slot = Child.Slots.First;
        MoveRows();
        _node[0].ApplyAsHost((machine, store) => ((ISplitMachine)machine).PrepareSplit(slot, HostCommand(), store));
        _node[0].Pass(0);
        _node[0].ApplyAsHost((parent, from) =>
        {
            _node[1].ApplyAsHost((child, to) =>
            {
                var splitter = (ISplitMachine)parent;
                foreach ((byte[] row, byte[] value) in splitter.Split(slot, from)) { to.Put(row, value); }
                using ICursor rows = from.OpenCursor(splitter.SlotStartKey(slot).Span, StoreRows.Upper);
                for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next()) { to.Put(rows.Key, rows.Value); }
                child.Open(to);
            });
            parent.Open(from);
        });
    }
}
