using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InSplits =>
    [
        new("a-new-group-begins-without-the-last-writes", 17, "ReplicaSplits.HasFlushedRowsOf",
            "Engine.Flushed.Index >= split.Position.Index", "Engine.Flushed.Index > LogIndex.Zero") { Scenario = "splits" },
        new("a-group-goes-on-with-slots-it-gave-away", 0, "StateHead.Split",
            "new StateHead(this, Slots with { Last = SplitAt - 1 });", "new StateHead(this, Slots);") { Scenario = "splits" },
        new("a-new-group-has-the-clock-of-its-node", 0, "SplitChildState.Write",
            "AppliedRecord.EncodeEmpty(split.Clock, split.Stamp)", "AppliedRecord.EncodeEmpty(split.Clock + (long)config.Node.Value, split.Stamp)") { Scenario = "splits" },
        new("a-group-forgets-at-once-what-it-gave-away", 0, "ReplicaSplits.Advance",
            "if (requested.Stage >= SplitStage.Held)", "if (_lastDecision.RetainsChildRows)") { Scenario = "splits" },
        new("a-group-forgets-what-it-gave-away-once-a-majority-has-it", 0, "ReplicaPeers.AllVotersHaveState",
            "status.Followers.All(follower => !status.Membership.IsVoter(follower.Id) || follower.Match > LogIndex.Zero);",
            "2 * (1 + status.Followers.Count(follower => status.Membership.IsVoter(follower.Id) && follower.Match > LogIndex.Zero)) > status.Membership.Voters.Length;") { Scenario = "splits" },
        new("a-new-leader-chooses-another-border", 0, "ReplicaSplits.Advance",
            "(requested.Child.Shard, requested.Child.Slots.First);",
            "(requested.Child.Shard, requested.Child.Slots.First + (replica.Term.Value > 1 ? 1 : 0));")
        { Scenario = "splits" },
        new("a-new-group-is-made-anew-where-it-has-left", 0,
        [
            new("ReplicaReconciler.Compare", "if (node.Map.ReplicaToCreateOn(node.Config.Node, shard) is { IsNone: false } self)\n{\nScheduleCreation(shard, self);\n}",
                "if (node.Map.ReplicaToCreateOn(node.Config.Node, shard) is { IsNone: false } self) { ScheduleCreation(shard, self); }\nelse if (KeyspaceOf(shard)?.SplitThatCreated(shard)?.Voters.FirstOrDefault(voter => voter.Node == node.Config.Node).Replica is { IsNone: false } first) { ScheduleCreation(shard, first); }"),
            new("ReplicaReconciler.StartPendingJobs", "if (KeyspaceOf(shard) is { } keyspace && IsWanted(shard, self))", "if (KeyspaceOf(shard) is { } keyspace && (IsWanted(shard, self) || SplitFor(shard, self) is not null))"),
        ]) { Scenario = "splits" },

        // The new group has no records of what the old one has applied, so only what that has refused may be asked of it.
        new("a-command-that-the-old-group-has-done-is-asked-of-the-new-one", 0, "BatchRunner.RunAsync",
            "LogReply applied = Log.Take(answer.Reply.Span);",
            """
            if (_keyspace.Node.Keyspaces.Find(shard)?.SlotsOf(shard).Last < _batch.Commands.LastSlot)
            {
                result = RouteResult.WrongShard;
                break;
            }

            LogReply applied = Log.Take(answer.Reply.Span);
            """) { Scenario = "splits" },
        new("growth-gives-all-data-to-all-members", 0, "PlacementBook.Follow",
            "bool isPlaced = Table.Find(shard) is not null;",
            "if (after.Find(shard) is { TargetShardCount: > 0 } growing) { PlaceEverywhere(growing.Shard, store); }\nbool isPlaced = Table.Find(shard) is not null;") { Test = Growth("No_member_receives_all_data_of_a_converted_keyspace") },
        new("growth-leaves-the-first-shard-on-few-members", 0, "GrowthReconciler.NeedsAllMembers",
            "{ ReplicationFactor: > 0 }", "{ ReplicationFactor: > 7 }")
        { Test = Growth("No_member_receives_all_data_of_a_converted_keyspace") },
        new("growth-ignores-the-quota", 0, "GrowthRules.IsNearQuota",
            "keyspace.QuotaBytes > 0", "keyspace.QuotaBytes < 0")
        { Test = Growth("A_conversion_waits_below_the_quota_and_can_be_stopped") },
        new("growth-of-a-cache-never-ends", 0, "GrowthReconciler.NextStep",
            "return GrowthStep.Abandon;", "return null;") { Test = Growth("The_growth_of_a_cache_is_abandoned") },
        new("growth-is-not-repeated-after-a-takeover", 0, "ReplicaSplits.Advance", "ConvertRows();", "")
        { Test = Growth("A_takeover_keeps_all_keys_at_every_step_of_a_missed_conversion") },
        new("growth-lets-a-standby-member-take-a-trimmed-snapshot", 0, "StandbyGate.AdmitsSnapshot",
            " or { HasOneShard: true }", "")
        { Test = Growth("A_takeover_keeps_all_keys_at_every_step_of_a_missed_conversion") },
        new("spread-standby-ends-a-split-without-the-new-shard", 0, "StandbyGate.LacksDataOf",
            "_remote.IsRemote(child) && !IsSatisfied(child, new(LogIndex.Zero))", "false")
        { Test = Growth("No_standby_member_ends_a_split_before_the_holder_of_the_new_shard_has_data") },
        new("conversion-commits-a-transaction-id-twice", 0, "TransactionDriver.RunAttemptsAsync",
            "isConverted && outcome.Status == TransactionStatus.Displaced", "isConverted") { Test = ConvertedIds },
        new("conversion-refuses-a-claimed-transaction-id", 0, "TransactionDriver.TryClaim",
            "Id = ~id.Id", "Id = id.Id") { Test = ConvertedIds },
        new("conversion-lets-a-dump-miss-the-new-shards", 0, "GroupDump.Describe",
            "if (hasChanged)", "if (hasChanged && group != default)")
        {
            Test = new(
                CliTests,
                "Quorate.Cli.Tests.Kinds.KindSplitTests.An_unsharded_keyspace_grows_while_its_connections_write",
                "the first split must fall between a backup's list of shards and its pin"),
        },
    ];

    private static OtherTest ConvertedIds => new(
        CliTests,
        "Quorate.Cli.Tests.Transactions.TransactionIdTests.An_id_commits_once_although_its_keyspace_is_converted",
        "the first split must fall between two requests with one id");

    private static OtherTest Growth(string method) => new(
        "Quorate.Simulation.Tests", $"Quorate.Simulation.Tests.SplitTests.{method}",
        "it needs a simulated cluster in a state that few random runs reach");
}
