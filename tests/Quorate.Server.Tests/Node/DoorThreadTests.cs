using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Node.Loop;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Node;

// Threads of a door that do the node's work while its own sleep.
public sealed class DoorThreadTests
{
    // Goal: whoever syncs, nothing is written twice, left out or acknowledged before it is durable.
    [Fact]
    public void What_lent_threads_and_others_have_written_survives_a_kill()
    {
        const int Each = 300;
        using var nodes = new Nodes(1);
        NodeRuntime node = nodes.Start(1);
        int owing = 0;
        void Write(int writer)
        {
            if (writer != 0) { DoorThread.AllowInlineWork(static () => { }); }

            // The others may be awake whenever a lent thread comes. Once they have nothing more to do, it finds them asleep.
            for (int i = 0; i < Each || (writer == 1 && i < 100 * Each && Volatile.Read(ref owing) == 0); i++)
            {
                Task<ProposeResult> writing = Begin(node, $"key{writer}-{i} {i}");
                if (DoorThread.HasClaimedWork) { Interlocked.Increment(ref owing); }
                DoorThread.RunClaimedWork();
                Assert.Equal(RequestOutcome.Done, Nodes.Result(writing).Outcome);
                if (i % 50 == 0) { RealTime.Pass(30); } // The log's thread falls asleep, and prepares the next segment.
            }
        }

        OnThreads(3, Write);
        Assert.True(owing > 0, "no lent thread had anything to do");
        nodes.Kill(1);
        nodes.Start(1);
        for (int writer = 0; writer < 3; writer++)
        {
            for (int i = 0; i < Each; i++) { Assert.Equal($"{i}", nodes.Get(1, $"key{writer}-{i}")); }
        }
    }

    [Fact]
    [ExpectsErrors("fatal")]
    public void A_sync_that_fails_on_a_lent_thread_ends_the_node_and_nothing_is_written_after_it()
    {
        using var nodes = new Nodes(1);
        FailingFiles? files = null;
        NodeRuntime node = nodes.Start(1, surroundings: new NodeEnvironment { Files = root => files = new FailingFiles(new RealFileSystem(root)) });
        nodes.Set(1, "a", "1");
        RealTime.Pass(100); // All threads sleep, so the next write is the lent thread's.
        OnThreads(1, _ =>
        {
            DoorThread.AllowInlineWork(static () => { });
            files!.FailSyncsWith = new DiskException(DiskFault.Failed, "sync", "wal", "planted");
            Task<ProposeResult> writing = Begin(node, "a 2");
            DoorThread.RunClaimedWork();
            Assert.Equal(RequestOutcome.Unknown, Nodes.Result(writing).Outcome);
            Assert.Equal(1, Nodes.Result(node.Fatal).ExitCode);
            files.FailSyncsWith = null;
            Task<ProposeResult> late = Begin(node, "a 3");
            DoorThread.RunClaimedWork();
            Assert.Equal(RequestOutcome.Stopping, Nodes.Result(late).Outcome);
        });
        Assert.Equal(1, files!.SyncsAfterFailure);
        nodes.Stop(1); // The log's thread has ended, too.
        Assert.Contains(nodes.Log.Lines, static line => line.Contains("node-stopped", StringComparison.Ordinal));
    }

    // Goal: code of a caller that may block never runs on a thread that the log needs.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [SuppressMessage("Reliability", "CA2012", Justification = "Which thread goes on is what is asked here.")]
    public void Only_a_caller_that_answers_briefly_goes_on_on_the_nodes_threads(bool isBrief)
    {
        using var nodes = new Nodes(1);
        NodeRuntime node = nodes.Start(1);
        nodes.Set(1, "a", "1");
        int pool = 0;
        int others = 0;
        OnThreads(1, _ =>
        {
            for (int i = 0; isBrief ? i < 30_000 && others == 0 : i < 300; i++)
            {
                using var done = new ManualResetEventSlim();
                DoorThread.Caller = isBrief ? new Caller(static _ => { }) : null;
                ConfiguredValueTaskAwaitable<ProposeResult>.ConfiguredValueTaskAwaiter writing =
                    node.ProposeAsync(Nodes.Shard, Encoding.UTF8.GetBytes($"a {i}")).ConfigureAwait(false).GetAwaiter();
                DoorThread.Caller = null;
                writing.UnsafeOnCompleted(() =>
                {
                    Interlocked.Increment(ref Thread.CurrentThread.IsThreadPoolThread ? ref pool : ref others);
                    done.Set();
                });
                Assert.True(done.Wait(Eventually.Deadline), "no answer");
                Assert.Equal(RequestOutcome.Done, writing.GetResult().Outcome);
            }
        });
        if (isBrief) { Assert.True(others > 0, "every answer took another thread"); }
        else { Assert.Equal((300, 0), (pool, others)); }
    }

    // Goal: the stages of pipelined writes overlap, so a door's thread does not run them all.
    [Fact]
    public void A_lent_thread_leaves_much_work_to_the_loop()
    {
        using var nodes = new Nodes(1);
        NodeRuntime node = nodes.Start(1);
        nodes.Set(1, "a", "1");
        OnThreads(1, _ =>
        {
            DoorThread.AllowInlineWork(static () => { });
            Eventually.True(() =>
            {
                Task<ProposeResult> first = Begin(node, $"a {new string('x', 80_000)}");
                bool wasOwing = DoorThread.HasClaimedWork;
                Task<ProposeResult> second = Begin(node, $"b {new string('x', 80_000)}");
                bool hasLeft = wasOwing && !DoorThread.HasClaimedWork;
                DoorThread.RunClaimedWork();
                Assert.All([first, second], static one => Assert.Equal(RequestOutcome.Done, Nodes.Result(one).Outcome));
                return hasLeft;
            });
        });
    }

