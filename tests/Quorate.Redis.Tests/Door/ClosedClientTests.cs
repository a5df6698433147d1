using Quorate.Core;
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
    [InlineData("BRPOP a 0")]
    [InlineData("SET {a}first 1;BRPOP a 0")]
    [InlineData("BLMOVE a b LEFT LEFT 0")]
    public async Task A_command_that_does_not_wait_runs_before_the_later_ones(string lines)
    {
        await _observer.Do("RPUSH a job");
        await SendAndCloseAsync([.. lines.Split(';'), "SET later 1"]);
        Assert.Equal(":0 :1", await _observer.DoTogether("LLEN a", "EXISTS later"));
    }

    [Theory]
    [InlineData("BRPOP a 0")]
    [InlineData("BLMOVE a b LEFT LEFT 0")]
    public async Task A_pop_that_has_to_wait_ends_the_session(string pop)
    {
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => SendAndCloseAsync("SET {a}first 1", pop, "SET {a}later 1"));
        Assert.Equal(":1 :0", await _observer.DoTogether("EXISTS {a}first", "EXISTS {a}later"));
    }

    [Fact]
    public async Task A_pop_takes_nothing_that_arrives_while_the_cluster_delays_its_first_attempt()
    {
        await _observer.Do("SET {a}other 1");
        var pushed = new CommandBatch();
        pushed.Add(RespClient.Words("RPUSH a job"));
        var command = new ByteWriter();
        pushed.Write(command, database: 0, protocol: 2, isTransaction: false);
        _node[1].BeforeLinearizableRead =
            () => _node[1].ProposeAsync(FakeNode.Shard, command.WrittenMemory).AsTask().GetAwaiter().GetResult();
        await SendAndCloseAsync("BRPOP a 0", "SET later 1");
        _node[1].BeforeLinearizableRead = null;
        Assert.Equal(":1 :0", await _observer.DoTogether("LLEN a", "EXISTS later"));
    }

    [Theory]
    [InlineData(false, CommandBatch.LeftError)]
    [InlineData(true, "early")]
    public async Task A_pop_that_closes_behind_a_limit_takes_only_what_was_there(bool hasElement, string reply)
    {
        if (hasElement) { await _observer.Do("LPUSH a early"); }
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
        Assert.Contains(reply, await worker.DoTogether());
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
        session.ReceivedAt = _door.Scheduler.CoarseMilliseconds - 10_000;
        for (int i = 0; i < lines.Length && !session.IsClosing; i++)
        {
            session.HasMoreInput = i < lines.Length - 1;
            await session.TakeAsync(RespClient.Words(lines[i]));
        }

        if (!session.IsClosing) { await session.FinishAsync(); }
    }
}
