using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node.Files;
using Quorate.Node.Loop;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Node;

[ExpectsErrors("disk-nearly-full")]
public sealed class InboxTests
{
    private static readonly InboxItem Request = new(InboxKind.Proposal, "request");
    private static readonly InboxItem Other = new(InboxKind.Action);

    [Fact]
    public void Requests_beyond_the_count_are_refused_until_the_loop_has_taken_some_and_the_rest_never_is()
    {
        var inbox = new Inbox(maxRequests: 2, maxRequestBytes: 1_000_000);
        Assert.Null(inbox.PostRequest(Request, ShardId.First, 10, out _));
        Assert.Null(inbox.PostRequest(Request, ShardId.First, 10, out _));
        Assert.Equal(RequestOutcome.TooBusy, inbox.PostRequest(Request, ShardId.First, 10, out _));
        for (int i = 0; i < 1000; i++) { Assert.True(inbox.Post(Other)); }
        Assert.Equal(1002, inbox.Take(0).Length);
        Assert.Null(inbox.PostRequest(Request, ShardId.First, 10, out _));
        Assert.Equal(1, inbox.Take(0).Length);
        Assert.Equal(0, inbox.Take(0).Length);
    }

    [Fact]
    public void Requests_beyond_the_bytes_are_refused_but_a_large_one_alone_is_not()
    {
        var inbox = new Inbox(maxRequests: 100, maxRequestBytes: 2000);
        Assert.Null(inbox.PostRequest(Request, ShardId.First, 50_000, out _));
        Assert.Equal(RequestOutcome.TooBusy, inbox.PostRequest(Request, ShardId.First, 1, out _));
        Assert.Equal((1, 50_256L), inbox.Waiting);
        inbox.Take(0);
        Assert.Null(inbox.PostRequest(Request, ShardId.First, 1000, out _));
        Assert.Null(inbox.PostRequest(Request, ShardId.First, 100, out _));
        Assert.Equal(RequestOutcome.TooBusy, inbox.PostRequest(Request, ShardId.First, 1000, out _));
    }

    [Fact]
    public void A_closed_inbox_refuses_everything_and_still_gives_what_it_has()
    {
        var inbox = new Inbox(10, 10_000);
        Assert.True(inbox.Post(Other));
        inbox.Close();
        Assert.Equal(RequestOutcome.Stopping, inbox.PostRequest(Request, ShardId.First, 1, out _));
        Assert.False(inbox.Post(Other));
        Assert.Equal(1, inbox.Take(timeoutMilliseconds: 60_000).Length);
        Assert.Equal(0, inbox.Take(timeoutMilliseconds: 60_000).Length);
    }

    [Fact]
    public void What_many_threads_post_arrives_once_and_in_the_order_of_each()
    {
        var inbox = new Inbox(int.MaxValue, long.MaxValue);
        const int Each = 20_000;
        Thread[] threads = [.. Enumerable.Range(0, 3).Select(t => new Thread(() =>
        {
            for (int i = 0; i < Each; i++)
            {
                inbox.Post(new InboxItem(InboxKind.Action, Subject: i, FrameByteShare: t));
            }
        }))];
        Array.ForEach(threads, static thread => thread.Start());

        int[] next = new int[3];
        while (next.Sum() < 3 * Each)
        {
            foreach (ref readonly InboxItem item in inbox.Take(1000))
            {
                Assert.Equal(next[item.FrameByteShare]++, item.Subject);
            }
        }

        Array.ForEach(threads, static thread => thread.Join());
        Assert.Equal(0, inbox.Take(0).Length);
    }

    [Fact]
    public void The_space_watch_goes_back_only_with_a_quarter_more_than_the_reserve()
    {
        long free = 2000;
        var changes = new List<bool>();
        using var watch = new SpaceMonitor(1000, () => new DiskSpace(100_000, free), new RecordingLog(), changes.Add);
        void See(long bytes)
        {
            free = bytes;
            watch.Measure();
        }

        See(1000);
        See(999);
        See(1100);
        See(1249);
        See(500);
        Assert.Equal([true], changes);
        See(1250);
        See(1000);
        Assert.Equal([true, false], changes);
    }

    [Fact]
    public async Task A_growing_log_causes_a_look_at_the_disk()
    {
        using var watch = new SpaceMonitor(1000, static () => new(100_000, 999), new RecordingLog(), static _ => { });
        watch.RecordLogWrite(1024 * 1024);
        await Eventually.TrueAsync(() => watch.IsNearlyFull);
    }

