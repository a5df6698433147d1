using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// A group of consumers of a stream, and what was delivered to them and not acknowledged yet: <em>pending</em> entries. Times are of <see cref="Dataset.Clock"/>.
/// </summary>
/// <remarks>
/// <code>
/// group     'g' name                         number varuint | last id | entries read varint, -1 unknown | pending varuint | consumers varuint | floor id
/// consumer  'c' number u64 | name            seen varint | pending varuint
/// pending   'p' number u64 | id              delivered varint | times varuint | consumer, the rest
/// owned     'q' number u64 | consumer | id   nothing: what is pending for a consumer, in order
/// </code>
/// A group made anew has another number, so that to destroy one is to delete ranges.
/// </remarks>
internal sealed class StreamGroup
{
    /// <summary>The kind of the consumers' rows.</summary>
    public const byte ConsumerKind = (byte)'c';

    /// <summary>The kind of the rows of pending entries.</summary>
    public const byte PendingKind = (byte)'p';

    private const byte GroupKind = (byte)'g';
    private const byte OwnedKind = (byte)'q';

    // How old the stored time of a polling consumer may be. Deleting a consumer loses its pending entries.
    private const int MaxSeenAgeMilliseconds = 30_000;
    private const int MaxSeenAgeWithPendingMilliseconds = 1_000;

    private readonly StreamLog _stream;
    private readonly byte[] _name;
    private readonly ByteWriter _row = new(64);
    private readonly ByteWriter _value = new(64);
    private readonly List<StreamConsumer> _consumers = []; // That were looked up.
    private ulong _number;
    private StreamId _floor; // Nothing is pending before it: so nobody walks over the rows of what was acknowledged.

    private StreamGroup(StreamLog stream, ReadOnlySpan<byte> name)
    {
        _stream = stream;
        _name = name.ToArray();
    }

    /// <summary>Its name.</summary>
    public ReadOnlySpan<byte> Name => _name;

    /// <summary>The last entry that was delivered to some consumer.</summary>
    public StreamId Last { get; set; }

    /// <summary>Entries that were added up to the last one delivered, with those that are gone; null if nobody can tell.</summary>
    public long? EntriesRead { get; set; }

    /// <summary>Entries that are still to be delivered; null if nobody can tell.</summary>
    public long? Lag => _stream.Added == 0 ? 0
        : !_stream.Data.IsLegacy && (_stream.Count == 0 || IsBeforeAllEntries) ? _stream.Count
        : _stream.Added -
            (EntriesRead is not null && !_stream.HasGapFrom(Last) ? EntriesRead : _stream.AddedUpTo(Last));

    /// <summary>Entries that are pending.</summary>
    public long Pending { get; private set; }

    /// <summary>Consumers that it has.</summary>
    public long Consumers { get; private set; }

    private bool IsBeforeAllEntries => Last < _stream.First && _stream.LastDeleted < _stream.First;

    private IStoreReader Store => _stream.Data.Store;

    private IStoreWriter Writer => _stream.Data.Writer;

    /// <summary>Looks one up; null if there is none.</summary>
    public static StreamGroup? Find(StreamLog stream, ReadOnlySpan<byte> name)
    {
        if (stream.Rows == 0) { return null; }
        var group = new StreamGroup(stream, name);
        return group.Store.TryGet(group.Row(), out ReadOnlySpan<byte> value) ? group.Read(value) : null;
    }

    /// <summary>Makes one. There must be none of that name.</summary>
    public static StreamGroup Create(StreamLog stream, ReadOnlySpan<byte> name)
    {
        stream.Data.IsHeadChanged = true;
        return new StreamGroup(stream, name) { _number = stream.Data.Head.TakeRows(slot: 0) };
    }

    /// <summary>All groups of a stream, in order of name.</summary>
    public static List<StreamGroup> All(StreamLog stream)
    {
        var groups = new List<StreamGroup>();
        var row = new ByteWriter(32);
        StoreRows.Elements(row, stream.Rows, GroupKind);
        byte[] lower = row.ToArray();
        StoreRows.Elements(row, stream.Rows, GroupKind + 1);
        using ICursor cursor = stream.Data.Store.OpenCursor(lower, row.Written);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
        {
            groups.Add(new StreamGroup(stream, StoreRows.ElementIn(cursor.Key)).Read(cursor.Value));
        }

        return groups;
    }

