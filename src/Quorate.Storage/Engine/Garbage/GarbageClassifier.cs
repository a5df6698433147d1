using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>What a rewrite of one table does with a record.</summary>
internal enum RecordAction
{
    Keep,
    Drop,

    /// <summary>
    /// The compaction filter drops the record, but an older file may have the key, so a tombstone replaces the record.
    /// </summary>
    WriteTombstone,
}

/// <summary>
/// Decides which records of one table are garbage, given the memtables and all other tables. <see cref="SampleJob"/>
/// uses it to estimate the garbage and <see cref="PurgeJob"/> to remove it, so both apply the same rules. A record is
/// garbage if a newer record or range tombstone covers it, if the compaction filter drops it, or if it is a tombstone
/// whose key no older table may have. Keys must be passed in ascending order.
/// </summary>
internal sealed class GarbageClassifier : IDisposable
{
    private const int MaxSteps = 4; // After this many Next calls on the newer data, a seek is cheaper.

    private readonly ReadView _view;
    private readonly TableFile _table;
    private readonly int _run;
    private readonly KeyRanges _newerRanges;
    private readonly EngineKeys _keys;
    private readonly ICompactionFilter? _filter;
    private readonly MergingCursor _newer;
    private readonly ByteWriter _lastFiltered = new(); // The last key that the filter has seen.
    private int _rangeHint; // The search hint for _newerRanges.

    /// <param name="view">The memtables and tables.</param>
    /// <param name="table">The table.</param>
    /// <param name="run">The index of the table's sorted run in <see cref="TableSet.Runs"/>.</param>
    /// <param name="newerRanges">The range tombstones of the memtables and of newer runs.</param>
    /// <param name="keys">The state machine's description of its keys.</param>
    public GarbageClassifier(ReadView view, TableFile table, int run, KeyRanges newerRanges, EngineKeys keys)
    {
        (_view, _table, _run, _newerRanges, _keys) = (view, table, run, newerRanges, keys);
        _filter = keys.CreateFilter(view);
        _newer = view.State.OpenNewestRuns(run, view.Sequence);
    }

    /// <summary>Positions the classifier at a key, before the first record or after skipping records.</summary>
    public void SeekTo(ReadOnlySpan<byte> key)
    {
        _newer.Seek(key);
        if (_filter is null) { return; }
        MergingCursor rows = _view.State.OpenNewestRuns(_run + 1, _view.Sequence);
        try
        {
            rows.SeekBefore(key);
            FeedFilter(rows);
        }
        finally
        {
            rows.Release();
        }
    }

    /// <summary>Classifies the current record of a cursor on the table.</summary>
    public RecordAction Classify(SourceCursor record)
    {
        ReadOnlySpan<byte> key = record.Key;
        if (_newerRanges.Find(key, ref _rangeHint) >= 0 || IsShadowed(key)) { return RecordAction.Drop; }
        if (!record.IsTombstone && _filter is null) { return RecordAction.Keep; }
        ReadOnlySpan<byte> prefix = EngineFiles.FilterPrefix(_keys.FilterPrefixLength, key);
        if (!record.IsTombstone && FilterKeeps(record, isOnlyInThisTable: !OthersMayContain(prefix)))
        {
            return RecordAction.Keep;
        }

        return !OlderMayContain(key, prefix)
            ? RecordAction.Drop
            : record.IsTombstone ? RecordAction.Keep : RecordAction.WriteTombstone;
    }

    public void Dispose() => _newer.Release();

    private bool IsShadowed(ReadOnlySpan<byte> key)
    {
        for (int steps = 0; _newer.IsValid && _newer.Key.SequenceCompareTo(key) < 0; steps++)
        {
            if (steps == MaxSteps && _filter is not null) { _newer.SeekBefore(key); }
            FeedFilter(_newer);
            if (steps < MaxSteps) { _newer.Next(); }
            else { _newer.Seek(key); }
        }

        return _newer.IsValid && _newer.Key.SequenceEqual(key);
    }

    // Passes a record of another file or memtable to the compaction filter, and ignores the answer. A filter has state,
    // and may drop a record because of the preceding record, such as a newer version of the same user key.
    private void FeedFilter(SourceCursor other)
    {
        if (_filter is null || !other.IsValid || other.IsTombstone) { return; }
        if (other.Key.SequenceCompareTo(_lastFiltered.Written) > 0) { FilterKeeps(other, isOnlyInThisTable: false); }
    }

    private bool FilterKeeps(SourceCursor record, bool isOnlyInThisTable)
    {
        _lastFiltered.Clear();
        _lastFiltered.Raw(record.Key);
        return _filter!.Keep(record.Key, record.Head.Bytes, isOnlyInThisTable);
    }

    private bool OlderMayContain(ReadOnlySpan<byte> key, ReadOnlySpan<byte> prefix)
    {
        ulong hash = BloomFilter.Hash(prefix);
        foreach (ImmutableArray<TableFile> run in _view.State.Tables.Runs.AsSpan()[(_run + 1)..])
        {
            int at = TableSet.FindFile(run, key);
            if (at < run.Length && run[at].Info.IsInBounds(key) && run[at].MayContain(hash)) { return true; }
        }

        return false;
    }

    private bool OthersMayContain(ReadOnlySpan<byte> prefix)
    {
        ulong hash = BloomFilter.Hash(prefix);
        foreach (ImmutableArray<TableFile> run in _view.State.Tables.Runs)
        {
            int at = TableSet.FindFile(run, prefix);
            for (; at < run.Length && Compaction.StartsAtOrBefore(run[at].Info.Smallest, prefix); at++)
            {
                if (run[at] != _table && run[at].MayContain(hash)) { return true; }
            }
        }

        return false;
    }
}
