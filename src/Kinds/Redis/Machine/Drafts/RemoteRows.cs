using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The rows that the door has fetched from a shard on another member. A read of any other row leaves a wish, and voids
/// the run. <see cref="RowFetch"/> has the format of the messages.
/// </summary>
public sealed class RemoteRows : IStoreReader
{
    private const int RowOverhead = 120;
    private const int FirstPageBytes = 4 * 1024;
    private const int MaxDoublings = 8;
    private const int MaxWishes = 10_000;

    private readonly KeyspaceGroup _group;
    private readonly KeyReservation? _reservation;
    private readonly RowSet _rows = new();
    private readonly RowSet _known = new(); // Ranges that neither overlap nor touch; each value is an upper bound.
    private readonly ByteWriter _wishes = new();
    private int _wishCount;
    private int _pages;
    private bool _needsSameEntry;

    internal RemoteRows(KeyspaceGroup group, KeyReservation? reservation) =>
        (_group, _reservation) = (group, reservation);

    /// <summary>The memory of the fetched rows.</summary>
    internal long Bytes { get; private set; }

    /// <summary>The shard's record in the first answer.</summary>
    internal byte[]? HeadRecord { get; private set; }

    /// <summary>The entry of the first answer.</summary>
    internal LogIndex ReadAt { get; private set; }

    /// <summary>The key whose collection the draft reads next. Further rows count only while it is unchanged.</summary>
    internal PartKey? Owner { get; set; }

    internal bool HasWishes => _wishCount > 0;

    /// <summary>Returns the question for what the last run has lacked.</summary>
    /// <param name="allowance">The bytes that all fetched rows may take.</param>
    public ReadOnlyMemory<byte> Question(long allowance)
    {
        var question = new ByteWriter(_wishes.Length + 16);
        question.VarUInt((ulong)_group.Slots.Last);
        question.VarUInt((ulong)Math.Clamp(allowance - Bytes, 1, RowFetch.MaxAnswerBytes));
        question.VarUInt((ulong)(FirstPageBytes << Math.Min(_pages, MaxDoublings)));
        question.Raw(_wishes.Written);
        return question.WrittenMemory;
    }

    /// <summary>Takes the answer.</summary>
    public SourceStatus Take(ReadOnlySpan<byte> answer)
    {
        var reader = new ByteReader(answer);
        var status = (SourceStatus)reader.U8();
        if (status != SourceStatus.Done) { return status; }
        _wishes.Clear();
        _wishCount = 0;
        (var entry, byte[] head) = (new LogIndex(reader.VarUInt()), reader.Bytes().ToArray());
        if (HeadRecord is null) { (HeadRecord, ReadAt) = (head, entry); }
        else if (entry != ReadAt
            && (_needsSameEntry || !StateHead.Read(head).HasDatabasesOf(StateHead.Read(HeadRecord))))
        {
            return SourceStatus.Changed;
        }

        while (reader.Remaining > 0 && !reader.Failed)
        {
            (byte[] lower, byte[] upper) = (reader.Bytes().ToArray(), reader.Bytes().ToArray());
            for (int left = reader.Count(reader.Remaining); left > 0; left--)
            {
                // The first state of a row stays, so that all runs see the same keys.
                var row = new Row(reader.Bytes().ToArray(), reader.Bytes().ToArray());
                if (EndOfKnown(row.Key) is not null) { continue; }
                _rows.Add(row);
                Bytes += row.Key.Length + row.Value!.Length + RowOverhead;
            }

            Learn(lower, upper);
        }

        return SourceStatus.Done;
    }

    /// <inheritdoc/>
    /// <remarks>An unknown key counts as absent, so that one run can collect many wishes.</remarks>
    bool IStoreReader.TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        if (EndOfKnown(key) is null)
        {
            if (StoreRows.RowsIn(key) is { } rows) { throw Miss(key, RowFetch.EndOf(rows), isBackward: false); }
            if (_wishCount >= MaxWishes) { throw new RowsMissingException(); }
            Wish(RowFetch.Wish.Record);
            _wishes.Bytes(key);
        }

