namespace Quorate.Core;

/// <summary>Read access to a shard's sorted key-value store. Keys compare as unsigned bytes.</summary>
/// <remarks>
/// Reads throw <see cref="CorruptFileException"/> on a damaged block and <see cref="DiskException"/> on a failed read.
/// </remarks>
public interface IStoreReader
{
    /// <summary>Looks up a key.</summary>
    /// <param name="key">At least 1 byte.</param>
    /// <param name="value">
    /// Points into the store's memory. Valid until the reader is disposed or, for a writer, until the next write.
    /// </param>
    /// <returns>False if the key has no value.</returns>
    bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value);

    /// <summary>
    /// Finds the first key at or after <paramref name="from"/> that starts with <paramref name="prefix"/>.
    /// </summary>
    /// <param name="prefix">
    /// Exactly the filter prefix of the wanted keys (<see cref="IStateMachine.FilterPrefixLength"/>), so that the
    /// filters of SST files can rule them out.
    /// </param>
    /// <param name="from">Starts with the prefix.</param>
    /// <param name="key">Valid as long as <paramref name="value"/>.</param>
    /// <param name="value">Valid until the reader is disposed or, for a writer, written to.</param>
    /// <returns>False if there is none.</returns>
    bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value);

    /// <summary>As <see cref="TryGet"/>, for a caller that needs only the head of the value.</summary>
    bool TryGetHead(ReadOnlySpan<byte> key, out ValueHead head)
    {
        bool isThere = TryGet(key, out ReadOnlySpan<byte> value);
        head = new(value);
        return isThere;
    }

    /// <summary>As <see cref="TryGetFirst"/>, for a caller that needs only the head of the value.</summary>
    bool TryGetFirstHead(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ValueHead head)
    {
        bool isThere = TryGetFirst(prefix, from, out key, out ReadOnlySpan<byte> value);
        head = new(value);
        return isThere;
    }

    /// <summary>Opens a cursor over the keys in [lower, upper).</summary>
    /// <param name="lower">The inclusive bound, which is copied. Empty means unbounded.</param>
    /// <param name="upper">The exclusive bound, which is copied. Empty means unbounded.</param>
    ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper);

    /// <summary>
    /// Starts the disk read that <see cref="TryGetFirst"/> will soon need, and changes nothing. For
    /// <see cref="TryGet"/> of a key that is its own filter prefix, pass that key twice.
    /// </summary>
    void PrefetchFor(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from)
    {
    }

    /// <summary>
    /// Hints that <see cref="TryGet"/> will soon look up this key, so that its in-memory data can be loaded into the
    /// CPU cache. Changes no state.
    /// </summary>
    void Prefetch(ReadOnlySpan<byte> key)
    {
    }
}

/// <summary>A bidirectional iterator over a key range. A new cursor is not positioned.</summary>
public interface ICursor : IDisposable
{
    /// <summary>True while the cursor is positioned on a key.</summary>
    bool IsValid { get; }

    /// <summary>The current key. Valid until the cursor moves.</summary>
    ReadOnlySpan<byte> Key { get; }

    /// <summary>The current value. Valid until the cursor moves.</summary>
    ReadOnlySpan<byte> Value { get; }

    /// <summary>The head of the current value. Valid until the cursor moves.</summary>
    ValueHead Head => new(Value);

    /// <summary>
    /// The <see cref="RowHash.OfValue"/> of the current value. For a value in a separate value file, the engine can
    /// usually return a stored hash without reading that file.
    /// </summary>
    ulong ValueHash => RowHash.OfValue(Value);

    /// <summary>Moves to the first key. False if there is none.</summary>
    bool SeekFirst();

    /// <summary>Moves to the last key. False if there is none.</summary>
    bool SeekLast();

    /// <summary>Moves to the first key at or after <paramref name="key"/>. False if there is none.</summary>
    bool Seek(ReadOnlySpan<byte> key);

