using System.Text.Json.Nodes;
using Quorate.Cli;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>The result of the final comparison.</summary>
internal sealed class MigrationReport
{
    /// <summary>The number of topics.</summary>
    public int Topics { get; init; }

    /// <summary>The number of consumer groups that have offsets in those topics.</summary>
    public int Groups { get; set; }

    /// <summary>The number of records that are equal on both sides.</summary>
    public long Records { get; set; }

    /// <summary>The number of offsets that the destination's retention has deleted before the source's.</summary>
    public long Expired { get; set; }

    /// <summary>The number of schema versions, or null if the registry was not copied.</summary>
    public int? Schemas { get; init; }

    /// <summary>A sentence for each partition, group or schema that differs.</summary>
    public List<string> Differences { get; } = [];

    /// <summary>Returns the report for programs.</summary>
    public string ToJson() => new JsonObject
    {
        ["equal"] = Differences.Count == 0,
        ["topics"] = Topics,
        ["records"] = Records,
        ["groups"] = Groups,
        ["schemas"] = Schemas ?? 0,
        ["expired"] = Expired,
        ["differences"] = new JsonArray([.. Differences.Select(static text => JsonValue.Create(text))]),
    }.ToJsonString();

    /// <summary>Returns the report for people.</summary>
    public string ToText() => Differences.Count > 0
        ? string.Join(Environment.NewLine, Differences.Select(static text => $"DIFFERENT: {TerminalText.Clean(text)}"))
        : $"equal: {Topics} topics, {Records} records, {Groups} consumer groups"
            + (Schemas is null ? "" : $", {Schemas} schema versions")
            + (Expired > 0 ? $"; retention has already deleted {Expired} older offsets in the destination" : "");
}
