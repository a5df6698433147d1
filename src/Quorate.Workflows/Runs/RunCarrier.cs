using System.Diagnostics;
using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace Quorate.Workflows.Runs;

/// <summary>Carries out a run that belongs to this instance, step by step, as far as it goes now.</summary>
internal sealed class RunCarrier(RunStore store, string instance, ILogger? logger)
{
    private static readonly TimeSpan MostConflictPause = TimeSpan.FromSeconds(1);

    // To record what was done while this instance stops; else the next one does it again.
    private static readonly TimeSpan LastWord = TimeSpan.FromSeconds(5);

    /// <summary>Goes on until the run has ended, waits for a time, belongs to another instance, or this one stops.</summary>
    /// <returns>The revision of the run's last change that is known here.</returns>
    public async Task<long> CarryAsync(Workflow workflow, RunKey key, RunRecord run, long revision, CancellationToken stop)
    {
        int conflicts = 0;
        while (!run.HasEnded && !(run.Due > DateTimeOffset.UtcNow) && !stop.IsCancellationRequested)
        {
            using Activity? activity = StartActivity(key, run);
            if (await AttemptAsync(workflow, key, run, revision, stop).ConfigureAwait(false) is not { } written) { break; }
            if (!written.IsWritten)
            {
                if (written.Revision == revision)
                {
                    // Keys that the step had read have changed since: others are faster.
                    conflicts++;
                    TimeSpan pause = TimeSpan.FromMilliseconds(Random.Shared.Next(5 * conflicts));
                    await Task.Delay(pause < MostConflictPause ? pause : MostConflictPause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    continue;
                }

                // Cancelled, if it is still ours; else taken over by an instance that did not hear from this one.
                if (written.Run?.Owner != instance) { return written.Revision; }
            }

            if (written.IsWritten) { LogProgress(key, run, written.Run!); }
            (run, revision, conflicts) = (written.Run!, written.Revision, 0);
        }

        return revision;
    }

    // Calls the step once and records how it ended. Null: this instance stops, and the run stays as it is.
    private async Task<WriteResult?> AttemptAsync(Workflow workflow, RunKey key, RunRecord run, long revision, CancellationToken stop)
    {
        StepDefinition step = workflow.Find(run.Next[0])!;
        bool isCompensation = run.Status == RunStatus.Compensating;
        var context = new StepContext(key.Id, key.CallKey(step.Name, isCompensation), key.CallKey(step.Name, false), run.Failures + 1, stop);
        RunRecord next;
        try
        {
            Func<JsonElement, StepContext, Task<JsonElement>>? call = isCompensation ? step.Compensation : step.Action;
            JsonElement state = call is null ? run.State : await call(run.State, context).ConfigureAwait(false);
            next = run.Succeeded(state, workflow, DateTimeOffset.UtcNow);
            using var late = new CancellationTokenSource();
            using CancellationTokenRegistration stopping = stop.Register(() => late.CancelAfter(LastWord));
            return await store.WriteAsync(key, revision, next, context.Compares, context.Operations, late.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return null;
        }
        catch (RunAbortedException e) when (!isCompensation)
        {
            Activity.Current?.SetStatus(ActivityStatusCode.Error, e.Message);
            next = run.Compensate(e.Message, workflow, DateTimeOffset.UtcNow);
        }
        catch (Exception e) // Whatever it is, it is the step's, and its next attempt may succeed.
        {
            Activity.Current?.SetStatus(ActivityStatusCode.Error, e.Message);
            if (isCompensation) { logger?.CompensationFailed(e, key.Workflow, key.Id, step.Name, context.Attempt); }
            else { logger?.StepFailed(e, key.Workflow, key.Id, step.Name, context.Attempt); }

            next = run.Failed($"{e.GetType().Name}: {e.Message}", step.Options, workflow, DateTimeOffset.UtcNow, Random.Shared.NextDouble());
        }

        try
        {
            return await store.WriteAsync(key, revision, next, [], [], stop).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    private void LogProgress(RunKey key, RunRecord before, RunRecord after)
    {
        if (before.Status == RunStatus.Running && after.Status is RunStatus.Compensating or RunStatus.Compensated)
        {
            logger?.RunCompensating(key.Workflow, key.Id, after.Reason);
        }

        if (after.HasEnded) { logger?.RunEnded(key.Workflow, key.Id, after.Status); }
        else if (after.Failures > 0) { logger?.RetryScheduled(key.Workflow, key.Id, after.Next[0], after.Due); }
    }

    private static Activity? StartActivity(RunKey key, RunRecord run)
    {
        string name = run.Status == RunStatus.Compensating ? $"{key.Workflow}: compensate {run.Next[0]}" : $"{key.Workflow}: {run.Next[0]}";
        Activity? activity = WorkflowTelemetry.Activities.StartActivity(name, ActivityKind.Internal, run.Trace);
        activity?.SetTag("quorate.workflow.run", key.Id);
        activity?.SetTag("quorate.workflow.attempt", run.Failures + 1);
        return activity;
    }
}
