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
    private readonly DeadRunHints _dead;
    private readonly ulong _sequence;
    private readonly ReadCounter? _counter;
    private ReadState? _state;
    private ByteWriter? _runStart;
    private bool _isValid;

    public StoreCursor(
        ReadState state, ulong sequence, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, DeadRunHints dead,
        ReadCounter? counter, BlockUse use = BlockUse.Scan, Action<byte[]>? skipped = null)
    {
        _lower = lower.ToArray();
        _upper = upper.ToArray();
        (_dead, _sequence, _counter) = (dead, sequence, counter);
        DeadRuns? known = dead.Index?.RunsFor(dead, sequence);
        DeadRuns? runs = known?.Overlaps(lower, upper) == true ? known : null;
        if (runs is not null) { dead.Index?.Used(); }
        _merged = state.OpenCursor(sequence, lower, upper, runs, use, skipped);
        state.Acquire();
        _state = state;
    }

    public bool IsValid => _isValid;

    public ReadOnlySpan<byte> Key => _isValid ? _merged.Key : throw NoKey();

    public ReadOnlySpan<byte> Value => _isValid ? _merged.Value : throw NoKey();

    public ValueHead Head => _isValid ? _merged.Head : throw NoKey();

    public ulong ValueHash => _isValid ? _merged.ValueHash : throw NoKey();

    public bool SeekFirst()
    {
        RequireOpen();
        if (_lower.Length == 0) { _merged.SeekFirst(); }
        else { _merged.Seek(_lower); }
        return SkipToLiveRow(isForward: true);
    }

    public bool SeekLast()
    {
        RequireOpen();
        if (_upper.Length == 0) { _merged.SeekLast(); }
        else { _merged.SeekBefore(_upper); }
        return SkipToLiveRow(isForward: false);
    }

    public bool Seek(ReadOnlySpan<byte> key)
    {
        RequireOpen();
        if (key.SequenceCompareTo(_lower) <= 0) { return SeekFirst(); }
        _merged.Seek(key);
        return SkipToLiveRow(isForward: true);
    }

    public bool SeekBefore(ReadOnlySpan<byte> key)
    {
        RequireOpen();
        if (_upper.Length > 0 && key.SequenceCompareTo(_upper) >= 0) { return SeekLast(); }
        _merged.SeekBefore(key);
        return SkipToLiveRow(isForward: false);
    }

    public bool Next()
    {
        RequireOpen();
        if (!_isValid) { return false; }
        _merged.Next();
        return SkipToLiveRow(isForward: true);
    }

    public bool Previous()
    {
        RequireOpen();
        if (!_isValid) { return false; }
        _merged.Previous();
        return SkipToLiveRow(isForward: false);
    }

    public void Dispose()
    {
        _isValid = false;
        ReadState? held = _state;
        _state = null;
        _merged.Release();
        held?.Release();
    }

    private static InvalidOperationException NoKey() => new("the cursor stands on no key");

    // After a move, skips deleted rows in the same direction. Returns true if the cursor is on a row within the bounds.
    private bool SkipToLiveRow(bool isForward)
    {
        _counter?.Add(1);
        _isValid = IsWithin(isForward);
        if (!_isValid) { return false; }
        if (_merged.IsTombstone) { SkipRun(isForward, skips: 0); }
        else if (_merged.MayBeHidden && _merged.TrySkipDeleted()) { SkipRun(isForward, skips: 1); }
        return _isValid;
    }

    // Advances to the next live row. If that takes many steps, it reports the skipped key range to the DeadRunIndex, so
    // that later cursors can seek past it. The range includes the first key visited and excludes the last.
    private void SkipRun(bool isForward, int skips)
    {
        _isValid = IsWithin(isForward);
        if (_isValid) { CopyKey(ref _runStart); }
        ByteWriter? last = null;
        for (; _isValid; skips++, _isValid = IsWithin(isForward))
        {
            if (skips >= DeadRunIndex.MinSkips) { CopyKey(ref last); }
            if (!_merged.TrySkipDeleted()) { break; }
        }

        _dead.Index?.Skipped(skips);
        _counter?.Add(skips);
        if (_runStart is not { } first || last is null) { return; }
        KeyRange run = isForward
            ? new(first.ToArray(), last.ToArray())
            : new([.. last.Written, 0], [.. first.Written, 0]);
        _dead.Index?.Found(run, _sequence, _dead);
    }

    private void CopyKey(ref ByteWriter? copy)
    {
        (copy ??= new()).Clear();
        copy.Raw(_merged.Key);
    }

    private bool IsWithin(bool isForward) =>
        _merged.IsValid && (isForward ? IsBelowUpper(_merged.Key) : _merged.Key.SequenceCompareTo(_lower) >= 0);

    private bool IsBelowUpper(ReadOnlySpan<byte> key) => _upper.Length == 0 || key.SequenceCompareTo(_upper) < 0;

    private void RequireOpen() => ObjectDisposedException.ThrowIf(_state is null, this);
}
