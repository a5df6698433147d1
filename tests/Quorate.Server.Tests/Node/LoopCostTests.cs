using System.Diagnostics;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Node.Loop;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Node;

/// <summary>Counts the work of the loop. A slow or busy machine does not raise these counts.</summary>
public sealed class LoopCostTests
{
    private const int Shards = 80;

    [Fact]
    public void The_replies_of_a_turn_share_one_thread_and_one_send()
    {
        var events = new List<(string Name, int Thread)>();
        using var sent = new ManualResetEventSlim();
        var send = new Work(() =>
        {
            Note("send");
            sent.Set();
        });
        InlineReplies.BeginTurn();
        bool[] grouped =
        [
            InlineReplies.TryGroup(
                new Work(() => Note(InlineReplies.TryRunAfterReplies(send) ? "first" : "sent alone"))),
            InlineReplies.TryGroup(new Work(() => Note("second"))),
        ];
        InlineReplies.EndTurn();
        Assert.Equal([true, true], grouped);
        Assert.True(sent.Wait(Eventually.Deadline));
        Assert.Equal(["first", "second", "send"], events.Select(static one => one.Name));
        Assert.Single(events.DistinctBy(static one => one.Thread));

        void Note(string name) => events.Add((name, Environment.CurrentManagedThreadId));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    [InlineData(21, false)]
    public void A_helping_thread_sends_no_reply_to_a_write_ahead_of_the_others(int writes, bool repliesItself)
    {
        var replies = new List<(int Number, int Thread)>();
        using var done = new CountdownEvent(writes);
        var helper = new Thread(() =>
        {
            InlineReplies.BeginInline();
            InlineReplies.BeginTurn();
            foreach (int number in Enumerable.Range(0, writes))
            {
                var reply = new Work(() =>
                {
                    lock (replies) { replies.Add((number, Environment.CurrentManagedThreadId)); }
                    done.Signal();
                });
                if (!InlineReplies.TryKeep(reply, mayRead: false)) { InlineReplies.TryGroup(reply); }
            }

            InlineReplies.EndTurn();
            InlineReplies.EndInline();
            done.Wait(Eventually.Deadline); // No other thread can reuse its id meanwhile.
        });
        helper.Start();
        helper.Join();
        Assert.Equal(Enumerable.Range(0, writes), replies.Select(static one => one.Number));
        int thread = Assert.Single(replies.Select(static one => one.Thread).Distinct());
        Assert.Equal(repliesItself, thread == helper.ManagedThreadId);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Many_busy_shards_publish_their_status_less_often_than_once_a_tick()
    {
        using var nodes = new Nodes(1);
        NodeRuntime node = await StartAsync(nodes);
        var statuses = new HashSet<ShardStatus?>(ReferenceEqualityComparer.Instance);
        long began = Stopwatch.GetTimestamp();
        for (int round = 0; round < 100_000 && statuses.Count < 20; round++)
        {
            await WriteToAllAsync(node);
            statuses.Add(node.StatusOf(Nodes.Shard));
        }

        double ticks = Stopwatch.GetElapsedTime(began).TotalMilliseconds / nodes.Options(1).Node.TickMilliseconds;
        Assert.InRange(statuses.Count, 20, ticks / 4);
    }

    [Fact]
    public async Task A_tick_allocates_less_than_one_object_per_shard()
    {
        const int Ticks = 20;
        using var nodes = new Nodes(1, isSteady: true);
        NodeRuntime node = await StartAsync(nodes);
        long bytes = await node.CallAsync(static core =>
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            ShardLoop loop = core.SystemLoop;
            for (int i = 0; i < Ticks; i++) { loop.Tick(loop.UnixMilliseconds, loop.Milliseconds); }
            return GC.GetAllocatedBytesForCurrentThread() - before;
        });
        Assert.InRange(bytes / Ticks / Shards, 0, 23); // The smallest object has 24 bytes.
    }

    private static async Task<NodeRuntime> StartAsync(Nodes nodes)
    {
        NodeRuntime node = nodes.Start(1, static options => options with
        {
            Node = options.Node with
            {
                Bootstrap = [.. All().Select(shard => options.Node.Bootstrap[0] with { Shard = shard })],
            },
        });
        await WriteToAllAsync(node);
        return node;
    }

    private static IEnumerable<ShardId> All() => Enumerable.Range(1, Shards).Select(static i => new ShardId((ulong)i));

    private static async Task WriteToAllAsync(NodeRuntime node) => Assert.All(
        await Task.WhenAll(All().Select(shard => node.ProposeAsync(shard, "a 1"u8.ToArray()).AsTask())),
        static result => Assert.Equal(RequestOutcome.Done, result.Outcome));

    private sealed class Work(Action action) : IThreadPoolWorkItem
    {
        public void Execute() => action();
    }
}
