using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InLeaseClock =>
    [
        new("lease-by-the-wall-clock", 20, "Replica.ApplyCommands",
            "SetClock(_clock + reader.Elapsed);", "SetClock(Math.Max(_clock, reader.Stamp.UnixMilliseconds));") { Scenario = "leases" },
        new("time-of-the-old-leader-counts-twice", 0, "Replica.BeginTerm", "_toldTicks = 0;", "_toldTicks = -Now;") { Scenario = "leases" },
        new("lease-time-is-not-told-while-idle", 0, "Replica.TickClock",
            "_wantsEntry = _isTimerDue || _ledTicks - _toldTicks >= Config.Raft.ElectionTicks;", "_wantsEntry = _isTimerDue;") { Scenario = "leases" },
        new("clock-not-read-at-start", 0, "Replica.ReadAppliedRecords", "is { } clock) { SetClock(clock); }", "is { }) { }") { Scenario = "leases" },
    ];

    private static ImmutableArray<PlantedBug> InLeases =>
    [
        new("lease-has-its-whole-time-after-a-restart", 0, "LeaseBook.Open",
            "LookAhead(store, time: 0, id: 0);",
            "foreach (LeaseRecord lease in LeaseStore.ReadAll((IStoreReader)store)) { LeaseStore.Write((IStoreWriter)store, lease with { Deadline = lease.Deadline + (1000 * lease.Seconds) }); }\nLookAhead(store, time: 0, id: 0);") { Scenario = "leases" },
        new("expiry-leaves-a-key", 0, "VersionWriter.DeleteKeysOf",
            "using (var keys = new LeaseKeys.Scan(Store, lease, next))\n{", "using (var keys = new LeaseKeys.Scan(Store, lease, next))\n{\nkeys.MoveNext();") { Scenario = "leases" },
        new("renewal-does-not-count", 0, "LeaseBook.EndDue", "if (lease.Deadline <= due)", "if (lease.LookAt <= due)") { Scenario = "leases" },
        new("agenda-is-not-moved", 0, "LeaseBook.EndDue", "LeaseStore.AddToAgenda(store, lease.Deadline, id);", "") { Scenario = "leases" },
    ];
}
