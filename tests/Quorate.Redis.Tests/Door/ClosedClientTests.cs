using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>The last commands of a closed client. The key "b" is in the first shard, and "a" in the last.</summary>
public sealed class ClosedClientTests
{
    private readonly SpreadNode _node = new(2);
    private readonly RedisKeyspace _door;
    private readonly RespClient _observer;

    public ClosedClientTests()
    {
        _door = new(_node, new(), "cache", RedisKind.Machine.Id);
        _observer = new(_door);
    }

    [Theory]
    [InlineData("RPOP a")]
    [InlineData("MULTI;LPOP a;EXEC")]
    [InlineData("MULTI;BLPOP a 0;EXEC")]
    [InlineData("LMOVE a b LEFT LEFT")]
    [InlineData("EVAL return(redis.call('RPOP',KEYS[1])) 1 a")]
    [InlineData("EVAL return(redis.call('LMOVE',KEYS[1],KEYS[2],'LEFT','LEFT')) 2 a b")]
    [InlineData("MULTI;LMOVE a b LEFT LEFT;EXEC")]
    public async Task A_command_that_does_not_block_runs_before_the_later_ones(string lines)
    {
        await _observer.Do("RPUSH a job");
        await SendAndCloseAsync([.. lines.Split(';'), "SET later 1"]);
        Assert.Equal(":0 :1", await _observer.DoTogether("LLEN a", "EXISTS later"));
    }

    [Theory]
    [InlineData("BRPOP a 0")]
    [InlineData("BLMOVE a b LEFT LEFT 0")]
    public async Task A_blocking_pop_takes_nothing_and_ends_the_session(string pop)
    {
        await SendAndCloseAsync("RPUSH a job", pop, "SET later 1");
        Assert.Equal(":1 :0", await _observer.DoTogether("LLEN a", "EXISTS later"));
    }

    [Fact]
    public async Task A_blocking_pop_takes_nothing_if_its_client_closes_behind_a_limit()
    {
        using var gone = new CancellationTokenSource();
        var worker = new RespClient(_door, gone: gone.Token);
        _node.Limit(requests: 1);
        _door.Throttle.Count(requests: 2);
        ValueTask pop = LimitedCommands.TakeAsync(
            worker.Session, RespClient.Words("BRPOP a 0"), mayWait: true, TestContext.Current.CancellationToken);
        await gone.CancelAsync();
        await _observer.Do("LPUSH a job");
        _node.Limit();
        _node.Clock.Pass(TimeSpan.FromSeconds(1));
        await pop;
        Assert.Contains(CommandBatch.LeftError, await worker.DoTogether());
        Assert.Equal(":1", await _observer.Do("LLEN a"));
    }

    [Fact]
    public async Task No_command_runs_after_one_that_the_cluster_has_refused()
    {
        _node[1].Outcome = RequestOutcome.NoLeader;
        await SendAndCloseAsync("SET a 1", "PING", "SET b 1");
        Assert.Equal(":0", await _observer.Do("EXISTS b"));
    }

    // The client closed long ago. Like a connection, this stops when the session ends.
    private async Task SendAndCloseAsync(params string[] lines)
    {
        RedisSession session = new RespClient(_door, gone: new(canceled: true)).Session;
        session.WasDelayed = true;
        foreach (string line in lines.TakeWhile(_ => !session.IsClosing))
        {
            await session.TakeAsync(RespClient.Words(line));
        }

        if (!session.IsClosing) { await session.FinishAsync(); }
    }
}
