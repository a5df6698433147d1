using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Bench;
using Quorate.Checking.Live;
using Quorate.Client.Calls;
using Quorate.Doors.Dashboard;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Lab.Load;

/// <summary>What the lab on real processes has beside its nodes: clients, the verdict about what they are told, and the run as a file.</summary>
internal sealed class ProcessLoad : ILabPart, IAsyncDisposable
{
    private static readonly TimeSpan JudgeEvery = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DeleteTimeout = TimeSpan.FromSeconds(3);

    private readonly ProcessLab _lab;
    private readonly LoadClients _clients;
    private readonly Lock _gate = new();
    private readonly ManualResetEvent _end = new(false);
    private readonly Thread _judge;
    private ImmutableList<(long At, LoadSettings Load)> _changes = [];
    private DeleteRangeRequest? _pendingDelete;
    private Task _deleting = Task.CompletedTask;
    private bool _needsFinalReads;
    private int _stepsSeen;
    private bool _judgesEventualReads;

    /// <param name="lab">The nodes, and what is done to them.</param>
    public ProcessLoad(ProcessLab lab)
    {
        _lab = lab;
        Verdict = new LiveChecker(() => Faults());
        long began = BenchClock.Now() - ((DateTimeOffset.UtcNow - lab.Began).Ticks * 100);
        _clients = new LoadClients(lab.Nodes.Zip(lab.LoadUrls), Verdict, began);
        Routes =
        [
            new("lab/load", ChangeLoad) { IsAction = true },
            new("lab/judge", JudgeEventualReads) { IsAction = true },
            new("lab/export", Export),
        ];
        _judge = new Thread(Judge) { Name = "lab-verdict", IsBackground = true };
        _judge.Start();
    }

    /// <inheritdoc/>
    public ImmutableArray<DashboardRoute> Routes { get; }

    /// <summary>Judges what the clients are told.</summary>
    public LiveChecker Verdict { get; }

    /// <inheritdoc/>
    public void AddTo(JsonObject scene) => Verdict.AddTo(scene, _clients.Settings, _clients.Now);

    /// <summary>The clients do something else from now on. If they begin after a violation, so does a new verdict.</summary>
    public void Change(LoadSettings settings)
    {
        lock (_gate)
        {
            if (settings == _clients.Settings) { return; }
            _changes = _changes.Add((_clients.Now, settings));
            _needsFinalReads |= settings.IsOn;
            _clients.Change(settings, isNew: settings.IsOn && Verdict.IsViolated);
        }
    }

    /// <summary>Stops the clients, reads all keys once more and judges the rest.</summary>
    /// <param name="within">The time for it.</param>
    /// <returns>False if not all could be read.</returns>
    public async Task<bool> FinishAsync(TimeSpan within)
    {
        Change(_clients.Settings with { IsOn = false });
        ReadAgain();
        for (DateTimeOffset until = DateTimeOffset.UtcNow + within; !_clients.IsIdle && DateTimeOffset.UtcNow < until;) { await Task.Delay(20); }
        Verdict.Check();
        return _clients.IsIdle;
    }

    /// <summary>The run so far, to be done again.</summary>
    public RunFile ToFile()
    {
        IEnumerable<RunStep> steps = _lab.Steps.Select(static step => new RunStep(step.Step.At, step.Step));
        IEnumerable<RunStep> changes = _changes.Select(static change => new RunStep(change.At / 1e6, null, change.Load));
        return new RunFile
        {
            Mode = RunFile.Processes,
            Nodes = _lab.Nodes.Length,
            Steps = [.. steps.Concat(changes).OrderBy(static step => step.At)],
            Seconds = _clients.Now / 1e6,
            JudgesEventualReads = _judgesEventualReads,
        };
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _end.Set();
        _judge.Join();
        _end.Dispose();
        _clients.Dispose();
        await _deleting;
        if (_clients.HasKeys || _pendingDelete is not null) { await DeleteAsync(_clients.RetireKeys()); }
    }

    private void Judge()
    {
        while (!_end.WaitOne(JudgeEvery))
        {
            Verdict.Check();
            if (Verdict.IsViolated) { Change(_clients.Settings with { IsOn = false }); }
            CleanUp();

            // Nodes that were dead need a moment.
            ImmutableList<DoneStep> steps = _lab.Steps;
            DoneStep? last = steps.Skip(_stepsSeen).LastOrDefault();
            if (last is null || DateTimeOffset.UtcNow - last.When < JudgeEvery) { continue; }
            _stepsSeen = steps.Count;
            if (last.Step.Action == LabActions.Mend) { ReadAgain(); }
        }
    }

    private void ReadAgain()
    {
        lock (_gate)
        {
            _needsFinalReads = _clients.Settings.IsOn;
            _clients.ReadAgain();
        }
    }

    // The load shares the keyspace "default" with the user. Once the load has stopped and all faults are healed, its
    // keys are read a last time and then deleted. After a violation they stay, so that the user can inspect them.
    private void CleanUp()
    {
        lock (_gate)
        {
            if (!_clients.IsIdle || !Verdict.IsFullyChecked || Verdict.IsViolated) { return; }
            if (Faults().Any(static fault => fault.To == long.MaxValue)) { return; }
            if (_needsFinalReads) { ReadAgain(); }
            else if (_clients.HasKeys) { _pendingDelete = _clients.RetireKeys(); }
        }

        if (_deleting.IsCompleted && Interlocked.Exchange(ref _pendingDelete, null) is { } request)
        {
            _deleting = DeleteAsync(request);
        }
    }

    private async Task DeleteAsync(DeleteRangeRequest request)
    {
        using var client = new RpcClient(_lab.LoadUrls);
        try
        {
            await client.CallAsync(Rpcs.DeleteRange, request, DeleteTimeout);
        }
        catch (RpcFailure)
        {
            Interlocked.CompareExchange(ref _pendingDelete, request, null); // The next attempt uses it.
        }
    }

    private ImmutableArray<LoadFault> Faults() => RunFaults.Of(
        _lab.Steps.Select(step => new RunDeed(step.Step.Action, step.Who, step.Sentence, (step.When - _lab.Began).Ticks / 10, step.Step.Value)));

    private ValueTask<DashboardAnswer> ChangeLoad(DashboardRequest request)
    {
        var problems = new List<string>();
        LoadSettings settings = _clients.Settings.With(request.Body, _lab.Nodes, problems);
        if (problems.Count > 0) { return new(DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, string.Join(' ', problems))); }
        Change(settings);
        return new(DashboardAnswer.Json(new JsonObject { ["done"] = LabWords.Of(settings) }));
    }

    private ValueTask<DashboardAnswer> JudgeEventualReads(DashboardRequest request)
    {
        JsonObject verdict = Verdict.CheckEventualReads();
        _judgesEventualReads = true;
        return new(DashboardAnswer.Json(verdict));
    }

    private ValueTask<DashboardAnswer> Export(DashboardRequest request) =>
        new(new DashboardAnswer(StatusCodes.Status200OK, "application/zip", RunExport.Create(ToFile(), Verdict), "run.zip"));
}
