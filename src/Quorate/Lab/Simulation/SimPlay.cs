using System.Collections.Immutable;
using Quorate.Checking.Live;
using Quorate.Lab.Load;
using Quorate.Simulation;
using Quorate.Simulation.Lab;

namespace Quorate.Lab.Simulation;

/// <summary>A run of the lab as its file has it, in the simulator. Live steps and those of the file go the same way, so both come to the same trace hash.</summary>
internal sealed class SimPlay : IDisposable
{
    private readonly ReplayNames _names = new();
    private volatile ImmutableList<SimDeed> _deeds = []; // The verdict asks for it from another thread.
    private LoadSettings _load; // With the names of the recorded run.

    /// <param name="file">What it begins with, and what is done.</param>
    /// <param name="observer">Looks on, if given.</param>
    /// <param name="trace">Gets all that happens, if given.</param>
    public SimPlay(RunFile file, SimObserver? observer = null, TextWriter? trace = null)
    {
        _load = file.Load;
        Run = new LabRun(SettingsOf(file), () => Faults(), observer, trace);
        Run.Plan(file.Steps.Select(step => (MicrosOf(step.At), (Action<LabRun>)(_ => Do(step)))));
    }

    /// <summary>The cluster and its clients.</summary>
    public LabRun Run { get; }

    /// <summary>What was done so far.</summary>
    public ImmutableList<SimDeed> Deeds => _deeds;

    /// <summary>Names the unknown models, and the loads that need real processes.</summary>
    public static IEnumerable<string> ProblemsOf(RunFile file) => file.Models.Where(static name => LabModel.All.All(model => model.Name != name))
        .Select(static name =>
            $"Unknown model '{name}'. The models are {string.Join(", ", LabModel.All.Select(static m => m.Name))}.")
        .Concat(file.Loads.Select(LoadTable.ProblemInSimulation).OfType<string>().Distinct());

    /// <summary>Microseconds of a time in a file, which has whole milliseconds.</summary>
    public static long MicrosOf(double seconds) => (long)Math.Round(seconds * 1000) * 1000;

    /// <summary>Does a step now, or changes the load.</summary>
    public LabOutcome Do(RunStep step)
    {
        (LabOutcome outcome, ImmutableArray<string> who) = step.Do is { } one ? Do(one) : (Change(step.Load!), []);
        if (outcome.IsDone) { _deeds = _deeds.Add(new(step, who, outcome.Sentence, Run.Now)); }
        return outcome;
    }

    /// <inheritdoc/>
    public void Dispose() => Run.Dispose();

    private (LabOutcome Outcome, ImmutableArray<string> Who) Do(LabStep recorded)
    {
        LabStep step = _names.Map(recorded, SimSteps.LeaderOf(Run));
        string ask = _names.Map(_load).TargetNode;
        if (ask != Run.Load.TargetNode) { Run.ChangeLoad(Run.Load with { TargetNode = ask }, isNew: false); }
        return SimSteps.Do(Run, step);
    }

    // Whoever turns on what is on, or was off, begins anew with other keys: as after a violation.
    private LabOutcome Change(LoadSettings recorded)
    {
        _load = recorded;
        LoadSettings load = _names.Map(recorded);
        Run.ChangeLoad(load, isNew: load.IsOn && (!Run.Load.IsOn || load == Run.Load));
        return new(true, LabWords.Of(load));
    }

    private ImmutableArray<LoadFault> Faults() =>
        RunFaults.Of(_deeds.Where(static deed => deed.Step.Do is not null).Select(static deed => new RunDeed(deed.Step.Do!.Action, deed.Who, deed.Text, deed.At, deed.Step.Do.Value)));

    private static LabSettings SettingsOf(RunFile file) => new()
    {
        Seed = file.Seed,
        Nodes = file.Nodes,
        HasSlowTimers = file.HasSlowTimers,
        HasLocks = file.HasLocks,
        Models = [.. LabModel.All.Where(model => file.Models.Contains(model.Name))],
        Load = file.Load,
    };
}

/// <summary>A step that was done.</summary>
/// <param name="Step">As it was asked for.</param>
/// <param name="Who">The nodes that it turned out to be.</param>
/// <param name="Text">What happened.</param>
/// <param name="At">Microseconds since the run began.</param>
internal sealed record SimDeed(RunStep Step, ImmutableArray<string> Who, string Text, long At);
