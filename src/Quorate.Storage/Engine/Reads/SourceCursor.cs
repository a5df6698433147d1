using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// A bidirectional iterator over one source of an LSM tree: a memtable, a file, a level, or a merge of such sources.
/// The cursor returns each key once, including tombstones. While <see cref="IsValid"/> is false, the cursor has no
/// current record, and only the Seek methods can move it.
/// </summary>
internal abstract class SourceCursor
{
    public abstract bool IsValid { get; }

    // Valid until the cursor moves.
    public abstract ReadOnlySpan<byte> Key { get; }

    // Valid until the cursor moves or is released. A value in a memtable is valid as long as the memtable.
    public abstract ReadOnlySpan<byte> Value { get; }

    public abstract bool IsTombstone { get; }

    // The pointer to the value if the value is separated (stored in a value file), or else a default pointer. This
    // property does not read the value file.
    public virtual ValuePointer Pointer => default;

    // The value's length and the bytes that are available without reading a value file.
    public virtual ValueHead Head => new(Value);

    // The value as its value file stores it, possibly compressed. Meaningful only for a separated value.
    public virtual ReadOnlySpan<byte> StoredValue => Value;

    public virtual ulong ValueHash => RowHash.OfValue(Value);

    public abstract void SeekFirst();

    public abstract void SeekLast();

    // Moves to the first key at or after the given key.
    public abstract void Seek(ReadOnlySpan<byte> key);

    // Moves to the last key before the given key.
    public abstract void SeekBefore(ReadOnlySpan<byte> key);

    public abstract void Next();

    public abstract void Previous();

    // True if the source has range tombstones, which hide the records of older sources.
    public virtual bool HasRangeTombstones => false;

    // If a range tombstone of this source covers the current key of an older source, moves the older source past the
    // deleted range with one seek and returns true.
    public virtual bool TrySkipCoveredRange(SourceCursor older, bool isForward) => false;

    // Releases the cursor's references. The cursor can be used again afterwards, but a TableCursor first needs a call
    // of SetTable.
    public virtual void Release()
    {
    }
}
