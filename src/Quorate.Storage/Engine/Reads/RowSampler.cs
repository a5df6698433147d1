using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>Receives a key and the number of bytes attributed to it.</summary>
public delegate void KeySampleCallback(ReadOnlySpan<byte> key, long bytes);

/// <summary>Estimates how the size of a store is distributed over its keys.</summary>
public static class RowSampler
{
    // The number of blocks to sample in the whole store. Each table gets at least one sample.
    private const int TargetSampleCount = 1024;

    /// <summary>
    /// Reports sampled keys, each with the number of bytes that the key represents. Overwritten rows count until a
    /// compaction drops them, but rows covered by range tombstones do not count. This method reads files, so call it on
    /// a background thread.
    /// </summary>
    /// <param name="view">A view returned by <see cref="StorageEngine.OpenReadView"/>.</param>
    /// <param name="onSample">Receives the keys.</param>
    public static void Sample(IReadView view, KeySampleCallback onSample)
    {
        ArgumentNullException.ThrowIfNull(view);
        ArgumentNullException.ThrowIfNull(onSample);
        var readView = (ReadView)view;
        KeyRanges deletedRanges = KeyRanges.None;
        foreach (MemTable table in readView.State.MemTables)
        {
            var rows = new MemTableCursor(table, readView.Sequence);
            for (rows.SeekFirst(); rows.IsValid; rows.Next())
            {
                if (rows.IsTombstone || deletedRanges.Contains(rows.Key)) { continue; }
                onSample(rows.Key, rows.Key.Length + rows.Value.Length);
            }

            deletedRanges = deletedRanges.Union(table.ReadRanges());
        }

        TableSet tables = readView.State.Tables;
        long bytesPerSample = 1 + ((tables.Bytes + tables.ValueBytes) / TargetSampleCount);
        for (int run = 0; run < tables.Runs.Length; run++)
        {
            foreach (TableFile table in tables.Runs[run])
            {
                long weight = table.Bytes + table.ValueBytes;
                Sample(table, 1 + (weight / bytesPerSample), deletedRanges, onSample);
            }

            deletedRanges = deletedRanges.Union(tables.RangeTombstones[run]);
        }
    }

    private static void Sample(TableFile table, long samples, KeyRanges deletedRanges, KeySampleCallback onSample)
    {
        TableCursor cursor = new TableCursor(BlockUse.Sample).SetTable(table);
        try
        {
            if ((long)table.Properties.DataBlocks <= samples)
            {
                for (cursor.SeekFirst(); cursor.IsValid && table.Info.IsInBounds(cursor.Key); cursor.NextBlock())
                {
                    ReportBlock(cursor.Block.StoredLength);
                }

                return;
            }

            long step = Math.Max(1, table.Bytes / samples);
            long start = table.OffsetOf(table.Info.Smallest, cursor);
            for (long offset = start + (step / 2); offset < start + table.Bytes; offset += step)
            {
                // An offset past the end of the block lies in the filter or the index.
                cursor.SeekBlock(offset);
                if (cursor.IsValid && offset < cursor.BlockOffset + cursor.Block.StoredLength) { ReportBlock(step); }
            }
        }
        finally
        {
            cursor.Release();
        }

        // The current block represents the given number of bytes of the table, and those bytes are attributed to the
        // block's first key. A key whose value is in a value file is also attributed that value's size, scaled by the
        // same sampling factor.
        void ReportBlock(long bytes)
        {
            long blockLength = cursor.Block.StoredLength;
            for (long blockShare = bytes; cursor.IsValid; cursor.NextInBlock(), blockShare = 0)
            {
                long weight = blockShare + (cursor.Pointer.Length * bytes / blockLength);
                if (weight > 0 && !deletedRanges.Contains(cursor.Key)) { onSample(cursor.Key, weight); }
            }
        }
    }
}
