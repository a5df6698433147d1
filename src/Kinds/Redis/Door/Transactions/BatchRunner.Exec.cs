using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

// Runs a transaction that has not joined a batch.
internal sealed partial class BatchRunner
{
    /// <summary>Runs a transaction as one command of the log, and writes its reply.</summary>
    /// <returns>
    /// False if it must run across slots, because a script needs another slot or the keyspace has become sharded.
    /// Nothing has happened.
    /// </returns>
    /// <param name="transaction">Its commands and watched keys.</param>
    /// <param name="slot">The slot of its keys; null if it was queued for an unsharded keyspace.</param>
    public async ValueTask<bool> TryRunTransactionAsync(CommandBatch transaction, int? slot)
    {
        _crossesSlots = false;
        for (int attempt = 0; ; attempt++)
        {
            if (!_keyspace.TryFind(out ShardId first, out string objection))
            {
                reply.Error(objection);
                break;
            }

            Keyspace? believed = _keyspace.Sharded;
            if (believed is not null && slot is null) { return false; }
            if (await TryRunAsync(transaction, slot ?? 0, first, believed).ConfigureAwait(false)) { break; }
            if (await _keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { continue; }
            reply.Error(CommandSlot.Elsewhere);
            break;
        }

        return !_crossesSlots;
    }

    /// <summary>Runs a transaction whose keys lie in several slots, and writes its reply.</summary>
    public async ValueTask RunAcrossSlotsAsync(CommandBatch transaction, IReadOnlyList<PartStep.Watched> watched)
    {
        if (!_keyspace.TryFind(out ShardId first, out string objection))
        {
            reply.Error(objection);
        }
        else if (await session.Access.ObjectionToUserAsync(first).ConfigureAwait(false) is { } refused)
        {
            reply.Error(refused);
        }
        else
        {
            if (CrossSlotRunner.Drafts(session) || _keyspace.Node.Level >= FeatureLevel.FifthRelease)
            {
                await CrossSlot.RunTransactionAsync(transaction, watched, reply).ConfigureAwait(false);
                session.Tracking.ForgetUnreadScriptKeys();
            }
            else { await EarlierCrossSlot.RunAsync(transaction, watched).ConfigureAwait(false); }

            HasWritten = true;
        }
    }

    // Returns false if the shard has other slots by now. Then nothing was done.
    private async ValueTask<bool> TryRunAsync(CommandBatch transaction, int slot, ShardId shard, Keyspace? sharded)
    {
        if (sharded is not null)
        {
            if ((await session.Access.ObjectionToUserAsync(shard).ConfigureAwait(false)
                ?? await CopyErrorAsync(transaction).ConfigureAwait(false)) is { } refused)
            {
                reply.Error(refused);
                return true;
            }

            shard = Address(transaction, sharded.GroupOf(Math.Max(0, slot)), first: shard);
        }

        WriteCommand(transaction, isTransaction: true);
        if (sharded is null) { transaction.ReleaseCommands(); } // Only a conversion needs them again.
        ProposeResult result;
        do
        {
            result = await ProposeAsync(shard).ConfigureAwait(false);
            if (MayRunWithoutGrowth(result)) { result = await ProposeAsync(shard).ConfigureAwait(false); }
            if (MayWait(result)) { result = await ProposeAsync(shard).ConfigureAwait(false); }
        }
        while (result.Outcome == RequestOutcome.Done && TakeReply(result.Reply.Span, out _) && IsLocked
            && !_crossesSlots && await WaitForLockAsync(shard).ConfigureAwait(false));

        if (sharded is null && IsElsewhere) { transaction.RestoreCommands(_buffers.Command.Written); }
        ReleaseCommand();
        EndLockWait();
        if (result.Outcome != RequestOutcome.Done)
        {
            Fail(result.Outcome, replies: 1);
            return true;
        }

        if (IsLocked && !_crossesSlots) { reply.Error(Locked); }
        if (IsElsewhere) { return false; }
        HasWritten = true;
        _keyspace.Access.Log.Take(session);
        return true;
    }
}
