using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InLeaseClock =>
    [
        new("lease-by-the-wall-clock", 20, "EntryApplier.TryApply",
            "clock.Set(clock.Applied + reader.Elapsed);",
            "clock.Set(Math.Max(clock.Applied, reader.Stamp.UnixMilliseconds));") { Scenario = "leases" },
        new("time-of-the-old-leader-counts-twice", 0, "ReplicaClock.BeginTerm",
            "_recordedTicks = 0;", "_recordedTicks = -replica.Now;") { Scenario = "leases" },
        new("lease-time-is-not-told-while-idle", 0, "ReplicaClock.Tick",
            "WantsEntry = _isTimerDue || _leaderTicks - _recordedTicks >= replica.Config.Raft.ElectionTicks;",
            "WantsEntry = _isTimerDue;") { Scenario = "leases" },
        new("clock-not-read-at-start", 0, "AppliedCommands.Load",
            "is { } time) { clock.Set(time); }", "is { }) { }") { Scenario = "leases" },
    ];

    private static ImmutableArray<PlantedBug> InLeases =>
    [
        new("lease-has-its-whole-time-after-a-restart", 0, "LeaseBook.Open",
            "LookAhead(store, time: 0, id: 0);",
            "foreach (LeaseRecord lease in LeaseStore.ReadAll((IStoreReader)store)) { LeaseStore.Write((IStoreWriter)store, lease with { Deadline = lease.Deadline + (1000 * lease.Seconds) }); }\nLookAhead(store, time: 0, id: 0);") { Scenario = "leases" },
        new("expiry-leaves-a-key", 0, "VersionWriter.DeleteKeysOf",
            "using (var keys = new LeaseKeys.Scan(Store, lease, next))\n{", "using (var keys = new LeaseKeys.Scan(Store, lease, next))\n{\nkeys.MoveNext();") { Scenario = "leases" },
        new("renewal-does-not-count", 0, "LeaseBook.EndDue", "if (lease.Deadline <= due &&", "if (lease.LookAt <= due &&") { Scenario = "leases" },
        new("agenda-is-not-moved", 0, "LeaseBook.EndDue", "LeaseStore.AddToAgenda(store, next, id);", "") { Scenario = "leases" },
    ];
}
