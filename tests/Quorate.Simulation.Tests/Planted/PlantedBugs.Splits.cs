using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private const string ReplicaSplits = "src/Quorate.Replication/Replica.Splits.cs";

    private static ImmutableArray<PlantedBug> InSplits =>
    [
        new("a-new-group-begins-without-the-last-writes", 17, ReplicaSplits, "_engine.Flushed.Index >= split.At.Index && !IsBlank", "_engine.Flushed.Index > LogIndex.Zero && !IsBlank") { Scenario = "splits", From = 2 },
        new("a-group-goes-on-with-slots-it-gave-away", 0, "src/Quorate.StateMachines/Structures/Store/StateHead.cs",
            "new StateHead(this, Slots with { Last = SplitAt - 1 });", "new StateHead(this, Slots);") { Scenario = "splits" },
        new("a-new-group-has-the-clock-of-its-node", 0, "src/Quorate.Replication/ShardHalf.cs",
            "AppliedRecord.OfClock(split.Clock, split.Stamp)", "AppliedRecord.OfClock(split.Clock + (long)config.Node.Value, split.Stamp)") { Scenario = "splits", From = 2 },
        new("a-group-forgets-at-once-what-it-gave-away", 0, ReplicaSplits, "if (decided.IsOpen && wanted.Stage == SplitStage.Held)", "if (decided.IsOpen)") { Scenario = "splits" },
        new("a-group-forgets-what-it-gave-away-once-a-majority-has-it", 0, ReplicaSplits,
            "status.Followers.All(follower => !status.Membership.IsVoter(follower.Id) || follower.Match > LogIndex.Zero);",
            "2 * (1 + status.Followers.Count(follower => status.Membership.IsVoter(follower.Id) && follower.Match > LogIndex.Zero)) > status.Membership.Voters.Length;") { Scenario = "splits", From = 2 },
        new("a-new-leader-chooses-another-border", 0, ReplicaSplits,
            "(wanted.Child.Shard, wanted.Child.Slots.First);", "(wanted.Child.Shard, wanted.Child.Slots.First + (_raft.Term.Value > 1 ? 1 : 0));") { Scenario = "splits" },
        new("a-new-group-is-made-anew-where-it-has-left", 0,
        [
            new(ReplicaKeeper, "if (node.Map.ReplicaOn(node.Config.Node, shard) is { IsNone: false } self) { Want(shard, self); }",
                """
                if (node.Map.ReplicaOn(node.Config.Node, shard) is { IsNone: false } self) { Want(shard, self); }
                else if (Find(shard)?.SplitInto(shard)?.Voters.FirstOrDefault(voter => voter.Node == node.Config.Node).Replica is { IsNone: false } first) { Want(shard, first); }
                """),
            new(ReplicaKeeper, "if (Find(shard) is { } keyspace && IsWanted(shard, self))", "if (Find(shard) is { } keyspace && (IsWanted(shard, self) || SplitFor(shard, self) is not null))"),
        ]) { Scenario = "splits", From = 29 },

        // The new group has no records of what the old one has applied, so only what that has refused may be asked of it.
        new("a-command-that-the-old-group-has-done-is-asked-of-the-new-one", 0, "src/Quorate.FrontDoors/Redis/RedisSession.cs",
            "if (!TakeReply(result.Reply.Span, out int part)) { return false; }",
            """
            if (_batch.LastSlot is { } last && Keyspace.Node.Keyspaces.Find(shard)?.SlotsOf(shard).Last < last) { break; }
            if (!TakeReply(result.Reply.Span, out int part)) { return false; }
            """) { Scenario = "splits", From = 8 },
    ];
}