        Row? row = _rows.Find(key);
        value = row?.Value;
        return row is not null;
    }

    /// <inheritdoc/>
    bool IStoreReader.TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
        DraftStore.FindFirst(this, prefix, from, out key, out value);

    /// <inheritdoc/>
    ICursor IStoreReader.OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        new Cursor(this, lower.ToArray(), upper.ToArray(), StoreRows.RowsIn(lower) is null ? null : Owner);

    /// <summary>Wishes for a key before the first answer, which has the secret that places it.</summary>
    internal void WantKey(int database, ReadOnlySpan<byte> key)
    {
        Wish(RowFetch.Wish.Key);
        _wishes.U8((byte)database);
        _wishes.Bytes(key);
    }

    private void Wish(RowFetch.Wish wish)
    {
        _wishes.U8((byte)wish);
        _wishCount++;
    }

    private RowsMissingException Miss(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, bool isBackward)
    {
        _pages++;
        if (Owner is { } owner)
        {
            // Consumer groups change without the stamp, unless the transaction has reserved their stream.
            _needsSameEntry |= owner.HasReadGroups
                && !(_reservation is { } reserved && (reserved.Has(owner.Name) || reserved.Covers(_group.Slots)));
            Wish(RowFetch.Wish.Unchanged);
            _wishes.U8((byte)owner.Database);
            _wishes.Bytes(owner.Name.Span);
            _wishes.VarUInt(owner.Stamp);
        }
        else
        {
            // Without a stamp, nothing shows that these rows fit those that were fetched before.
            _needsSameEntry |= _reservation?.Covers(_group.Slots) != true;
        }

        Wish(isBackward ? RowFetch.Wish.Backward : RowFetch.Wish.Forward);
        _wishes.Bytes(lower);
        _wishes.Bytes(upper);
        return new();
    }

    // Returns the end of the known range that has a key; null if there is none.
    private byte[]? EndOfKnown(ReadOnlySpan<byte> key) =>
        _known.LastBefore(DeferredDeletes.After(key)) is { Value: var end } && Row.IsBefore(key, end) ? end : null;

    private void Learn(byte[] lower, byte[] upper)
    {
        while (_known.LastBefore(DeferredDeletes.After(upper)) is { } other && !Row.IsBefore(other.Value, lower))
        {
            _known.Remove(other);
            if (Row.IsBefore(other.Key, lower)) { lower = other.Key; }
            if (Row.IsBefore(upper, other.Value)) { upper = other.Value!; }
        }

        _known.Add(new(lower, upper));
        Bytes += RowOverhead;
    }

    private sealed class Cursor(RemoteRows store, byte[] lower, byte[] upper, PartKey? owner) : ICursor
    {
        private Row? _row;

        public bool IsValid => _row is not null;

        public ReadOnlySpan<byte> Key => _row!.Key;

        public ReadOnlySpan<byte> Value => _row!.Value;

        public bool SeekFirst() => Seek(lower);

        public bool SeekLast() => SeekBefore(upper);

        public bool Seek(ReadOnlySpan<byte> key)
        {
            ReadOnlySpan<byte> from = Row.IsBefore(key, lower) ? lower : key;
            _row = null;
            if (!Row.IsBefore(from, upper)) { return false; }
            byte[] end = store.EndOfKnown(from) ?? throw Miss(from, upper, isBackward: false);
            if (store._rows.FirstFrom(from) is { } row && Row.IsBefore(row.Key, end))
            {
                _row = Row.IsBefore(row.Key, upper) ? row : null;
                return IsValid;
            }

            return Row.IsBefore(end, upper) ? throw Miss(end, upper, isBackward: false) : false;
        }

        public bool SeekBefore(ReadOnlySpan<byte> key)
        {
            ReadOnlySpan<byte> to = Row.IsBefore(upper, key) ? upper : key;
            _row = null;
            if (!Row.IsBefore(lower, to)) { return false; }
            if (store._known.LastBefore(to) is not { } known || Row.IsBefore(known.Value, to))
            {
                throw Miss(lower, to, isBackward: true);
            }

            if (store._rows.LastBefore(to) is { } row && !Row.IsBefore(row.Key, known.Key))
            {
                _row = Row.IsBefore(row.Key, lower) ? null : row;
                return IsValid;
            }

            return Row.IsBefore(lower, known.Key) ? throw Miss(lower, known.Key, isBackward: true) : false;
        }

        public bool Next() => Seek(DeferredDeletes.After(Key));

        public bool Previous() => SeekBefore(Key);

        public void Dispose()
        {
        }

        private RowsMissingException Miss(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, bool isBackward)
        {
            store.Owner = owner;
            return store.Miss(from, to, isBackward);
        }
    }
}
