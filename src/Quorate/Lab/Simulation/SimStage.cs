using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Lab.Load;
using Quorate.Simulation;
using Quorate.Simulation.Lab;

namespace Quorate.Lab.Simulation;

/// <summary>
/// What the lab's simulation is: runs, the one that is shown, and its time, which follows the real one at some speed. To go back is to run all again up to there. For one
/// thread, which calls <see cref="Advance"/> as often as that asks for it.
/// </summary>
internal sealed class SimStage : IDisposable
{
    /// <summary>The longest run, in microseconds: its history is kept in memory.</summary>
    private const long Longest = 3_600_000_000;
    private const long Chunk = 20_000;
    private const int MostBranches = 20;

    // A message that is on its way for less than that cannot be seen.
    private const double LeastFlight = 50_000;

    private static readonly TimeSpan Turn = TimeSpan.FromMilliseconds(10); // Then it looks whether anybody wants something.
    private static readonly TimeSpan Frame = TimeSpan.FromMilliseconds(40);
    private static readonly TimeSpan JudgeEvery = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<int, SimBranch> _branches = [];
    private SimBranch _branch;
    private SimPlay _play;
    private SimWatch _watch;
    private SimScene _scene;
    private double _speed = 1;
    private bool _isPaused;
    private bool _isSeen = true;
    private long? _goal; // To be reached as fast as possible.
    private (long At, long Now) _clock; // The real time at which it was which simulated one.
    private Task _judging = Task.CompletedTask;
    private (long At, long Now) _judged;
    private bool _hasToldViolation;
    private string? _broken;

    /// <param name="file">The first run.</param>
    public SimStage(RunFile file)
    {
        _branches.Add(1, _branch = new SimBranch(1, file));
        (_play, _watch, _scene) = Play(file);
        _watch.KeptMicros = KeptMicros();
        Rebase();
    }

    /// <summary>What the run that is shown began with, and what was done.</summary>
    public RunFile File => _branch.File;

    /// <summary>The run that is shown.</summary>
    public SimPlay Shown => _play;

    private long Now => _play.Run.Now;

    private bool IsSlow => (_branch.File.HasSlowTimers ? 100_000 : 1_000) / _speed >= LeastFlight;

    private bool Stands => _isPaused || !_isSeen || _broken is not null;

    /// <summary>Somebody looks, or nobody does any more: then time stands.</summary>
    public void See(bool isSeen)
    {
        _isSeen = isSeen;
        Rebase();
    }

    /// <summary>The run up to now, to be done again: event by event, to the same trace hash.</summary>
    public RunFile Export()
    {
        Finish();
        long at = (Now + 999) / 1000 * 1000;
        Try(() => _play.Run.RunTo(at));
        return _branch.File with { Seconds = at / 1e6, Steps = [.. _branch.File.Steps.TakeWhile(step => SimPlay.MicrosOf(step.At) <= at)] };
    }

    /// <summary>Begins another run; the old ones stay in the list.</summary>
    public void Begin(RunFile file)
    {
        int number = _branches.Keys.Max() + 1;
        _branches.Add(number, new SimBranch(number, file));
        if (_branches.Count > MostBranches) { _branches.Remove(_branches.Keys.First()); }
        _isPaused = false;
        Show(_branches[number], 0);
    }

    /// <summary>Shows another run, at its end.</summary>
    /// <returns>False if there is none of that number.</returns>
    public bool Show(int number)
    {
        if (!_branches.TryGetValue(number, out SimBranch? branch)) { return false; }
        Show(branch, branch.End);
        return true;
    }

    /// <summary>Goes to a moment of the run, back or forth.</summary>
    public void GoTo(long micros)
    {
        micros = Math.Clamp(micros, 0, Longest);
        if (micros < Now) { Show(_branch, micros); }
        else { _goal = micros; }
    }

    /// <summary>Skips ahead to a moment, unless the run is already past it or is stopped.</summary>
    public void Reach(long micros)
    {
        if (!_isPaused && micros > Math.Max(Now, _goal ?? 0)) { GoTo(micros); }
    }

    /// <summary>Time stands, or goes on.</summary>
    public void Pause(bool isPaused)
    {
        Finish();
        _isPaused = isPaused;
        Rebase();
    }

    /// <summary>So many simulated seconds pass in a second.</summary>
    public void ChangeSpeed(double speed)
    {
        Finish();
        _speed = speed;
        _watch.KeptMicros = KeptMicros();
        Rebase();
    }

    /// <summary>Goes on until the next message has arrived, or was lost, and stands there.</summary>
    public void Step()
    {
        Finish();
        _isPaused = true;
        long ended = _watch.Ended;
        Try(() => _play.Run.RunToNext(() => _watch.Ended > ended, Math.Min(Now + 60_000_000, Longest)));
    }

