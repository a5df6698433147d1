using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InPlacements =>
    [
        new("replica-is-created-because-a-message-asks", 0,
        [
            new("ReplicaReconciler.OnMessageForMissingReplica", "if (node.Map.ControlsPlacementOf(shard) || KeyspaceOf(shard) is not { } keyspace || keyspace.Voters.Any(voter => voter.Node == node.Config.Node)) { return; }",
                "if (KeyspaceOf(shard) is null) { return; }"),
            new("ReplicaReconciler.IsWanted", "!node.Map.ControlsPlacementOf(shard) || node.Map.ReplicaToCreateOn(node.Config.Node, shard) == self;", "!self.IsNone;"),
        ]) { Scenario = "placements" },
        new("old-replica-id-is-used-again", 0, "PlacementBook.With", "new(Fresh(store), node, part)", "new(new ReplicaId((1UL << 33) + node.Value), node, part)") { Scenario = "placements" },
        new("voter-is-removed-without-being-a-learner-first", 0, "GroupChange.Next",
            ".. demoted.Select(static id => (MembershipStep.AddLearner, id))", ".. demoted.Select(static id => (MembershipStep.Remove, id))") { Scenario = "placements" },
        new("files-go-before-the-map-is-flushed", 0, "ReplicaReconciler.IsMapFlushed",
            "entry.At <= (node.FindAny(entry.Keeper)?.Engine.Flushed.Index ?? LogIndex.Zero);", "entry.At >= LogIndex.Zero;") { Scenario = "placements" },
        new("a-copy-goes-before-the-next-one-votes", 0, "GroupChange.Next",
            "int surplus = current.Voters.Length + promoted.Length - (keepsSize ? current.Voters.Length : Math.Min(current.Voters.Length, voters.Length));", "int surplus = keepsSize ? promoted.Length : current.Voters.Length - 1;") { Scenario = "planner" },
        new("a-member-is-removed-that-a-shard-needs", 0, "RemovalRules.Needing",
            "return 2 * others.Count(heard.Contains) > others.Length;", "return others.Length >= 0;") { Scenario = "planner", Seeds = 200 },
        new("leaders-of-shards-on-all-members-stay", 0, "LeaderBalancer.MayMove",
            "shard.Shard != ShardId.First", "shard.Shard != ShardId.First && shard.ReplicationFactor > 0")
        { Scenario = "planner" },
        new("leaders-move-without-a-gain", 0, "LeaderBalancer.ImprovesBalance", "gain) > 0;", "gain) >= 0;")
        { Scenario = "planner" },
        new("leaders-ignore-regions", 0, "LeaderBalancer.PreferredLeaders", "voter.IsInRegion(region)", "true")
        { Scenario = "planner" },
        new("transfer-of-an-operator-is-undone", 0, "LeaderTransferQueue.Add",
            "raft.PinLeadership(target);", "raft.TransferLeadership(target);") { Scenario = "planner" },
        new("dead-members-do-not-count-in-their-zone", 0, "ZoneRules.Of",
            "node is { IsVoter: true, IsLost: false } && node.Mode", "node is { IsVoter: true, IsReachable: true } && node.Mode")
        {
            Test = new(EngineTests, "Quorate.Engine.Tests.Replication.PlacementPlanTests.The_dead_count_where_they_stand", "where copies should have stood shows only in the plan"),
        },
    ];
}
