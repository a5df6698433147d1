namespace Quorate.Core;

/// <summary>Read access to a shard's sorted key-value store. Keys compare as unsigned bytes.</summary>
/// <remarks>
/// Reads throw <see cref="CorruptFileException"/> on a damaged block and <see cref="DiskException"/> on a failed read.
/// </remarks>
public interface IStoreReader
{
    /// <summary>Looks up a key.</summary>
    /// <param name="key">The key, which has at least 1 byte.</param>
    /// <param name="value">
    /// Receives the value, which points into the store's memory. The value is valid until the reader is disposed or, if
    /// the reader is an <see cref="IStoreWriter"/>, until the next write.
    /// </param>
    /// <returns>False if the key has no value.</returns>
    bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value);

    /// <summary>
    /// Finds the first key at or after <paramref name="from"/> that starts with <paramref name="prefix"/>.
    /// </summary>
    /// <param name="prefix">
    /// The exact filter prefix of the requested keys (<see cref="IStateMachine.FilterPrefixLength"/>), so that the
    /// filter of an SST file can show that the file contains no such key.
    /// </param>
    /// <param name="from">The lower bound of the search, which must start with the prefix.</param>
    /// <param name="key">Receives the key, which is valid as long as <paramref name="value"/>.</param>
    /// <param name="value">
    /// Receives the value, which is valid until the reader is disposed or, if the reader is an
    /// <see cref="IStoreWriter"/>, until the next write.
    /// </param>
    /// <returns>False if there is no such key.</returns>
    bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value);

    /// <summary>Like <see cref="TryGet"/>, for a caller that needs only a prefix of the value.</summary>
    bool TryGetHead(ReadOnlySpan<byte> key, out ValueHead head)
    {
        bool found = TryGet(key, out ReadOnlySpan<byte> value);
        head = new(value);
        return found;
    }

    /// <summary>Like <see cref="TryGetFirst"/>, for a caller that needs only a prefix of the value.</summary>
    bool TryGetFirstHead(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ValueHead head)
    {
        bool found = TryGetFirst(prefix, from, out key, out ReadOnlySpan<byte> value);
        head = new(value);
        return found;
    }

    /// <summary>Opens a cursor over the keys in [lower, upper).</summary>
    /// <param name="lower">The inclusive bound, which is copied. Empty means unbounded.</param>
    /// <param name="upper">The exclusive bound, which is copied. Empty means unbounded.</param>
    ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper);

    /// <summary>
    /// Starts the disk read that <see cref="TryGetFirst"/> will soon need. Changes no state. To prefetch for a
    /// <see cref="TryGet"/> of a key that is its own filter prefix, pass that key as both arguments.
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

    /// <summary>A prefix of the current value; see <see cref="ValueHead"/>. Valid until the cursor moves.</summary>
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
/// A snapshot of the shard's data at one applied index. The view may be used and disposed on any thread, but by only
/// one thread at a time.
/// </summary>
public interface IReadView : IStoreReader, IDisposable
{
    /// <summary>The last entry whose effects are in this view.</summary>
    LogIndex AppliedIndex { get; }

    /// <summary>
    /// The part of the view that is flushed to SST files. The returned reader is valid as long as the view. Every
    /// compaction filter that dropped records from the view was created from this flushed state or from an earlier
    /// state.
    /// </summary>
    IStoreReader Flushed { get; }

    /// <summary>
    /// True while many lookups go to the disk, so that <see cref="IStoreReader.PrefetchFor"/> is worthwhile.
    /// </summary>
    bool BenefitsFromPrefetch => false;

    /// <summary>
    /// Opens a cursor for a single pass over a large amount of data. The blocks that the cursor reads are not added to
    /// the store's cache.
    /// </summary>
    /// <param name="lower">As in <see cref="IStoreReader.OpenCursor"/>.</param>
    /// <param name="upper">As in <see cref="IStoreReader.OpenCursor"/>.</param>
    /// <param name="onSkippedBlock">
    /// If null, the cursor throws at a corrupt block. Otherwise a forward move skips the corrupt block, and calls this
    /// callback with the block's last key. The cursor may then return older rows that the skipped block had overwritten
    /// or deleted.
    /// </param>
    ICursor OpenScan(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, Action<byte[]>? onSkippedBlock) =>
        OpenCursor(lower, upper);

    /// <summary>
    /// Caches a digest for each key range, and replaces all earlier digests. The store keeps the digests in memory and
    /// does not interpret them. Incremental backups use the digests to skip unchanged ranges.
    /// </summary>
    /// <param name="ranges">
    /// The lower bound and digest of each range, in ascending order, starting with the empty key. Each range ends where
    /// the next range begins.
    /// </param>
    void CacheRangeDigests(IReadOnlyList<(byte[] Lower, UInt128 Note)> ranges)
    {
    }

    /// <summary>
    /// Returns the digest that an earlier view has cached for exactly this range, or null if the range may have been
    /// written between the two views. A row that a compaction filter drops does not count as written.
    /// </summary>
    UInt128? FindRangeDigest(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => null;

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
    /// Disposes of the view and lets the store reuse the object immediately. The caller must hold the only reference to
    /// the view, and must not use the view again.
    /// </summary>
    void Recycle() => Dispose();
}

/// <summary>
/// Write access for a state machine while it applies commands. The machine sees its own writes immediately. Snapshots
/// (<see cref="IReadView"/>) see the writes only after the host, which is the replica that runs the machine, has
/// published them.
/// </summary>
public interface IStoreWriter : IStoreReader
{
    /// <summary>Sets a key's value. Keys that begin with byte 0 are reserved for the host.</summary>
    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>
    /// Sets a key's value to the concatenation of two spans. The engine concatenates them without an intermediate copy.
    /// </summary>
    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> head, ReadOnlySpan<byte> tail) => Put(key, [.. head, .. tail]);

    /// <summary>Deletes a key, which need not exist.</summary>
    void Delete(ReadOnlySpan<byte> key);

    /// <summary>Deletes all keys in [lower, upper) with a single range tombstone.</summary>
    /// <param name="lower">The inclusive bound. Empty means unbounded.</param>
    /// <param name="upper">
    /// The exclusive bound, which must not be empty. Nothing is deleted unless this bound is greater than
    /// <paramref name="lower"/>.
    /// </param>
    void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper);
}
