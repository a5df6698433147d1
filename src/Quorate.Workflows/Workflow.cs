using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Quorate.Workflows.Runs;

namespace Quorate.Workflows;

/// <summary>A named sequence of steps.</summary>
public abstract class Workflow
{
    private protected Workflow(string name, ImmutableArray<StepDefinition> steps) => (Name, Steps) = (RunKey.Checked(name), steps);

    /// <summary>The name of the workflow. Run keys and idempotency keys begin with it.</summary>
    public string Name { get; }

    internal ImmutableArray<StepDefinition> Steps { get; }

    internal StepDefinition? Find(string step) => Steps.FirstOrDefault(definition => definition.Name == step);

    /// <summary>Whether this code can go on with a run that other code may have begun: it has all its steps, and can read its state.</summary>
    internal bool Knows(RunRecord run) =>
        run.Format <= RunRecord.LatestFormat && run.Next.Concat(run.Done).All(step => Find(step) is not null) && CanRead(run.State);

    private protected abstract bool CanRead(JsonElement state);
}

/// <summary>
/// A saga: a sequence of steps that run one after another. If a step fails permanently, all steps that were started are
/// compensated in reverse order. A workflow is immutable: each method returns a new one.
/// </summary>
/// <typeparam name="TState">
/// The state that is passed from step to step. It is stored as JSON after each step, and is limited to 1 MiB.
/// </typeparam>
public sealed class Workflow<TState> : Workflow
{
    private readonly JsonTypeInfo<TState> _json;

    /// <summary>Creates a workflow without steps.</summary>
    /// <param name="name">The name that identifies the workflow: at most 200 characters, without '/'.</param>
    /// <param name="json">
    /// The JSON metadata of the state, for trimmed or ahead-of-time (AOT) compiled applications.
    /// </param>
    public Workflow(string name, JsonTypeInfo<TState> json)
        : this(name, [], json)
    {
    }

    /// <summary>
    /// Creates a workflow without steps. The public properties of its state are serialized by reflection.
    /// </summary>
    /// <param name="name">The name that identifies the workflow: at most 200 characters, without '/'.</param>
    [RequiresUnreferencedCode("The state is serialized by reflection; pass a JsonTypeInfo instead.")]
    [RequiresDynamicCode("The state is serialized by reflection; pass a JsonTypeInfo instead.")]
    public Workflow(string name)
        : this(name, [], JsonSerializerOptions.Web.GetTypeInfo<TState>())
    {
    }

    private Workflow(string name, ImmutableArray<StepDefinition> steps, JsonTypeInfo<TState> json)
        : base(name, steps) => _json = json;

    /// <summary>Adds a step.</summary>
    /// <param name="name">A name that is unique in the workflow. Runs in progress identify their steps by it.</param>
    /// <param name="action">The action. It may run more than once; see <see cref="StepAction{TState}"/>.</param>
    /// <param name="compensation">
    /// Undoes the action, and is retried until it succeeds. It also runs if the step was started and its outcome is
    /// unknown. There may then be nothing to undo, or the action's request may still arrive late. Use
    /// <see cref="StepContext.ActionKey"/> to make the other system reject such a request.
    /// </param>
    /// <param name="options">The retry policy.</param>
    public Workflow<TState> Step(string name, StepAction<TState> action, StepAction<TState>? compensation = null, StepOptions? options = null) =>
        With(new(name, Call(action), compensation is null ? null : Call(compensation), options ?? new()));

    /// <summary>Adds a durable timer, which survives a restart of all instances.</summary>
    /// <param name="name">A name that is unique among the steps of the workflow.</param>
    /// <param name="time">The duration, measured by the clocks of the instances.</param>
    public Workflow<TState> Wait(string name, TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(time, TimeSpan.Zero);
        return With(new(name, static (state, _) => Task.FromResult(state), null, new()) { Time = time });
    }

    /// <summary>
    /// Adds a step that new runs skip, but that runs in progress still need. Without it, those runs wait for an
    /// instance that has the step.
    /// </summary>
    /// <inheritdoc cref="Step" path="/param"/>
    public Workflow<TState> FormerStep(string name, StepAction<TState> action, StepAction<TState>? compensation = null, StepOptions? options = null) =>
        With(new(name, Call(action), compensation is null ? null : Call(compensation), options ?? new()) { IsFormer = true });

    internal JsonElement Write(TState state)
    {
        JsonElement json = JsonSerializer.SerializeToElement(state, _json);
        int bytes = System.Text.Encoding.UTF8.GetByteCount(json.GetRawText());
        return bytes <= RunRecord.MostStateBytes
            ? json
            : throw new InvalidOperationException(
                $"the state of '{Name}' has {bytes} bytes as JSON; the maximum is {RunRecord.MostStateBytes}. Store "
                + "large data elsewhere, and keep a reference to it in the state.");
    }

    internal TState Read(JsonElement state) => state.Deserialize(_json)!;

    private protected override bool CanRead(JsonElement state)
    {
        try
        {
            Read(state);
            return true;
        }
        catch (Exception) // Not only JsonException: constructors of the state's types may throw what they like.
        {
            return false;
        }
    }

    private Func<JsonElement, StepContext, Task<JsonElement>> Call(StepAction<TState> action)
    {
        ArgumentNullException.ThrowIfNull(action);
        return async (state, step) => Write(await action(Read(state), step).ConfigureAwait(false));
    }

    private Workflow<TState> With(StepDefinition step)
    {
        RunKey.Checked(step.Name);
        if (Find(step.Name) is not null)
        {
            throw new ArgumentException($"'{Name}' already has a step '{step.Name}'; step names must be unique");
        }

        string problems = string.Join(' ', step.Options.Problems());
        if (problems.Length > 0) { throw new ArgumentException($"options of step '{step.Name}': {problems}"); }
        return new(Name, Steps.Add(step), _json);
    }
}
