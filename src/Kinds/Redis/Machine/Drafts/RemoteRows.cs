using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The rows that the door has fetched from a shard on another member. A read of any other row leaves a wish, and either
/// pauses the run or voids it. <see cref="RowFetch"/> has the format of the messages.
/// </summary>
public sealed class RemoteRows : IStoreReader
{
    private const int FirstPageBytes = 512;
    private const int DefaultPageBytes = 4096;
    private const int CheapPageBytes = 32 * 1024; // It costs about as much as a round trip.
    private const int MaxPageBytes = 1024 * 1024;
    private const int MaxWishes = 10_000;

    // Costs, in rows of a large page.
    private const int WishCost = 16;
    private const int PauseCost = 512;
    private const int RowBytes = 64;
    private const long MaxReadAheadBytes = 32 * 1024 * 1024;

    private readonly ShardSources _sources;
    private readonly KeyspaceGroup _group;
    private readonly KeyReservation? _reservation;
    private readonly RowPages _pages = new();
    private readonly Dictionary<ulong, Lookups> _lookups = []; // By collection.
    private readonly ByteWriter _wishes = new();
    private readonly HashSet<ulong> _wished = []; // Hashes. A collision only delays a wish until the next question.
    private (long Bytes, int Count) _wishedPages;
    private ulong _readAhead; // The collection of which the question has a large page, or 0.
    private bool _needsSameEntry;

    internal RemoteRows(ShardSources sources, KeyspaceGroup group, KeyReservation? reservation) =>
        (_sources, _group, _reservation) = (sources, group, reservation);

    /// <summary>The memory of the fetched rows.</summary>
    internal long Bytes => _pages.Bytes;

    /// <summary>The shard's record in the first answer.</summary>
    internal byte[]? HeadRecord { get; private set; }

    /// <summary>The entry of the first answer.</summary>
    internal LogIndex ReadAt { get; private set; }

    /// <summary>The key whose collection the draft reads next. Further rows count only while it is unchanged.</summary>
    internal PartKey? Owner { get; set; }

    internal bool HasWishes => _wished.Count > 0;

    /// <summary>Returns the question for what the last run has lacked.</summary>
    /// <param name="allowance">The bytes that all fetched rows may take.</param>
    /// <param name="maxBytes">The most bytes that one answer may have.</param>
    public ReadOnlyMemory<byte> Question(long allowance, int maxBytes)
    {
        var question = new ByteWriter(_wishes.Length + 16);
        question.VarUInt((ulong)_group.Slots.Last);
        question.VarUInt((ulong)Math.Clamp(allowance - Bytes, 1, maxBytes));
        (long bytes, int pages) = _wishedPages;
        question.VarUInt((ulong)(pages == 0 ? DefaultPageBytes : bytes / pages));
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
        _wished.Clear();
        (_wishedPages, _readAhead) = (default, 0);
        (var entry, byte[] head) = (new LogIndex(reader.VarUInt()), reader.Bytes().ToArray());
        if (HeadRecord is null) { (HeadRecord, ReadAt) = (head, entry); }
        else if (entry != ReadAt
            && (_needsSameEntry || !StateHead.Read(head).HasDatabasesOf(StateHead.Read(HeadRecord))))
        {
            return SourceStatus.Changed;
        }

        _pages.Add(answer[reader.Offset..].ToArray());
        return SourceStatus.Done;
    }

    /// <inheritdoc/>
    /// <remarks>In a void run an unknown row counts as absent, so that one command can leave many wishes.</remarks>
    bool IStoreReader.TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        value = default;
        RowPage? page;
        while ((page = _pages.At(key)) is null)
        {
            WantRow(key);
            if (!_sources.TryFetch()) { return false; }
        }

