using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Samples blocks to estimate which tables hold enough garbage to be worth a rewrite (a <see cref="PurgeJob"/>). It
/// writes nothing. A small first sample finds the candidates, and a larger second sample measures each candidate.
/// Garbage includes the separated values of dropped records, which lie in value files (blob files).
/// </summary>
/// <param name="context">The engine's context.</param>
/// <param name="view">The memtables and tables to sample. The job disposes it.</param>
/// <param name="divisor">The threshold: at least 1/divisor of the bytes must be garbage.</param>
/// <param name="seed">The seed for the random choice of blocks.</param>
internal sealed class SampleJob(EngineContext context, ReadView view, int divisor, ulong seed) : EngineJob
{
    private const int MaxSamples = 256; // The maximum number of blocks in the first sample of the whole store.
    private const int MinSamples = 32;
    private const int TableSamples = 64; // The minimum number of blocks in the second sample of a candidate table.
    // The maximum number of blocks in that second sample. A table that points to many values reaches it.
    private const int MaxTableSamples = 1024;
    private const int MaxTablesToPurge = 32;
    private const int NodeBytes = 40; // A memtable's overhead for each record.

    private readonly long _memoryBytes = view.State.MemTables.IsEmpty ? 0 : view.State.MemTables[0].Bytes;
    private readonly List<(ulong Number, long LiveBytes)> _tablesToPurge = [];
    private readonly Prng _random = new(seed);

    public override string Name => "survey";

    public override bool IsLowPriority => true;

    /// <summary>
    /// The numbers of the tables to purge. The tables whose purge needs the least disk space come first.
    /// </summary>
    public IEnumerable<ulong> TablesToPurge =>
        _tablesToPurge.OrderBy(static entry => entry.LiveBytes).Select(static entry => entry.Number);

    /// <summary>True if the estimate includes the records that the memtables delete or overwrite.</summary>
    public bool IncludesMemTables { get; } = !view.State.MemTables.IsEmpty;

    /// <summary>True if the memtable holds much garbage relative to the size of the store.</summary>
    public bool HasMemTableGarbage { get; private set; }

    private long MinBytes => context.Options.MinGarbageBytes;

    public override void Run()
    {
        TableSet tables = view.State.Tables;
        long storeBytes = tables.Bytes + tables.ValueBytes;
        long minInMemory = Math.Max(MinBytes, (storeBytes + _memoryBytes) / divisor);
        HasMemTableGarbage = _memoryBytes >= minInMemory && _memoryBytes - LiveMemTableBytes() >= minInMemory;
        KeyRanges newerRanges = KeyRanges.None;
        foreach (MemTable table in view.State.MemTables) { newerRanges = newerRanges.Union(table.ReadRanges()); }
        for (int run = 0; run < tables.Runs.Length; run++)
        {
            foreach (TableFile table in tables.Runs[run])
            {
                SampleTable(table, run, newerRanges, storeBytes);
                if (_tablesToPurge.Count == MaxTablesToPurge) { return; }
            }

            newerRanges = newerRanges.Union(tables.RangeTombstones[run]);
        }
    }

    internal override void ReleaseInputs() => view.Dispose();

