using System.Text.Json.Nodes;
using Quorate.Doors.Safety;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>The safety verdict in the members' reports. Only the cluster's leader makes one.</summary>
/// <param name="Tolerance">The number of members that can fail.</param>
/// <param name="Findings">What is wrong, the most serious first.</param>
internal sealed record SeenVerdict(int Tolerance, (SafetyLevel Level, string Check, string Text)[] Findings)
{
    /// <summary>The name of its part in a report. That part is empty at the other members.</summary>
    public const string Part = "safety";

    public static JsonObject Write(SafetyVerdict? verdict) => verdict is null || verdict == SafetyVerdict.Unknown
        ? []
        : new()
        {
            ["tolerance"] = verdict.Tolerance,
            ["findings"] = new JsonArray([.. verdict.Findings.Select(static finding => new JsonObject
            {
                ["level"] = (int)finding.Level,
                ["check"] = SafetyVerdict.WordOf(finding.Check),
                ["text"] = finding.Text,
            })]),
        };

    /// <summary>Null if no report has that part, as in a simulation, in an upgrade and in a tenant's view.</summary>
    public static SeenVerdict? Read(IReadOnlyList<SeenNode> nodes)
    {
        if (!nodes.Any(static node => node.Now.ContainsKey(Part))) { return null; }
        JsonObject? worst = nodes.Select(static node => node.Now.Object(Part))
            .Where(static one => one["findings"] is JsonArray).MinBy(static one => one.Number("tolerance"));
        return worst is null
            ? new(0, [(SafetyLevel.Degraded, "", "it is not known yet whether the data is safe")])
            : new(
                (int)worst.Number("tolerance"),
                [
                    .. worst["findings"]!.AsArray().Select(
                        static one => ((SafetyLevel)(int)one.Number("level"), one.Text("check"), one.Text("text"))),
                ]);
    }
}