        int index = page.CountBefore(key);
        if (index == page.Count || !page.KeyAt(index).SequenceEqual(key)) { return false; }
        value = page.ValueAt(index);
        return true;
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
        int begin = BeginWish(RowFetch.Wish.Key);
        _wishes.U8((byte)database);
        _wishes.Bytes(key);
        EndWish(begin);
    }

    // The pages of a scan grow, so it needs few questions and fetches little beyond its end.
    private static int BytesAfter(RowPage? last) => last is null ? FirstPageBytes : (int)Math.Clamp(
        Math.Max(2L * last.FetchedBytes, Math.Min(16L * last.FetchedBytes, CheapPageBytes)), FirstPageBytes,
        MaxPageBytes);

    private int BeginWish(RowFetch.Wish wish)
    {
        _wishes.U8((byte)wish);
        return _wishes.Length - 1;
    }

    // Drops a wish that the question has already, and then returns false.
    private bool EndWish(int begin)
    {
        bool isNew = _wished.Add(MurmurHash.Compute(_wishes.Written[begin..]));
        if (isNew) { _sources.Wishes++; }
        else { _wishes.Truncate(begin); }
        return isNew;
    }

    private void WantRow(ReadOnlySpan<byte> key)
    {
        if (_wished.Count >= MaxWishes) { throw new RowsMissingException(); }
        if (StoreRows.RowsIn(key) is not { } rows)
        {
            int begin = BeginWish(RowFetch.Wish.Record);
            _wishes.Bytes(key);
            EndWish(begin);
            return;
        }

        if (rows == _readAhead) { throw new RowsMissingException(); }

        // A row next to a page continues a scan, as the pops of a list do.
        byte[] after = DeferredDeletes.After(key);
        if (_pages.Before(key) is { } last) { Want(Owner, key, RowFetch.EndOf(rows), BytesAfter(last)); }
        else if (_pages.At(after) is { } next)
        {
            Want(Owner, RowFetch.StartOf(rows), after, BytesAfter(next), isBackward: true);
        }
        else if (Want(Owner, key, after, pageBytes: 0)) { NoteLookup(Owner, rows); }
    }

    // Once single lookups have cost as much as the whole collection would, each question has a page of it too.
    private void NoteLookup(PartKey? owner, ulong rows)
    {
        if (owner is null || Bytes > MaxReadAheadBytes) { return; }
        if (!_lookups.TryGetValue(rows, out Lookups? lookups)) { _lookups[rows] = lookups = new(rows); }
        lookups.Cost += _sources.Pause is null ? WishCost : PauseCost;
        int bytes = (int)Math.Min(MaxPageBytes, (lookups.Cost * RowBytes) - lookups.ReadAheadBytes);
        if (lookups.Cost < owner.Elements || bytes <= 0) { return; }
        while (_pages.At(lookups.FirstUnknown) is { } known) { lookups.FirstUnknown = known.Upper; }
        if (!Want(owner, lookups.FirstUnknown, RowFetch.EndOf(rows), bytes)) { return; }
        (lookups.ReadAheadBytes, _readAhead) = (lookups.ReadAheadBytes + bytes, rows);
    }

    // Wishes for the first or last page of a range. Returns false if that adds nothing to the question.
    private bool Want(
        PartKey? owner, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, int pageBytes, bool isBackward = false)
    {
        if (_wished.Count >= MaxWishes) { return false; }
        RequireUnchanged(owner);
        int begin = BeginWish(isBackward ? RowFetch.Wish.Backward : RowFetch.Wish.Forward);
        _wishes.Bytes(lower);
        _wishes.Bytes(upper);
        if (!EndWish(begin)) { return false; }
        if (pageBytes > 0) { _wishedPages = (_wishedPages.Bytes + pageBytes, _wishedPages.Count + 1); }
        return true;
    }

    private void RequireUnchanged(PartKey? owner)
    {
        bool hasShard = _reservation?.Covers(_group.Slots) == true;
        if (owner is null)
        {
            // Without a stamp, nothing shows that these rows fit those that were fetched before.
            _needsSameEntry |= !hasShard;
            return;
        }

        // Consumer groups change without the stamp, unless the transaction has reserved their stream.
        _needsSameEntry |= owner.HasReadGroups && !hasShard && _reservation?.Has(owner.Name) != true;
        int begin = BeginWish(RowFetch.Wish.Unchanged);
        _wishes.U8((byte)owner.Database);
        _wishes.Bytes(owner.Name.Span);
        _wishes.VarUInt(owner.Stamp);
        EndWish(begin);
    }

    // Returns the page at which a range begins or ends.
    private RowPage PageOf(PartKey? owner, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, bool isBackward)
    {
        while (true)
        {
            if ((isBackward ? _pages.Before(upper) : _pages.At(lower)) is { } page) { return page; }
            RowPage? last = isBackward ? _pages.At(upper) : _pages.Before(lower);
            if (Want(owner, lower, upper, BytesAfter(last), isBackward) && last is null
                && StoreRows.RowsIn(lower) is { } rows)
            {
                NoteLookup(owner, rows);
            }

            if (!_sources.TryFetch()) { throw new RowsMissingException(); }
        }
    }

    private sealed class Lookups(ulong rows)
    {
        public long Cost { get; set; }

        public long ReadAheadBytes { get; set; }

        public byte[] FirstUnknown { get; set; } = RowFetch.StartOf(rows);
    }

    private sealed class Cursor(RemoteRows store, byte[] lower, byte[] upper, PartKey? owner) : ICursor
    {
        private RowPage? _page;
        private int _index;

        public bool IsValid { get; private set; }

        public ReadOnlySpan<byte> Key => _page!.KeyAt(_index);

        public ReadOnlySpan<byte> Value => _page!.ValueAt(_index);

        public bool SeekFirst() => Seek(lower);

        public bool SeekLast() => SeekBefore(upper);

        public bool Seek(ReadOnlySpan<byte> key)
        {
            for (key = Row.IsBefore(key, lower) ? lower : key; Row.IsBefore(key, upper); key = _page.Upper)
            {
                _page = store.PageOf(owner, key, upper, isBackward: false);
                if ((_index = _page.CountBefore(key)) < _page.Count) { return IsValid = Row.IsBefore(Key, upper); }
            }

            return IsValid = false;
        }

        public bool SeekBefore(ReadOnlySpan<byte> key)
        {
            for (key = Row.IsBefore(upper, key) ? upper : key; Row.IsBefore(lower, key); key = _page.Lower)
            {
                _page = store.PageOf(owner, lower, key, isBackward: true);
                if ((_index = _page.CountBefore(key) - 1) >= 0) { return IsValid = !Row.IsBefore(Key, lower); }
            }

            return IsValid = false;
        }

        public bool Next() => ++_index < _page!.Count ? IsValid = Row.IsBefore(Key, upper) : Seek(_page.Upper);

        public bool Previous() => --_index >= 0 ? IsValid = !Row.IsBefore(Key, lower) : SeekBefore(_page!.Lower);

        public void Dispose()
        {
        }
    }
}
