using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>
/// Opens views for commands that list or count keys, and so meet no key's lock. A prepared transaction may have been
/// acknowledged, so they wait for those of their first view. They wait for no later one, and therefore cannot starve.
/// </summary>
internal static class SettledViews
{
    /// <summary>True if a command needs such a view.</summary>
    public static bool AreNeededBy(CommandSpec spec) =>
        spec.Keys.IsEmpty && spec.Spread is SpreadForm.Sum or SpreadForm.Join or SpreadForm.Any or SpreadForm.Cursor;

    /// <summary>Opens one of this member's replica. The outcome is TooBusy if a transaction stays prepared.</summary>
    public static async ValueTask<ReadResult> OpenAsync(RedisKeyspace keyspace, ShardId shard)
    {
        using LockWait wait = keyspace.NewLockWait();
        LogIndex? first = null;
        do
        {
            ReadResult read = await keyspace.ShardClient.OpenAsync(shard, ReadLevel.Linearizable).ConfigureAwait(false);
            if (read.View is not { } view) { return read; }
            bool isSettled = false;
            try
            {
                isSettled = IsSettled(view, first ??= view.AppliedIndex);
                if (isSettled) { return read; }
            }
            catch (CorruptFileException damage)
            {
                keyspace.ReportDamage(damage, shard);
                return new(RequestOutcome.NoShard, null);
            }
            finally
            {
                if (!isSettled) { view.Dispose(); }
            }
        }
        while (await wait.PauseAsync(locked: null).ConfigureAwait(false));

        return new(RequestOutcome.TooBusy, null);
    }

    private static bool IsSettled(IReadView view, LogIndex upTo) =>
        !new StructureReader(view, clock: 0, unixTime: 0, seed: 0).HasLocks
        || !PreparedPart.ReadAll(view).Exists(part => part.PreparedIn <= upTo)
        || !LockTable.Blocks(view, lower: default, upper: default, isWrite: false);
}
