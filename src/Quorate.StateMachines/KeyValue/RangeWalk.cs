using Quorate.Core;

namespace Quorate.StateMachines.KeyValue;

/// <summary>A range over many keys, read in steps: between two of them others can have their turn.</summary>
public sealed class RangeWalk
{
    private readonly RangeQuery _query;
    private readonly long _current;
    private readonly long _revision;
    private readonly long _limit;
    private readonly long _most; // Records that are looked at; if there is another, there are more.
    private readonly RecordList _records = new();
    private readonly SortedRecords? _sorted;
    private readonly IReadMemory? _memory;
    private readonly IRecordMeter? _beyond;
    private readonly long _maxBytes;
    private byte[] _from = [];
    private KvRefusal _refusal;
    private bool _isFull;
    private bool _takes;
    private bool _more;
    private long _bytes;
    private long _passed;
    private long _count;

    /// <param name="view">The state; all steps must have the same.</param>
    /// <param name="query">Checked by <see cref="RequestChecks"/>, and with a range's end.</param>
    /// <param name="memory">For what is copied, but for less than <paramref name="maxBytes"/> of a range in order of key. Null: without a bound.</param>
    /// <param name="maxBytes">Of a range in order of key: most that is copied, as <see cref="CostOf"/> counts it, but at least one record.</param>
    /// <param name="beyond">Is told of the records after these.</param>
    public RangeWalk(IStoreReader view, in RangeQuery query, IReadMemory? memory, long maxBytes, IRecordMeter? beyond)
        : this(query, KvMeta.Read(view).Current, KvMeta.Read(view).Compacted)
    {
        _memory = memory;
        _maxBytes = maxBytes;
        _beyond = beyond;
        if (RevisionGaps.IsLost(view, _revision, _current)) { _refusal = KvRefusal.Compacted; }
    }

    internal RangeWalk(in RangeQuery query, long current, long compacted)
    {
        _query = query;
        _current = current;
        _revision = query.Revision <= 0 ? current : query.Revision;
        _refusal = _revision > current ? KvRefusal.FutureRevision : _revision < compacted ? KvRefusal.Compacted : KvRefusal.None;
        _limit = query.Limit <= 0 ? long.MaxValue : query.Limit;
        _maxBytes = long.MaxValue;
        _takes = !query.CountOnly;
        if (query.SortTarget == KvSortTarget.Key && query.SortOrder != KvSortOrder.Descending)
        {
            _most = _limit;
            return;
        }

        // With a target but no order, etcd cuts to one more than the limit by key first, and sorts what is left.
        bool cutsFirst = query.SortOrder == KvSortOrder.None && !query.HasRevisionFilter && _limit < long.MaxValue;
        _most = cutsFirst ? _limit + 1 : long.MaxValue;
        _sorted = new SortedRecords(query.SortTarget, query.SortOrder, _limit);
    }

    /// <summary>Ends when so much was copied, and does not look at the rest; what it answers is that of <see cref="KvQueries.Page"/>.</summary>
    public bool IsPage { get; init; }

    /// <summary>What a copied record takes until it has been sent: its bytes, its places in lists that double as they grow, its message.</summary>
    public static long CostOf(int keyBytes, int valueBytes) => 256L + keyBytes + valueBytes;

    /// <summary>Goes on.</summary>
    /// <param name="view">The state.</param>
    /// <param name="bytes">Ends the step after so many bytes of the store.</param>
    /// <returns>True if this was the last step.</returns>
    public bool Step(IStoreReader view, long bytes) => StepBy(view, ref bytes);

    /// <summary>The same; <paramref name="bytes"/> become what is left of them.</summary>
    internal bool StepBy(IStoreReader view, ref long bytes)
    {
        if (_refusal != KvRefusal.None) { return true; }
        using var scan = new VersionScan(view, _query.Key.Span, _query.RangeEnd.Span, _revision, _from, bytes);
        while (scan.MoveNext())
        {
            _count++;
            if (_takes && !TryTake(scan)) { return true; }
        }

        bytes = scan.BytesLeft;
        if (scan.IsPaused) { _from = scan.StoreKey.ToArray(); }
        return !scan.IsPaused;
    }

    /// <summary>The answer, after the last step. To be called once.</summary>
    public RangeResult Take()
    {
        if (_refusal != KvRefusal.None) { return RangeReader.Refused(_current, _refusal); }
        return new RangeResult(
            _sorted is null ? _records.Take() : _sorted.Take(withValues: !_query.KeysOnly),
            More: _more || _passed > _limit,
            IsPage && !_query.CountOnly ? _passed : _count,
            IsPage ? _revision : _current,
            KvRefusal.None);
    }

    // False: nothing more is wanted.
    private bool TryTake(in VersionScan scan)
    {
        VersionValue version = scan.Read(withValue: !_query.KeysOnly || _query.SortTarget == KvSortTarget.Value);
        if (!_query.PassesFilters(version.CreateRevision, VersionKeys.Revision(scan.StoreKey))) { return true; }
        if (_passed == _most) { return HasMore(); }
        if (_sorted is not null)
        {
            _passed++;
            return _sorted.TryAdd(scan.StoreKey, version, !_query.KeysOnly || _query.SortTarget == KvSortTarget.Value, _memory) || Refuse();
        }

        int keyBytes = VersionKeys.UserKeyLength(VersionKeys.Prefix(scan.StoreKey));
        int valueBytes = _query.KeysOnly ? 0 : version.Value.Length;
        long cost = CostOf(keyBytes, valueBytes);
        _isFull = _isFull || (_passed > 0 && _bytes + cost > _maxBytes);
        if (_isFull && IsPage) { return HasMore(); }
        _passed++;
        if (_isFull)
        {
            _beyond!.Add(keyBytes, valueBytes, new KeyValueRecord(
                default, default, version.CreateRevision, VersionKeys.Revision(scan.StoreKey), version.Version, version.Lease));
            return true;
        }

        if ((_beyond is null || cost > _maxBytes) && _memory?.TryTake(cost) == false) { return Refuse(); }
        _bytes += cost;
        _records.Add(scan.StoreKey, version, withValue: !_query.KeysOnly);
        return true;
    }

    // The rest is only counted, but for a page.
    private bool HasMore()
    {
        _more = true;
        _takes = false;
        return !IsPage;
    }

    private bool Refuse()
    {
        _refusal = KvRefusal.TooLargeToSort;
        return false;
    }
}
