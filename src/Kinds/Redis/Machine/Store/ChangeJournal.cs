using System.Buffers.Binary;
using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// What has happened to keys during the last day, for who reads the changes of a keyspace as a topic; written only where somebody has said that they are told. Of a string its value
/// then is kept too.
/// </summary>
/// <remarks>
/// <code>
/// command      23 | told u8
/// head         03 'j'                        from varuint | last entry varuint | changes of it varuint | time varuint | n varuint, n marks: clock varuint, entry varuint
///                                            | shift varuint, only after a restore (FeatureLevel.LiveRestore)
/// epochs       03 'J'                        the first entry of each HistoryEpoch, as EpochStart
/// change       03 'h' entry u64 number u32   time varuint | database u8 | event bytes | flags u8 (1 has a key, 2 has a value) | key bytes | value to the end
/// </code>
/// An entry is stored as its index in the log plus the shift.
/// Changes are written when the command is done that made them: a script may be undone, and somebody may still look at what it reads.
/// </remarks>
public sealed class ChangeJournal
{
    internal const byte Format = 0x23;

    private const long KeptMilliseconds = 24 * 60 * 60 * 1000;
    private const long MarkMilliseconds = 60 * 60 * 1000; // What is too old goes by the hour.
    private const int MostValueBytes = 1024 * 1024; // Of a string that grows by a byte each time all of it would be written each time.
    private const byte HasKey = 1;
    private const byte HasValue = 2;

    private static readonly byte[] HeadRow = [0x03, (byte)'j'];

    private readonly List<byte[]> _made = []; // By the command that is under way.
    private readonly List<(long Clock, ulong Entry)> _marks = [];
    private ulong _from;
    private ulong _last;
    private uint _count; // Of the last entry.
    private long _time;
    private ulong _shift;
    private bool _hasEnteredEpoch;

    /// <summary>The row that lists where epochs began.</summary>
    internal static ReadOnlySpan<byte> EpochsRow => [0x03, (byte)'J'];

    /// <summary>True if its head has to be written.</summary>
    internal bool IsChanged { get; private set; }

    /// <summary>When the changes of the oldest hour have all expired, by the shard's clock; or null.</summary>
    internal long? Expiry => _marks.Count == 0 ? null : _marks[0].Clock + MarkMilliseconds + KeptMilliseconds;

    /// <summary>How many changes the command under way has made.</summary>
    internal int Made => _made.Count;

    /// <summary>Where changes lie that are told: from the first entry on of which all are there, to behind the last one.</summary>
    /// <returns>All 0 if they are not told.</returns>
    public static (ulong From, ulong Last, uint Count) Extent(IStoreReader store) => Read(store) is { } journal ? (journal._from, journal._last, journal._count) : default;

    /// <summary>Returns the first entry of each epoch that has changes.</summary>
    public static ImmutableArray<EpochStart> EpochStarts(IStoreReader store)
    {
        var reader = new ByteReader(store.TryGet(EpochsRow, out ReadOnlySpan<byte> value) ? value : default);
        return EpochStart.ReadAll(ref reader);
    }

    /// <summary>Writes the command that begins it, or ends it and forgets all.</summary>
    public static byte[] Command(bool isTold) => [Format, isTold ? (byte)1 : (byte)0];

    /// <summary>Reads it; null if changes are not told.</summary>
    internal static ChangeJournal? Read(IStoreReader store)
    {
        if (!store.TryGet(HeadRow, out ReadOnlySpan<byte> value)) { return null; }
        var reader = new ByteReader(value);
        var journal = new ChangeJournal { _from = reader.VarUInt(), _last = reader.VarUInt(), _count = (uint)reader.VarUInt(), _time = (long)reader.VarUInt() };
        for (int left = reader.ReadCount(reader.Remaining); left > 0; left--) { journal._marks.Add(((long)reader.VarUInt(), reader.VarUInt())); }
        if (reader.Remaining > 0) { journal._shift = reader.VarUInt(); }
        Invariant.Holds(reader.AtEnd, $"the journal's head has {value.Length} bytes");
        return journal;
    }

    /// <summary>Numbers the changes of a restored keyspace, whose log is new, after those of its backup.</summary>
    internal static void ContinueInNewLog(IStoreWriter store)
    {
        if (Read(store) is not { } journal) { return; }
        journal._shift = journal._last;
        journal.WriteHead(store);
    }

