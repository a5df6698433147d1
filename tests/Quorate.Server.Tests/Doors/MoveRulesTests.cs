using Quorate.Admin;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Doors;

/// <summary>Which copies an operator may move.</summary>
public sealed class MoveRulesTests
{
    private static readonly ShardId Shard = new(1);

    // Goal: a copy goes only from who has one to who can take it; the answer says what is in the way.
    [Fact]
    public void Who_cannot_give_or_take_a_copy_is_named()
    {
        (PlacementReport report, NodeId[] holders, NodeId[] others) = Settled(new(5, shards: 1, copies: 3));
        (NodeId from, NodeId to) = (holders[0], others[0]);
        Assert.Null(Objection(report, from, to));
        Assert.Null(
            Objection(With(report, from, static member => member with { UnreachableMilliseconds = 60_000 }), from, to));
        Expect($"n{others[1].Value} holds no replica", Objection(report, others[1], to));
        Expect("already", Objection(report, from, holders[1]));
        Expect("already", Objection(report, from, from));
        Expect("is not a member", Objection(report, from, new(99)));
        Expect("is not a member", Objection(report, from, NodeId.None));
        Expect("holds no replica", Objection(report, NodeId.None, to));
        Expect("is a learner", Receiver(static member => member with { IsVoter = false }));
        Expect("is being drained", Receiver(static member => member with { Mode = MemberMode.Leaving }));
        Expect("is in maintenance", Receiver(static member => member with { Mode = MemberMode.Maintenance }));
        Expect("is unreachable", Receiver(static member => member with { UnreachableMilliseconds = 60_000 }));
        Expect("is unreachable", Receiver(static member => member with { Load = null }));
        Expect(
            "more than 85% full",
            Receiver(static member => member with { Load = new(10_000_000, 2_000_000, 0, []) }));
        Assert.Null(Receiver(static member => member with { Load = new(10_000_000, 3_000_000, 0, []) }));

        string? Receiver(Func<NodeFacts, NodeFacts> change) => Objection(With(report, to, change), from, to);
    }

    // Goal: a group that has no choice, or is busy, or stands still, is not moved.
    [Fact]
    public void A_group_that_cannot_move_says_why()
    {
        (PlacementReport report, NodeId[] holders, NodeId[] others) = Settled(new(5, shards: 1, copies: 3));
        (NodeId from, NodeId to) = (holders[0], others[0]);
        ShardPlacements placed = report.Table.Find(Shard)!;
        Expect("shard 1 does not exist", Objection(report with { Table = PlacementTable.Empty }, from, to));
        Expect("are changing", Objection(report with { Table = report.Table.With(placed with { Members = placed.Members.RemoveAt(2) }) }, from, to));
        Expect("are changing", Objection(new PlannedCluster(5, shards: 1, copies: 3).Report(), from, to)); // Two are yet to give theirs up.
        PlacementReport withoutQuorum = holders.Skip(1).Aggregate(
            report, static (known, node) =>
                With(known, node, static member => member with { UnreachableMilliseconds = 60_000 }));
        Expect("no quorum", Objection(withoutQuorum, from, to));

        PlacementReport everywhere = new PlannedCluster(5, shards: 1, copies: 0).Report();
        Expect("quorate keyspace update default --replicas 3", Objection(everywhere, from, to));
        var spread = new Keyspace("big", Shard, Machine: 0, [], QuotaBytes: 0) { Groups = [new(Shard, SlotRange.Part(0, 2)), new(new(2), SlotRange.Part(1, 2))] };
        Expect("first shard of big", Objection(everywhere, from, to, spread));
        Expect("being split", Objection(report, from, to, spread with { Splits = [new(Shard, new(new(3), SlotRange.Part(1, 4)), [])] }));
        Expect("being split", Objection(report, from, to, spread with { Splits = [new(new(2), new(Shard, SlotRange.Part(3, 4)), [])] }));
        Assert.Null(Objection(report, from, to, spread with { Splits = [new(new(2), new(new(3), SlotRange.Part(3, 4)), [])] }));
    }

    // Goal: of all moves just those are refused for zones that the planner would answer with one of its own.
    [Fact]
    public void What_zones_would_take_back_is_refused()
    {
        string[] zones = ["a", "a", "b", "b", "c", "c"];
        (PlacementReport report, NodeId[] holders, NodeId[] others) = Settled(new(6, shards: 1, copies: 3, zones));
        foreach ((NodeId from, NodeId to) in holders.SelectMany(from => others.Select(to => (from, to))))
        {
            var cluster = new PlannedCluster(6, shards: 1, copies: 3, zones);
            cluster.Settle();
            cluster.Do(new([new(PlacementReason.Balance, Shard, LogIndex.Zero, to, from, 0)], [], IsOutage: false));
            bool isTakenBack = cluster.Plan().Steps.Any(static step => step.Reason == PlacementReason.Zones);
            Assert.Equal(zones[from.Value - 1] != zones[to.Value - 1], isTakenBack);
            Assert.Equal(isTakenBack, Objection(report, from, to) is not null);
        }
    }

    private static (PlacementReport Report, NodeId[] Holders, NodeId[] Others) Settled(PlannedCluster cluster)
    {
        cluster.Settle();
        PlacementReport report = cluster.Report();
        NodeId[] holders = PlanDraft.HostsOf(report.Table.Find(Shard)!);
        return (report, holders, [.. report.Nodes.Select(static member => member.Node).Except(holders)]);
    }

    private static PlacementReport With(PlacementReport report, NodeId node, Func<NodeFacts, NodeFacts> change) =>
        report with { Nodes = [.. report.Nodes.Select(member => member.Node == node ? change(member) : member)] };

    private static string? Objection(PlacementReport report, NodeId from, NodeId to, Keyspace? keyspace = null) =>
        MoveRules.Objection(report, keyspace, Shard, from, to, static node => $"n{node.Value}");

    private static void Expect(string words, string? objection) => Assert.Contains(words, objection, StringComparison.Ordinal);
}
