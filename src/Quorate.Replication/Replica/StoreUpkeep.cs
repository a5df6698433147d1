using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Gives a replica's engine its turns for work that no write causes: it learns the dead runs that readers have found,
/// and returns the space of deleted rows. It wakes no replica.
/// </summary>
internal sealed class StoreUpkeep(ShardLoop loop, Replica replica, IStateMachine machine)
{
    private const int ShortagePart = 5;

    private long _lookedTick;
    private long _forgotten;

    /// <summary>Runs on each tick, and once in an election timeout while the replica sleeps.</summary>
    /// <returns>True if the engine may have jobs now.</returns>
    public bool Tick()
    {
        if (replica.IsBlank || replica.IsHalted) { return false; }
        StorageEngine engine = replica.Engine;
        engine.LearnDeadRuns();
        bool isShortOfSpace = loop.View.DiskNearlyFull || loop.View.Space == SpaceLevel.Scarce;
        long period = loop.Config.GarbageTicks / (isShortOfSpace ? ShortagePart : 1);
        if (loop.Age - _lookedTick < period) { return false; }
        engine.LookForGarbage(hasForgotten: machine.Forgotten != _forgotten, isShortOfSpace);
        (_lookedTick, _forgotten) = (loop.Age, machine.Forgotten);
        return true; // This also deletes the files that readers have released meanwhile.
    }
}
