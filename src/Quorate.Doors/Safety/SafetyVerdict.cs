using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Doors.Safety;

/// <summary>How serious a finding is. The numbers are the values of a metric.</summary>
internal enum SafetyLevel
{
    /// <summary>Nothing is wrong. A finding of this level is a note, which raises no alert.</summary>
    Ok = 0,

    /// <summary>No redundancy is missing, but the operator should act.</summary>
    Warning = 1,

    /// <summary>Some data has less redundancy than it should have, or that is unknown.</summary>
    Degraded = 2,

    /// <summary>Some data cannot be read or written.</summary>
    Critical = 3,
}

/// <summary>What a finding is about. In lower case, the names are label values and JSON values.</summary>
internal enum SafetyCheck
{
    Members,
    Replicas,
    Chunks,
    Sites,
    Standby,
    Space,
    Backups,
    Growth,
    Health,
}

/// <summary>One thing that is wrong.</summary>
/// <param name="Check">What it is about.</param>
/// <param name="Level">How serious it is.</param>
/// <param name="Text">What is wrong, and what to do.</param>
internal sealed record SafetyFinding(SafetyCheck Check, SafetyLevel Level, string Text)
{
    /// <summary>True if the running members repair it without the operator, so a command can wait for that.</summary>
    public bool IsHealing { get; init; }

    /// <summary>The running members that have yet to receive the data.</summary>
    public ImmutableArray<NodeId> Receivers { get; init; } = [];

    /// <summary>The command that lifts a limit of growth, as the text names it; empty if there is none.</summary>
    public string Command { get; init; } = "";
}

/// <summary>Whether the data is safe, and what may fail next.</summary>
/// <param name="Findings">What is wrong, the most serious first.</param>
/// <param name="Tolerance">The number of arbitrary members that can fail while all data stays available.</param>
/// <param name="Needed">The members whose failure alone would make more data unavailable.</param>
internal sealed record SafetyVerdict(
    ImmutableArray<SafetyFinding> Findings, int Tolerance, ImmutableArray<NodeId> Needed)
{
    /// <summary>The verdict without any facts.</summary>
    public static SafetyVerdict Unknown { get; } = new(
        [new(SafetyCheck.Members, SafetyLevel.Degraded, "this member has no placement map yet") { IsHealing = true }],
        0, []);

    /// <summary>True if all data is known to have its full redundancy.</summary>
    public bool IsSafe => Findings.All(static finding => finding.Level < SafetyLevel.Degraded);

    /// <summary>The name of a level or a check in metrics and in JSON.</summary>
    public static string WordOf(Enum value) => value is SafetyLevel.Ok ? "note" : value.ToString().ToLowerInvariant();

    public SafetyLevel LevelOf(SafetyCheck check) => ReferenceEquals(this, Unknown)
        ? SafetyLevel.Degraded
        : Findings.FirstOrDefault(finding => finding.Check == check)?.Level ?? SafetyLevel.Ok;
}
