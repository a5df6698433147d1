using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>RENAME and COPY of large keys. The keys b, c, d and a lie in the four shards, in this order.</summary>
public sealed class LargeCopyTests
{
    private const int PieceBytes = 4000;

    private static readonly string Padding = new('x', 200);

    private readonly SpreadNode _node = new(4);
    private readonly RedisKeyspace _keyspace;
    private readonly RespClient _client;

    public LargeCopyTests()
    {
        _keyspace = new(_node, new ShardListeners(), "cache", RedisKind.Machine.Id) { Staging = new(PieceBytes) };
        _client = new(_keyspace);
    }

    private FakeNode[] Shards => [_node[0], _node[1], _node[2], _node[3]];

    // K is the key, # a counter, and ~ a long text.
    [Theory]
    [InlineData("RPUSH K #~", "LTRIM K 99 -2", "LRANGE K 0 -1")]
    [InlineData("SETRANGE K #000 #~", "APPEND K x", "GET K")]
    [InlineData("SADD K #~", "SREM K 7~", "SORT K ALPHA|SMISMEMBER K 7~ 8~")]
    [InlineData("HSETEX K EX 9# FIELDS 1 # ~", "HDEL K 1", "HPTTL K FIELDS 3 1 2 500|HPERSIST K FIELDS 1 2|HLEN K")]
    [InlineData("ZADD K # #~", "ZADD K 50 new", "ZREMRANGEBYRANK K 9 500|ZRANK K 590~|ZRANGE K 0 -1 WITHSCORES")]
    [InlineData("BF.INSERT K CAPACITY 90000 ITEMS #", "BF.ADD K new", "BF.MEXISTS K 1 500 new none")]
    [InlineData(
        "XADD K # f ~", "XREADGROUP GROUP g c COUNT 3 STREAMS K >",
        "XGROUP CREATE K h 0|XPENDING K h - + 9|XPENDING K g - + 9|XINFO CONSUMERS K g|XRANGE K - +")]
    public async Task A_value_moves_in_pieces_with_the_changes_around_it(string fill, string change, string reads)
    {
        // The target is a shard of an earlier release, which has its own origin of time.
        _node[0].Level = FeatureLevel.AgreedTime - 1;
        await _client.Do("SET b old");
        _node[0].Level = FeatureLevel.Newest;
        foreach (string key in (string[])["a", "d"])
        {
            await FillAsync(fill, key);
            await _client.DoTogether($"XGROUP CREATE {key} g 0", $"EXPIRE {key} 5000", Line(change, key));
        }

        int largest = 0;
        foreach (FakeNode shard in Shards) { shard.BeforeProposal = one => largest = Math.Max(largest, one.Length); }
        await _client.DoTogether(
            "MULTI", Line(change, "a"), "RENAMENX a c", "EVAL return(redis.call('copy','c','b','replace')) 0",
            Line(change, "b"), "EXEC", Line(change, "d"), Line(change, "d"));
        Assert.InRange(largest, 1, 3 * PieceBytes);
        foreach (FakeNode shard in Shards) { shard.Pass(2 * _keyspace.Staging.LeaseMilliseconds); }
        foreach (string read in (string[])[.. reads.Split('|'), "PTTL K"])
        {
            string expected = await _client.Do(Line(read, "d"));
            Assert.False(expected.StartsWith('-'), expected);
            Assert.Equal(expected, await _client.Do(Line(read, "b")));
        }

        await AssertOnlyKeysAsync("b", "c", "d");
    }

    [Fact]
    public async Task A_list_above_the_limit_of_effects_is_renamed_with_the_default_sizes()
    {
        _keyspace.Staging = new();
        string job = new('j', 3_000_000);
        await _client.DoTogether([.. Enumerable.Repeat($"RPUSH a small {job}", 8)]);
        Assert.Equal("+OK :16", await _client.DoTogether("RENAME a b", "LLEN b"));
        await AssertOnlyKeysAsync("b");
    }