    /// <summary>Does the command.</summary>
    /// <returns>The journal from now on.</returns>
    internal static ChangeJournal? Apply(ReadOnlySpan<byte> command, ChangeJournal? journal, LogIndex entry, IStoreWriter store)
    {
        bool isTold = command is [Format, 1];
        if (isTold) { return journal ?? new ChangeJournal { _from = entry.Value, _last = entry.Value, IsChanged = true }; }
        store.Delete(HeadRow);
        if (store.TryGet(EpochsRow, out _)) { store.Delete(EpochsRow); }
        store.DeleteRange(Row(0, 0), Row(ulong.MaxValue, uint.MaxValue));
        return null;
    }

    /// <summary>Something has happened.</summary>
    /// <param name="database">Where.</param>
    /// <param name="name">Redis' name for it.</param>
    /// <param name="entry">The key, as it is now; null: it is about the database.</param>
    /// <returns>How many bytes it takes.</returns>
    internal int Add(int database, ReadOnlySpan<byte> name, Entry? entry)
    {
        StringValue value = entry is { IsThere: true, Head.Type: KeyType.String } ? entry.AsString() : default;
        bool hasValue = entry is { IsThere: true, Head.Type: KeyType.String } && value.Length <= MostValueBytes;
        var change = new ByteWriter(64 + (hasValue ? value.Length : 0));
        change.U8((byte)database);
        change.Bytes(name);
        change.U8((byte)((entry is null ? 0 : HasKey) | (hasValue ? HasValue : 0)));
        change.Bytes(entry is null ? default : entry.Key);
        if (hasValue) { value.Read(0, change.Reserve(value.Length)); }
        _made.Add(change.ToArray());
        return change.Length;
    }

    /// <summary>Returns the number under which the changes of a log entry are stored.</summary>
    internal ulong PositionOf(LogIndex entry) => entry.Value + _shift;

    /// <summary>
    /// Returns the distinct keys that have changed after a position. Returns null if some of those changes are gone,
    /// if one is about a whole database, or if there are more than a limit.
    /// </summary>
    internal List<(int Database, byte[] Key)>? KeysChangedAfter(IStoreReader store, ulong position, int limit)
    {
        if (_from > position) { return null; }
        (List<(int, byte[])> keys, HashSet<(int, string)> seen) = ([], []);
        using var changes = new Reader(store, position + 1, number: 0);
        while (changes.MoveNext())
        {
            if (changes.Key is not { } key || keys.Count == limit) { return null; }
            if (seen.Add((changes.Database, Convert.ToBase64String(key.Span))))
            {
                keys.Add((changes.Database, key.ToArray()));
            }
        }

        return keys;
    }

    /// <summary>Forgets what was made since there were so many: it was undone.</summary>
    internal void Undo(int made) => _made.RemoveRange(made, _made.Count - made);

    /// <summary>Writes what a command has made, or what was due.</summary>
    /// <param name="store">The store.</param>
    /// <param name="entry">The entry of the log.</param>
    /// <param name="clock">The shard's.</param>
    /// <param name="time">Milliseconds since 1970; 0: the entry does not tell, so it is that of the last change.</param>
    /// <param name="mayGoBack">True if a later time of an earlier change came from a wrong clock.</param>
    internal void Write(IStoreWriter store, LogIndex entry, long clock, long time, bool mayGoBack)
    {
        if (_made.Count == 0) { return; }
        if (!_hasEnteredEpoch) { EnterEpoch(store, entry); }
        ulong shifted = entry.Value + _shift;
        if (shifted < _last)
        {
            // An older release restored the keyspace into a data directory. Consumers find their offsets out of range.
            store.DeleteRange(Row(0, 0), Row(ulong.MaxValue, uint.MaxValue));
            _marks.Clear();
            (_from, _count) = (shifted, 0);
        }

        if (_marks.Count == 0 || clock - _marks[^1].Clock >= MarkMilliseconds) { _marks.Add((clock, shifted)); }
        if (shifted != _last) { (_last, _count) = (shifted, 0); }
        _time = mayGoBack && time > 0 ? time : Math.Max(_time, time);
        IsChanged = true;
        var value = new ByteWriter();
        foreach (byte[] change in _made)
        {
            value.Clear();
            value.VarUInt((ulong)_time);
            value.Raw(change);
            store.Put(Row(_last, _count++), value.Written);
        }

        _made.Clear();
        int old = 0;
        while (old + 1 < _marks.Count && _marks[old + 1].Clock <= clock - KeptMilliseconds) { old++; }
        if (old == 0) { return; }
        _from = _marks[old].Entry;
        _marks.RemoveRange(0, old);
        store.DeleteRange(Row(0, 0), Row(_from, 0));
    }

