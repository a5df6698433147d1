using Quorate.Cli;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Placements;

/// <summary>Prints the cluster's safety verdict.</summary>
internal static class SafetyText
{
    /// <summary>The warning for an answer without a verdict.</summary>
    public const string EarlierRelease =
        "warning: the member runs an earlier release, which checks neither chunks nor lag; also run: quorate s3 status";

    /// <summary>One line for each finding.</summary>
    public static IEnumerable<string> Findings(ClusterSafety safety) =>
        safety.Findings.Select(static finding => TerminalText.Clean($"{finding.Level}: {finding.Text}"));

    /// <summary>The findings, and a line that says whether the data is safe and what may fail next.</summary>
    public static IEnumerable<string> Of(PlacementStatusResponse status)
    {
        if (status.Safety is not { } safety) { return []; }
        IEnumerable<string> needed =
            safety.Needed.Select(id => PlacementTables.NameOf(status, id)).Order(StringComparer.Ordinal);
        string next = safety.FaultTolerance > 0
            ? $"{safety.FaultTolerance} {(safety.FaultTolerance == 1 ? "member" : "members")} can fail"
            : safety.Needed.Count > 0 ? $"{string.Join(", ", needed)} must keep running" : "no member can fail";

        // The line must not contain the one that operators wait for.
        string verdict = safety.IsSafe ? "safe:" : safety.FaultTolerance > 0 ? "not safe, although" : "not safe:";
        return [.. Findings(safety), TerminalText.Clean($"{verdict} {next}")];
    }
}
