using System.Collections.Immutable;
using System.Text.Json;
using Quorate.Checking.Live;

namespace Quorate.Lab.Load;

/// <summary>Reads the file of a run. Nothing is guessed: all mistakes are named at once, and nothing begins before there are none.</summary>
internal static class RunFileReader
{
    private const int MostBytes = 1024 * 1024;
    private const int MostShown = 20;
    private const double MostSeconds = 86_400;

    private static readonly JsonDocumentOptions Strict = new() { AllowDuplicateProperties = false, CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>Reads a run; null if something is wrong with it.</summary>
    /// <param name="bytes">The file.</param>
    /// <param name="problems">Gets a sentence for each mistake.</param>
    public static RunFile? Read(ReadOnlyMemory<byte> bytes, ICollection<string> problems)
    {
        if (bytes.Length > MostBytes)
        {
            problems.Add($"The file has {bytes.Length} bytes. The maximum is {MostBytes}.");
            return null;
        }

        var found = new List<string>();
        RunFile? run = null;
        try
        {
            using JsonDocument document = JsonDocument.Parse(bytes, Strict);
            if (document.RootElement.ValueKind == JsonValueKind.Object) { run = Read(document.RootElement, found); }
            else { found.Add("The file must contain a JSON object, such as {\"lab\":1,\"steps\":[]}."); }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException) // The second: a text that is not Unicode.
        {
            found.Add($"The file is not valid JSON: {e.Message}");
        }

        foreach (string problem in found.Take(MostShown)) { problems.Add(Clean(problem)); }
        if (found.Count > MostShown) { problems.Add($"{found.Count - MostShown} more errors are not shown."); }
        return found.Count == 0 ? run : null;
    }

    private static RunFile Read(JsonElement json, List<string> problems)
    {
        var run = new RunFile { Mode = RunFile.Processes };
        if (!json.TryGetProperty("lab", out _)) { problems.Add($"'lab', the version of the format, is missing; it must be {RunFile.Version}."); }
        if (json.TryGetProperty("nodes", out JsonElement nodes))
        {
            if (TryNumber(nodes, 1, 5, out double count) && count == Math.Floor(count)) { run = run with { Nodes = (int)count }; }
            else { problems.Add(Wrong("nodes", nodes, "a whole number from 1 to 5")); }
        }

        foreach (JsonProperty member in json.EnumerateObject())
        {
            JsonElement value = member.Value;
            switch (member.Name)
            {
                case "nodes": break;
                case "lab" when value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out int version) && version == RunFile.Version: break;
                case "lab": problems.Add(Wrong("lab", value, $"{RunFile.Version}, the supported version")); break;
                case "mode" when IsText(value, RunFile.Processes) || IsText(value, RunFile.Simulation): run = run with { Mode = value.GetString()! }; break;
                case "mode": problems.Add(Wrong("mode", value, $"{RunFile.Processes} or {RunFile.Simulation}")); break;
                case "seed" when value.ValueKind == JsonValueKind.Number && value.TryGetUInt64(out ulong seed): run = run with { Seed = seed }; break;
                case "seed": problems.Add(Wrong("seed", value, $"a whole number from 0 to {ulong.MaxValue}")); break;
                case "seconds" when TryNumber(value, 0, MostSeconds, out double seconds): run = run with { Seconds = seconds }; break;
                case "seconds": problems.Add(Wrong("seconds", value, $"0 to {MostSeconds}")); break;
                case "judge" when IsText(value, "linearizable"): run = run with { JudgesEventualReads = true }; break;
                case "judge": problems.Add(Wrong("judge", value, "linearizable")); break;
                case "slowTimers" when IsFlag(value): run = run with { HasSlowTimers = value.GetBoolean() }; break;
                case "locks" when IsFlag(value): run = run with { HasLocks = value.GetBoolean() }; break;
                case "slowTimers" or "locks": problems.Add(Wrong(member.Name, value, "true or false")); break;
                case "models" when value.ValueKind == JsonValueKind.Array && value.EnumerateArray().All(static one => one.ValueKind == JsonValueKind.String):
                    run = run with { Models = [.. value.EnumerateArray().Select(static one => one.GetString()!)] };
                    break;
                case "models": problems.Add(Wrong("models", value, "a list of names")); break;
                case "load": run = run with { Load = (run.Load with { IsOn = true }).With(value, run.NodeNames, problems) }; break;
                case "steps": break;
                default: problems.Add($"Unknown field '{Shortened(member.Name)}'."); break;
            }
        }

        if (json.TryGetProperty("steps", out JsonElement steps))
        {
            run = run with { Steps = ReadSteps(steps, run, problems) };
        }

        problems.AddRange(run.Loads.Select(LoadTable.ProblemOf).OfType<string>().Distinct());
        return run;
    }

    private static ImmutableArray<RunStep> ReadSteps(JsonElement json, RunFile run, List<string> problems)
    {
        if (json.ValueKind != JsonValueKind.Array)
        {
            problems.Add(Wrong("steps", json, "a list, such as [{\"at\":5,\"do\":\"kill\",\"node\":\"leader\"}]"));
            return [];
        }

        var steps = new List<RunStep>();
        LoadSettings load = run.Load;
        int number = 0;
        foreach (JsonElement one in json.EnumerateArray())
        {
            number++;
            var wrong = new List<string>();
            if (one.ValueKind == JsonValueKind.Object && one.TryGetProperty("do", out JsonElement name) && IsText(name, RunStep.LoadName))
            {
                load = load.With(one, run.NodeNames, wrong);
                double at = 0;
                if (one.TryGetProperty("at", out JsonElement time) && !TryNumber(time, 0, MostSeconds, out at)) { wrong.Add(Wrong("at", time, $"0 to {MostSeconds} seconds")); }
                steps.Add(new(at, null, load));
            }
            else if (LabStep.Read(one, run.NodeNames, wrong) is { } step)
            {
                steps.Add(new(step.At, step));
            }

            problems.AddRange(wrong.Select(problem => $"Step {number}: {problem}"));
        }

        return [.. steps.OrderBy(static step => step.At)]; // Those of one moment stay in their order.
    }

    private static string Wrong(string name, JsonElement value, string rule) => $"'{name}' is {Shortened(value.GetRawText())}; it must be {rule}.";

    private static bool TryNumber(JsonElement value, double least, double most, out double number)
    {
        number = 0;
        return value.ValueKind == JsonValueKind.Number && value.TryGetDouble(out number) && number >= least && number <= most;
    }

    private static bool IsText(JsonElement value, string text) => value.ValueKind == JsonValueKind.String && value.ValueEquals(text);

    private static bool IsFlag(JsonElement value) => value.ValueKind is JsonValueKind.True or JsonValueKind.False;

    private static string Shortened(string text) => text.Length <= 60 ? text : text[..57] + "...";

    // Parts of the file are in it: a terminal is not to obey them.
    private static string Clean(string problem) => string.Create(problem.Length, problem, static (clean, from) =>
    {
        for (int i = 0; i < clean.Length; i++) { clean[i] = char.IsControl(from[i]) ? '.' : from[i]; }
    });
}
