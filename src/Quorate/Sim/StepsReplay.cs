using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Lab.Load;
using Quorate.Lab.Simulation;
using Quorate.Simulation;

namespace Quorate.Sim;

/// <summary>
/// <c>quorate sim --steps</c>: does a run of the lab again, event by event, or the same steps under other seeds. At its end all is mended and read once more, so that
/// acknowledged writes that are gone show.
/// </summary>
internal sealed class StepsReplay
{
    // Simulated time in which a mended cluster answers the last reads.
    private const long MostLastReads = 60_000_000;

    private readonly RunFile _run;

    /// <param name="path">The file of the run.</param>
    /// <exception cref="CliException">It cannot be read, or is wrong: all mistakes are named.</exception>
    public StepsReplay(string path) => _run = RunReplay.ReadFile(path, SimPlay.ProblemsOf);

    /// <summary>The seed of the file.</summary>
    public SeedRange OwnSeed => new(_run.Seed, _run.Seed);

    /// <summary>Runs the seeds, and says what came of each.</summary>
    /// <param name="seeds">Which; they have an end.</param>
    /// <param name="jobs">Runs at the same time.</param>
    /// <param name="trace">File for the trace of a single seed, or null.</param>
    /// <param name="isJson">A JSON object a line, instead of text.</param>
    /// <param name="output">Where to.</param>
    public ExitCode Run(SeedRange seeds, int jobs, string? trace, bool isJson, TextWriter output)
    {
        using var signals = new StopSignals();
        var outcomes = new SortedDictionary<ulong, Outcome>();
        Parallel.For(0L, (long)seeds.Count!.Value, new ParallelOptions { MaxDegreeOfParallelism = jobs }, (i, loop) =>
        {
            if (signals.Token.IsCancellationRequested) { loop.Stop(); }
            if (loop.IsStopped) { return; }
            ulong seed = seeds.First + (ulong)i;
            Outcome outcome = Play(_run with { Seed = seed }, trace);
            lock (outcomes) { outcomes.Add(seed, outcome); }
        });

        foreach ((ulong seed, Outcome outcome) in outcomes)
        {
            if (isJson) { output.WriteLine(outcome.ToJson(seed).ToJsonString()); }
            else if (outcome.IsBroken || seeds.Count == 1) { output.WriteLine($"seed {seed}: {outcome.Sentence}; trace {outcome.Hash}{(outcome.Explanation is null ? "" : "\n" + outcome.Explanation)}"); }
        }

        int broken = outcomes.Values.Count(static outcome => outcome.IsBroken);
        if (!isJson && seeds.Count > 1) { output.WriteLine($"{outcomes.Count} seeds, {broken} violated a guarantee"); }
        bool provesNothing = outcomes.Count == 0 || outcomes.Values.All(static outcome => outcome.Operations == 0);
        if (provesNothing && !isJson)
        {
            output.WriteLine(
                "No client sent a request, so there is no verdict. The 'load' field of the file defines the workload.");
        }

        return broken > 0 ? ExitCode.Integrity : provesNothing ? ExitCode.Failed : ExitCode.Ok;
    }

    private static Outcome Play(RunFile run, string? trace)
    {
        using StreamWriter? writer = trace is null ? null : new(trace, append: false, new UTF8Encoding(false), bufferSize: 1 << 16);
        SimPlay? play = null;
        string hash = "";
        try
        {
            play = new SimPlay(run, trace: writer);
            play.Run.RunTo(SimPlay.MicrosOf(run.End));
            hash = play.Run.Cluster.TraceHash.ToString("x16", CultureInfo.InvariantCulture);
            play.Run.Verdict.Check();
            if (!play.Run.IsViolated) { play.Run.ReadAllAgain(MostLastReads); }
            play.Run.Verdict.Check();
            JsonObject made = run.JudgesEventualReads && !play.Run.IsViolated ? play.Run.Verdict.CheckEventualReads() : play.Run.VerdictJson();
            JsonNode verdict = JsonNode.Parse(made.ToJsonString())!; // Its numbers are then of any type.
            return new(
                (string?)verdict["kind"] == "violated", (string)verdict["text"]!, play.Run.Verdict.Explanation ?? (string?)verdict["picture"]?["sentence"], hash, (long)verdict["operations"]!);
        }
        catch (SimulationException found)
        {
            return new(
                true, $"an invariant check of the simulator ended the run ({found.Net})", found.Message, hash, 1);
        }
        finally
        {
            play?.Dispose();
        }
    }

    private sealed record Outcome(bool IsBroken, string Sentence, string? Explanation, string Hash, long Operations)
    {
        public JsonObject ToJson(ulong seed)
        {
            var json = new JsonObject { ["seed"] = seed, ["verdict"] = IsBroken ? "violated" : "legal", ["text"] = Sentence, ["operations"] = Operations, ["trace"] = Hash };
            if (Explanation is not null) { json["explanation"] = Explanation; }
            return json;
        }
    }
}
