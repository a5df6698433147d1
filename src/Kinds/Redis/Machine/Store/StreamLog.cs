using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// A stream. Each entry has a row, in order of ids: words varuint | the words, fields and values in turn. What outlives the entries is in the key's record: last id | first id |
/// greatest id that was deleted | entries ever added varuint; ids as <see cref="StreamId.Write"/> has them.
/// </summary>
internal sealed class StreamLog
{
    /// <summary>Kind of the entries' rows.</summary>
    public const byte Kind = (byte)'x';

    /// <summary>Entries that Redis keeps together, and drops together where it is told to trim about (stream-node-max-entries).</summary>
    public const int NodeEntries = 100;

    /// <summary>What a client may set a counter to, at most: from there it can still count on.</summary>
    public const long MostCounted = long.MaxValue / 2;

    private readonly Dataset _data;
    private readonly Entry _entry;
    private readonly ByteWriter _row;
    private readonly ByteWriter _value;

    /// <param name="data">Where the key lies.</param>
    /// <param name="entry">The key: a stream, or not there.</param>
    public StreamLog(Dataset data, Entry entry)
    {
        _data = data;
        _entry = entry;
        (_row, _value) = (entry.TakeBuffer(), entry.TakeBuffer());
        if (!entry.IsThere) { return; }
        var reader = new ByteReader(entry.Body);
        Last = StreamId.Read(ref reader);
        First = StreamId.Read(ref reader);
        LastDeleted = StreamId.Read(ref reader);
        Added = (long)reader.VarUInt();
        Invariant.Holds(reader.AtEnd, $"a stream's record has {entry.Body.Length} bytes");
    }

    /// <summary>Where it lies.</summary>
    public Dataset Data => _data;

    /// <summary>The secret of its shard.</summary>
    public UInt128 Secret => _entry.Shard.Secret;

    /// <summary>The number of its rows.</summary>
    public ulong Rows => _entry.Head.Rows;

    /// <summary>Entries that there are.</summary>
    public long Count => _entry.Head.Count;

    /// <summary>The greatest id that an entry ever had, or that was set.</summary>
    public StreamId Last { get; set; }

    /// <summary>The id of the first entry; 0-0 if there is none.</summary>
    public StreamId First { get; private set; }

    /// <summary>The id of the last entry that is there; 0-0 if there is none.</summary>
    /// <remarks>Older entries always use a cursor, because its rows count toward the limit of a script.</remarks>
    public StreamId LastEntry =>
        Count == 0 ? default : _data.Level >= FeatureLevel.FewerRowReads && Has(Last) ? Last : IdAt(Count - 1);

    /// <summary>The greatest id that XDEL removed.</summary>
    public StreamId LastDeleted { get; set; }

    /// <summary>Entries that were ever added.</summary>
    public long Added { get; set; }

    /// <summary>Makes a key a stream without entries, if it is not there.</summary>
    public void Create()
    {
        if (Rows != 0) { return; }
        _entry.Head.Type = KeyType.Stream;
        _entry.Head.Rows = _data.Head.TakeRows(_entry.Slot);
        _data.IsHeadChanged = true;
    }

    /// <summary>Adds an entry.</summary>
    /// <param name="id">Greater than all before.</param>
    /// <param name="words">Has its fields and values.</param>
    /// <param name="at">The first of them; all that follow belong to it.</param>
    public void Add(StreamId id, Arguments words, int at)
    {
        Create();
        _value.Clear();
        _value.VarUInt((ulong)(words.Count - at));
        for (int i = at; i < words.Count; i++) { _value.Bytes(words[i]); }
        _data.Writer.Put(Row(id), _value.Written);
        if (Count == 0) { First = id; }
        Last = id;
        Added++;
        _entry.Head.Count++;
    }

    /// <summary>Answers the entry with an id. False if there is none; then nothing is written.</summary>
    public bool TryReply(ReplyWriter reply, StreamId id)
    {
        if (Count == 0 || id < First || !_data.Store.TryGet(Row(id), out ReadOnlySpan<byte> value)) { return false; }
        Reply(reply, id, value);
        return true;
    }

    /// <summary>True if there is an entry behind an id.</summary>
    public bool HasBehind(StreamId id) => id < Last && id < LastEntry;

    /// <summary>True if an entry was deleted at an id or behind it, among those that are there: then these do not tell how many there were.</summary>
    public bool HasGapFrom(StreamId id) => HasGap && id <= LastDeleted;

    /// <summary>How many entries were added up to an id, with those that are gone; null if nobody can tell.</summary>
    public long? AddedUpTo(StreamId id)
    {
        if (Added == 0) { return 0; }
        if (id == Last || (Count == 0 && id < Last)) { return Added; }
        if (id > First || HasGap || (!_data.IsLegacy && id != default && id < LastDeleted)) { return null; }
        return id < First ? Added - Count : Added - Count + 1;
    }

    /// <summary>True if there is an entry with this id.</summary>
    public bool Has(StreamId id) => Count > 0 && id >= First && _data.Store.TryGet(Row(id), out _);

    /// <summary>Removes an entry.</summary>
    public bool Remove(StreamId id)
    {
        if (!Has(id)) { return false; }
        _data.Writer.Delete(Row(id));
        _entry.Head.Count--;
        if (id > LastDeleted) { LastDeleted = id; }
        if (Count == 0) { First = default; }
        else if (id == First) { First = FirstFrom(id); }
        return true;
    }

