using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InWal =>
    [
        new("log-is-never-synced", 1,
            new Edit("WriteAheadLog.SyncFiles", "file.Sync();\nfile.Dispose();", "file.Dispose();"), new Edit("WriteAheadLog.SyncFiles", "_file!.Sync();", "")) { Scenario = "recovery" },
        new("earlier-segment-is-not-synced", 1, "WriteAheadLog.SyncFiles", "file.Sync();\nfile.Dispose();", "file.Dispose();") { Scenario = "recovery" },
        new("new-segment-has-no-durable-name", 10, "WriteAheadLog.PrepareSegment",
            "_files.SyncDirectory(_directory);\n_nextSegment = new", "_nextSegment = new") { Scenario = "recovery" },
        new("torn-batch-is-read-as-data", 8, "SegmentReader.ReadBatch",
            "if (body.Length < header.BodyBytes || Crc32C.Compute(body) != header.BodyCrc)", "if (body.Length < header.BodyBytes)") { Scenario = "recovery" },
        new("log-carries-nothing-over", 0, "WriteAheadLog.StartAfterRecovery", "if (!recovered.UnsyncedRecords.IsEmpty)", "if (recovered.UnsyncedRecords.Bytes < 0)") { Scenario = "recovery" },
        new("failed-sync-is-swallowed", 21, "WriteAheadLog.Sync",
            "SyncFiles();\n}\ncatch\n{\n_failed = true;\nthrow;", "SyncFiles();\n}\ncatch (DiskException)\n{\n_synced = _end;") { Scenario = "refusals" },
        new("failed-sync-is-tried-again", 21, "WriteAheadLog.Sync",
            "SyncFiles();\n}\ncatch\n{\n_failed = true;\nthrow;", "SyncFiles();\n}\ncatch (DiskException)\n{\nSyncFiles();") { Scenario = "refusals" },
        new("readable-is-taken-for-durable", 21, "LogRecovery.Replay",
            "bool isDurable = header.Position < Synced;", "bool isDurable = true;") { Scenario = "refusals" },
        new("damage-in-the-middle-of-the-log-is-a-torn-tail", 9, "LogRecovery.FindChain",
            "if (Synced > last.EndPosition) { throw Corruption(last.Path, last.End, last.Defect); }", "")
        {
            Test = new(
                EngineTests, "Quorate.Engine.Tests.Storage.Wal.WalDamageTests.A_flipped_bit_is_told_or_does_no_harm",
                "the runs damage a minority, and what it forgets the others still have"),
        },
    ];

    private const string LargeValues = "Quorate.Engine.Tests.Storage.Engine.LargeValueTests.";

    private static ImmutableArray<PlantedBug> InEngine =>
    [
        new("new-table-is-not-synced", 10, "TableWriter.Finish", "_file.Sync();", "") { Scenario = "recovery" },
        new("new-table-has-no-durable-name", 10, "TableOutputs.Finish", "if (UsedNumbers > 0) { context.Files.SyncDirectory(context.Directory); }", "") { Scenario = "recovery" },
        new("manifest-edit-is-not-synced", 10, "ManifestWriter.Append", "file.Write(_end, _buffer.Written);\nfile.Sync();", "file.Write(_end, _buffer.Written);") { Scenario = "recovery" },
        new("manifest-renamed-before-sync", 10, "ManifestWriter.Rewrite", "file.Sync();\nfiles.Rename(path, FinalPath);", "files.Rename(path, FinalPath);") { Scenario = "recovery" },
        new("manifest-renamed-without-directory-sync", 10, "ManifestWriter.Rewrite",
            "files.Rename(path, FinalPath);\nfiles.SyncDirectory(directory);", "files.Rename(path, FinalPath);") { Scenario = "recovery" },
        new("compaction-keeps-the-older-version", 0, "Compaction.OpenCursor",
            "foreach (TableFile table in _inputs[0])", "foreach (TableFile table in _inputs[0].Reverse())") { Scenario = "recovery" },
        new("value-file-is-not-synced", 10, "ValueWriter.Finish", "_file.Sync();", "") { Scenario = "recovery" },
        new("value-file-is-deleted-under-a-view", 0, "StorageEngine.RetireFile",
            "file.MarkObsolete(QueueForDeletion);",
            "if (file is ValueFile) { QueueForDeletion(file); } else { file.MarkObsolete(QueueForDeletion); }")
        {
            Test = new(
                EngineTests, LargeValues + "A_view_keeps_the_files_of_overwritten_values",
                "few simulated views outlive a compaction"),
        },
        new("head-of-a-value-is-stale", 0, "PointReader.TryGet",
            "_headSnapshot != (state, sequence)", "_headSnapshot.State != state")
        {
            Test = new(
                EngineTests, LargeValues + "A_value_that_is_written_after_a_lookup_of_its_head_is_not_stale",
                "simulated commands seldom read a key again right after they have overwritten it"),
        },
        new("heads-are-written-below-their-level", 0, "EngineContext.HeadLength", "SeparatesLargeValues && ", "")
        {
            Test = new(
                EngineTests, LargeValues + "No_value_is_separated_below_the_feature_level",
                "simulated members of an older release can read every table"),
        },
    ];
}
