using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Checking.Live;
using Quorate.Cli;
using Quorate.Node.Files;

namespace Quorate.Lab.Load;

/// <summary>Does the steps of a file again, on processes, and says what came of it. It begins at once.</summary>
internal sealed class RunReplay : IDisposable
{
    // Whoever is to be killed as the leader may not have been elected yet.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan EndWithin = TimeSpan.FromSeconds(30);

    // After the last step a page may have been open for hours.
    private const double MostRest = 60;

    private readonly RunFile _run;
    private readonly ProcessLab _lab;
    private readonly ProcessLoad _load;
    private readonly ReplayNames _names = new();
    private readonly HashSet<string> _started = [];
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private readonly CancellationTokenSource _stop = new();
    private readonly Task<ExitCode> _playing;
    private LoadSettings _recordedLoad = new();

    /// <param name="run">What to do.</param>
    /// <param name="lab">The nodes.</param>
    /// <param name="load">Their clients.</param>
    public RunReplay(RunFile run, ProcessLab lab, ProcessLoad load)
    {
        (_run, _lab, _load) = (run, lab, load);
        _playing = Task.Run(() => PlayAsync(_stop.Token));
    }

    /// <summary>What happened, for the terminal.</summary>
    public ConcurrentQueue<string> Lines { get; } = new();

    /// <summary>All is done, and told.</summary>
    public bool IsOver => _playing.IsCompleted;