    [Fact]
    public void On_a_small_disk_the_reserve_is_a_tenth_of_it()
    {
        using var watch = new SpaceMonitor(1_000_000, static () => new DiskSpace(5000, 501), new RecordingLog(), static _ => { });
        watch.Measure();
        Assert.False(watch.IsNearlyFull);
        Assert.Equal(501, watch.FreeBytes);
    }

    // Goal: whoever brings work to a sleeping loop does it in its place, alone, and leaves the loop asleep if nothing is left.
    [Fact]
    public void A_sleeping_loop_is_helped_by_one_at_a_time()
    {
        var inbox = new Inbox(100, 100_000);
        int taken = -1;
        Thread loop = SleepingLoop(inbox, count => taken = count);
        Assert.Null(inbox.PostRequest(Request, ShardId.First, 1, out bool helps));
        Assert.True(helps);
        Assert.Null(inbox.PostRequest(Request, ShardId.First, 1, out bool second));
        Assert.False(second);
        Assert.Equal(2, inbox.TakeInline().Length);
        inbox.EndInline(hasMore: false);
        Assert.Equal(-1, taken);

        Assert.Null(inbox.PostRequest(Request, ShardId.First, 1, out bool third));
        Assert.True(third);
        Assert.Null(inbox.PostRequest(Request, ShardId.First, 1, out _));
        inbox.EndInline(hasMore: false); // Without having taken what waits: that is the loop's now.
        Assert.True(loop.Join(TimeSpan.FromSeconds(30)));
        Assert.Equal(2, taken);
    }

    // Goal: the loop is not woken for the one thing that came during a turn in its place.
    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void A_helper_goes_on_with_what_little_came_meanwhile(int came, bool expected)
    {
        var inbox = new Inbox(100, 100_000);
        Thread loop = SleepingLoop(inbox, static _ => { });
        Assert.Null(inbox.PostRequest(Request, ShardId.First, 1, out bool helps));
        Assert.True(helps);
        inbox.TakeInline();
        for (int i = 0; i < came; i++) { inbox.Post(Other); }
        Assert.Equal(expected, inbox.ShouldContinueInline);
        inbox.EndInline(hasMore: true);
        Assert.True(loop.Join(TimeSpan.FromSeconds(30)));
    }

    // Goal: the reader of a connection does the loop's work only while that does not keep it from what has come already, or for long.
    [Theory]
    [InlineData(100, false, true)]
    [InlineData(100, true, false)]
    [InlineData(20_000, false, true)]
    [InlineData(100_000, false, false)]
    public void A_reader_helps_with_a_little_frame_if_nothing_more_has_come(int bytes, bool hasMore, bool expected)
    {
        var inbox = new Inbox(100, 100_000);
        Thread loop = SleepingLoop(inbox, static _ => { });
        Assert.Equal(expected, inbox.PostFrame(new InboxItem(InboxKind.Frame, Frame: new byte[bytes]), !hasMore));
        if (expected) { inbox.EndInline(hasMore: true); }
        Assert.True(loop.Join(TimeSpan.FromSeconds(30)));
    }

    [Theory]
    [InlineData(100, false, true)]
    [InlineData(20_000, false, false)]
    [InlineData(20_000, true, true)]
    [InlineData(100_000, true, false)]
    public void The_sync_thread_saves_the_loop_a_wake_up_if_it_has_time(int bytes, bool hasTime, bool expected)
    {
        var inbox = new Inbox(100, 100_000);
        Thread loop = SleepingLoop(inbox, static _ => { });
        var batch = new LogBatch(null!, loop: 0, isSystem: true);
        batch.Records.AddEntry(ShardId.First, new LogEntry(new(1), new(1), EntryKind.Command, new byte[bytes]));
        bool helps = inbox.PostPersisted([batch], loop: 0, mayInline: true, isDeferred: false, hasTime);
        if (helps) { inbox.EndInline(hasMore: true); }
        Assert.True(loop.Join(TimeSpan.FromSeconds(30)));
        Assert.Equal(expected, helps);
    }

    // Until the loop sleeps, nobody helps, and what is posted wakes it: so it is given back asleep, with nothing posted.
    private static Thread SleepingLoop(Inbox inbox, Action<int> took)
    {
        var loop = new Thread(() => took(inbox.Take(60_000).Length));
        loop.Start();
        Eventually.True(() => loop.ThreadState.HasFlag(ThreadState.WaitSleepJoin), "the loop to sleep");
        return loop;
    }
}
