using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary><see cref="Route.InOrder"/>: runs the steps of a <see cref="PipelinePlan"/> one after the other.</summary>
/// <remarks>Each step takes the place of the batch while it runs, so a split divides only that step again.</remarks>
/// <param name="session">The session.</param>
/// <param name="reply">Gets the replies.</param>
internal sealed class InOrderRoute(RedisSession session, ReplyWriter reply)
{
    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private readonly PendingBatch _batch = session.Batch;
    private readonly BatchReplies _replies = session.Replies;

    /// <summary>Runs the batch. It passes on the replies of each step except the last.</summary>
    public async ValueTask<BatchResult> RunAsync(Keyspace keyspace)
    {
        BatchRunner runner = session.Runner;

        // During an upgrade, the shards of a draft report their keyspace events independently of each other.
        bool mayDraft = (CrossSlotRunner.Drafts(session) || _batch.HasClusterDrafts)
            && (_keyspace.Messages.IsOn || !_batch.IsWriting || !_keyspace.ReportsWrites());
        var plan = new PipelinePlan(
            runner.Router.Divide(keyspace, _batch.Commands), mayDraft ? _keyspace.Budgets.DraftedCommands : 0);
        List<Arguments> commands = _batch.Commands.First(_batch.Count);
        PendingBatch.Whole whole = _batch.BeginSteps();
        (int done, BatchResult last, string? refusal) = (0, BatchResult.Answered, null);
        while (last.IsAnswered && !plan.IsDone)
        {
            List<Arguments> step = commands.GetRange(done, plan.BeginStep());
            runner.ForgetStep();
            _replies.Refusal = null;
            _batch.AddStep(whole, step, done, plan.IsDraft);
            if (plan.IsDraft)
            {
                CommitResult result = await runner.CrossSlot.TryRunAsync(step, reply).ConfigureAwait(false);
                if (result.Status == TransactionStatus.Unknown)
                {
                    last = new(_replies.Fail(RequestOutcome.Unknown, replies: 0));
                }
                else if (result.Status != TransactionStatus.Done)
                {
                    plan.NoteRefused(result);
                    continue;
                }
            }
            else if (plan.Refusal is { } known) { _replies.Refuse(known); }
            else { last = await runner.RunAsync().ConfigureAwait(false); }

            plan.EndStep(_replies.Refusal);
            (done, refusal) = (done + step.Count, _replies.Refusal ?? refusal);
            if (last.Declined > 0) { break; }
            if (last.IsAnswered && !plan.IsDone) { last = new(await TrySendStepAsync().ConfigureAwait(false)); }
        }

        if (session.Handover.IsLeaving) { commands[done..].ForEach(session.Handover.Keep); }
        _batch.EndSteps(whole);
        _replies.Refusal = refusal;
        if (last.Declined > 0) { last = _batch.Decline(last.Declined + commands.Count - done); }
        _batch.ForgetUnreadScriptKeys();
        return last;
    }

    // The client needs these replies even if the outcome of a later step is unknown. Returns false if it was killed.
    private async ValueTask<bool> TrySendStepAsync()
    {
        BatchStatistics.CountFailures(session, reply.Bytes.Written);
        if (reply.Bytes.Written is [(byte)'-', .. var error]) { BatchStatistics.CountError(_keyspace, error); }
        _keyspace.Delivery.Deliver();
        _replies.PassOn();
        if (session.Output.MustFlush) { await session.Output.FlushAsync().ConfigureAwait(false); }
        return !session.IsClosing;
    }
}
