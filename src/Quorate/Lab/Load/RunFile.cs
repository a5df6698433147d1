using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Checking.Live;

namespace Quorate.Lab.Load;

/// <summary>
/// A run of the lab as a file: what it began with and what was done, so that it can be done again on processes or in a simulation.
/// <see cref="RunFileReader"/> reads it and names all that is wrong.
/// </summary>
internal sealed record RunFile
{
    /// <summary>The version of the format, as its member <c>lab</c>.</summary>
    public const int Version = 1;

    /// <summary>The mode of a run on real processes.</summary>
    public const string Processes = "processes";

    /// <summary>The mode of a simulated run.</summary>
    public const string Simulation = "simulation";

    /// <summary>How long a run goes on after its last step, if it does not say.</summary>
    public const double UsualRest = 5;

    /// <summary>Where it was recorded: <see cref="Processes"/> or <see cref="Simulation"/>.</summary>
    public required string Mode { get; init; }

    /// <summary>Nodes: n1, n2, ... Default: 3.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>What the clients do at first.</summary>
    public LoadSettings Load { get; init; } = new();

    /// <summary>What was done, earliest first.</summary>
    public ImmutableArray<RunStep> Steps { get; init; } = [];

    /// <summary>How many seconds it goes on; null: <see cref="UsualRest"/> after the last step.</summary>
    public double? Seconds { get; init; }

    /// <summary>Eventual reads are judged as if they were linearizable.</summary>
    public bool JudgesEventualReads { get; init; }

    /// <summary>Of a simulation: where all randomness comes from.</summary>
    public ulong Seed { get; init; } = 1;

    /// <summary>Of a simulation: messages are so slow that people can see them.</summary>
    public bool HasSlowTimers { get; init; }

    /// <summary>Of a simulation: clients that take a lock in turns are there too.</summary>
    public bool HasLocks { get; init; }

    /// <summary>Of a simulation: the wrong ways of other systems that are put around the product, by name.</summary>
    public ImmutableArray<string> Models { get; init; } = [];

    /// <summary>When it ends, in seconds since it began.</summary>
    public double End => Seconds ?? (Steps.IsEmpty ? 0 : Steps[^1].At) + UsualRest;

    /// <summary>The first settings of the load, and each change.</summary>
    public IEnumerable<LoadSettings> Loads =>
        Steps.Select(static step => step.Load).OfType<LoadSettings>().Prepend(Load);

    /// <summary>Names of its nodes.</summary>
    public ImmutableArray<string> NodeNames => NamesOf(Nodes);

    /// <summary>Names of so many nodes.</summary>
    public static ImmutableArray<string> NamesOf(int nodes) =>
        [.. Enumerable.Range(1, nodes).Select(static number => string.Create(CultureInfo.InvariantCulture, $"n{number}"))];

    /// <summary>The text of the file: a step a line, for people who change it.</summary>
    public string ToText()
    {
        var head = new JsonObject { ["lab"] = Version, ["mode"] = Mode };
        if (Mode == Simulation) { head["seed"] = Seed; }
        head["nodes"] = Nodes;
        if (HasSlowTimers) { head["slowTimers"] = true; }
        if (HasLocks) { head["locks"] = true; }
        if (!Models.IsEmpty) { head["models"] = new JsonArray([.. Models.Select(static model => (JsonNode)model)]); }
        if (Seconds is { } seconds) { head["seconds"] = Math.Round(seconds, 3); }
        if (JudgesEventualReads) { head["judge"] = "linearizable"; }
        head["load"] = Load.ToJson();
        var text = new StringBuilder("{\n");
        foreach ((string name, JsonNode? value) in head) { text.Append(CultureInfo.InvariantCulture, $"  \"{name}\": {value!.ToJsonString()},\n"); }
        text.Append("  \"steps\": [");
        text.AppendJoin(',', Steps.Select(static step => "\n    " + step.ToJson().ToJsonString()));
        return text.Append(Steps.IsEmpty ? "]\n}\n" : "\n  ]\n}\n").ToString();
    }
}

/// <summary>Something that was done in a run: a step of the lab, or a change of the load.</summary>
/// <param name="At">Seconds since the run began.</param>
/// <param name="Do">The step; null: the load changed.</param>
/// <param name="Load">The load from now on; null: it stayed.</param>
internal sealed record RunStep(double At, LabStep? Do, LoadSettings? Load = null)
{
    /// <summary>The name of a change of the load among the steps.</summary>
    public const string LoadName = "load";

    /// <summary>As the file has it.</summary>
    public JsonObject ToJson()
    {
        if (Do is not null) { return (Do with { At = At }).ToJson(); }
        var json = new JsonObject { ["at"] = Math.Round(At, 3), ["do"] = LoadName };
        foreach ((string name, JsonNode? value) in Load!.ToJson()) { json[name] = value!.DeepClone(); }
        return json;
    }
}