    /// <summary>Removes it with all that is pending.</summary>
    public void Destroy()
    {
        Writer.Delete(Row());
        foreach (byte kind in (ReadOnlySpan<byte>)[ConsumerKind, PendingKind, OwnedKind])
        {
            byte[] lower = Row(kind, _number).ToArray();
            Writer.DeleteRange(lower, Row(kind, _number + 1));
        }
    }

    /// <summary>Stores it and its consumers, after all changes.</summary>
    public void Save()
    {
        foreach (StreamConsumer consumer in _consumers)
        {
            if (!consumer.IsChanged) { continue; }
            _value.Clear();
            _value.VarInt(consumer.Seen);
            _value.VarUInt((ulong)consumer.Pending);
            if (!_stream.Data.IsLegacy) { _value.VarInt(consumer.Active ?? StreamConsumer.Never); }
            Writer.Put(ConsumerRow(consumer.Name), _value.Written);
            consumer.IsChanged = false;
        }

        _value.Clear();
        _value.VarUInt(_number);
        Last.Write(_value);
        _value.VarInt(EntriesRead ?? -1);
        _value.VarUInt((ulong)Pending);
        _value.VarUInt((ulong)Consumers);
        _floor.Write(_value);
        Writer.Put(Row(), _value.Written);
    }

    /// <summary>An entry has been delivered: the group goes on behind it.</summary>
    public void Advance(StreamId id)
    {
        if (id <= Last) { return; }
        bool isNext = _stream.Data.IsLegacy
            ? !_stream.HasGapFrom(id)
            : Last >= _stream.First && !_stream.HasGapFrom(Last);
        if (EntriesRead is not null && isNext) { EntriesRead++; }
        else if (_stream.Added > 0) { EntriesRead = _stream.AddedUpTo(id); }
        Last = id;
    }

    /// <summary>Looks a consumer up; null if there is none.</summary>
    public StreamConsumer? FindConsumer(ReadOnlySpan<byte> name)
    {
        foreach (StreamConsumer known in _consumers)
        {
            if (known.Name.AsSpan().SequenceEqual(name)) { return known; }
        }

        if (!Store.TryGet(ConsumerRow(name), out ReadOnlySpan<byte> value)) { return null; }
        StreamConsumer consumer = ReadConsumer(name, value);
        _consumers.Add(consumer);
        return consumer;
    }

    /// <summary>Notes a poll that has found nothing in a view. False: the log must create or refresh it.</summary>
    public bool TryNotePoll(StreamConsumer? consumer)
    {
        if (consumer is null) { return false; }
        Dataset data = _stream.Data;
        int maxAge = consumer.Pending > 0 ? MaxSeenAgeWithPendingMilliseconds : MaxSeenAgeMilliseconds;
        if (Math.Abs(data.Clock - consumer.Seen) >= maxAge) { return false; }
        data.ConsumerPolls?.Note(IdOf(consumer), data.Clock);
        return true;
    }

    /// <summary>When a consumer last tried to read or claim, as far as the log and this member know.</summary>
    public long LastSeen(StreamConsumer consumer) =>
        Math.Max(consumer.Seen, _stream.Data.ConsumerPolls?.LastOf(IdOf(consumer)) ?? long.MinValue);

    /// <summary>Makes a consumer. There must be none of that name.</summary>
    public StreamConsumer AddConsumer(ReadOnlySpan<byte> name)
    {
        var consumer = new StreamConsumer(name.ToArray()) { Seen = _stream.Data.Clock, IsChanged = true };
        _consumers.Add(consumer);
        Consumers++;
        return consumer;
    }

    /// <summary>Removes a consumer with all that is pending for it.</summary>
    public void RemoveConsumer(StreamConsumer consumer)
    {
        var ids = new List<StreamId>();
        do
        {
            StreamId from = ids.Count > 0 ? ids[^1] : default; // A cursor would step over the deleted rows before it.
            ids.Clear();
            using (var walk = new PendingWalk(this, from, consumer))
            {
                while (ids.Count < _stream.Data.Budgets.DroppedPending && walk.Next()) { ids.Add(walk.Id); }
            }

            foreach (StreamId id in ids) { Acknowledge(id, consumer); }
        }
        while (ids.Count > 0);
        Writer.Delete(ConsumerRow(consumer.Name));
        _consumers.Remove(consumer);
        Consumers--;
    }