    /// <summary>Moves to the last key before <paramref name="key"/>. False if there is none.</summary>
    bool SeekBefore(ReadOnlySpan<byte> key);

    /// <summary>Moves to the next key. False at the end.</summary>
    bool Next();

    /// <summary>Moves to the previous key. False at the start.</summary>
    bool Previous();
}

/// <summary>
/// A snapshot of the shard's data at one applied index. Any thread may use and dispose of it, but only one at a time.
/// </summary>
public interface IReadView : IStoreReader, IDisposable
{
    /// <summary>The last entry whose effects are in this view.</summary>
    LogIndex AppliedIndex { get; }

    /// <summary>
    /// The part of the view that is flushed to tables. It is valid as long as the view. Every compaction filter that
    /// dropped records from the view was created from this state or an earlier one.
    /// </summary>
    IStoreReader Flushed { get; }

    /// <summary>
    /// True while many lookups go to the disk, so that <see cref="IStoreReader.PrefetchFor"/> is worthwhile.
    /// </summary>
    bool ReadsDisk => false;

    /// <summary>Opens a cursor for one pass over much data. What it reads does not enter the store's cache.</summary>
    /// <param name="lower">As in <see cref="IStoreReader.OpenCursor"/>.</param>
    /// <param name="upper">As in <see cref="IStoreReader.OpenCursor"/>.</param>
    /// <param name="skipped">
    /// Null to fail at a damaged block. Otherwise a forward move passes over the block and reports its last key. The
    /// cursor may then show rows that the block had overwritten or deleted.
    /// </param>
    ICursor OpenScan(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, Action<byte[]>? skipped) =>
        OpenCursor(lower, upper);

    /// <summary>
    /// Caches one opaque value (a note) for each key range, such as a digest of its rows, and replaces all earlier
    /// notes. The store keeps them in memory. Incremental backups use them to skip unchanged ranges.
    /// </summary>
    /// <param name="ranges">In ascending order, from the empty key on. Each range ends where the next begins.</param>
    void KeepNotes(IReadOnlyList<(byte[] Lower, UInt128 Note)> ranges)
    {
    }

    /// <summary>
    /// Returns the note that an earlier view has left for exactly this range, or null if the range may have been
    /// written between the two views. A row that a compaction filter drops does not count as written.
    /// </summary>
    UInt128? FindNote(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => null;

    /// <summary>
    /// False only if no entry after <paramref name="after"/> in this view has written or deleted a key in [lower,
    /// upper). The store tracks only recent entries, so true may be a false positive.
    /// </summary>
    bool MayHaveWritten(LogIndex after, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => after != AppliedIndex;

    /// <summary>Frees the values that lookups have returned. The caller must not use them again.</summary>
    void ReleaseValues()
    {
    }

    /// <summary>
    /// Disposes of the view and lets the store reuse the object immediately. The caller must hold the only reference,
    /// and must not use it again.
    /// </summary>
    void GiveBack() => Dispose();
}

/// <summary>
/// Write access for a state machine while it applies commands. The machine sees its own writes immediately. Snapshots
/// (<see cref="IReadView"/>) see them only after the host, the replica that runs the machine, has published them.
/// </summary>
public interface IStoreWriter : IStoreReader
{
    /// <summary>Sets a key's value. Keys that begin with byte 0 are reserved for the host.</summary>
    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>Sets a key's value from two parts. The engine joins them without a further copy.</summary>
    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> head, ReadOnlySpan<byte> tail) => Put(key, [.. head, .. tail]);

    /// <summary>Deletes a key, which need not exist.</summary>
    void Delete(ReadOnlySpan<byte> key);

    /// <summary>Deletes all keys in [lower, upper) with a single range tombstone.</summary>
    /// <param name="lower">The inclusive bound. Empty means unbounded.</param>
    /// <param name="upper">
    /// The exclusive bound, which must not be empty. Nothing is deleted unless it is greater than
    /// <paramref name="lower"/>.
    /// </param>
    void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper);
}
