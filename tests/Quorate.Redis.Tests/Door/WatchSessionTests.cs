using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>WATCH as a client sees it.</summary>
public sealed class WatchSessionTests
{
    private readonly FakeNode _node = new(RedisKind.Machine);
    private readonly RespClient _client;
    private readonly RespClient _other;

    public WatchSessionTests()
    {
        var keyspace = new RedisKeyspace(_node, new ShardListeners(), "cache", RedisKind.Machine.Id);
        (_client, _other) = (new(keyspace), new(keyspace));
    }

    [Theory]
    [InlineData("lock", "*-1")]
    [InlineData("other", "*1 +OK")]
    public async Task Exec_aborts_only_if_the_absent_key_came_and_went(string touched, string reply)
    {
        Assert.Equal("+OK", await _client.Do("WATCH lock"));
        await _other.DoTogether($"SET {touched} 1", $"DEL {touched}");
        Assert.Equal($"+OK +QUEUED {reply}", await _client.DoTogether("MULTI", "SET a 1", "EXEC"));
    }

    [Fact]
    public async Task Only_the_first_watch_of_an_absent_key_goes_through_the_log()
    {
        await _other.Do("SET present 1");
        int before = _node.Proposals;
        await _client.DoTogether("WATCH present", "WATCH absent");
        await _other.Do("WATCH absent present");
        Assert.Equal(before + 1, _node.Proposals);
    }

    [Fact]
    public async Task Exec_returns_the_replies_of_the_connection_among_those_of_the_log() => Assert.Equal(
        "+OK +QUEUED +QUEUED +QUEUED *3 :1 +PONG :2",
        await _client.DoTogether("MULTI", "INCR n", "PING", "INCR n", "EXEC"));

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Exec_does_nothing_after_a_watch_that_was_refused()
    {
        _node.Outcome = RequestOutcome.TooBusy;
        Assert.StartsWith("-TRYAGAIN", await _client.Do("WATCH a"), StringComparison.Ordinal);
        _node.Outcome = RequestOutcome.Done;
        Assert.Equal("+OK +QUEUED *-1", await _client.DoTogether("MULTI", "SET a 1", "EXEC"));

        string many = string.Join(' ', Enumerable.Range(0, 10_001));
        Assert.Equal(
            "-ERR too many keys are watched: the limit is 10000 keys and 8388608 bytes",
            await _client.Do($"WATCH {many}"));
        Assert.Equal("+OK +QUEUED *-1", await _client.DoTogether("MULTI", "SET a 1", "EXEC"));
        Assert.Equal("+OK +QUEUED *1 +OK", await _client.DoTogether("MULTI", "SET a 1", "EXEC"));
        Assert.Equal("+OK", await _client.Do($"WATCH {string.Join(' ', Enumerable.Range(0, 10_000))}"));
    }
}
