using Quorate.Core;
using Quorate.Node.Loop;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class InboxPauseTests
{
    private static readonly InboxItem Item = new(InboxKind.Action);

    private readonly Inbox _inbox;
    private int _notices;
    private volatile int _taken = -1;

    public InboxPauseTests() => _inbox = new(100, 100_000) { OnPaused = () => Interlocked.Increment(ref _notices) };

    [Fact]
    public void A_sleeping_loop_pauses_at_once_and_nobody_runs_it_until_it_resumes()
    {
        Thread loop = WaitingLoop();
        Assert.True(_inbox.TryPause());
        Assert.Null(_inbox.PostRequest(Item, ShardId.First, 1, out bool helps));
        Assert.False(helps);
        Assert.False(_inbox.ShouldContinueInline);
        AssertResumes(loop, items: 1, notices: 0);
    }

    [Fact]
    public void A_running_loop_pauses_at_the_end_of_its_turn_and_reports_that_once()
    {
        _inbox.MarkRunning();
        Assert.False(_inbox.TryPause());
        Assert.False(_inbox.TryPause());
        Assert.Equal(0, _notices);
        _inbox.Post(Item);
        Thread loop = WaitingLoop();
        Eventually.True(() => Volatile.Read(ref _notices) > 0, "the loop to pause");
        AssertResumes(loop, items: 1, notices: 1);
    }

    [Fact]
    public void A_pause_waits_for_a_thread_that_helps()
    {
        Thread loop = WaitingLoop();
        Assert.Null(_inbox.PostRequest(Item, ShardId.First, 1, out bool helps));
        Assert.True(helps);
        Assert.False(_inbox.TryPause());
        _inbox.EndInline(hasMore: true);
        AssertResumes(loop, items: 1, notices: 1);
    }

    [Fact]
    public void Resuming_gives_a_turn_to_a_loop_with_an_empty_inbox()
    {
        Thread loop = WaitingLoop();
        AssertResumes(loop, items: 0, notices: 0);
    }

    [Fact]
    public void An_abandoned_pause_is_not_reported()
    {
        _inbox.MarkRunning();
        Assert.False(_inbox.TryPause());
        _inbox.Resume();
        Assert.Equal(0, _inbox.Take(0).Length);
        Assert.Equal(0, _notices);
    }

    [Fact]
    public void A_loop_gets_a_turn_between_two_pauses()
    {
        Assert.True(_inbox.TryPause());
        _inbox.Post(Item);
        _inbox.Resume();
        Assert.False(_inbox.TryPause());
        Assert.Equal(1, _inbox.Take(0).Length);
    }

    private Thread WaitingLoop()
    {
        var loop = new Thread(() => _taken = _inbox.Take(600_000).Length) { IsBackground = true };
        loop.Start();
        Eventually.True(() => loop.ThreadState.HasFlag(ThreadState.WaitSleepJoin), "the loop to wait");
        return loop;
    }

    private void AssertResumes(Thread loop, int items, int notices)
    {
        Assert.True(_inbox.TryPause());
        Assert.Equal(-1, _taken);
        _inbox.Resume();
        Assert.True(loop.Join(TimeSpan.FromSeconds(60)));
        Assert.Equal((items, notices), (_taken, _notices));
    }
}