    [Fact]
    public void A_lent_thread_writes_64_values_of_1_KiB_with_one_fsync()
    {
        using var nodes = new Nodes(1);
        NodeRuntime node = nodes.Start(1);
        nodes.Set(1, "a", "1");
        string value = new('x', 1024);
        OnThreads(1, _ =>
        {
            DoorThread.AllowInlineWork(static () => { });
            Eventually.True(() =>
            {
                long before = node.Counters().Syncs.Count;
                Task<ProposeResult>[] writes = [.. Enumerable.Range(0, 64).Select(i => Begin(node, $"k{i} {value}"))];
                bool haveWaited = DoorThread.HasClaimedWork && node.Counters().InboxRequests == writes.Length;
                DoorThread.RunClaimedWork();
                Assert.All(writes, static one => Assert.Equal(RequestOutcome.Done, Nodes.Result(one).Outcome));
                return haveWaited && node.Counters().Syncs.Count == before + 1;
            });
        });
    }

    // Goal: more loops cause no more fsyncs while one thread brings all requests.
    [Fact]
    public void A_lent_thread_writes_to_several_data_loops_with_one_fsync()
    {
        using var nodes = new Nodes(1);
        ShardId[] shards = [new(2), new(3), new(4)];
        ShardDescriptor first = nodes.Options(1).Node.Bootstrap[0];
        NodeRuntime node = nodes.Start(1, options => options with
        {
            Node = options.Node with
            {
                Loops = 1 + shards.Length,
                Bootstrap = [.. shards.Prepend(Nodes.Shard).Select(id => first with { Shard = id })],
            },
        });
        OnThreads(1, _ =>
        {
            DoorThread.AllowInlineWork(static () => { });
            Eventually.True(() =>
            {
                long before = node.Counters().Syncs.Count;
                Task<ProposeResult>[] writes = [.. shards.Select(id => Begin(node, "a 1", id))];
                bool haveWaited = node.Counters().InboxRequests == shards.Length;
                DoorThread.RunClaimedWork();
                Assert.False(DoorThread.HasClaimedWork);
                Assert.All(writes, static one => Assert.Equal(RequestOutcome.Done, Nodes.Result(one).Outcome));
                return haveWaited && node.Counters().Syncs.Count == before + 1;
            });
        });
    }

    // Goal: of reads that end together while the disk is asked, all tell what they will look up before the first goes on; while it is not asked, none.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Reads_that_will_wait_for_the_disk_begin_together(bool readsDisk)
    {
        const int Reads = 3;
        var groups = new List<IThreadPoolWorkItem>(); // Of the pool that is too busy to begin at once.
        var guard = new LoopContext { ReadGroups = new(groups.Add) };
        var events = new ConcurrentQueue<string>();
        using var done = new CountdownEvent(Reads);
        var pending = new List<PendingRead>();
        for (int i = 0; i < Reads; i++)
        {
            var read = new PendingRead(guard);
            DoorThread.Caller = new Caller(_ => events.Enqueue("foresees"));
            read.Begin(Nodes.Shard, default, CancellationToken.None);
            DoorThread.Caller = null;
            Follow(read, result =>
            {
                events.Enqueue(result.View is View ? "reads" : "has no view");
                done.Signal();
            });
            pending.Add(read);
        }

        foreach (PendingRead read in pending) { read.Complete(RequestOutcome.Done, new View { BenefitsFromPrefetch = readsDisk }); }
        groups.ForEach(static group => group.Execute());
        Assert.True(done.Wait(Eventually.Deadline), "no answer");
        string[] reads = [.. Enumerable.Repeat("reads", Reads)];
        Assert.Equal(readsDisk ? [.. Enumerable.Repeat("foresees", Reads), .. reads] : reads, events);
    }

    [SuppressMessage("Reliability", "CA2012", Justification = "Its awaiter is consumed once.")]
    private static void Follow(PendingRead read, Action<ReadResult> goOn)
    {
        ConfiguredValueTaskAwaitable<ReadResult>.ConfiguredValueTaskAwaiter reading = read.Task.ConfigureAwait(false).GetAwaiter();
        reading.UnsafeOnCompleted(() => goOn(reading.GetResult()));
    }

    private static Task<ProposeResult> Begin(NodeRuntime node, string command, ShardId? shard = null) =>
        node.ProposeAsync(shard ?? Nodes.Shard, Encoding.UTF8.GetBytes(command)).AsTask();

    // On threads of their own, since what a thread is lent for stays with it.
    private static void OnThreads(int count, Action<int> run)
    {
        Exception? failure = null;
        Thread[] threads = [.. Enumerable.Range(0, count).Select(i => new Thread(() =>
        {
            try { run(i); }
            catch (Exception e) { failure = e; }
        }))];
        Array.ForEach(threads, static thread => thread.Start());
        Array.ForEach(threads, static thread => thread.Join());
        if (failure is not null) { throw new InvalidOperationException("a thread failed", failure); }
    }

    private sealed class Caller(Action<IReadView> foresee) : IInlineCaller
    {
        public void PrefetchFor(IReadView view) => foresee(view);
    }

    // Shows nothing.
    private sealed class View : IReadView
    {
        public bool BenefitsFromPrefetch { get; init; }

        public LogIndex AppliedIndex => LogIndex.Zero;

        public IStoreReader Flushed => this;

        public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
        {
            value = default;
            return false;
        }

        public bool TryGetFirst(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
        {
            key = default;
            return TryGet(from, out value);
        }

        public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
