using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json;
using Quorate.Client;
using Quorate.Workflows.Runs;

namespace Quorate.Workflows;

/// <summary>
/// Starts and executes workflow runs, and reports their progress. It is thread-safe, so use one instance for the whole
/// process.
/// </summary>
public sealed class WorkflowEngine
{
    private static readonly TimeSpan PauseBetweenLives = TimeSpan.FromSeconds(1);

    private readonly QuorateClient _client;
    private readonly WorkflowOptions _options;
    private readonly ImmutableDictionary<string, Workflow> _workflows;
    private readonly RunStore _store;
    private int _isRunning;
    private volatile Instance? _instance;

    /// <summary>Creates an engine with default options.</summary>
    /// <param name="client">The client of the cluster.</param>
    /// <param name="workflows">The workflows that <see cref="RunAsync"/> executes.</param>
    public WorkflowEngine(QuorateClient client, params ReadOnlySpan<Workflow> workflows)
        : this(client, new WorkflowOptions(), workflows)
    {
    }

    /// <summary>Creates an engine.</summary>
    /// <param name="client">The client of the cluster.</param>
    /// <param name="options">The options. They must be the same on all instances.</param>
    /// <param name="workflows">The workflows that <see cref="RunAsync"/> executes.</param>
    /// <exception cref="ArgumentException">
    /// The options are invalid, a workflow has no steps, or two workflows have the same name.
    /// </exception>
    public WorkflowEngine(QuorateClient client, WorkflowOptions options, params ReadOnlySpan<Workflow> workflows)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(options);
        string problems = string.Join(' ', options.Problems());
        if (problems.Length > 0) { throw new ArgumentException(problems, nameof(options)); }
        ImmutableDictionary<string, Workflow>.Builder byName = ImmutableDictionary.CreateBuilder<string, Workflow>(StringComparer.Ordinal);
        foreach (Workflow workflow in workflows)
        {
            if (!byName.TryAdd(Checked(workflow).Name, workflow))
            {
                throw new ArgumentException($"two workflows are named '{workflow.Name}'", nameof(workflows));
            }
        }

