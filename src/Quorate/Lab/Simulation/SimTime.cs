using System.Text.Json;
using Quorate.Lab.Load;

namespace Quorate.Lab.Simulation;

/// <summary>Reads what the page wants of the time of a simulation (Dashboard.md, <c>lab/time</c>): one thing in each call.</summary>
internal static class SimTime
{
    private const double Slowest = 0.01;
    private const double Fastest = 100;
    private const double Longest = 3600;
    private const string Rule = "The request must have exactly one of paused, speed, step, to, reach, branch and new.";

    /// <summary>Reads a call.</summary>
    /// <param name="json">Its body.</param>
    /// <param name="problems">Gets a sentence for each mistake.</param>
    /// <param name="begun">The run that is to begin; null: none.</param>
    /// <returns>What is to be done to the simulation that there is; it returns why it was not, or null. Null if a run is to begin, or something is wrong.</returns>
    public static Func<SimStage, string?>? Read(JsonElement json, ICollection<string> problems, out RunFile? begun)
    {
        begun = null;
        JsonProperty[] wanted = [.. json.EnumerateObject().Where(static member => member.Name != "in")];
        if (wanted is not [{ } one])
        {
            problems.Add(Rule);
            return null;
        }

        switch (one.Name)
        {
            case "paused" when one.Value.ValueKind is JsonValueKind.True or JsonValueKind.False:
                bool isPaused = one.Value.GetBoolean();
                return Always(stage => stage.Pause(isPaused));
            case "paused": problems.Add("'paused' must be true or false."); return null;
            case "speed": return Number(one.Value, Slowest, Fastest) is { } speed ? Always(stage => stage.ChangeSpeed(speed)) : Wrong("speed", Slowest, Fastest);
            case "step": return Always(static stage => stage.Step());
            case "to": return Number(one.Value, 0, Longest) is { } seconds ? Always(stage => stage.GoTo((long)(seconds * 1e6))) : Wrong("to", 0, Longest);
            case "reach":
                return Number(one.Value, 0, Longest) is { } moment
                    ? Always(stage => stage.Reach((long)(moment * 1e6)))
                    : Wrong("reach", 0, Longest);
            case "branch":
                return Number(one.Value, 1, int.MaxValue) is { } number
                    ? stage => stage.Show((int)number) ? null : $"Run {(int)number} does not exist."
                    : Wrong("branch", 1, int.MaxValue);
            case "new":
                begun = ReadNew(one.Value, problems);
                return null;
            default: problems.Add(Rule); return null;
        }

        Func<SimStage, string?>? Wrong(string name, double least, double most)
        {
            problems.Add(FormattableString.Invariant($"'{name}' must be a number from {least} to {most}."));
            return null;
        }
    }

    // A run begins as its file says; what the page does not name is for people who want to see something.
    private static RunFile? ReadNew(JsonElement json, ICollection<string> problems)
    {
        if (json.ValueKind != JsonValueKind.Object)
        {
            problems.Add("'new' must be an object, such as {\"seed\":1,\"nodes\":3,\"slowTimers\":true}.");
            return null;
        }

        using var bytes = new MemoryStream();
        using (var writer = new Utf8JsonWriter(bytes))
        {
            writer.WriteStartObject();
            writer.WriteNumber("lab", RunFile.Version);
            writer.WriteString("mode", RunFile.Simulation);
            if (!json.TryGetProperty("slowTimers", out _)) { writer.WriteBoolean("slowTimers", true); }
            foreach (JsonProperty member in json.EnumerateObject().Where(static member => member.Name is not ("lab" or "mode"))) { member.WriteTo(writer); }
            writer.WriteEndObject();
        }

        RunFile? run = RunFileReader.Read(bytes.ToArray(), problems);
        if (run is null) { return null; }
        foreach (string problem in SimPlay.ProblemsOf(run)) { problems.Add(problem); }
        return json.TryGetProperty("load", out _) ? run : run with { Load = run.Load with { IsOn = false, Rate = run.HasSlowTimers ? 5 : 20 } };
    }

    private static Func<SimStage, string?> Always(Action<SimStage> change) => stage =>
    {
        change(stage);
        return null;
    };

    private static double? Number(JsonElement value, double least, double most) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetDouble(out double number) && number >= least && number <= most ? number : null;
}