    [Theory]
    [InlineData("LSET a 0 new", "LINDEX b 0", "$3 new")]
    [InlineData("RPUSH b other", "LLEN b", ":600")]
    public async Task A_write_during_the_copy_is_not_lost(string write, string read, string expected)
    {
        await FillAsync("RPUSH K #~", "a");
        BeforePiece(5, () => Assert.True(new RespClient(_keyspace).Do(write).IsCompletedSuccessfully));
        Assert.Equal("+OK", await _client.Do("RENAME a b"));
        Assert.Equal(expected, await _client.Do(read));
        await AssertOnlyKeysAsync("b");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_copy_whose_lease_has_ended_begins_again(bool isAtCommit)
    {
        await FillAsync("RPUSH K #~", "a");
        int seen = 0;
        _node[0].BeforeProposal = command =>
        {
            if (isAtCommit ? !TransactionCommand.Is(command.Span) : ++seen < 5) { return; }
            _node[0].BeforeProposal = null;
            _node[0].Pass(2 * _keyspace.Staging.LeaseMilliseconds);
        };
        string elements = await _client.Do("LRANGE a 0 -1");
        Assert.Equal($"+OK {elements}", await _client.DoTogether("RENAME a b", "LRANGE b 0 -1"));
        await AssertOnlyKeysAsync("b");
    }

    [Fact]
    public async Task The_shard_deletes_a_copy_that_its_door_has_left_behind()
    {
        await FillAsync("SADD K #~", "a");
        BeforePiece(5, () => _node[0].Outcome = RequestOutcome.NoSpace);
        Assert.StartsWith("-OOM", await _client.Do("RENAME a b"), StringComparison.Ordinal);
        _node[0].Outcome = RequestOutcome.Done;
        Assert.Contains(_node[0].RowKeys, static row => row[0] == 0x02);
        _node[0].Pass(_keyspace.Staging.LeaseMilliseconds);
        await AssertOnlyKeysAsync("a");
    }

    [Fact]
    public async Task Late_duplicates_of_the_pieces_change_no_key()
    {
        await FillAsync("HSET K # ~", "a");
        var sent = new List<byte[]>();
        _node[0].BeforeProposal = command => sent.Add(command.ToArray());
        await _client.Do("RENAME a b");
        await _client.Do("HSET b 1 new");
        foreach (byte[] piece in sent.FindAll(static command => command[0] == StagedRows.Format))
        {
            await _node[0].ProposeAsync(FakeNode.Shard, piece, TestContext.Current.CancellationToken);
        }

        _node[0].Pass(2 * _keyspace.Staging.LeaseMilliseconds);
        Assert.Equal("$3 new", await _client.Do("HGET b 1"));
        await AssertOnlyKeysAsync("b");
    }

    [Fact]
    public async Task A_flush_of_the_target_database_in_the_same_transaction_spares_the_copy()
    {
        await FillAsync("HSET K # ~", "a");
        await _client.DoTogether("MULTI", "SELECT 1", "FLUSHDB", "SELECT 0", "COPY a b DB 1", "EXEC");
        Assert.Equal("+OK :200", await _client.DoTogether("SELECT 1", "HSTRLEN b 7"));
    }

    [Fact]
    public async Task A_cache_does_not_evict_a_key_for_its_own_copy()
    {
        await _client.Do("CONFIG SET maxmemory 800000 maxmemory-policy allkeys-random");
        await FillAsync("HSET K # ~", "a");
        const string Used = "EVAL return(redis.call('info','memory'):match('used_memory:(%d+)')) 1 a";
        string before = await _client.Do(Used);
        Assert.Equal("+OK", await _client.Do("RENAME a e")); // Both keys lie in the last shard.
        Assert.Equal(":600", await _client.Do("HLEN e"));
        Assert.Equal(before[..^2], (await _client.Do(Used))[..^2]);
    }

    [Fact]
    public async Task Members_of_the_last_release_get_no_pieces()
    {
        _node.Level = FeatureLevel.FifthRelease - 1;
        await FillAsync("RPUSH K #~", "a");
        BeforePiece(1, static () => Assert.Fail("The door has sent a piece."));
        Assert.Equal("+OK", await _client.Do("RENAME a b"));
    }

    private static string Line(string template, string key, int number = 0) => $"{template} "
        .Replace(" K ", $" {key} ", StringComparison.Ordinal).Replace("#", $"{number}", StringComparison.Ordinal)
        .Replace("~", Padding, StringComparison.Ordinal).TrimEnd();

    private Task<string> FillAsync(string template, string key) =>
        _client.DoTogether([.. Enumerable.Range(1, 600).Select(number => Line(template, key, number))]);

    private void BeforePiece(int number, Action act) => _node[0].BeforeProposal = command =>
    {
        if (command.Span[0] == StagedRows.Format && --number == 0) { act(); }
    };

    private async Task AssertOnlyKeysAsync(params string[] keys)
    {
        foreach (string key in keys) { Assert.Equal(":1", await _client.Do($"DEL {key}")); }
        foreach (FakeNode shard in Shards)
        {
            shard.Pass(1000);
            Assert.DoesNotContain(shard.RowKeys, static row => row[0] == 0x02);
        }
    }
}
