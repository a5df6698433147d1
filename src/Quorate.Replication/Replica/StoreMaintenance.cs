using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Schedules the engine's maintenance that no write triggers. It records the runs of tombstones that readers have
/// found, and reclaims the space of deleted rows and of the log. It wakes no replica.
/// </summary>
internal sealed class StoreMaintenance(ShardLoop loop, Replica replica, IStateMachine machine, LogRetention log)
{
    private const int ShortageDivisor = 5;
    private const long IdleBytes = 64 * 1024; // A shard that applies fewer bytes between two garbage checks is idle.

    private long _lastCheckTick;
    private long _appliedAtLastCheck;
    private long _obsoleteAtLastCheck;

    private bool IsShortOfSpace => loop.View.DiskNearlyFull || loop.View.Space == SpaceLevel.Scarce;

    /// <summary>True if the next check for garbage is due within this number of ticks.</summary>
    public bool IsDueWithin(int ticks) =>
        loop.TicksWithSkips + ticks - _lastCheckTick
            >= loop.Config.GarbageCheckTicks / (IsShortOfSpace ? ShortageDivisor : 1);

    /// <summary>
    /// Runs whenever the replica ticks its components, and at least once per election timeout while the replica sleeps.
    /// </summary>
    /// <returns>True if the engine may have jobs now.</returns>
    public bool Tick()
    {
        if (replica.IsBlank || replica.IsHalted) { return false; }
        StorageEngine engine = replica.Engine;
        engine.PublishDeadRuns();
        if (!IsDueWithin(0)) { return false; }
        engine.CheckForGarbage(filterDropsMore: machine.GarbageCount != _obsoleteAtLastCheck, IsShortOfSpace);

        // The memtable of an idle shard never fills, and only a flush frees the log.
        bool isIdle = replica.AppliedBytes - _appliedAtLastCheck < IdleBytes;
        if (isIdle && log.IsWorthFlush(engine.Flushed.Index)) { replica.RequestFlush(); }
        (_lastCheckTick, _obsoleteAtLastCheck, _appliedAtLastCheck) =
            (loop.TicksWithSkips, machine.GarbageCount, replica.AppliedBytes);
        return true; // Starting jobs also deletes the files that readers have released meanwhile.
    }
}
