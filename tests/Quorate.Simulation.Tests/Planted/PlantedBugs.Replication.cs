using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InCommands =>
    [
        new("applied-commands-are-not-remembered", 11, "AppliedCommands.Add",
            "_sessions.Add(session, sequence, index);", "") { Scenario = "isolation" },
        new("retries-are-not-recognized", 11, "EntryApplier.TryApply",
            "if (applied.Contains(session, sequence))\n{\nProbes.Retried.Hit();", "if (session == 0)\n{\nProbes.Retried.Hit();") { Scenario = "isolation" },
        new("applied-commands-not-read-at-start", 11, "Replica.Replica", "ReadAppliedRecords();\n_raft = new(", "_raft = new(") { Scenario = "recovery" },
        new("applied-commands-not-read-at-snapshot", 11, "Replica.InstallReceivedSnapshot",
            "ReadAppliedRecords();\nbatch.AddReset", "batch.AddReset") { Scenario = "snapshots" },
        new("applied-commands-not-in-the-store", 11, "AppliedCommands.EndRecord",
            "engine.Put(HostRecords.AppliedKey(index, key), _record.Written);", "HostRecords.AppliedKey(index, key);") { Scenario = "snapshots" },
        new("commands-of-any-age-are-applied", 0, "EntryApplier.TryApply",
            "if (applied.IsTooOld(firstIndex, entry.Index))", "if (session == 0)") { Scenario = "snapshots" },
        new("session-is-used-again-after-restart", 0, "NodeCore.NodeCore", "Session = session;", "Session = config.Node.Value;") { Scenario = "recovery" },
        new("answers-a-command-of-another-node", 0, "ProposalQueue.Find",
            "(session == _loop.Session ? _pending.Find(sequence) : null) ??", "_pending.Find(sequence) ??") { Scenario = "isolation" },
        new("reply-before-the-view", 0, "Replica.Publish",
            "_machine.FlushBufferedWrites(_engine);\n_engine.Publish(position);",
            "_replies.Send();\n_machine.FlushBufferedWrites(_engine);\n_engine.Publish(position);") { Scenario = "isolation" },
    ];

    private static ImmutableArray<PlantedBug> InReplicaReads =>
    [
        new("linearizable-read-from-the-local-store", 5, "ReadQueue.Read",
            "request.DeadlineTick = replica.RequestTick + loop.Config.RequestTicks;",
            "request.Complete(RequestOutcome.Done, replica.Engine.OpenReadView());\nif (loop.Now >= 0) { return; }")
        { Scenario = "isolation" },
        new("read-before-it-is-applied", 5, "ReadQueue.Serve",
            "if (round.Index is not { } index || index > applied)", "if (round.Index is null)") { Scenario = "isolation" },
        new("read-joins-a-round-that-was-asked", 5, "ReadQueue.Read",
            "NewReads.Add(request);\n_waitingReads++;", "if (_rounds.Count > 0) { _rounds[^1].Requests.Add(request); } else { NewReads.Add(request); }\n_waitingReads++;") { Scenario = "isolation" },
    ];

    private static ImmutableArray<PlantedBug> InSnapshots =>
    [
        new("payload-overwritten-while-the-log-has-it", 0, "LogRetention.Trim",
            "Payloads.FreeThrough(compactTo);", "Payloads.FreeThrough(raft.LastIndex);") { Scenario = "recovery" },
        new("log-released-up-to-applied", 0, "Replica.OnFlushed", "WalLane.OpenBatch.Records.AddRelease(Shard, _engine.Flushed);", "WalLane.OpenBatch.Records.AddRelease(Shard, _engine.Applied);") { Scenario = "recovery" },
        new("log-not-reset-at-snapshot", 12, "Replica.InstallReceivedSnapshot", "batch.AddReset(Shard, snapshot.Position);", "") { Scenario = "snapshots" },
        new("snapshot-told-before-it-is-whole", 0, "SnapshotReceiver.StartNextJob",
            "else if (_written == _totalBytes && !IsFinishing)", "else if (_written >= _totalBytes / 2 && !IsFinishing)") { Scenario = "snapshots" },
        new("node-with-an-old-disk-asks-nobody", 7, "Replica.Replica",
            "Incarnation = incarnation", "Incarnation = 0") { Scenario = "old-disks" },
        new("damaged-files-are-not-set-aside", 0, "ReplicaQuarantine.Open",
            "ReplicaStore.Quarantine(loop.Files, replica.Directory, Marker.LastDamagedGeneration);", "") { Scenario = "damage" },
        new("a-minority-is-trusted", 0, "ReplicaCheck.FindDivergence",
            "foreach (StateReport report in check.DivergentReports)", "foreach (StateReport report in check.Reports.Where(report => check.DivergentReports.Any() && report.Hash == check.MajorityHash))") { Scenario = "silent" },
        new("refilled-replica-reuses-sequences", 11, "Replica.InheritCounters",
            "_proposals.ContinueAfter(damaged._proposals.SequenceSource);", "") { Scenario = "damage" },
        new("follower-sleeps-though-its-leader-is-gone", 0, "ReplicaSleep.WakeIfDue",
            ": !replica.Peers.IsNodeReachable(raft.Leader);", ": false;")
        {
            Test = new(
                "Quorate.Simulation.Tests", "Quorate.Simulation.Tests.SleepTests.A_dead_node_wakes_only_the_groups_that_it_led",
                "clients of the sweep's runs keep asking, and that wakes everybody"),
        },
        new("quiet-replica-delays-a-timer", 0, "ReplicaQuiet.MarkDirtyIfNeeded",
            "if (HasPendingOutput)", "if (HasPendingOutput && !clock.WantsEntry)") { Scenario = "leases" },
        new("quiet-replica-misses-a-deadline", 0, "ReplicaQuiet.BeginUnlessDue",
            "!upkeep.IsDueWithin(interval)", "true") { Scenario = "sleep" },
        new("node-that-lost-its-disk-votes", 7, "PeerDirectories.VerifyOrRecord", "return known == directory;", "return known != 0;")
        {
            Test = new(
                "Quorate.Simulation.Tests", "Quorate.Simulation.Tests.ClusterTests.A_node_that_lost_its_disk_has_no_vote",
                "a node that lost its disk never takes part again, so runs that demand all replicas in the end have no such fault"),
        },
    ];
}
