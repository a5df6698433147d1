using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Gives a replica's engine its turns for work that no write causes: it learns the dead runs that readers have found,
/// and returns the space of deleted rows and of the log. It wakes no replica.
/// </summary>
internal sealed class StoreUpkeep(ShardLoop loop, Replica replica, IStateMachine machine, LogRetention log)
{
    private const int ShortagePart = 5;
    private const long RestingBytes = 64 * 1024; // Of entries between two looks: a shard with fewer is at rest.

    private long _lookedTick;
    private long _appliedBytes;
    private long _forgotten;

    private bool IsShortOfSpace => loop.View.DiskNearlyFull || loop.View.Space == SpaceLevel.Scarce;

    /// <summary>True if the next look for garbage is at most so many ticks away.</summary>
    public bool IsDueWithin(int ticks) =>
        loop.Age + ticks - _lookedTick >= loop.Config.GarbageTicks / (IsShortOfSpace ? ShortagePart : 1);

    /// <summary>Runs with the other parts, and once in an election timeout while the replica sleeps.</summary>
    /// <returns>True if the engine may have jobs now.</returns>
    public bool Tick()
    {
        if (replica.IsBlank || replica.IsHalted) { return false; }
        StorageEngine engine = replica.Engine;
        engine.LearnDeadRuns();
        if (!IsDueWithin(0)) { return false; }
        engine.LookForGarbage(hasForgotten: machine.Forgotten != _forgotten, IsShortOfSpace);

        // The memtable of a shard at rest never fills, and only a flush frees the log.
        bool isAtRest = replica.AppliedBytes - _appliedBytes < RestingBytes;
        if (isAtRest && log.IsWorthFlush(engine.Flushed.Index)) { replica.RequestFlush(); }
        (_lookedTick, _forgotten, _appliedBytes) = (loop.Age, machine.Forgotten, replica.AppliedBytes);
        return true; // This also deletes the files that readers have released meanwhile.
    }
}