    /// <summary>Deletes the expired changes. The last entry stays, because the end offset lies in it.</summary>
    internal void Trim(IStoreWriter store, long clock)
    {
        if (!(Expiry <= clock)) { return; }
        while (Expiry <= clock) { _marks.RemoveAt(0); }
        (_from, IsChanged) = (_marks.Count == 0 ? _last : _marks[0].Entry, true);
        store.DeleteRange(Row(0, 0), Row(_from, 0));
    }

    /// <summary>Writes the head.</summary>
    internal void WriteHead(IStoreWriter store)
    {
        var head = new ByteWriter(64);
        head.VarUInt(_from);
        head.VarUInt(_last);
        head.VarUInt(_count);
        head.VarUInt((ulong)_time);
        head.VarUInt((ulong)_marks.Count);
        foreach ((long clock, ulong entry) in _marks)
        {
            head.VarUInt((ulong)clock);
            head.VarUInt(entry);
        }

        if (_shift > 0) { head.VarUInt(_shift); }
        store.Put(HeadRow, head.Written);
        IsChanged = false;
    }

    // After an offline restore the log is new, and nothing has shifted its entries yet.
    private void EnterEpoch(IStoreWriter store, LogIndex entry)
    {
        _hasEnteredEpoch = true;
        (int epoch, ImmutableArray<EpochStart> starts) = (HistoryEpoch.Read(store).Number, EpochStarts(store));
        if (!EpochStart.IsNewEpoch(starts, epoch)) { return; }
        if (entry.Value + _shift <= _last) { _shift = _last; }
        var value = new ByteWriter(32);
        EpochStart.WriteAll(value, starts.Add(new(epoch, (long)_last + 1)));
        store.Put(EpochsRow, value.Written);
    }

    private static byte[] Row(ulong entry, uint number)
    {
        byte[] row = new byte[14];
        (row[0], row[1]) = (0x03, (byte)'h');
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(2), entry);
        BinaryPrimitives.WriteUInt32BigEndian(row.AsSpan(10), number);
        return row;
    }

    /// <summary>Walks the changes of a view in order. One thread, as long as the view lives.</summary>
    /// <param name="view">The state.</param>
    /// <param name="entry">Where to begin.</param>
    /// <param name="number">The first change of that entry.</param>
    public sealed class Reader(IStoreReader view, ulong entry, uint number) : IDisposable
    {
        private readonly ICursor _rows = view.OpenCursor(Row(entry, number), Row(ulong.MaxValue, uint.MaxValue));
        private bool _hasBegun;

        /// <summary>The entry of the log that made the change it stands on.</summary>
        public ulong Entry { get; private set; }

        /// <summary>Its place among the changes of that entry.</summary>
        public uint Number { get; private set; }

        /// <summary>When, in milliseconds since 1970.</summary>
        public long Time { get; private set; }

        /// <summary>In which database.</summary>
        public int Database { get; private set; }

        /// <summary>Redis' name for what has happened.</summary>
        public byte[] Event { get; private set; } = [];

        /// <summary>The key; null: it is about the database.</summary>
        public ReadOnlyMemory<byte>? Key { get; private set; }

        /// <summary>The value of a string; null: the key is another thing, or is gone, or the value has more than 1 MiB.</summary>
        public ReadOnlyMemory<byte>? Value { get; private set; }

        /// <summary>Moves to the next change. False at the end.</summary>
        public bool MoveNext()
        {
            bool isValid = _hasBegun ? _rows.Next() : _rows.SeekFirst();
            _hasBegun = true;
            if (!isValid) { return false; }
            (Entry, Number) = (BinaryPrimitives.ReadUInt64BigEndian(_rows.Key[2..]), BinaryPrimitives.ReadUInt32BigEndian(_rows.Key[10..]));
            var reader = new ByteReader(_rows.Value);
            Time = (long)reader.VarUInt();
            Database = reader.U8();
            Event = reader.Bytes().ToArray();
            byte flags = reader.U8();
            byte[] key = reader.Bytes().ToArray();
            Key = (flags & HasKey) != 0 ? key : default(ReadOnlyMemory<byte>?); // A plain null would become an empty array.
            Value = (flags & HasValue) != 0 ? reader.Raw(reader.Remaining).ToArray() : default(ReadOnlyMemory<byte>?);
            Invariant.Holds(reader.AtEnd, $"a change of {_rows.Value.Length} bytes");
            return true;
        }

        /// <inheritdoc/>
        public void Dispose() => _rows.Dispose();
    }
}