        (_client, _options, _workflows, _store) = (client, options, byName.ToImmutable(), new RunStore(client, options));
    }

    /// <summary>
    /// Executes runs until it is canceled, including runs that other instances started and did not finish. In a host,
    /// <see cref="WorkflowServiceCollectionExtensions.AddWorkflows"/> calls it for you.
    /// </summary>
    /// <remarks>
    /// The engine waits while the cluster is unreachable. When it stops, it cancels <see cref="StepContext.Stop"/> and
    /// waits for the steps in progress.
    /// </remarks>
    /// <exception cref="AccessDeniedException">The client's user may not read or write the keys.</exception>
    public async Task RunAsync(CancellationToken stop)
    {
        if (Interlocked.Exchange(ref _isRunning, 1) == 1)
        {
            throw new InvalidOperationException(
                "RunAsync is already running; one call executes all runs of this process");
        }

        try
        {
            while (!stop.IsCancellationRequested)
            {
                try
                {
                    await LiveAsync(stop).ConfigureAwait(false);
                }
                catch (Exception e) when (e is (QuorateException and not AccessDeniedException) or OperationCanceledException)
                {
                    // Stopped, or cut off from the cluster for longer than the lease lives: then another life begins.
                    if (!stop.IsCancellationRequested) { _options.Logger?.EngineDisconnected(e); }
                    await Task.Delay(PauseBetweenLives, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }
        }
        finally
        {
            _isRunning = 0;
        }
    }

    /// <summary>
    /// Starts a run. If a run with this id exists, in progress or ended, the method returns that run. The call is
    /// therefore idempotent.
    /// </summary>
    /// <param name="workflow">The workflow to run.</param>
    /// <param name="id">
    /// The permanent id of this piece of work, from which the idempotency keys are derived: at most 200 characters,
    /// without '/'.
    /// </param>
    /// <param name="state">The input of the first step.</param>
    /// <param name="cancellationToken">Cancels the wait. The run may have been started.</param>
    /// <exception cref="OutcomeUnknownException">The run may have been started. Retry the call.</exception>
    /// <exception cref="UnavailableException">The cluster was unreachable. Retry the call.</exception>
    public async Task<WorkflowRun<TState>> StartAsync<TState>(Workflow<TState> workflow, string id, TState state, CancellationToken cancellationToken = default)
    {
        var key = new RunKey(Checked(workflow).Name, RunKey.Checked(id));
        RunRecord run = RunRecord.Begin(workflow, workflow.Write(state), DateTimeOffset.UtcNow) with
        {
            // An instance that can go on with it at once need not take it first.
            Owner = _instance is { HasRoom: true } instance && _workflows.ContainsKey(workflow.Name) ? instance.Id : null,
            Trace = Activity.Current is { IdFormat: ActivityIdFormat.W3C } activity ? activity.Id : null,
        };
        return RunOf(workflow, id, await _store.CreateAsync(key, run, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>
    /// Returns the progress of a run. It returns null if the run does not exist, or ended more than
    /// <see cref="WorkflowOptions.Retention"/> ago.
    /// </summary>
    /// <exception cref="JsonException">
    /// The stored state cannot be deserialized into this application's type.
    /// </exception>
    public async Task<WorkflowRun<TState>?> FindAsync<TState>(Workflow<TState> workflow, string id, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(workflow);
        return await _store.FindAsync(new(workflow.Name, RunKey.Checked(id)), cancellationToken).ConfigureAwait(false) is var (run, _, _)
            ? RunOf(workflow, id, run)
            : null;
    }

    /// <summary>Waits until a run has ended.</summary>
    /// <exception cref="ArgumentException">No run has this id.</exception>
    public async Task<WorkflowRun<TState>> WaitAsync<TState>(Workflow<TState> workflow, string id, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(workflow);
        var key = new RunKey(workflow.Name, RunKey.Checked(id));
        while (true)
        {
            if (await _store.FindAsync(key, cancellationToken).ConfigureAwait(false) is not var (run, _, seen))
            {
                throw new ArgumentException($"there is no run '{id}' of '{workflow.Name}'", nameof(id));
            }

            if (run.HasEnded) { return RunOf(workflow, id, run); }
            await _store.WaitForChangeAsync(key, seen, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Cancels a run, which then compensates its steps. A step in progress is not interrupted, but its result is
    /// discarded.
    /// </summary>
    /// <returns>False if the run does not exist or has ended.</returns>
    /// <exception cref="QuorateException">The run may not have been canceled. Retry the call.</exception>
    /// <exception cref="InvalidOperationException">
    /// A later version of this package stored the run. Cancel it with that version.
    /// </exception>
    public async Task<bool> CancelAsync(Workflow workflow, string id, string reason = "cancelled", CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(workflow);
        var key = new RunKey(workflow.Name, RunKey.Checked(id));
        while (await _store.FindAsync(key, cancellationToken).ConfigureAwait(false) is var (run, revision, _) && !run.HasEnded)
        {
            if (run.Status == RunStatus.Compensating) { return true; }
            if (run.Format > RunRecord.LatestFormat) { throw new InvalidOperationException($"the run '{id}' was stored by a later version of Quorate.Workflows: cancel it with that one"); }
            RunRecord compensating = run.Compensate(reason, workflow, DateTimeOffset.UtcNow);
            if ((await _store.WriteAsync(key, revision, compensating, [], [], cancellationToken, isPatient: false).ConfigureAwait(false)).IsWritten)
            {
                _options.Logger?.RunCompensating(workflow.Name, id, reason);
                return true;
            }
        }

        return false;
    }

    private async Task LiveAsync(CancellationToken stop)
    {
        Lease lease = await _client.Leases.GrantAsync(_options.TimeToLive, stop).ConfigureAwait(false);
        await using (lease.ConfigureAwait(false))
        {
            var instance = new Instance(_client, _store, _options, _workflows, lease);
            _instance = instance;
            try
            {
                await instance.RunAsync(stop).ConfigureAwait(false);
            }
            finally
            {
                _instance = null;
            }
        }
    }

    private static WorkflowRun<TState> RunOf<TState>(Workflow<TState> workflow, string id, RunRecord run) => new(id, workflow.Read(run.State), run);

    private static T Checked<T>(T workflow)
        where T : Workflow
    {
        ArgumentNullException.ThrowIfNull(workflow);
        return workflow.Steps.Any(static step => !step.IsFormer) ? workflow : throw new ArgumentException($"the workflow '{workflow.Name}' has no steps", nameof(workflow));
    }
}
