using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>
/// Runs a session's commands and transactions whose keys lie in several slots, within the memory budget.
/// </summary>
/// <param name="session">The session.</param>
internal sealed class CrossSlotRunner(RedisSession session)
{
    private static readonly TimeSpan MaxSettleWait = TimeSpan.FromSeconds(1);

    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private Task _settled = Task.CompletedTask;

    // Tracking and local reads need this member to have applied the session's writes.
    private bool MayForward => session is { ReadsHere: false, Tracking.Mode: null };

    /// <summary>True if the session may use keys of several slots together.</summary>
    public static bool IsAllowed(RedisSession session) =>
        !session.IsCluster && session.Keyspace.Node.Level >= FeatureLevel.Transactions;

    /// <summary>True if the session's keyspace is sharded, and <see cref="IsAllowed"/>.</summary>
    public static bool Serves(RedisSession session) =>
        session.Keyspace.TryFind(out _, out _) && session.Keyspace.Sharded is not null && IsAllowed(session);

    /// <summary>True if this class runs them. During an upgrade, <see cref="EarlierCrossSlotRunner"/> may.</summary>
    public static bool Drafts(RedisSession session) =>
        !session.IsCluster && session.Keyspace.Node.Level >= FeatureLevel.CrossSlotEffects;

    /// <summary>True for a cluster client's command across slots that does not get CROSSSLOT, such as MSET.</summary>
    public static bool DraftsAtClusterPort(RedisSession session, CommandSpec spec, Arguments words) =>
        session.IsCluster && spec.Spread is SpreadForm.Sum or SpreadForm.Join or SpreadForm.Same
        && session.Keyspace.Node.Level >= FeatureLevel.RedisClusterPortDrafts
        && CommandSlot.Of(spec, words) == CommandSlot.Several;

    /// <summary>
    /// Waits until the participants of the last transaction have applied it. The session's next commands would
    /// otherwise meet its locks, or overtake the blocked clients that it wakes.
    /// </summary>
    public async ValueTask WaitForSettleAsync()
    {
        (Task settled, _settled) = (_settled, Task.CompletedTask);
        if (settled.IsCompleted) { return; }
        await settled.WaitAsync(MaxSettleWait, _keyspace.Scheduler)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Runs a command, and writes its reply. False: the outcome is unknown, and the connection ends.</summary>
    public async ValueTask<bool> RunAsync(Arguments words, ReplyWriter reply)
    {
        (CommitResult result, int slot) = await RunJobAsync([words], watched: null, reply).ConfigureAwait(false);
        if (result.Status == TransactionStatus.Unknown) { return session.Replies.Fail(RequestOutcome.Unknown, 0); }
        CommandSpec spec = CommandTable.Resolve(words)!;
        bool isScript = ScriptRoutes.Concerns(spec);
        if (result.Status != TransactionStatus.Done)
        {
            bool isUndone = isScript && result.Status is TransactionStatus.Invalid or TransactionStatus.LacksMemory;
            reply.Error(isUndone ? $"{result.Error}; nothing of it has happened" : result.Error);
            if (!result.IsAtLimit) { session.NoteOmitted(); }
        }
        else if (isScript) { _keyspace.Scripts.NoteDraft(spec, words, slot); }

        return true;
    }

    /// <summary>Runs commands as one transaction. They have replies only if the result is Done.</summary>
    public async ValueTask<CommitResult> TryRunAsync(List<Arguments> commands, ReplyWriter reply) =>
        (await RunJobAsync(commands, watched: null, reply).ConfigureAwait(false)).Result;

    /// <summary>Runs a transaction, and writes its reply. If its outcome is unknown, the connection ends.</summary>
    public async ValueTask RunTransactionAsync(
        CommandBatch batch, IReadOnlyList<PartStep.Watched> watched, ReplyWriter reply)
    {
        (CommitResult result, _) = await RunJobAsync(batch.First(batch.Count), watched, reply).ConfigureAwait(false);
        if (result.IsWatchBroken) { reply.NullArray(); }
        else if (result.Status == TransactionStatus.Unknown) { session.Replies.Fail(RequestOutcome.Unknown, 0); }
        else if (result.IsAtLimit) { reply.Error($"EXECABORT Transaction discarded because of: {result.Error}"); }
        else if (result.Status != TransactionStatus.Done)
        {
            reply.Error(result.Error);
            session.NoteOmitted();
        }
    }

    // A transaction or a single command gets more memory until it fits. Returns the slot that the commands have used.
    private async ValueTask<(CommitResult Result, int Slot)> RunJobAsync(
        List<Arguments> commands, IReadOnlyList<PartStep.Watched>? watched, ReplyWriter reply)
    {
        await WaitForSettleAsync().ConfigureAwait(false);
        AccessUser user = session.Access.Caller;
        var memory = new JobMemory(session);
        var draft = new DraftJob(_keyspace.RecentScripts.Expand(commands, user), reply, user)
        {
            TryHold = memory.TryHold,
            Watched = watched,
            Database = session.Database,
            Origin = session.Tracking.Origin,
            Budgets = _keyspace.Budgets,
            ScriptCalls = _keyspace.Monitors.HasAny ? [] : null,
            ScriptReads = session.Tracking.TracksScripts ? new(StringComparer.Ordinal) : null,
        };
        for (long allowance = CrossSlotJob.FreeBytes; ;)
        {
            await memory.TakeAsync(allowance).ConfigureAwait(false);
            var job = new CrossSlotJob(draft, allowance)
            {
                IsAbandoned = () => draft.MayHaveTakenJob && session.GivesUpPop,
                Sent = MayForward && draft.ScriptCalls is null ? commands : null,
            };
            CommitResult result = await _keyspace.PlainReads.TryRunAsync(job).ConfigureAwait(false)
                ?? await _keyspace.CrossSlotQueue.RunAsync(job).ConfigureAwait(false);
            _settled = job.Settled;
            if (result.Status == TransactionStatus.Done) { Report(draft); }
            else { draft.Clear(); }
            if (result.Status == TransactionStatus.Done && session.Tracking.Mode is not null)
            {
                // The participants invalidate the client's cache as they settle, which must precede the reply.
                await WaitForSettleAsync().ConfigureAwait(false);
                if (job.Transaction is { IsSettled: false }) { session.Tracking.Invalidate(keys: null); }
            }

            if (result.Status == TransactionStatus.LacksMemory && memory.IsLacking) { continue; }
            if (result.Status != TransactionStatus.LacksMemory || (watched is null && commands.Count > 1)
                || JobMemory.AllowanceAfter(allowance, _keyspace) is not { } larger)
            {
                memory.End(reply.Bytes);
                return (result, draft.Slot);
            }

            allowance = larger;
        }
    }

    private void Report(DraftJob job)
    {
        session.Select(job.DatabaseAfter);
        _keyspace.Counters.CountLooks(job.Looks);
        job.ScriptCalls?.ForEach(call => _keyspace.Monitors.Tell($"{call.Database} lua", call.Words));
        if (job.HasScriptRead) { session.Tracking.NoteScriptRead(); }
        if (job.ScriptReads is { } keys) { session.Tracking.NoteDraftedReads(keys); }
        foreach (AccessDenial denial in job.Denials) { _keyspace.Access.Log.Add(session.UserName, denial, session); }
    }
}
