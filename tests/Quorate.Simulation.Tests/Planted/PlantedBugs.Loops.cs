using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InLoops =>
    [
        new("loops-the-view-is-read-after-the-turn", 0,
            new Edit("ShardLoop.BeginTurn", "UpdateView(_member.View);", ""),
            new Edit("ShardLoop.Flush", "_isInTurn = false;", "UpdateView(_member.View); _isInTurn = false;"))
        {
            Test = LoopRule(
                "A_request_that_follows_the_lock_of_the_cluster_sees_the_lock", "no scenario locks the cluster"),
        },
        new("loops-records-take-another-lane-than-their-messages", 0, "Replica.CollectReady",
            "WalLane.OpenBatch.OnDurable(this,", "_loop.SystemLog.OpenBatch.OnDurable(this,") { Scenario = "loops" },
        new("loops-the-system-loop-makes-the-log-forget", 0, "ReplicaReconciler.DeleteDiscarded",
            "loop.LogOf(shard).OpenBatch;", "node.SystemLoop.SystemLog.OpenBatch;")
        {
            Test = LoopRule(
                "The_log_forgets_a_deleted_replica_after_all_its_records",
                "it needs a backlog in the log of a replica that is being deleted"),
        },
        new("loops-a-data-loop-admits-every-frame", 0, "ShardLoop.Receive", ": View.Admits(from, directory)", ": true")
        {
            Test = LoopRule(
                "A_data_loop_ignores_frames_of_a_fenced_peer_or_an_unknown_directory",
                "it needs a frame that waits in an inbox while its sender is fenced"),
        },
        new("loops-a-command-bypasses-the-inbox", 0, "NodeCore.Propose", "loop.RunOnLoop(() => loop.Propose(request));",
            "if (ControlTurns.AreDataLoopsPaused) { loop.Propose(request); } else { loop.RunOnLoop(() => loop.Propose(request)); }")
        {
            Test = LoopRule(
                "Commands_of_a_connection_keep_their_order_across_a_control_turn",
                "simulated doors send all commands by one path"),
        },
        new("loops-a-pause-skips-a-command", 0, "EntryApplier.TryApply",
            "(entry.Index, commandNumber - 1);", "(entry.Index, commandNumber);") { Scenario = "loops" },
    ];

    private static OtherTest LoopRule(string method, string reason) =>
        new("Quorate.Simulation.Tests", $"Quorate.Simulation.Tests.Loops.LoopRuleTests.{method}", reason);
}
