using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>Shrinks the budgets of the machine and the door, so that a few commands and keys exceed them.</summary>
internal static class SmallBudgets
{
    /// <summary>The budgets of all members. Each is small in one run of three, since one can hide another.</summary>
    public static RedisBudgets Of(SimCluster cluster)
    {
        (Prng random, RedisBudgets usual) = (cluster.StreamFor("redis budgets"), RedisBudgets.Default);
        return new()
        {
            BatchBytes = Draw(usual.BatchBytes, 60, 400),
            RidingReads = Draw(usual.RidingReads, 0, 2),
            DraftedCommands = Draw(usual.DraftedCommands, 2, 4),
            UnsentBytes = Draw(usual.UnsentBytes, 1, 60),
            SharedCommands = Draw(usual.SharedCommands, 2, 6),
            FetchedBytes = Draw(usual.FetchedBytes, 1000, 4000),
            ListedKeys = Draw(usual.ListedKeys, 4, 8),
            KeyLocks = Draw(usual.KeyLocks, 2, 4),
            BulkWords = Draw(usual.BulkWords, 4, 7),
            PipelineCost = Draw(usual.PipelineCost, 200, 1500),
            PipelineReplyBytes = Draw(usual.PipelineReplyBytes, 1, 40),
            ScannedKeys = Draw(usual.ScannedKeys, 1, 8),
            TimerRows = Draw(usual.TimerRows, 1, 3),
            CountedKeys = Draw(usual.CountedKeys, 2, 20),
            RemovedFields = Draw(usual.RemovedFields, 0, 2),
            EvictedKeys = Draw(usual.EvictedKeys, 3, 8),
            ChosenEvictions = Draw(usual.ChosenEvictions, 1, 3),
            UndoCopiedBytes = Draw(usual.UndoCopiedBytes, 0, 300),
            PieceBytes = Draw(usual.PieceBytes, 1, 60),
            DroppedPending = Draw(usual.DroppedPending, 1, 3),
            RelayedBytes = Draw(usual.RelayedBytes, 60, 200),
            MovedRows = 2 + random.Below(12), // A full step would convert a whole simulated keyspace.
            RidingRows = Draw(usual.RidingRows, 0, 6),
            RidingBytes = Draw(usual.RidingBytes, 200, 600),
            UngroupedJobs = random.Chance(3, 4) ? 0 : 1 + random.Below(3), // With 0, all jobs wait for others.
            GroupWaitMilliseconds = random.Chance(1, 3) ? usual.GroupWaitMilliseconds : 50 + random.Below(200),
            GroupPauseFactor = random.Chance(3, 4) ? 0 : usual.GroupPauseFactor,
        };

        int Draw(int full, int least, int most) => random.Chance(1, 3) ? least + random.Below(most - least + 1) : full;
    }
}
