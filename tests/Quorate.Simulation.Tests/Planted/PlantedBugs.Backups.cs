using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static OtherTest OneMoment => new(
        ServerTests,
        "Quorate.Server.Tests.Transactions.BackupMomentTests.Pinned_views_show_one_moment_however_commands_interleave",
        "simulated runs take too few backups to meet it reliably");

    private static OtherTest PackTest(string method, string reason) =>
        new(ServerTests, $"Quorate.Server.Tests.Backup.PackTests.{method}", reason);

    private static OtherTest RandomWrites => PackTest(
        "Every_backup_equals_its_view_whatever_is_written_flushed_or_deleted",
        "simulated runs seldom flush between two backups of one replica");

    private static PlantedBug InStoredRows(string name, string member, string before, string after) =>
        new(name, 0, member, before, after)
        {
            Scenario = "everything",
            From = Math.Max(FirstSeeds.Of(name), (int)BackupWorkload.FirstStoringSeed),
        };

    private static ImmutableArray<PlantedBug> InBackups =>
    [
        new("backup-opens-a-view-before-all-gates-are-closed", 0, "BackupMoment.Saw",
            "view is not { Level: GateLevel.Write }", "view is null") { Test = OneMoment },
        new("backup-misses-a-write-behind-its-gate", 0, "BackupMoment.Saw",
            " && views.SequenceEqual(_previous)", " && !_previous.IsEmpty") { Test = OneMoment },
        new("backup-pins-a-view-with-a-prepared-part", 0, "BackupMoment.Saw",
            "view is { Prepared: 0 }", "view is not null") { Test = OneMoment },
        InStoredRows("backup-ignores-a-changed-value", "RowHash.Of",
            "combined[Bytes..], valueHash)", "combined[Bytes..], 0)"),
        InStoredRows("backup-refers-to-a-deleted-row", "SegmentWriter.WriteRow", "_runStart + skipped", "_runStart"),
        InStoredRows("backup-skips-a-segment-with-unflushed-writes", "RangeDigestCache.Find",
            "after: digestsSequence", "after: sequence"),
        InStoredRows("pruning-deletes-an-inherited-pack", "Needs.IsUnused", "!_packs.Contains(pack) && ", ""),
        new("backup-skips-a-segment-with-flushed-writes", 0, "FlushJob.Run",
            "writes.Add(cursor.Key, cursor.Sequence);", "") { Test = RandomWrites },
        new("backup-skips-a-segment-with-a-deleted-range", 0, "FlushJob.Run",
            "_memTable.AddRangesTo(writes);", "") { Test = RandomWrites },
        new("backup-forgets-a-flush-during-its-comparison", 0, "RangeDigestCache.Store",
            "flushed.Add(_flushedWrites);", "") { Test = RandomWrites },
        new("backup-keeps-compacted-versions", 0, "KvDumpContent.DescribeFilter", "header.Compacted", "0")
        {
            Test = PackTest(
                "A_compaction_of_history_changes_segments_without_a_write_to_them",
                "simulated runs seldom compact between two backups of one replica"),
        },
        new("backup-uses-a-pack-that-a-pruning-has-announced", 0, "PackSet.BeginAsync",
            "if (NamesOf(pack, Folder).Any(condemned.Contains)) { continue; }", "")
        {
            Test = PackTest(
                "Pruning_never_takes_a_pack_from_a_running_backup", "simulated runs prune between two backups"),
        },
    ];
}