    /// <summary>All consumers, in order of name.</summary>
    public List<StreamConsumer> AllConsumers()
    {
        var consumers = new List<StreamConsumer>();
        byte[] lower = Row(ConsumerKind, _number).ToArray();
        using ICursor cursor = Store.OpenCursor(lower, Row(ConsumerKind, _number + 1));
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
        {
            consumers.Add(ReadConsumer(StoreRows.ElementIn(cursor.Key)[sizeof(ulong)..], cursor.Value));
        }

        return consumers;
    }

    /// <summary>The first and the last entry that are pending. Not for a group where none is.</summary>
    public (StreamId First, StreamId Last) PendingEnds()
    {
        byte[] lower = PendingRow(_floor).ToArray();
        using ICursor cursor = Store.OpenCursor(lower, Row(PendingKind, _number + 1));
        cursor.SeekFirst();
        StreamId first = StreamId.ReadRow(cursor.Key[^StreamId.Bytes..]);
        cursor.SeekLast();
        return (first, StreamId.ReadRow(cursor.Key[^StreamId.Bytes..]));
    }

    /// <summary>Looks up an entry that may be pending.</summary>
    public bool TryGetPending(StreamId id, out PendingEntry pending)
    {
        pending = default;
        return Pending > 0 && Store.TryGet(PendingRow(id), out ReadOnlySpan<byte> value) && PendingEntry.Read(value, out pending);
    }

    /// <summary>Makes an entry pending for a consumer, or changes how it is. Who had it before is asked for it no more.</summary>
    public void Deliver(StreamId id, StreamConsumer to, long delivered, long times, StreamConsumer? before)
    {
        if (Pending == 0 || id < _floor) { _floor = id; }
        _value.Clear();
        _value.VarInt(delivered);
        _value.VarUInt((ulong)times);
        _value.Raw(to.Name);
        Writer.Put(PendingRow(id), _value.Written);
        if (ReferenceEquals(before, to)) { return; }
        if (before is null) { Pending++; }
        else { Disown(id, before); }
        Writer.Put(OwnedRow(to, id), default);
        to.Pending++;
        to.IsChanged = true;
    }

    /// <summary>Makes an entry pending no more.</summary>
    public void Acknowledge(StreamId id, StreamConsumer consumer)
    {
        Writer.Delete(PendingRow(id));
        Disown(id, consumer);
        Pending--;
    }

    /// <summary>Acknowledges an entry for the consumer that has it. Returns false if it is not pending.</summary>
    public bool TryAcknowledge(StreamId id)
    {
        if (!TryGetPending(id, out PendingEntry pending)) { return false; }
        Acknowledge(id, FindConsumer(pending.Consumer)!);
        return true;
    }

    private ConsumerId IdOf(StreamConsumer consumer) =>
        new(_stream.Rows, _number, StoreRows.HashOf(consumer.Name, _stream.Secret));

    private void Disown(StreamId id, StreamConsumer consumer)
    {
        Writer.Delete(OwnedRow(consumer, id));
        consumer.Pending--;
        consumer.IsChanged = true;
    }

    private static StreamConsumer ReadConsumer(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        var consumer = new StreamConsumer(name.ToArray()) { Seen = reader.VarInt(), Pending = (long)reader.VarUInt() };
        long active = reader.AtEnd ? consumer.Seen : reader.VarInt(); // Legacy entries do not store it.
        consumer.Active = active == StreamConsumer.Never ? null : active;
        Invariant.Holds(reader.AtEnd, $"a consumer's record has {value.Length} bytes");
        return consumer;
    }

    private StreamGroup Read(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        _number = reader.VarUInt();
        Last = StreamId.Read(ref reader);
        EntriesRead = reader.VarInt() is >= 0 and var read ? read : null;
        Pending = (long)reader.VarUInt();
        Consumers = (long)reader.VarUInt();
        _floor = StreamId.Read(ref reader);
        Invariant.Holds(reader.AtEnd, $"a group's record has {value.Length} bytes");
        return this;
    }

    private ReadOnlySpan<byte> Row()
    {
        StoreRows.Elements(_row, _stream.Rows, GroupKind);
        _row.Raw(_name);
        return _row.Written;
    }

