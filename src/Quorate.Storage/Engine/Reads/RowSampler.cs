using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>Receives a key and the number of bytes attributed to it.</summary>
public delegate void RowWeigher(ReadOnlySpan<byte> key, long bytes);

/// <summary>Estimates how the size of a store is distributed over its keys.</summary>
public static class RowSampler
{
    // The number of blocks to sample in the whole store. Each table gets at least one sample.
    private const int Samples = 1024;

    /// <summary>
    /// Reports sampled keys, each with the bytes that it represents. Overwritten rows count until a compaction drops
    /// them, but rows covered by range tombstones do not count. It reads files, so call it on a background thread.
    /// </summary>
    /// <param name="view">From <see cref="StorageEngine.OpenReadView"/>.</param>
    /// <param name="weigh">Receives the keys.</param>
    public static void Sample(IReadView view, RowWeigher weigh)
    {
        ArgumentNullException.ThrowIfNull(view);
        ArgumentNullException.ThrowIfNull(weigh);
        var read = (ReadView)view;
        KeyRanges hidden = KeyRanges.None;
        foreach (MemTable table in read.State.MemTables)
        {
            var rows = new MemTableCursor(table, read.Sequence);
            for (rows.SeekFirst(); rows.IsValid; rows.Next())
            {
                if (rows.IsTombstone || hidden.Contains(rows.Key)) { continue; }
                weigh(rows.Key, rows.Key.Length + rows.Value.Length);
            }

            hidden = hidden.Union(table.ReadRanges());
        }

        TableSet tables = read.State.Tables;
        long stride = 1 + ((tables.Bytes + tables.ValueBytes) / Samples);
        for (int run = 0; run < tables.Runs.Length; run++)
        {
            foreach (TableFile table in tables.Runs[run])
            {
                long weight = table.Bytes + table.ValueBytes;
                Sample(table, 1 + (weight / stride), hidden, weigh);
            }

            hidden = hidden.Union(tables.Ranges[run]);
        }
    }

    private static void Sample(TableFile table, long samples, KeyRanges hidden, RowWeigher weigh)
    {
        TableCursor cursor = new TableCursor(BlockUse.Sample).On(table);
        try
        {
            if ((long)table.Properties.DataBlocks <= samples)
            {
                for (cursor.SeekFirst(); cursor.IsValid && table.Info.MayHold(cursor.Key); cursor.NextBlock())
                {
                    WeighBlock(cursor.Block.StoredLength);
                }

                return;
            }

            long step = Math.Max(1, table.Bytes / samples);
            long start = table.OffsetOf(table.Info.Smallest, cursor);
            for (long at = start + (step / 2); at < start + table.Bytes; at += step)
            {
                // An offset past the end of the block lies in the filter or the index.
                cursor.SeekBlock(at);
                if (cursor.IsValid && at < cursor.BlockOffset + cursor.Block.StoredLength) { WeighBlock(step); }
            }
        }
        finally
        {
            cursor.Release();
        }

        // The block represents this many bytes of the table, which are attributed to its first key. A key whose value
        // is in a separate value file also gets that value's size, scaled by the same sampling factor.
        void WeighBlock(long bytes)
        {
            long stored = cursor.Block.StoredLength;
            for (long own = bytes; cursor.IsValid; cursor.NextInBlock(), own = 0)
            {
                long weight = own + (cursor.Pointer.Length * bytes / stored);
                if (weight > 0 && !hidden.Contains(cursor.Key)) { weigh(cursor.Key, weight); }
            }
        }
    }
}
