using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static OtherTest OneMoment => new(
        ServerTests,
        "Quorate.Server.Tests.Transactions.BackupMomentTests.Pinned_views_show_one_moment_however_commands_interleave",
        "simulated runs take too few backups to meet it reliably");

    private static ImmutableArray<PlantedBug> InBackups =>
    [
        new("backup-opens-a-view-before-all-gates-are-closed", 0, "BackupMoment.Saw",
            "view is not { Level: GateLevel.Write }", "view is null") { Test = OneMoment },
        new("backup-misses-a-write-behind-its-gate", 0, "BackupMoment.Saw",
            " && views.SequenceEqual(_previous)", " && !_previous.IsEmpty") { Test = OneMoment },
        new("backup-pins-a-view-with-a-prepared-part", 0, "BackupMoment.Saw",
            "view is { Prepared: 0 }", "view is not null") { Test = OneMoment },
    ];
}
