using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>Runs a transaction that has not joined a batch.</summary>
/// <param name="session">The session.</param>
/// <param name="reply">Gets the reply to EXEC.</param>
/// <param name="log">The session's log route.</param>
internal sealed class ExecRoute(RedisSession session, ReplyWriter reply, LogRoute log)
{
    private readonly RedisKeyspace _keyspace = session.Keyspace;

    /// <summary>Runs a transaction as one command of the log, and writes its reply.</summary>
    /// <returns>
    /// False if it must run across slots, because a script needs another slot or the keyspace has become sharded.
    /// Nothing has happened.
    /// </returns>
    /// <param name="transaction">Its commands and watched keys.</param>
    /// <param name="slot">The slot of its keys; null if it was queued for an unsharded keyspace.</param>
    public async ValueTask<bool> TryRunInSlotAsync(CommandBatch transaction, int? slot)
    {
        for (int attempt = 0; ; attempt++)
        {
            if (!_keyspace.TryFind(out ShardId first, out string objection))
            {
                reply.Error(objection);
                return true;
            }

            Keyspace? believed = _keyspace.Sharded;
            if (believed is not null && slot is null) { return false; }
            LogStop stop = await RunInShardAsync(transaction, slot ?? 0, first, believed).ConfigureAwait(false);
            if (stop != LogStop.WrongShard) { return stop != LogStop.CrossesSlots; }
            if (await _keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { continue; }
            reply.Error(CommandSlot.Elsewhere);
            return true;
        }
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
            if (CrossSlotRunner.Drafts(session) || _keyspace.Node.Level >= FeatureLevel.RedisClusterPortDrafts)
            {
                await session.Runner.CrossSlot.RunTransactionAsync(transaction, watched, reply).ConfigureAwait(false);
                session.Tracking.ForgetUnreadScriptKeys();
            }
            else { await session.Runner.EarlierCrossSlot.RunAsync(transaction, watched).ConfigureAwait(false); }

            session.Runner.HasWritten = true;
        }
    }

    // Writes the reply or an error, unless it returns WrongShard or CrossesSlots. In those cases, nothing was done.
    private async ValueTask<LogStop> RunInShardAsync(
        CommandBatch transaction, int slot, ShardId shard, Keyspace? sharded)
    {
        if (sharded is not null)
        {
            BatchRouter router = session.Runner.Router;
            if ((await session.Access.ObjectionToUserAsync(shard).ConfigureAwait(false)
                ?? await router.CopySubscriptionsAsync(transaction).ConfigureAwait(false)) is { } refused)
            {
                reply.Error(refused);
                return LogStop.None;
            }

            shard = router.Address(transaction, sharded.GroupOf(Math.Max(0, slot)), first: shard);
        }

        log.Encode(transaction, isTransaction: true);
        if (sharded is null) { transaction.ReleaseCommands(); } // Only a conversion needs them again.
        ProposeResult result;
        LogStop stop;
        do
        {
            result = await log.ProposeAsync(shard).ConfigureAwait(false);
            if (LogRoute.MayRetry(result)) { result = await log.RetryAsync(shard, result).ConfigureAwait(false); }
            stop = result.Outcome == RequestOutcome.Done ? log.Take(result.Reply.Span).Stop : LogStop.None;
        }
        while (stop == LogStop.Locked && await log.WaitForLockAsync(shard).ConfigureAwait(false));

        if (sharded is null && stop == LogStop.WrongShard) { transaction.RestoreCommands(log.Command); }
        log.Release();
        if (result.Outcome != RequestOutcome.Done) { session.Replies.Fail(result.Outcome, replies: 1); }
        else if (stop != LogStop.WrongShard)
        {
            if (stop == LogStop.Locked) { reply.Error(BatchReplies.Locked); }
            session.Runner.HasWritten = true;
            _keyspace.Access.Log.Take(session);
        }

        return stop;
    }
}
