using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// The cursor that readers of a store use. It stays within bounds, skips deleted keys, and pins its memtables and
/// tables until it is disposed. A dead run is a key range without a live row. The cursor seeks past the dead runs that
/// <see cref="DeadRunIndex"/> knows, and reports new ones to it.
/// </summary>
internal sealed class StoreCursor : ICursor
{
    private readonly byte[] _lower;
    private readonly byte[] _upper;
    private readonly MergingCursor _merged;
    private readonly DeadRunHints _deadRunHints;
    private readonly ulong _sequence;
    private readonly ReadCounter? _counter;
    private ReadState? _state;
    private ByteWriter? _runStart;
    private bool _isValid;

    public StoreCursor(
        ReadState state, ulong sequence, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, DeadRunHints deadRunHints,
        ReadCounter? counter, BlockUse use = BlockUse.Scan, Action<byte[]>? onBlockSkipped = null)
    {
        _lower = lower.ToArray();
        _upper = upper.ToArray();
        (_deadRunHints, _sequence, _counter) = (deadRunHints, sequence, counter);
        DeadRunTree? knownRuns = deadRunHints.Index?.RunsFor(deadRunHints, sequence);
        DeadRunTree? runs = knownRuns?.Overlaps(lower, upper) == true ? knownRuns : null;
        if (runs is not null) { deadRunHints.Index?.MarkUsed(); }
        _merged = state.OpenCursor(sequence, lower, upper, runs, use, onBlockSkipped);
        state.Acquire();
        _state = state;
    }

    public bool IsValid => _isValid;

    public ReadOnlySpan<byte> Key => _isValid ? _merged.Key : throw NotPositioned();

    public ReadOnlySpan<byte> Value => _isValid ? _merged.Value : throw NotPositioned();

    public ValueHead Head => _isValid ? _merged.Head : throw NotPositioned();

    public ulong ValueHash => _isValid ? _merged.ValueHash : throw NotPositioned();

    public bool SeekFirst()
    {
        ThrowIfDisposed();
        if (_lower.Length == 0) { _merged.SeekFirst(); }
        else { _merged.Seek(_lower); }
        return SkipToLiveRow(isForward: true);
    }

    public bool SeekLast()
    {
        ThrowIfDisposed();
        if (_upper.Length == 0) { _merged.SeekLast(); }
        else { _merged.SeekBefore(_upper); }
        return SkipToLiveRow(isForward: false);
    }

    public bool Seek(ReadOnlySpan<byte> key)
    {
        ThrowIfDisposed();
        if (key.SequenceCompareTo(_lower) <= 0) { return SeekFirst(); }
        _merged.Seek(key);
        return SkipToLiveRow(isForward: true);
    }

    public bool SeekBefore(ReadOnlySpan<byte> key)
    {
        ThrowIfDisposed();
        if (_upper.Length > 0 && key.SequenceCompareTo(_upper) >= 0) { return SeekLast(); }
        _merged.SeekBefore(key);
        return SkipToLiveRow(isForward: false);
    }

    public bool Next()
    {
        ThrowIfDisposed();
        if (!_isValid) { return false; }
        _merged.Next();
        return SkipToLiveRow(isForward: true);
    }

    public bool Previous()
    {
        ThrowIfDisposed();
        if (!_isValid) { return false; }
        _merged.Previous();
        return SkipToLiveRow(isForward: false);
    }

    public void Dispose()
    {
        _isValid = false;
        ReadState? state = _state;
        _state = null;
        _merged.Release();
        state?.Release();
    }

    private static InvalidOperationException NotPositioned() => new("the cursor stands on no key");

    // After a move, skips deleted rows in the same direction. Returns true if the cursor is on a row within the bounds.
    private bool SkipToLiveRow(bool isForward)
    {
        _counter?.Add(1);
        _isValid = IsWithinBounds(isForward);
        if (!_isValid) { return false; }
        if (_merged.IsTombstone) { SkipDeletedRows(isForward, skips: 0); }
        else if (_merged.MayBeCovered && _merged.TrySkipDeleted()) { SkipDeletedRows(isForward, skips: 1); }
        return _isValid;
    }

    // Advances to the next live row. If that takes many steps, this method reports the skipped key range to the
    // DeadRunIndex, so that later cursors can seek past the range. The range includes the first key visited and
    // excludes the last key visited.
    private void SkipDeletedRows(bool isForward, int skips)
    {
        _isValid = IsWithinBounds(isForward);
        if (_isValid) { CopyKey(ref _runStart); }
        ByteWriter? last = null;
        for (; _isValid; skips++, _isValid = IsWithinBounds(isForward))
        {
            if (skips >= DeadRunIndex.MinSkips) { CopyKey(ref last); }
            if (!_merged.TrySkipDeleted()) { break; }
        }

        _deadRunHints.Index?.CountSkips(skips);
        _counter?.Add(skips);
        if (_runStart is not { } first || last is null) { return; }
        KeyRange run = isForward
            ? new(first.ToArray(), last.ToArray())
            : new([.. last.Written, 0], [.. first.Written, 0]);
        _deadRunHints.Index?.ReportRun(run, _sequence, _deadRunHints);
    }

    private void CopyKey(ref ByteWriter? copy)
    {
        (copy ??= new()).Clear();
        copy.Raw(_merged.Key);
    }

    private bool IsWithinBounds(bool isForward) =>
        _merged.IsValid && (isForward ? IsBelowUpper(_merged.Key) : _merged.Key.SequenceCompareTo(_lower) >= 0);

    private bool IsBelowUpper(ReadOnlySpan<byte> key) => _upper.Length == 0 || key.SequenceCompareTo(_upper) < 0;

    private void ThrowIfDisposed() => ObjectDisposedException.ThrowIf(_state is null, this);
}
