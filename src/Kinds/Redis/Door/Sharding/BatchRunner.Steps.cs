using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

// Route.InOrder. Each step takes the place of the batch while it runs, so a split divides only that step again.
internal sealed partial class BatchRunner
{
    private bool _isStep;

    private async ValueTask<bool> RunInOrderAsync(Keyspace keyspace)
    {
        // During an upgrade, the shards of a draft report their keyspace events independently of each other.
        bool mayDraft = CrossSlotRunner.Drafts(session)
            && (_keyspace.Messages.IsOn || !IsWriting || !_keyspace.ReportsWrites());
        PipelinePlan plan = new(Router.Divide(keyspace, Batch), mayDraft ? _keyspace.Budgets.DraftedCommands : 0);
        (CommandBatch whole, List<CommandSpec> specs, bool writes, bool wasStep) = (Batch, _specs, IsWriting, _isStep);
        List<Arguments> commands = whole.First(whole.Count);
        (Batch, _specs, _isStep) = (new(), [], true);
        (int done, bool goesOn, string? refusal) = (0, true, null);
        while (goesOn && !plan.IsDone)
        {
            List<Arguments> step = commands.GetRange(done, plan.BeginStep());
            BeginStep(step, specs, first: specs.Count - commands.Count + done, writes, plan.IsDraft);
            if (plan.IsDraft)
            {
                CommitResult result = await CrossSlot.TryRunAsync(step, reply).ConfigureAwait(false);
                if (result.Status == TransactionStatus.Unknown) { goesOn = Fail(RequestOutcome.Unknown, replies: 0); }
                else if (result.Status != TransactionStatus.Done)
                {
                    plan.NoteRefused(result);
                    continue;
                }
            }
            else if (plan.Refusal is { } known) { RefuseAll(Refusal = known, Batch.Count); }
            else { goesOn = await RunAsync().ConfigureAwait(false); }

            plan.EndStep(Refusal);
            (done, refusal) = (done + step.Count, Refusal ?? refusal);
            if (_unrun > 0) { break; }
            if (goesOn && !plan.IsDone) { goesOn = await TrySendStepAsync().ConfigureAwait(false); }
        }

        if (session.Handover.IsLeaving) { commands[done..].ForEach(session.Handover.Keep); }
        (Batch, _specs, IsWriting, _isStep, Refusal) = (whole, specs, writes, wasStep, refusal);
        if (_unrun > 0) { ReturnDeclined(_unrun + commands.Count - done); }
        ForgetUnreadScriptKeys();
        return goesOn;
    }

    private void BeginStep(List<Arguments> step, List<CommandSpec> specs, int first, bool mayWrite, bool isDraft)
    {
        ClearBatch();
        (Refusal, IsWriting) = (null, false);
        foreach (Arguments words in step)
        {
            CommandSpec spec = specs[first++];
            bool writes = mayWrite && (!spec.IsReadOnly || spec.HasAny(CommandTraits.Scripting));
            if (isDraft) { _specs.Add(spec); }
            else { Add(spec, words, IsWriting || writes); }
        }
    }

    // The client needs these replies even if the outcome of a later step is unknown. False: the client was killed.
    private async ValueTask<bool> TrySendStepAsync()
    {
        BatchStatistics.CountFailures(session, _bytes.Written);
        if (_bytes.Written is [(byte)'-', .. var error]) { BatchStatistics.CountError(_keyspace, error); }
        _keyspace.Deliver();
        WriteReplies();
        if (session.Output.MustFlush) { await session.Output.FlushAsync().ConfigureAwait(false); }
        return !session.IsClosing;
    }

    // A script of a later step may still read them.
    private void ForgetUnreadScriptKeys()
    {
        if (!_isStep) { session.Tracking.ForgetUnreadScriptKeys(); }
    }
}
