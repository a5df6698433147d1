using System.Text;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Node.Loop;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class ProposalBurstTests
{
    [Fact]
    public void The_writes_of_a_burst_share_one_fsync_although_the_loop_runs_meanwhile()
    {
        using var nodes = new Nodes(1);
        NodeRuntime node = nodes.Start(1);
        nodes.Set(1, "a", "first");
        long before = node.Counters().Syncs.Count;
        var writes = new List<Task<ProposeResult>>();
        InBurst(() =>
        {
            for (int i = 0; i < 20; i++)
            {
                writes.Add(Begin(node, $"a {i}", hasMore: i < 19));
                Assert.Equal("first", nodes.Get(1, "a")); // This takes a turn.
            }
        });
        Assert.All(writes, static one => Assert.Equal(RequestOutcome.Done, Nodes.Result(one).Outcome));
        Assert.InRange(node.Counters().Syncs.Count - before, 1, 2); // The member may write a record of its own.
        Assert.Equal("19", nodes.Get(1, "a"));
    }

    [Fact]
    public void No_write_is_held_if_it_is_alone_or_its_thread_waits_for_the_disk()
    {
        using var nodes = new Nodes(1);
        NodeRuntime node = nodes.Start(1);
        nodes.Set(1, "a", "1");
        InBurst(() =>
        {
            Assert.Equal(RequestOutcome.Done, Nodes.Result(Begin(node, "a 2", hasMore: false)).Outcome);
            Task<ProposeResult> held = Begin(node, "a 3", hasMore: true);
            DoorThread.BeforeBlocking();
            Assert.Equal(RequestOutcome.Done, Nodes.Result(held).Outcome);
        });
    }

    [Fact]
    public void Writes_beyond_the_limit_of_the_inbox_are_refused()
    {
        using var nodes = new Nodes(1);
        NodeRuntime node = nodes.Start(1, static options => options with { MaxInboxRequests = 2 });
        nodes.Set(1, "a", "1");
        var writes = new List<Task<ProposeResult>>();
        InBurst(() => writes.AddRange(Enumerable.Range(0, 3).Select(i => Begin(node, $"a {i}", hasMore: true))));
        RequestOutcome[] expected = [RequestOutcome.Done, RequestOutcome.Done, RequestOutcome.TooBusy];
        Assert.Equal(expected, writes.Select(static one => Nodes.Result(one).Outcome));
    }

    [Fact]
    public void A_held_write_is_refused_if_the_node_stops_first()
    {
        using var nodes = new Nodes(1);
        NodeRuntime node = nodes.Start(1);
        nodes.Set(1, "a", "1");
        var writes = new List<Task<ProposeResult>>();
        InBurst(() =>
        {
            writes.Add(Begin(node, "a 2", hasMore: true));
            var stopping = new Thread(() => nodes.Stop(1));
            stopping.Start();
            stopping.Join();
        });
        Assert.Equal(RequestOutcome.Stopping, Nodes.Result(writes[0]).Outcome);
    }

    private static void InBurst(Action propose)
    {
        ProposalBatcher.Begin();
        try { propose(); }
        finally { ProposalBatcher.End(); }
    }

    private static Task<ProposeResult> Begin(NodeRuntime node, string command, bool hasMore)
    {
        DoorThread.HasMoreRequests = hasMore;
        try { return node.ProposeAsync(Nodes.Shard, Encoding.UTF8.GetBytes(command)).AsTask(); }
        finally { DoorThread.HasMoreRequests = false; }
    }
}
