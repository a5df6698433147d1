using Quorate.Core;
using Quorate.Doors.Common;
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
    [InlineData("AUTH app secret")]
    [InlineData("HELLO 3 AUTH app secret")]
    [InlineData("INFO memory")]
    [InlineData("CLIENT KILL USER app")]
    public async Task A_close_does_not_cancel_a_login_or_another_read_before_a_write(string first)
    {
        Assert.Equal("+OK", await _observer.Do("ACL SETUSER app on >secret ~* +@all"));
        _node[0].CancelsReads = true;
        await SendAndCloseAsync(first, "SET later 1");
        Assert.Equal(":1", await _observer.Do("EXISTS later"));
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
    public async Task A_pop_takes_an_element_that_the_replica_does_not_show_yet()
    {
        await _observer.Do("SET {a}other 1");
        PushBeforeNextRead();
        await SendAndCloseAsync("BRPOP a 0", "SET later 1");
        Assert.Equal(":0 :1", await _observer.DoTogether("LLEN a", "EXISTS later"));
    }

    [Theory]
    [InlineData("BRPOP a 0", ":1 :0")]
    [InlineData("BRPOP a 0;SET later 1", ":0 :1")]
    public async Task A_last_pop_does_not_take_a_job_that_came_during_an_election(string lines, string after)
    {
        await _observer.Do("SET {a}other 1");
        PushBeforeNextRead(delay: TimeSpan.FromSeconds(1));
        await SendAndCloseAsync(lines.Split(';'));
        Assert.Equal(after, await _observer.DoTogether("LLEN a", "EXISTS later"));
    }

    [Fact]
    public async Task A_pop_runs_although_the_input_window_has_delayed_it()
    {
        await _observer.Do("RPUSH a job");
        var window = new InputWindow(1024, new FakeTime());
        window.Open("", 4096, static () => { }).TryReceive(1000);
        InputWindow.Turn turn = window.Open("", 4096, static () => { });
        turn.TryReceive(1000);
        turn.NoteClientEnded();
        Assert.True(turn.IsAbandoned);
        var worker = new RespClient(_door, gone: new(canceled: true));
        worker.Session.Output.Client.Input = turn;
        Assert.Equal("*2 $1 a $3 job", await worker.Do("BRPOP a 0"));
    }

    [Theory]
    [InlineData("BRPOP a 0")]
    [InlineData("XREAD BLOCK 0 STREAMS {a}stream 0")]
    public async Task A_close_does_not_cancel_the_first_attempt_at_another_member(string command)
    {
        await _observer.DoTogether("RPUSH a job", "XADD {a}stream * name job");
        using var gone = new CancellationTokenSource();
        var node = new PartNode(_node, _door) { Away = { new(3) }, BeforeAsk = _ => gone.CancelAsync() };
        var worker = new RespClient(new(node, new(), "cache", RedisKind.Machine.Id), gone: gone.Token);
        Assert.EndsWith("$3 job", await worker.Do(command));
        Assert.True(gone.IsCancellationRequested);
    }

    [Fact]
    public async Task A_client_that_waits_at_another_member_is_listed_as_blocked_until_it_is_served()
    {
        var node = new PartNode(_node, _door) { Away = { new(3) } };
        var worker = new RespClient(new(node, new(), "cache", RedisKind.Machine.Id));
        var flags = new List<bool>();
        node.BeforeAsk = _ =>
        {
            flags.Add(IsBlocked());
            return flags.Count == 2 ? _observer.Do("RPUSH a job") : Task.CompletedTask;
        };
        Assert.EndsWith("$3 job", await worker.Do("BRPOP a 0"));
        Assert.Equal([false, true, false], [.. flags, IsBlocked()]);

        bool IsBlocked() => worker.Session.Describe().Contains("flags=b", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("BRPOP a 0", true)]
    [InlineData("BRPOP b a 0", false)]
    public async Task A_pop_behind_a_limit_is_not_given_up_on_a_guess(string pop, bool lags)
    {
        await _observer.Do(lags ? "SET {a}other 1" : "RPUSH a job");
        if (lags) { PushBeforeNextRead(); }
        var worker = new RespClient(_door, gone: new(canceled: true));
        _node.Limit(requests: 1);
        _door.Throttle.Count(requests: 2);
        ValueTask taken = LimitedCommands.TakeAsync(
            worker.Session, RespClient.Words(pop), mayWait: true, TestContext.Current.CancellationToken);
        _node.Limit();
        _node.Clock.Pass(TimeSpan.FromSeconds(1));
        await taken;
        Assert.Equal("*2 $1 a $3 job", await worker.DoTogether());
    }

    [Theory]
    [InlineData(false, CommandBatch.LeftError)]
    [InlineData(true, "early")]
    public async Task A_pop_that_closes_behind_a_limit_takes_only_what_was_there(bool hasElement, string reply)
    {
        // A view cannot answer for a shard that has never been written.
        await _observer.Do(hasElement ? "LPUSH a early" : "SET {a}other 1");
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

    // Acts as a replica that lags: only a linearizable read shows the element.
    private void PushBeforeNextRead(TimeSpan delay = default)
    {
        var pushed = new CommandBatch();
        pushed.Add(RespClient.Words("RPUSH a job"));
        var command = new ByteWriter();
        pushed.Write(command, database: 0, protocol: 2, isTransaction: false);
        _node[1].BeforeLinearizableRead = () =>
        {
            _node[1].BeforeLinearizableRead = null;
            _node.Clock.Pass(delay);
            _node[1].ProposeAsync(FakeNode.Shard, command.WrittenMemory).AsTask().GetAwaiter().GetResult();
        };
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
