using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InRecovery =>
    [
        new("given-up-members-begin-a-second-history", 0, "MemberRecovery.Notify",
            "node.Peers.SendGivenUp(peer, [.. GivenUp]);", "") { Scenario = "quorum-loss" },
        new("recovery-drops-the-end-of-the-log", 0, "RaftCore.Force",
            "Reset(term);", "Truncate(_commit); Reset(term);") { Scenario = "quorum-loss" },
        new("recovery-keeps-the-worst-replica", 0, "SurvivingShard.SurvivingShard",
            "Best = _logs.FirstOrDefault();", "_logs = [.. _logs.TakeLast(1)]; Best = _logs.FirstOrDefault();")
        {
            Scenario = "quorum-loss",
        },
        new("given-up-members-are-not-called", 0, "SideWatch.Questions",
            "isPrompted || isGivenUp || mayKnowMore", "isPrompted || mayKnowMore") { Scenario = "standby" },
        new("standby-decides-before-the-prepare", 0, "StepOrder.IsInTurn",
            "view.AppliedIndex >= one.PreparedIn", "true") { Scenario = "standby" },
        new("standby-settles-before-the-decision", 0, "StepOrder.IsInTurn",
            "IsDecided(one, store, others)", "true") { Scenario = "standby" },
    ];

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
