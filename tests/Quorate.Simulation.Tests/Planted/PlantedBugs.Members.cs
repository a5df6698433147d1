using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InRecovery =>
    [
        new("given-up-members-begin-a-second-history", 0, "MemberRecovery.NotifyIfLost",
            "node.Peers.SendDeclaredLost(peer, [.. LostMembers]);", "") { Scenario = "quorum-loss" },
        new("recovery-drops-the-end-of-the-log", 0, "RaftCore.ForceMembership",
            "Reset(term);", "Truncate(_commit); Reset(term);") { Scenario = "quorum-loss" },
        new("recovery-keeps-the-worst-replica", 0, "SurvivingShard.SurvivingShard",
            "MostUpToDate = _withLog.FirstOrDefault();", "_withLog = [.. _withLog.TakeLast(1)]; MostUpToDate = _withLog.FirstOrDefault();")
        {
            Scenario = "quorum-loss",
        },
        new("verdict-ignores-a-cut-link", 0, "BrokenLinks.CutOffAmong",
            "Pairs.Length == 0", "Pairs.Length >= 0") { Scenario = "isolation" },
        new("verdict-ignores-corruption", 0, "SafetyModel.Judge",
            "ReplicaSafety.JudgeDamage(facts, groups, draft);", "") { Scenario = "damage" },
        new("given-up-members-are-not-called", 0, "SplitBrainDetector.BuildRequests",
            "mayBeLost || isLost || mayLackLostRecords", "mayBeLost || mayLackLostRecords") { Scenario = "standby" },
        new("standby-decides-before-the-prepare", 0, "StepOrder.IsInTurn",
            "new(one.PreparedIn)", "new(LogIndex.Zero)") { Scenario = "standby" },
        new("standby-settles-before-the-decision", 0, "StepOrder.IsInTurn",
            "IsDecided(one, store, others)", "true") { Scenario = "standby" },
        new("spread-standby-asks-no-other-member", 0, "StandbyGate.IsSatisfied",
            "return PendingQuery is null;", "PendingQuery = null; return true;")
        {
            Test = OfTakeover("A_step_on_one_of_three_standby_replicas_is_not_relied_on"),
        },
        new("spread-standby-relies-on-one-witness", 0, "DependencyQueries.CountConfirmation",
            "sent.ConfirmedBy.Count < needed", "sent.ConfirmedBy.Count < Math.Min(1, needed)")
        {
            Test = OfTakeover("A_step_on_one_of_three_standby_replicas_is_not_relied_on"),
        },
        new("spread-standby-takes-over-without-witnesses", 0, "TakeoverRules.RiskFromLostReplicas",
            "missing.Length > 0", "missing.Length > replicas")
        {
            Test = OfTakeover("A_takeover_without_two_of_three_standby_replicas_is_refused"),
        },
        new("spread-standby-takes-over-without-a-shard", 0, "RecoveryPlanner.CheckAtomicity",
            "shard.IsLost", "false")
        {
            Test = OfTakeover("A_takeover_without_a_shard_is_refused"),
        },
        new("promoted-member-forgets-a-new-shard", 0, "StandbyController.SaveState",
            "Array.ForEach(Shards, node.Reconciler.ScheduleComparison);", "")
        {
            Test = OfTakeover("A_member_that_is_promoted_while_it_waits_for_a_split_gets_the_new_shard"),
        },
        new("spread-standby-asks-only-known-survivors", 0, "DependencyQueries.SendQuery", "? Survivors", "? layout.Members")
        {
            Test = OfTakeover("A_takeover_ends_although_a_survivor_has_never_heard_of_the_holder_that_it_waits_for"),
        },
        new("spread-standby-seals-before-all-rest", 0, "StandbyController.Seal",
            "|| (IsDistributed && localHash != quiescentStateHash)", "")
        {
            Test = OfTakeover("No_standby_member_seals_while_another_may_have_the_step_that_it_waits_for"),
        },
        new("spread-standby-trusts-a-snapshot", 0, "TakeoverRules.AtomicityRisk",
            "item.LastUnchecked > checkedThrough", "false")
        {
            Test = OfTakeover("A_takeover_is_refused_if_only_the_snapshot_of_a_moving_replica_has_a_step"),
        },
        new("spread-standby-verifies-only-its-own-shards", 0, "StandbyController.HasCaughtUp",
            "return _confirmed.Contains(query);", "return true;")
        {
            Test = OfTakeover("A_takeover_is_refused_if_only_the_snapshot_of_a_moving_replica_has_a_step"),
        },
        new("spread-standby-drops-a-replica-early", 0, "StandbyController.StageOf",
            "StandbyReplicaStage.HasData", "StandbyReplicaStage.CaughtUp")
        {
            Test = OfTakeover("A_standby_replica_stays_until_its_successor_is_current"),
        },
        new("spread-standby-forgets-a-dropped-witness", 0, "TakeoverRules.RiskFromLostReplicas",
            "&& IsGone(replica)", "&& IsGone(replica) && replicas < 0")
        {
            Test = OfTakeover("A_takeover_is_refused_if_a_dropped_standby_replica_was_ahead_of_its_successor"),
        },
        new("spread-standby-awaits-only-local-chunks", 0, "StandbyIndex.FindArrivedAsync",
            "=> HasArrived(i)", "=> HasArrived(i) || keeper is null") { Scenario = "standby" },
    ];

    private static OtherTest OfTakeover(string method) => new(
        "Quorate.Simulation.Tests", $"Quorate.Simulation.Tests.RecoveryTests.{method}",
        "particular standby replicas must lag, move or fail within one transaction");

    private static ImmutableArray<PlantedBug> InMembers =>
    [
        new("promotes-who-is-not-in-sync", 0, "Group.AgainstPromoting",
            "if (found is { IsInSync: false, IsLearner: true }) { return KvRefusal.LearnerNotReady; }", "") { Scenario = "operators" },
        new("record-changes-without-the-group", 0, "MemberChanges.ProposeQueued",
            "if (verdict is not { Steps.IsEmpty: false })",
            "if (verdict is not { Steps.IsEmpty: false } || verdict.Steps[0].Kind == MemberStepKind.Remove)") { Scenario = "operators" },
        new("group-changes-without-the-record", 0, "MemberBook.Apply",
            "if (add.Refusal == KvRefusal.None) { MemberStore.Write(store, new MemberRecord(add.Id, \"\", add.PeerUrls, [])); }", "") { Scenario = "operators" },
        new("learner-joins-with-a-vote", 0, "MemberChanges.ProposeAccepted",
            "MemberStepKind.AddLearner => MembershipStep.AddLearner,", "MemberStepKind.AddLearner => MembershipStep.AddVoter,") { Scenario = "operators" },
        new("removed-founder-comes-back", 0, "MemberBook.Apply",
            "MemberStore.Find(store, founder.Id) is not null || MemberStore.IsRemoved(store, founder.Id);",
            "MemberStore.Find(store, founder.Id) is not null;") { Scenario = "operators" },
        new("removed-id-is-forgotten", 0, "MemberStore.Remove",
            "store.Put(Key(RemovedKind, id, key), [Format]);", "") { Scenario = "operators" },
        new("a-second-adoption-overwrites-the-records", 0, "HostCommand.Apply",
            "if (command is not [0, AdoptKind, ..] || before.State != ClusterRecordsState.Awaited) { return before; }", "if (command is not [0, AdoptKind, ..]) { return before; }")
        {
            Test = new(EngineTests, "Quorate.Engine.Tests.Replication.HostCommandTests.A_second_adoption_changes_nothing",
                "the leader must change in the one moment of the adoption, and a record between the two that are asked for"),
        },
    ];
}