    private void SampleTable(TableFile table, int run, KeyRanges newerRanges, long storeBytes)
    {
        long totalBytes = table.Bytes + table.ValueBytes;

        // Compactions may skip a table with many records (see UntouchedFiles), so it needs a purge even if it is small.
        long minBytes = context.Options.IsSkippable(table) ? Math.Min(MinBytes, 1 + (table.Bytes / 8)) : MinBytes;
        if (totalBytes < minBytes) { return; }

        // A purge rewrites the table but not its separated values, so the table's own size is the cost. A table with
        // large values needs more garbage, because a value file is collected only when much of it is unreferenced.
        long threshold = Math.Max(minBytes, Math.Max(table.Bytes, table.CompactionBytes / 2) / divisor);
        long blockBytes = 1 + (table.Length / (long)Math.Max(1, table.Properties.DataBlocks));
        long stride = 1 + (storeBytes / Math.Clamp(context.Options.FileBytes / blockBytes, MinSamples, MaxSamples));
        int firstSamples = (int)Math.Min(TableSamples, (totalBytes + _random.Between(0, stride - 1)) / stride);
        bool isCandidate = RangesCoverEnough(table, newerRanges, threshold, totalBytes)
            || (firstSamples > 0 && 2 * Estimate(table, run, newerRanges, firstSamples).Dead >= threshold);
        if (!isCandidate) { return; }
        int samples = (int)Math.Clamp(totalBytes / (2 * MinBytes), TableSamples, MaxTableSamples);
        (long dead, long live) = Estimate(table, run, newerRanges, samples);
        if (dead >= threshold) { _tablesToPurge.Add((table.Info.Number, live)); }
    }

    // Estimates whether range tombstones cover enough of the table. It tests only the keys of the index root, which is
    // in memory, so it can find a deletion that the first sample would miss.
    private static bool RangesCoverEnough(TableFile table, KeyRanges newerRanges, long threshold, long totalBytes)
    {
        if (!newerRanges.Overlaps(table.Info.Smallest, table.Info.End)) { return false; }
        (int all, int covered) = table.CountRootEntries(newerRanges.Contains);
        return covered > 0 && 2 * totalBytes / all * covered >= threshold;
    }

    // Classifies the records of evenly spaced blocks. Returns the garbage, values included, and the bytes that a purge
    // would write.
    private (long Dead, long Live) Estimate(TableFile table, int run, KeyRanges newerRanges, int samples)
    {
        using var classifier = new GarbageClassifier(view, table, run, newerRanges, context.Keys);
        var cursor = new TableCursor(BlockUse.Sample);
        try
        {
            long step = Math.Max(1, table.Bytes / samples);
            long start = table.OffsetOf(table.Info.Smallest, cursor);
            (long inTable, long inValues, long lastBlock) = (0, 0, -1);
            (long Table, long Values) dead = default;
            for (long at = _random.Between(0, step - 1); at < table.Bytes; at += step)
            {
                cursor.SeekBlock(start + at);
                if (!cursor.IsValid) { continue; }
                if (cursor.BlockOffset != lastBlock)
                {
                    lastBlock = cursor.BlockOffset;
                    dead = GarbageInBlock(cursor, classifier, step);
                }

                (inTable, inValues) = (inTable + dead.Table, inValues + dead.Values);
            }

            return (inTable + inValues, table.Bytes - inTable);
        }
        finally
        {
            cursor.Release();
        }
    }

    // Returns the garbage of one block, scaled to the bytes of the table that the block represents.
    private static (long Table, long Values) GarbageInBlock(TableCursor cursor, GarbageClassifier classifier, long step)
    {
        (long stored, long all, long dead, long values) = (cursor.Block.StoredLength, 0, 0, 0);
        for (classifier.SeekTo(cursor.Key); cursor.IsValid; cursor.NextInBlock())
        {
            int value = cursor.IsSeparated ? 0 : cursor.Value.Length;
            all += cursor.Key.Length + value;
            RecordAction action = classifier.Classify(cursor);
            if (action == RecordAction.Keep) { continue; }
            dead += action == RecordAction.Drop ? cursor.Key.Length + value : value;
            values += cursor.Pointer.Length;
        }

        return ((long)((Int128)step * dead / all), (long)((Int128)step * values / stored));
    }

    private long LiveMemTableBytes()
    {
        ICompactionFilter? filter = context.Keys.CreateFilter(view);
        var rows = new MemTableCursor(view.State.MemTables[0], view.Sequence);
        long live = 0;
        for (rows.SeekFirst(); rows.IsValid; rows.Next())
        {
            if (rows.IsTombstone || filter?.Keep(rows.Key, rows.Value, isBottommost: true) == false) { continue; }
            live += NodeBytes + rows.Key.Length + rows.Value.Length;
        }

        return live;
    }
}
