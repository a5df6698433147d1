using Quorate.Client;

namespace Quorate.Workflows;

/// <summary>The action of a step. It receives the state of the run and returns the new state.</summary>
/// <remarks>
/// The action runs <b>at least once</b>. It runs again if it throws, and again, possibly on another instance, if its
/// process dies before the result is recorded. If an instance is paused, two instances can even run it concurrently,
/// but only one records its result. Changes to other systems must therefore be idempotent, with
/// <see cref="StepContext.Key"/> as the idempotency key. Make changes to this cluster with
/// <see cref="StepContext.Then"/>.
/// </remarks>
/// <param name="state">The state after the last recorded step.</param>
/// <param name="step">The context of this call: its idempotency keys, and the writes to commit with its result.</param>
public delegate Task<TState> StepAction<TState>(TState state, StepContext step);

/// <summary>The context of one call of a step or its compensation.</summary>
public sealed class StepContext
{
    internal StepContext(string runId, string key, string actionKey, int attempt, CancellationToken stop) =>
        (RunId, Key, ActionKey, Attempt, Stop) = (runId, key, actionKey, attempt, stop);

    /// <summary>The run's id.</summary>
    public string RunId { get; }

    /// <summary>
    /// The idempotency key of this call, <c>WORKFLOW/RUN/STEP</c>. It is the same for all attempts on all instances.
    /// The compensation has a different key.
    /// </summary>
    public string Key { get; }

    /// <summary>
    /// In a compensation, the <see cref="Key"/> of the step that must be undone. In the step itself, it equals
    /// <see cref="Key"/>.
    /// </summary>
    public string ActionKey { get; }

    /// <summary>The number of the attempt, starting at 1. An attempt whose process died is not counted.</summary>
    public int Attempt { get; }

    /// <summary>Canceled when this instance stops, or can no longer be sure that it owns the run.</summary>
    public CancellationToken Stop { get; }

    internal List<Compare> Compares { get; } = [];

    internal List<Op> Operations { get; } = [];

    /// <summary>
    /// Adds comparisons that must succeed when the result of the step is recorded. If one fails, the step runs again
    /// and can read the new values.
    /// </summary>
    public void If(params ReadOnlySpan<Compare> compares) => Compares.AddRange(compares);

    /// <summary>
    /// Adds operations that commit in the same transaction as the result of the step, and therefore exactly once. The
    /// limit is 126 operations.
    /// </summary>
    public void Then(params ReadOnlySpan<Op> operations) => Operations.AddRange(operations);
}