    /// <summary>Removes entries from the beginning on.</summary>
    /// <returns>How many.</returns>
    public long Trim(in StreamTrim trim)
    {
        long kept = trim.Least is { } least ? CountFrom(least) : Math.Min(Count, trim.Most);
        if (trim.IsRough)
        {
            if (trim.Limit > 0) { kept = Math.Max(kept, Count - trim.Limit); }
            if (kept > 0) { kept += (Added - kept) % NodeEntries; } // What goes ends at a border between nodes, counted from the first entry ever.
        }

        long removed = Count - kept;
        if (removed <= 0) { return 0; }
        StreamId first = kept == 0 ? default : IdAt(removed);
        if (removed == 1) { _data.Writer.Delete(Row(First)); }
        else
        {
            byte[] lower = Row(First).ToArray();
            _data.Writer.DeleteRange(lower, kept == 0 ? End() : Row(first));
        }

        First = first;
        _entry.Head.Count = kept;
        return removed;
    }

    /// <summary>Stores the key's record, after all changes.</summary>
    public void Save()
    {
        _value.Clear();
        Last.Write(_value);
        First.Write(_value);
        LastDeleted.Write(_value);
        _value.VarUInt((ulong)Added);
        _data.Save(_entry, _value.Written);
    }

    private bool HasGap => Count > 0 && LastDeleted != default && LastDeleted >= First;

    private static void Reply(ReplyWriter reply, StreamId id, ReadOnlySpan<byte> value)
    {
        reply.Array(2);
        id.Reply(reply);
        var reader = new ByteReader(value);
        int words = reader.ReadCount(reader.Remaining);
        reply.Array(words);
        while (words-- > 0) { reply.Bulk(reader.Bytes()); }
    }

    private ReadOnlySpan<byte> Row(StreamId id)
    {
        StoreRows.Elements(_row, Rows, Kind);
        id.WriteRow(_row);
        return _row.Written;
    }

    private ReadOnlySpan<byte> End()
    {
        StoreRows.Elements(_row, Rows, Kind + 1);
        return _row.Written;
    }

    // Rows of entries that are gone lie before the first one: nobody walks over them.
    private ICursor Open(StreamId from)
    {
        StreamId first = Count == 0 ? Last : First;
        byte[] lower = Row(from > first ? from : first).ToArray();
        return _data.Store.OpenCursor(lower, End());
    }

    private StreamId FirstFrom(StreamId id)
    {
        using ICursor cursor = Open(id);
        return cursor.SeekFirst() ? StreamId.ReadRow(StoreRows.ElementIn(cursor.Key)) : default;
    }

    // The id of an entry that is counted from the first, found from the nearer end.
    private StreamId IdAt(long position)
    {
        using ICursor cursor = Open(default);
        bool isForward = position <= Count / 2;
        bool isValid = isForward ? cursor.SeekFirst() : cursor.SeekLast();
        for (long left = isForward ? position : Count - 1 - position; left > 0 && isValid; left--) { isValid = isForward ? cursor.Next() : cursor.Previous(); }
        Invariant.Holds(isValid, $"entry {position} of {Count} has no row");
        return StreamId.ReadRow(StoreRows.ElementIn(cursor.Key));
    }

    // How many entries are not before an id: at the price of the fewer, be it those or the others.
    private long CountFrom(StreamId id)
    {
        using ICursor before = Open(default);
        using ICursor behind = Open(id);
        bool isBefore = before.SeekFirst();
        bool isBehind = behind.SeekFirst();
        for (long steps = 0; ; steps++)
        {
            if (!isBefore || StreamId.ReadRow(StoreRows.ElementIn(before.Key)) >= id) { return Count - steps; }
            if (!isBehind) { return steps; }
            isBefore = before.Next();
            isBehind = behind.Next();
        }
    }

    /// <summary>Goes through the entries between two ids, both included. Nothing may be written before it is disposed of.</summary>
    internal sealed class Walk(StreamLog stream, StreamId from, StreamId to, bool isBackwards = false) : IDisposable
    {
        private readonly ICursor _cursor = stream.Open(from);
        private bool _isBegun;

        /// <summary>The id of the entry it stands on.</summary>
        public StreamId Id => StreamId.ReadRow(StoreRows.ElementIn(_cursor.Key));

        /// <summary>Moves to the next one. False at the end.</summary>
        public bool Next()
        {
            bool isValid = _isBegun ? isBackwards ? _cursor.Previous() : _cursor.Next()
                : !isBackwards ? _cursor.SeekFirst()
                : to == StreamId.Max ? _cursor.SeekLast() : _cursor.SeekBefore(stream.Row(new StreamId(to.Value + 1)));
            _isBegun = true;
            return isValid && Id <= to;
        }

        /// <summary>Takes the entry's fields and values in place of what a list has.</summary>
        public void Read(WordList to)
        {
            to.Clear();
            var reader = new ByteReader(_cursor.Value);
            for (int words = reader.ReadCount(reader.Remaining); words > 0; words--) { to.Add(reader.Bytes()); }
        }

        /// <summary>Answers the entry: its id, and its fields and values.</summary>
        public void Reply(ReplyWriter reply) => StreamLog.Reply(reply, Id, _cursor.Value);

        /// <inheritdoc/>
        public void Dispose() => _cursor.Dispose();
    }
}

/// <summary>What shall be left of a stream.</summary>
internal struct StreamTrim
{
    /// <summary>The least id; null: it goes by their number.</summary>
    public StreamId? Least;

    /// <summary>Most entries.</summary>
    public long Most;

    /// <summary>True if more may be left, where that is less work.</summary>
    public bool IsRough;

    /// <summary>Most entries to remove if it is rough; 0: any number.</summary>
    public long Limit;
}
