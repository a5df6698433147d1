using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private const string ReplicaKeeper = "src/Quorate.Replication/ReplicaKeeper.cs";
    private const string GroupChange = "src/Quorate.Replication/GroupChange.cs";
    private const string PlacementBook = "src/Quorate.StateMachines/Cluster/PlacementBook.cs";

    private static ImmutableArray<PlantedBug> InPlacements =>
    [
        new("replica-is-created-because-a-message-asks", 0,
        [
            new(ReplicaKeeper, "if (node.Map.Places(shard) || Find(shard) is not { } keyspace || keyspace.Voters.Any(voter => voter.Node == node.Config.Node)) { return; }",
                "if (Find(shard) is null) { return; }"),
            new(ReplicaKeeper, "!node.Map.Places(shard) || node.Map.ReplicaOn(node.Config.Node, shard) == self;", "!self.IsNone;"),
        ]) { Scenario = "placements" },
        new("old-replica-id-is-used-again", 0, PlacementBook, "new(Fresh(store), node, part)", "new(new ReplicaId((1UL << 33) + node.Value), node, part)") { Scenario = "placements" },
        new("voter-is-removed-without-being-a-learner-first", 0, GroupChange,
            ".. demoted.Select(static id => (MembershipStep.AddLearner, id))", ".. demoted.Select(static id => (MembershipStep.Remove, id))") { Scenario = "placements" },
        new("files-go-before-the-map-is-flushed", 0, ReplicaKeeper,
            "entry.At <= (node.FindAny(entry.Keeper)?.Engine.Flushed.Index ?? LogIndex.Zero);", "entry.At >= LogIndex.Zero;") { Scenario = "placements", From = 3 },
        new("a-copy-goes-before-the-next-one-votes", 0, GroupChange,
            "int spare = now.Voters.Length + promoted.Length - (isHeld ? now.Voters.Length : Math.Min(now.Voters.Length, voters.Length));", "int spare = isHeld ? promoted.Length : now.Voters.Length - 1;") { Scenario = "planner", From = 2 },
        new("a-member-is-removed-that-a-shard-needs", 0, "src/Quorate.StateMachines/Cluster/RemovalRules.cs",
            "return 2 * others.Count(heard.Contains) > others.Length;", "return others.Length >= 0;") { Scenario = "planner", From = 9, Seeds = 200 },
        new("dead-members-do-not-count-in-their-zone", 0, "src/Quorate.Replication/Placement/ZoneRules.cs",
            "node is { IsVoter: true, IsLost: false } && node.Mode", "node is { IsVoter: true, IsHeard: true } && node.Mode")
        {
            Test = new(UnitTests, "Quorate.Tests.Replication.PlacementPlanTests.The_dead_count_where_they_stand", "where copies should have stood shows only in the plan"),
        },
    ];
}
