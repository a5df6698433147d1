using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Walks one source of records (a memtable, a file, a level, or a merge of them) in key order, both ways. Each key once;
/// deleted keys are records too. When it is not valid, only the Seek methods may be called.
/// </summary>
internal abstract class SourceCursor
{
    public abstract bool IsValid { get; }

    // Valid until the cursor moves.
    public abstract ReadOnlySpan<byte> Key { get; }

    // Valid until the cursor moves or is released; of a memtable, as long as that.
    public abstract ReadOnlySpan<byte> Value { get; }

    public abstract bool IsTombstone { get; }

    // Where the value is, if it does not stand in its table. Only Value reads it.
    public virtual ValuePlace Place => default;

    public virtual ValueHead Head => new(Value);

    // The value as its value file stores it. Only for a record with a place.
    public virtual ReadOnlySpan<byte> StoredValue => Value;

    public virtual ulong ValueHash => RowHash.OfValue(Value);

    public abstract void SeekFirst();

    public abstract void SeekLast();

    // To the first key at or after the given one.
    public abstract void Seek(ReadOnlySpan<byte> key);

    // To the last key before the given one.
    public abstract void SeekBefore(ReadOnlySpan<byte> key);

    public abstract void Next();

    public abstract void Previous();

    // True if ranges were deleted here, which hide what older sources have.
    public virtual bool HidesOlder => false;

    // If an older source stands in such a range, moves it out of it, on or back: however much that was, it is one step.
    public virtual bool Pass(SourceCursor older, bool isForward) => false;

    // Lets go of what it holds of its source. It may be used again: a cursor on a table after On.
    public virtual void Release()
    {
    }
}