    /// <summary>Does something now. In the past of a run that begins another one.</summary>
    public LabOutcome Do(Func<double, RunStep> step)
    {
        Finish();
        if (_broken is not null) { return new(false, "This run has ended. Start a new run, or go back in time."); }
        long at = (Now + 999) / 1000 * 1000; // Files have whole milliseconds.
        SimBranch branch = _branch;
        if (Now < _branch.End)
        {
            RunFile past = _branch.File with { Steps = [.. _branch.File.Steps.TakeWhile(one => SimPlay.MicrosOf(one.At) <= at)] };
            branch = new SimBranch(_branches.Keys.Max() + 1, past, _branch.Number, at);
            if (past.Steps.Length < _branch.File.Steps.Length)
            {
                Load(past, at); // What was to come is planned already.
                Finish();
            }
        }

        LabOutcome outcome = default;
        RunStep one = step(at / 1e6);
        Try(() =>
        {
            _play.Run.RunTo(at);
            one = one with { Do = one.Do?.ByRole(SimSteps.LeaderOf(_play.Run)) };
            outcome = _play.Do(one);
        });
        if (_broken is not null) { return new(false, _broken); }
        if (!outcome.IsDone)
        {
            if (branch != _branch) { Load(_branch.File, at); }
            return outcome;
        }

        branch.Add(one);
        branch.Reach(at);
        _branches[branch.Number] = _branch = branch;
        if (_branches.Count > MostBranches) { _branches.Remove(_branches.Keys.First()); }
        if (_isPaused && one.Load is { IsOn: true } && _hasToldViolation) { _isPaused = false; }
        Rebase();
        return outcome;
    }

    /// <summary>Lets time pass, for some milliseconds at most.</summary>
    /// <returns>How long nothing is to be done then; infinite: until somebody wants something.</returns>
    public TimeSpan Advance()
    {
        TimeSpan judge = Judge();
        if (_goal is { } goal)
        {
            if (!RunFor(goal)) { return TimeSpan.Zero; }
            _goal = null;
            Rebase();
        }

        if (Stands) { return judge; }
        long due = Math.Min(_clock.Now + (long)(Stopwatch.GetElapsedTime(_clock.At).TotalMicroseconds * _speed), Longest);
        if (!RunFor(due)) { Rebase(); } // Faster than this machine can.
        _isPaused |= Now == Longest;
        return Frame < judge || judge < TimeSpan.Zero ? Frame : judge;
    }

    /// <summary>What the page shows.</summary>
    public JsonObject Scene()
    {
        JsonObject scene = _scene.Make(withMessages: _isPaused || IsSlow);
        if (_broken is not null) { scene["summary"] = new JsonObject { ["level"] = "bad", ["text"] = _broken }; }
        scene["time"] = new JsonObject
        {
            ["now"] = Now / 1e6,
            ["end"] = _branch.End / 1e6,
            ["speed"] = _speed,
            ["paused"] = _isPaused,
            ["seed"] = _branch.File.Seed,
            ["slowTimers"] = _branch.File.HasSlowTimers,
            ["branch"] = _branch.Number,
            ["branches"] = new JsonObject(_branches.Values.Select(static branch => KeyValuePair.Create(branch.Number.ToString(CultureInfo.InvariantCulture), (JsonNode?)Describe(branch)))),
            ["models"] = new JsonObject(LabModel.All.Where(model => _branch.File.Models.Contains(model.Name)).Select(static model => KeyValuePair.Create(model.Name, (JsonNode?)model.Sentence))),
        };
        return scene;
    }

    /// <inheritdoc/>
    public void Dispose() => _play.Dispose();

    private static JsonObject Describe(SimBranch branch)
    {
        var json = new JsonObject { ["at"] = branch.At / 1e6, ["end"] = branch.End / 1e6 };
        if (branch.From is { } from) { json["from"] = from; }
        return json;
    }

    private static (SimPlay Play, SimWatch Watch, SimScene Scene) Play(RunFile file)
    {
        var watch = new SimWatch();
        var play = new SimPlay(file, watch);
        return (play, watch, new SimScene(play, watch));
    }

    private void Show(SimBranch branch, long moment)
    {
        _branch = branch;
        Load(branch.File, moment);
    }

    private void Load(RunFile file, long moment)
    {
        _play.Dispose();
        (_play, _watch, _scene) = Play(file);
        _watch.KeptMicros = KeptMicros();
        (_broken, _hasToldViolation, _judged, _goal) = (null, false, default, moment);
    }

    // Half a second of real time after it has ended a message can still be seen; of fast ones the last few, for whoever stops time.
    private long KeptMicros() => IsSlow ? (long)(500_000 * _speed) : 5_000;

    // Whoever does something means the moment that he wanted to see.
    private void Finish()
    {
        if (_goal is { } goal) { Try(() => _play.Run.RunTo(Math.Max(goal, Now))); }
        _goal = null;
        _branch.Reach(Now);
    }

    private bool RunFor(long until)
    {
        long began = Stopwatch.GetTimestamp();
        while (Now < until && _broken is null && Stopwatch.GetElapsedTime(began) < Turn) { Try(() => _play.Run.RunTo(Math.Min(Now + Chunk, until))); }
        _branch.Reach(Now);
        return Now >= until || _broken is not null;
    }

    // The simulator's own checks end a run: then something is wrong that no client has noticed yet.
    private void Try(Action run)
    {
        try
        {
            run();
        }
        catch (SimulationException found)
        {
            _broken = $"An invariant check failed and ended this run ({found.Net}): {found.Message.Split('\n')[0]}";
        }
    }

    private void Rebase() => _clock = (Stopwatch.GetTimestamp(), Now);

    // On another thread, so that time goes on meanwhile. The first violation stops time.
    private TimeSpan Judge()
    {
        if (!_judging.IsCompleted) { return Frame; }
        if (_play.Run.IsViolated && !_hasToldViolation && _goal is null) { (_hasToldViolation, _isPaused) = (true, true); }
        if (_judged.Now == Now) { return Timeout.InfiniteTimeSpan; }
        TimeSpan left = JudgeEvery - Stopwatch.GetElapsedTime(_judged.At);
        if (left > TimeSpan.Zero) { return left; }
        _judged = (Stopwatch.GetTimestamp(), Now);
        _judging = Task.Run(_play.Run.Verdict.Check);
        return Frame;
    }
}