    /// <summary>Reads a file before anything is started.</summary>
    /// <param name="path">What the option says.</param>
    /// <param name="alsoWrong">Names what else is wrong with a run, for who knows more than its format. Default: nothing.</param>
    /// <exception cref="CliException">It cannot be read, or is wrong: all mistakes are named.</exception>
    public static RunFile ReadFile(string path, Func<RunFile, IEnumerable<string>>? alsoWrong = null)
    {
        byte[] bytes;
        try
        {
            bytes = File.ReadAllBytes(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(ExitCode.Precondition, $"--steps is '{path}', which cannot be read: {e.Message}", e);
        }

        var problems = new List<string>();
        RunFile? run = RunFileReader.Read(TextFileDecoder.ToUtf8(bytes), problems);
        if (run is not null && alsoWrong is not null) { problems.AddRange(alsoWrong(run)); }
        if (problems.Count == 0) { return run!; }
        throw new CliException(ExitCode.Usage, $"{path} is not a valid run file:\n  {string.Join("\n  ", problems)}");
    }

    /// <summary>Names the steps that processes cannot do.</summary>
    /// <exception cref="CliException">There are some.</exception>
    public static void Check(RunFile run, ProcessLab lab)
    {
        string[] problems = [.. run.Steps.Select(static step => step.Do?.Action).OfType<LabAction>().Distinct()
            .Select(action => lab.CannotDo(action) is { } reason ? $"\n  {action.Do}: {reason}" : null).OfType<string>()];
        if (problems.Length == 0) { return; }
        throw new CliException(ExitCode.Usage, $"These steps cannot run on real processes:{string.Concat(problems)}");
    }

    /// <summary>Ends it, if it is not over yet.</summary>
    /// <returns>What the process returns: <see cref="ExitCode.Integrity"/> if a promise was broken.</returns>
    public async Task<ExitCode> EndAsync()
    {
        if (!IsOver) { await _stop.CancelAsync(); }
        try
        {
            return await _playing;
        }
        catch (OperationCanceledException)
        {
            return ExitCode.Failed; // Stopped early: nothing is proved.
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _stop.Dispose();

    private async Task<ExitCode> PlayAsync(CancellationToken stop)
    {
        // Nobody wants to wait again while somebody reads what the page says.
        double begin = _run.Load.IsOn || _run.Steps.IsEmpty ? 0 : Math.Max(0, _run.Steps[0].At - 1);
        double last = _run.Steps.IsEmpty ? 0 : _run.Steps[^1].At;
        if (_run.Load != new LoadSettings()) { Change(_run.Load); }
        foreach (RunStep step in _run.Steps)
        {
            await WaitAsync(step.At - begin, stop);
            if (step.Load is { } settings) { Change(settings); }
            if (step.Do is { } one) { await DoAsync(one, stop); }
        }

        await WaitAsync(Math.Min(_run.End, last + MostRest) - begin, stop);
        await DoAsync(new LabStep(LabActions.Mend), stop);
        return Judge(isComplete: await _load.FinishAsync(EndWithin));
    }

    // Each load that has run has its own verdict, and the worst one decides.
    private ExitCode Judge(bool isComplete)
    {
        ExitCode[] codes =
        [
            .. from load in _load.Workloads
               where _started.Contains(load.Key)
               select Judge(load.Key, load.Value, _load.VerdictOf(load.Key)),
        ];
        if (codes.Contains(ExitCode.Integrity)) { return ExitCode.Integrity; }
        if (codes.Length == 0)
        {
            Lines.Enqueue("There is no verdict, because no request was sent. Add the field 'load' to the run file.");
            return ExitCode.Failed;
        }

        if (!isComplete) { Lines.Enqueue("The final reads did not finish, so lost writes cannot be ruled out."); }
        return isComplete && codes.All(static code => code == ExitCode.Ok) ? ExitCode.Ok : ExitCode.Failed;
    }

    private ExitCode Judge(string name, IWorkload load, JsonNode? verdict)
    {
        if (verdict is null)
        {
            Lines.Enqueue($"The load {name} has no verdict, because none of its requests succeeded.");
            return ExitCode.Failed;
        }

        if ((int?)verdict["old"] > 0)
        {
            double seconds = (long)verdict["oldest"]! / 1000.0;
            Lines.Enqueue(string.Create(
                CultureInfo.InvariantCulture, $"eventual reads: {verdict["old"]} stale, by up to {seconds:0.0} s"));
        }

        if (load.Explanation is { } explanation)
        {
            Lines.Enqueue($"{verdict["text"]} (load {name})\n{explanation}");
            Lines.Enqueue(verdict["planted"] is null
                ? $"This is a bug in Quorate. Please report it and attach {Save(name)}."
                : "This violation is expected, because the run file has planted a bug.");
            return ExitCode.Integrity;
        }

        if (_run.JudgesEventualReads && load.History is { } history) { verdict = history.CheckEventualReads(); }
        Lines.Enqueue($"{verdict["text"]} (load {name})");
        if (verdict["picture"] is { } picture)
        {
            Lines.Enqueue((string)picture["sentence"]!);
            foreach (JsonNode? one in picture["operations"]!.AsArray())
            {
                Lines.Enqueue(string.Create(CultureInfo.InvariantCulture, $"  {(double)one!["from"]!:0.0000} s  {one["client"]}  {one["text"]}"));
            }

            Lines.Enqueue("Eventual reads may be stale. The run file's field 'judge' checks them as linearizable.");
            return ExitCode.Integrity;
        }

        return (string?)verdict["kind"] == "legal" && (int)verdict["operations"]! > 0 ? ExitCode.Ok : ExitCode.Failed;
    }

    private string Save(string name)
    {
        string path = Path.Combine(
            Path.GetTempPath(),
            string.Create(CultureInfo.InvariantCulture, $"quorate-{name}-{DateTimeOffset.UtcNow:yyyyMMdd-HHmmss}.zip"));
        File.WriteAllBytes(path, _load.Export(name));
        return path;
    }

    private void Change(LoadSettings settings)
    {
        _recordedLoad = settings;
        if (settings.IsOn) { _started.Add(settings.Name); }
        _load.Change(_names.Map(settings));
        Tell(LabWords.Of(_names.Map(settings)));
    }

    private async Task DoAsync(LabStep step, CancellationToken stop)
    {
        TimeSpan until = _watch.Elapsed + Patience;
        LoadSettings load = _names.Map(_recordedLoad);
        bool namesRole = step.Node is "leader" or "follower" || step.To is "leader";
        LabOutcome outcome = await _lab.DoQuietlyAsync(_names.Map(step, await _lab.LeaderAsync()));
        while (!outcome.IsDone && namesRole && _watch.Elapsed < until)
        {
            await Task.Delay(50, stop);
            outcome = await _lab.DoQuietlyAsync(_names.Map(step, await _lab.LeaderAsync()));
        }

        Tell(outcome.IsDone ? outcome.Sentence : $"skipped '{step.Action.Do}': {outcome.Sentence}");
        if (_names.Map(_recordedLoad) != load) { Change(_recordedLoad); }
    }

    private void Tell(string text) => Lines.Enqueue(string.Create(CultureInfo.InvariantCulture, $"{_watch.Elapsed.TotalSeconds,6:0.0} s  {text}"));

    private async Task WaitAsync(double seconds, CancellationToken stop)
    {
        double left = seconds - _watch.Elapsed.TotalSeconds;
        if (left > 0) { await Task.Delay(TimeSpan.FromSeconds(left), stop); }
    }
}
