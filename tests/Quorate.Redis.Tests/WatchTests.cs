using Quorate.Core;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>EXEC aborts if, and only if, a watched key was touched. Commands are separated by semicolons.</summary>
public sealed class WatchTests
{
    private const int GenerationSize = 100_000;

    private readonly StructuresHarness _redis = new();

    [Theory]
    [InlineData("", "SET k 1; DEL k")]
    [InlineData("", "SET k 1 PX 5; wait")]
    [InlineData("", "RPUSH k a; LPOP k")]
    [InlineData("", "SET k 1; RENAME k other")]
    [InlineData("SET other 1", "RENAME other k; MOVE k 1")]
    [InlineData("", "SET k 1; FLUSHALL")]
    [InlineData("SELECT 1; SET other 1; SELECT 0", "SET k 1; FLUSHDB")]
    [InlineData("", "SET k 1; SWAPDB 0 1")]
    [InlineData("SELECT 1; SET k 1; SELECT 0", "SWAPDB 0 1; SWAPDB 0 1")]
    [InlineData("", "restart; SET k 1; restart; DEL k")]
    [InlineData("", "EVAL redis.call('set','k',1)redis.call('del','k') 0")]
    [InlineData("CONFIG SET maxmemory 5000 maxmemory-policy allkeys-lru", "SETRANGE k 9000 x; SET other 1")]
    [InlineData("SET k 1", "DEL k")]
    [InlineData("SET k 1", "SWAPDB 0 1; SWAPDB 0 1")]
    [InlineData("EVAL redis.call('set','k',1)redis.call('select',1)redis.call('set','k',2) 0", "SWAPDB 0 1")]
    public void Exec_aborts_if_the_key_was_touched(string before, string meanwhile)
    {
        Run(before);
        LogIndex watched = Watch("k");
        Run(meanwhile);
        Assert.Equal("*-1", _redis.TransactionIf("k", watched, "PING"));
        Watch("k"); // Another client's marker must not revive the first one's.
        Assert.Equal("*-1", _redis.TransactionIf("k", watched, "PING"));
    }

    [Theory]
    [InlineData("", "SET other 1; DEL other; DEL k; SET k 1 XX; wait")]
    [InlineData("", "SELECT 1; SET k 1; DEL k; SELECT 0")]
    [InlineData("SET other 1", "FLUSHALL")]
    [InlineData("SET other 1", "SWAPDB 0 1")]
    [InlineData("SET k 1 PX 5; pass", "wait")]
    [InlineData("", "WATCH k other; restart")]
    [InlineData("", "EVAL redis.call('set','k',1)redis.call('setbit','k',2^28,1)redis.call('get','k') 0")]
    [InlineData("SET k 1", "SWAPDB 1 2; SWAPDB 0 0; GET k")]
    public void Exec_runs_if_the_key_was_not_touched(string before, string meanwhile)
    {
        Run(before);
        LogIndex watched = Watch("k");
        Run(meanwhile);
        Assert.Equal("*1 +PONG", _redis.TransactionIf("k", watched, "PING"));
    }

    [Theory]
    [InlineData("HSET k f# v", "HSET k f7 w")]
    [InlineData("HSET k f# 1", "HINCRBY k f7 1")]
    [InlineData("HSET k f# v", "HEXPIRE k 100 FIELDS 1 f7")]
    [InlineData("RPUSH k e#", "LSET k 7 x")]
    [InlineData("RPUSH k e#", "LMOVE k k LEFT RIGHT")]
    [InlineData("ZADD k # m#", "ZADD k 1000 m7")]
    [InlineData("ZADD k # m#", "ZINCRBY k 1 m7")]
    [InlineData("XADD k 1-# f v", "XDEL k 1-7")]
    public void Exec_aborts_if_an_element_of_a_large_collection_was_changed(string add, string change)
    {
        for (int i = 0; i < 300; i++) { _redis.Do(add.Replace("#", $"{i}", StringComparison.Ordinal)); }
        LogIndex watched = Watch("k");
        Run(change);
        Assert.Equal("*-1", _redis.TransactionIf("k", watched, "PING"));
    }

    [Fact]
    public void Old_markers_are_dropped_unless_a_client_watches_their_key_again()
    {
        (LogIndex dropped, LogIndex renewed) = (Watch("dropped"), Watch("renewed"));
        SkipToEndOfGeneration(1);
        Watch("first");
        Assert.Equal("*1 +PONG", _redis.TransactionIf("dropped", dropped, "PING"));
        Assert.Equal(renewed, Watch("renewed"));

        SkipToEndOfGeneration(2);
        Watch("second");
        Assert.Equal("*-1", _redis.TransactionIf("dropped", dropped, "PING"));
        Assert.Equal("*2 +OK :1", _redis.TransactionIf("renewed", renewed, "SET renewed 1", "DEL renewed"));
        Assert.Equal("*-1", _redis.TransactionIf("renewed", renewed, "PING"));
    }

    [Fact]
    public void Entries_of_older_members_write_no_markers_and_keep_their_rule()
    {
        _redis.Level = FeatureLevel.Splits;
        LogIndex watched = Watch("k");
        Run("SET k 1; DEL k; SWAPDB 0 1");
        Assert.Equal("*1 +PONG", _redis.TransactionIf("k", watched, "PING"));
        Assert.DoesNotContain(_redis.Store.Records, static row => row.Key[0] == 3);
        _redis.Level = FeatureLevel.AtomicRedis;
        Assert.Equal("*-1", _redis.TransactionIf("k", watched, "PING"));
    }

    // Sets the counter of markers, as if other keys had been watched and created.
    private void SkipToEndOfGeneration(int generation)
    {
        var counters = new ByteWriter();
        counters.VarUInt((ulong)((generation * GenerationSize) - 1));
        counters.Raw(new byte[16]);
        _redis.Store.Put([3, (byte)'w'], counters.Written);
    }

    private LogIndex Watch(string key)
    {
        _redis.Do("WATCH", key);
        return _redis.ChangeOf(key);
    }

    private void Run(string commands)
    {
        foreach (string command in commands.Split("; ", StringSplitOptions.RemoveEmptyEntries))
        {
            if (command is "pass" or "wait") { _redis.Clock += 1_000; }
            else if (command == "restart") { _redis.Restart(); }
            else { Assert.DoesNotMatch("^-ERR (unknown|wrong|syntax|Error comp)", _redis.Do(command)); }

            if (command == "wait") { _redis.Tick(); }
        }
    }
}
