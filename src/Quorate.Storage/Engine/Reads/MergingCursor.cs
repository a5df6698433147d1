using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Merges several sources (memtables and sorted runs) into one. For each key it returns the record of the newest
/// source, unless a range tombstone of a newer source covers that record.
/// </summary>
/// <param name="sources">The sources, newest first.</param>
/// <param name="stopsAtCovered">
/// True to stop also at records that a range tombstone covers. The caller then skips those records with
/// <see cref="TrySkipDeleted"/>.
/// </param>
internal sealed class MergingCursor(SourceCursor[] sources, bool stopsAtCovered = false) : SourceCursor
{
    // The index of the newest source that has range tombstones, or -1.
    private readonly int _firstWithRangeTombstones =
        Array.FindIndex(sources, static source => source.HasRangeTombstones);
    private ByteWriter? _key;
    private int _current = -1;
    private int _runnerUp = -1; // The source whose key comes next after the current source's, or -1.
    private bool _isForward = true;
    private bool _isKeyUnique; // True if it is known that no other source has the current key.

    public override bool IsValid => _current >= 0;

    public override ReadOnlySpan<byte> Key => sources[_current].Key;

    public override ReadOnlySpan<byte> Value => sources[_current].Value;

    public override bool IsTombstone => sources[_current].IsTombstone;

    public override ValuePointer Pointer => sources[_current].Pointer;

    public override ValueHead Head => sources[_current].Head;

    public override ReadOnlySpan<byte> StoredValue => sources[_current].StoredValue;

    public override ulong ValueHash => sources[_current].ValueHash;

    // True if the current record comes from the oldest source, which implies that no other source has its key.
    public bool IsFromOldestSource => _current == sources.Length - 1;

    // False if no newer source has range tombstones, in which case the current record cannot be covered.
    public bool MayBeCovered => _firstWithRangeTombstones >= 0 && _current > _firstWithRangeTombstones;

    public override void SeekFirst()
    {
        foreach (SourceCursor source in sources) { source.SeekFirst(); }
        _isForward = true;
        SelectVisibleSource();
    }

    public override void SeekLast()
    {
        foreach (SourceCursor source in sources) { source.SeekLast(); }
        _isForward = false;
        SelectVisibleSource();
    }

    public override void Seek(ReadOnlySpan<byte> key)
    {
        foreach (SourceCursor source in sources) { source.Seek(key); }
        _isForward = true;
        SelectVisibleSource();
    }

    public override void SeekBefore(ReadOnlySpan<byte> key)
    {
        foreach (SourceCursor source in sources) { source.SeekBefore(key); }
        _isForward = false;
        SelectVisibleSource();
    }

    public override void Next()
    {
        if (!_isForward)
        {
            // The other sources are positioned before the current key. If a seek lands on that key, the loop below
            // skips it.
            ReadOnlySpan<byte> key = CopyKey();
            for (int i = 0; i < sources.Length; i++)
            {
                if (i != _current) { sources[i].Seek(key); }
            }

            _isForward = true;
        }
        else if (TryNextInSameSource()) { return; }

        SourceCursor current = sources[_current];
        for (int i = 0; i < sources.Length; i++)
        {
            SourceCursor source = sources[i];
            if (i != _current && source.IsValid && source.Key.SequenceEqual(current.Key)) { source.Next(); }
        }

        current.Next();
        SelectVisibleSource();
    }

    public override void Previous()
    {
        if (_isForward)
        {
            ReadOnlySpan<byte> key = CopyKey();
            for (int i = 0; i < sources.Length; i++)
            {
                if (i != _current) { sources[i].SeekBefore(key); }
            }

            _isForward = false;
        }

        SourceCursor current = sources[_current];
        for (int i = 0; i < sources.Length; i++)
        {
            SourceCursor source = sources[i];
            if (i != _current && source.IsValid && source.Key.SequenceEqual(current.Key)) { source.Previous(); }
        }

        current.Previous();
        SelectVisibleSource();
    }

    /// <summary>
    /// If the current row is a tombstone or is covered by a range tombstone, takes one step in the cursor's direction
    /// and returns true.
    /// </summary>
    public bool TrySkipDeleted()
    {
        if (TrySkipCovered()) { SelectNearestSource(); }
        else if (!IsTombstone) { return false; }
        else if (_isForward) { Next(); }
        else { Previous(); }
        return true;
    }

    public override void Release()
    {
        _current = -1;
        foreach (SourceCursor source in sources) { source.Release(); }
    }

    private ReadOnlySpan<byte> CopyKey()
    {
        (_key ??= new()).Clear();
        _key.Raw(Key);
        return _key.Written;
    }

    // The fast path of Next. When keys are written in ascending order, as in a queue, one source supplies many
    // consecutive records, and each record is compared only with the key of the runner-up source. Returns false, and
    // does not move, if another source has the current key.
    private bool TryNextInSameSource()
    {
        SourceCursor current = sources[_current];
        ReadOnlySpan<byte> runnerUpKey = _runnerUp < 0 ? default : sources[_runnerUp].Key;
        if (!_isKeyUnique && _runnerUp >= 0 && runnerUpKey.SequenceEqual(current.Key)) { return false; }
        current.Next();
        _isKeyUnique = current.IsValid && (_runnerUp < 0 || current.Key.SequenceCompareTo(runnerUpKey) < 0);
        if (!_isKeyUnique || (!stopsAtCovered && TrySkipCovered())) { SelectVisibleSource(); }
        return true;
    }

    private void SelectVisibleSource()
    {
        do { SelectNearestSource(); }
        while (!stopsAtCovered && TrySkipCovered());
    }

    private bool TrySkipCovered() => MayBeCovered && TrySkipDeletedRange(sources[_current]);

    private bool TrySkipDeletedRange(SourceCursor source)
    {
        for (int newer = _firstWithRangeTombstones; newer < _current; newer++)
        {
            if (sources[newer].TrySkipCoveredRange(source, _isForward)) { return true; }
        }

        return false;
    }

    private void SelectNearestSource()
    {
        (_current, _runnerUp, _isKeyUnique) = (-1, -1, false);
        for (int i = 0; i < sources.Length; i++)
        {
            if (!sources[i].IsValid || !ComesBefore(i, _runnerUp)) { continue; }
            (_current, _runnerUp) = ComesBefore(i, _current) ? (i, _current) : (_current, i);
        }
    }

    private bool ComesBefore(int source, int other)
    {
        if (other < 0) { return true; }
        int order = sources[source].Key.SequenceCompareTo(sources[other].Key);
        return _isForward ? order < 0 : order > 0;
    }
}