    private ReadOnlySpan<byte> Row(byte kind, ulong number)
    {
        StoreRows.Elements(_row, _stream.Rows, kind);
        BinaryPrimitives.WriteUInt64BigEndian(_row.Reserve(sizeof(ulong)), number);
        return _row.Written;
    }

    private ReadOnlySpan<byte> ConsumerRow(ReadOnlySpan<byte> name)
    {
        Row(ConsumerKind, _number);
        _row.Raw(name);
        return _row.Written;
    }

    private ReadOnlySpan<byte> PendingRow(StreamId id)
    {
        Row(PendingKind, _number);
        id.WriteRow(_row);
        return _row.Written;
    }

    private ReadOnlySpan<byte> OwnedRow(StreamConsumer consumer, StreamId id)
    {
        Row(OwnedKind, _number);
        _row.Bytes(consumer.Name);
        id.WriteRow(_row);
        return _row.Written;
    }

    /// <summary>Goes through what is pending from an id on, of all consumers or of one. Nothing may be written before it is disposed of.</summary>
    internal sealed class PendingWalk : IDisposable
    {
        private readonly StreamGroup _group;
        private readonly ICursor _cursor;
        private readonly bool _isOfOne;
        private bool _findsFloor;
        private bool _isBegun;

        public PendingWalk(StreamGroup group, StreamId from, StreamConsumer? consumer = null)
        {
            _group = group;
            _isOfOne = consumer is not null;
            _findsFloor = !_isOfOne && from <= group._floor;
            if (from < group._floor) { from = group._floor; }
            byte[] lower = (consumer is null ? group.PendingRow(from) : group.OwnedRow(consumer, from)).ToArray();
            _cursor = group.Store.OpenCursor(lower, [.. consumer is null ? group.PendingRow(StreamId.Max) : group.OwnedRow(consumer, StreamId.Max), 0]);
        }

        /// <summary>The id of the entry it stands on.</summary>
        public StreamId Id => StreamId.ReadRow(_cursor.Key[^StreamId.Bytes..]);

        /// <summary>How it is pending.</summary>
        public PendingEntry Pending
        {
            get
            {
                PendingEntry pending = default;
                bool isPending = _isOfOne ? _group.TryGetPending(Id, out pending) : PendingEntry.Read(_cursor.Value, out pending);
                Invariant.Holds(isPending, $"an entry is pending for a consumer, but not in its group");
                return pending;
            }
        }

        /// <summary>Moves to the next one. False at the end.</summary>
        public bool Next()
        {
            bool isValid = _isBegun ? _cursor.Next() : _cursor.SeekFirst();
            _isBegun = true;
            if (isValid && _findsFloor) { _group._floor = Id; }
            _findsFloor = false;
            return isValid;
        }

        /// <inheritdoc/>
        public void Dispose() => _cursor.Dispose();
    }
}

/// <summary>A consumer of a group.</summary>
internal sealed class StreamConsumer(byte[] name)
{
    /// <summary>What is stored for <see cref="Active"/> if it is null.</summary>
    public const long Never = long.MinValue;

    /// <summary>Its name.</summary>
    public byte[] Name => name;

    /// <summary>When it last read or claimed an entry, by <see cref="Dataset.Clock"/>; null if it never has.</summary>
    public long? Active { get; set; }

    /// <summary>When it last tried to read or claim, or was made, by <see cref="Dataset.Clock"/>.</summary>
    public long Seen { get; set; }

    /// <summary>Entries that are pending for it.</summary>
    public long Pending { get; set; }

    /// <summary>True if it has to be stored.</summary>
    public bool IsChanged { get; set; }
}

/// <summary>How an entry is pending.</summary>
/// <param name="Delivered">When it was delivered last, by <see cref="Dataset.Clock"/>.</param>
/// <param name="Times">How often it was.</param>
/// <param name="Consumer">The name of who has it.</param>
internal readonly record struct PendingEntry(long Delivered, long Times, byte[] Consumer)
{
    /// <summary>Reads one.</summary>
    public static bool Read(ReadOnlySpan<byte> value, out PendingEntry pending)
    {
        var reader = new ByteReader(value);
        pending = new PendingEntry(reader.VarInt(), (long)reader.VarUInt(), reader.Raw(reader.Remaining).ToArray());
        return !reader.Failed;
    }
}
