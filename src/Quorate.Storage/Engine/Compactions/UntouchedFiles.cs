using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Finds the files that the next compaction of level 0 need not rewrite. When a shard stores several message queues,
/// each flushed file spans nearly the whole key range. The file has records only at the head and the tail of each
/// queue, however, so the files in between are unaffected.
/// </summary>
internal static class UntouchedFiles
{
    /// <summary>
    /// Returns files of level 0's target level, in key order. Level 0 has no record and no deleted range within their
    /// bounds. Reads blocks of level 0, but only if a compaction of level 0 is due.
    /// </summary>
    public static ImmutableArray<TableFile> Find(TableSet tables, EngineOptions options)
    {
        ImmutableArray<TableFile> targetFiles = CompactionPicker.Level0TargetFilesIfDue(tables, options);
        if (targetFiles.IsEmpty) { return []; }
        var sources = new SourceCursor[tables.Level0Runs];
        KeyRanges deleted = KeyRanges.None;
        for (int run = 0; run < sources.Length; run++)
        {
            sources[run] = new LevelCursor(tables.Runs[run], BlockUse.Sample, KeyRanges.None);
            deleted = deleted.Union(tables.RangeTombstones[run]);
        }

        var level0 = new MergingCursor(sources);
        var found = new List<TableFile>();
        try
        {
            for (int i = 0; i < targetFiles.Length; i++)
            {
                // A file with few records is skipped only if both neighbors are large and skipped too. Otherwise small
                // files would accumulate.
                int neighbors = IsLarge(i) ? 0 : 1;
                if (!IsLarge(i - neighbors) || !IsLarge(i + neighbors)) { continue; }
                byte[] smallest = targetFiles[i - neighbors].Info.Smallest;
                byte[] end = targetFiles[i + neighbors].Info.End;
                if (deleted.Overlaps(smallest, end)) { continue; }
                level0.Seek(smallest);
                if (!level0.IsValid || level0.Key.SequenceCompareTo(end) >= 0) { found.Add(targetFiles[i]); }
            }

            return [.. found];
        }
        catch (Exception failure) when (failure is DiskException or CorruptFileException)
        {
            return []; // The compaction reads the same blocks, and reports the error.
        }
        finally
        {
            level0.Release();
        }

        bool IsLarge(int index) => index >= 0 && index < targetFiles.Length && options.IsSkippable(targetFiles[index]);
    }
}
