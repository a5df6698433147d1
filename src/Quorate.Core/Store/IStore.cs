namespace Quorate.Core;

/// <summary>Sorted bytes to bytes, as a state machine sees its shard's storage. Keys compare as unsigned bytes.</summary>
/// <remarks>Reads throw <see cref="CorruptFileException"/> on a damaged block and <see cref="DiskException"/> on a failed read.</remarks>
public interface IStoreReader
{
    /// <summary>The value of a key.</summary>
    /// <param name="key">At least 1 byte.</param>
    /// <param name="value">A view of the store's memory: valid until the reader is disposed or, for a writer, written to.</param>
    /// <returns>False if the key has no value.</returns>
    bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value);

    /// <summary>The first key at or after <paramref name="from"/> that starts with <paramref name="prefix"/>.</summary>
    /// <param name="prefix">
    /// Exactly what <see cref="IStateMachine.FilterPrefixLength"/> cuts from the keys looked for, so that filters can rule out files.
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

    /// <summary>A cursor over the keys in [lower, upper).</summary>
    /// <param name="lower">Copied. Empty: from the first key.</param>
    /// <param name="upper">Copied. Empty: to the last key.</param>
    ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper);

    /// <summary>
    /// Starts the disk read that <see cref="TryGetFirst"/> will soon need, and changes nothing. For
    /// <see cref="TryGet"/> of a key that is its own filter prefix, pass that key twice.
    /// </summary>
    void PrefetchFor(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from)
    {
    }

    /// <summary>Says that <see cref="TryGet"/> will be asked for this key after a few others, so that the processor's cache can get what is in memory of it. Changes nothing.</summary>
    void Prefetch(ReadOnlySpan<byte> key)
    {
    }
}

/// <summary>Walks keys in order, both ways, within its bounds. Not positioned when opened.</summary>
public interface ICursor : IDisposable
{
    /// <summary>True while it stands on a key.</summary>
    bool IsValid { get; }

    /// <summary>The key it stands on; valid until it moves.</summary>
    ReadOnlySpan<byte> Key { get; }

    /// <summary>The value it stands on; valid until it moves.</summary>
    ReadOnlySpan<byte> Value { get; }

    /// <summary>The head of that value; valid until it moves.</summary>
    ValueHead Head => new(Value);

    /// <summary>The <see cref="RowHash.OfValue"/> of that value. The engine seldom reads a value file for it.</summary>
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

/// <summary>The shard's data as of one applied index, unchanged by later writes. May be used and disposed on any one thread.</summary>
public interface IReadView : IStoreReader, IDisposable
{
    /// <summary>The last entry whose effects are in this view.</summary>
    LogIndex AppliedIndex { get; }

    /// <summary>
    /// The part of it that is in files; valid as long as the view. What compactions dropped from the view, filters chose that were
    /// made of this state or of an earlier one.
    /// </summary>
    IStoreReader Flushed { get; }

    /// <summary>True while much of what is looked up comes from the disk: then it pays to <see cref="IStoreReader.PrefetchFor"/> it.</summary>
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

    /// <summary>Replaces the notes that the store keeps in memory about the contents of key ranges.</summary>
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
    /// False only if no later entry than <paramref name="after"/> has written or deleted a key in [lower, upper), as
    /// far as this view shows them. The store knows that only of its recent entries.
    /// </summary>
    bool MayHaveWritten(LogIndex after, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => after != AppliedIndex;

    /// <summary>Disposes of the view and lets the object serve another reader, perhaps at once. Only for who alone knows it, and never touches it again.</summary>
    void GiveBack() => Dispose();
}

/// <summary>What a state machine writes to while it applies; it reads its own writes at once, views only when the host publishes.</summary>
public interface IStoreWriter : IStoreReader
{
    /// <summary>Sets a key's value. The first byte of a machine's keys is never 0: those are the host's.</summary>
    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>Sets a key's value from two parts. The engine joins them without a further copy.</summary>
    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> head, ReadOnlySpan<byte> tail) => Put(key, [.. head, .. tail]);

    /// <summary>Removes a key; removing what is not there is allowed.</summary>
    void Delete(ReadOnlySpan<byte> key);

    /// <summary>Removes all keys in [lower, upper), at the price of one record, however many there are.</summary>
    /// <param name="lower">Inclusive; empty: from the first key.</param>
    /// <param name="upper">Exclusive; not empty. Nothing is removed if it is not behind <paramref name="lower"/>.</param>
    void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper);
}
