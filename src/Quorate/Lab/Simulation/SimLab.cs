using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Checking.Live;
using Quorate.Doors.Dashboard;
using Quorate.Lab.Load;

namespace Quorate.Lab.Simulation;

/// <summary>
/// The lab in simulation. A cluster there belongs to one thread: what the page wants reaches it by a queue. There is none until somebody begins a run, and it sleeps
/// while time stands or nobody looks.
/// </summary>
internal sealed class SimLab : ILab, IAsyncDisposable
{
    private const string NoRun = "No simulation is running. Start a new run first.";

    private static readonly TimeSpan ShowEvery = TimeSpan.FromMilliseconds(200);

    private readonly object _gate = new();
    private readonly Queue<Action<SimStage>> _wanted = [];
    private Thread? _thread;
    private RunFile? _first;
    private int _lookers;
    private bool _isOver;
    private volatile JsonObject? _scene; // Never changed once it is here.

    /// <summary>Creates it; nothing runs.</summary>
    public SimLab() => Routes =
    [
        new("lab/time", ChangeTimeAsync) { IsAction = true },
        new("lab/load", ChangeLoadAsync) { IsAction = true },
        new("lab/judge", JudgeAsync) { IsAction = true },
        new("lab/export", ExportAsync),
    ];

    /// <inheritdoc/>
    public ImmutableArray<string> Nodes { get; private set; } = RunFile.NamesOf(3);

    /// <inheritdoc/>
    public ImmutableArray<DashboardRoute> Routes { get; }

    /// <inheritdoc/>
    public string? CannotDo(LabAction action) => null;

    /// <inheritdoc/>
    public Task<LabOutcome> DoAsync(LabStep step) =>
        AskAsync(stage => stage.Do(at => new RunStep(at, step with { At = at })), new(false, NoRun));

    /// <inheritdoc/>
    public JsonObject? Scene() => _scene?.DeepClone().AsObject();

    /// <inheritdoc/>
    public IDisposable Watch()
    {
        Look(1);
        return new Looking(this);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isOver = true;
            Monitor.PulseAll(_gate);
        }

        _thread?.Join();
        return ValueTask.CompletedTask;
    }

    private void Look(int change)
    {
        lock (_gate)
        {
            _lookers += change;
            bool isSeen = _lookers > 0;
            if (_thread is null) { return; }
            _wanted.Enqueue(stage => stage.See(isSeen));
            Monitor.PulseAll(_gate);
        }
    }

    private async ValueTask<DashboardAnswer> ChangeTimeAsync(DashboardRequest request)
    {
        var problems = new List<string>();
        Func<SimStage, string?>? change = SimTime.Read(request.Body, problems, out RunFile? begun);
        if (problems.Count > 0) { return DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, string.Join(' ', problems)); }
        if (begun is not null)
        {
            Begin(begun);
            return Done("a new run has started");
        }

        string? problem = await AskAsync(change!, NoRun);
        return problem is null ? Done("") : DashboardAnswer.Refuse(StatusCodes.Status409Conflict, problem);
    }

    private async ValueTask<DashboardAnswer> ChangeLoadAsync(DashboardRequest request)
    {
        var problems = new List<string>();
        JsonElement body = request.Body;
        LabOutcome outcome = await AskAsync(
            stage =>
            {
                var load = stage.Shown.Run.Load.With(body, stage.File.NodeNames, problems);
                if (LoadTable.ProblemInSimulation(load) is { } problem) { problems.Add(problem); }
                return problems.Count > 0 ? default : stage.Do(at => new RunStep(at, null, load));
            },
            new(false, NoRun));
        return problems.Count > 0 ? DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, string.Join(' ', problems))
            : outcome.IsDone ? Done(outcome.Sentence) : DashboardAnswer.Refuse(StatusCodes.Status409Conflict, outcome.Sentence);
    }

    private async ValueTask<DashboardAnswer> JudgeAsync(DashboardRequest request) => await AskAsync(static stage => stage.Shown.Run.Verdict, null) is { } verdict
        ? DashboardAnswer.Json(verdict.CheckEventualReads())
        : DashboardAnswer.Refuse(StatusCodes.Status409Conflict, NoRun);

    private async ValueTask<DashboardAnswer> ExportAsync(DashboardRequest request) =>
        await AskAsync(Export, null) is { } zip
        ? new DashboardAnswer(StatusCodes.Status200OK, "application/zip", zip, "run.zip")
        : DashboardAnswer.Refuse(StatusCodes.Status409Conflict, NoRun);

    private static byte[] Export(SimStage stage) => RunExport.Create(
        stage.Export(), LoadSettings.DefaultName, stage.Shown.Run.Verdict.Summary, stage.Shown.Run.Verdict);

    private static DashboardAnswer Done(string what) => DashboardAnswer.Json(new JsonObject { ["done"] = what });

    private void Begin(RunFile run)
    {
        lock (_gate)
        {
            Nodes = run.NodeNames;
            if (_thread is not null) { _wanted.Enqueue(stage => stage.Begin(run)); }
            else if (!_isOver)
            {
                _first = run;
                _thread = new Thread(Run) { Name = "lab-simulation", IsBackground = true };
                _thread.Start();
            }

            Monitor.PulseAll(_gate);
        }
    }

    private Task<T> AskAsync<T>(Func<SimStage, T> question, T nobody)
    {
        var answer = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_thread is null || _isOver) { return Task.FromResult(nobody); }
            _wanted.Enqueue(stage =>
            {
                try
                {
                    answer.SetResult(question(stage));
                }
                catch (Exception broken)
                {
                    answer.SetException(broken);
                }
            });
            Monitor.PulseAll(_gate);
        }

        return answer.Task;
    }

    private void Run()
    {
        using var stage = new SimStage(_first!);
        lock (_gate) { stage.See(_lookers > 0); }
        long shown = 0;
        TimeSpan rest = TimeSpan.Zero;
        while (true)
        {
            Action<SimStage>? wanted;
            lock (_gate)
            {
                if (_wanted.Count == 0 && rest != TimeSpan.Zero && !_isOver) { Monitor.Wait(_gate, rest); }
                if (_isOver) { return; }
                _wanted.TryDequeue(out wanted);
            }

            wanted?.Invoke(stage);
            rest = stage.Advance();
            bool isLast = rest == Timeout.InfiniteTimeSpan; // Nothing changes from here on until somebody wants it.
            if (wanted is null && !isLast && Environment.TickCount64 - shown < ShowEvery.TotalMilliseconds) { continue; }
            _scene = stage.Scene();
            shown = Environment.TickCount64;
        }
    }

    private sealed class Looking(SimLab lab) : IDisposable
    {
        private bool _isOver;

        public void Dispose()
        {
            if (!_isOver) { lab.Look(-1); }
            _isOver = true;
        }
    }
}
