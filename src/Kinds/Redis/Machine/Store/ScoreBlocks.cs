using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The members of a large sorted set in the order of their places. A row holds a block of them. Its key is the block's
/// end, which no member of it reaches. The last block ends behind all places and always exists.
/// </summary>
/// <remarks>
/// A row for each member would cost less to write, but every change of a score would leave a deleted row for readers to
/// skip. A subclass keeps the index that finds a block by place or by rank.
/// </remarks>
/// <param name="data">Where the key lies.</param>
/// <param name="entry">The key, which has a number for rows.</param>
internal abstract class ScoreBlocks(Dataset data, Entry entry)
{
    /// <summary>Kind of the rows of blocks: end | members varuint, then each place with its length.</summary>
    public const byte BlockKind = (byte)'s';

    private const int MaxBytes = 512; // A block is written again with each change.

    private readonly ByteWriter _row = entry.TakeBuffer();
    private Edit? _edit;

    /// <summary>Where the key lies.</summary>
    protected Dataset Data => data;

    /// <summary>The key.</summary>
    protected Entry Entry => entry;

    /// <summary>A buffer for the value that is written next.</summary>
    protected ByteWriter Value => field ??= entry.TakeBuffer();

    /// <summary>Creates an empty set in the format of the entry's feature level.</summary>
    public static ScoreBlocks Create(Dataset data, Entry entry)
    {
        ScoreBlocks blocks =
            data.Level >= FeatureLevel.ScoreTrees ? new ScoreTree(data, entry) : new ScoreGroups(data, entry);
        blocks.PutBlock(ScorePlace.End, count: 0, places: default);
        return blocks;
    }

    /// <summary>Opens a stored set, given what <see cref="Save"/> has returned. A set keeps its format.</summary>
    public static ScoreBlocks Open(Dataset data, Entry entry, ReadOnlySpan<byte> body) =>
        ScoreTree.IsRoot(body) ? new ScoreTree(data, entry, body) : new ScoreGroups(data, entry, body);

    /// <summary>Adds a place that is not there.</summary>
    public void Add(ReadOnlySpan<byte> place)
    {
        Edit edit = Load(place);
        int at = OffsetOf(edit.Places.Written, place);
        bool isAppended = at == edit.Places.Length && edit.End.Written.SequenceEqual(ScorePlace.End);
        Value.Clear();
        Value.Bytes(place);
        edit.Places.Splice(at, at, Value.Written);
        edit.Count++;
        if (edit.Places.Length > MaxBytes) { Flush(isAppended); }
    }

    /// <summary>Removes a place that is there.</summary>
    public void Remove(ReadOnlySpan<byte> place)
    {
        Edit edit = Load(place);
        int at = OffsetOf(edit.Places.Written, place);
        var reader = new ByteReader(edit.Places.Written[at..]);
        Invariant.Holds(reader.Bytes().SequenceEqual(place), $"a place of {place.Length} bytes is in no block");
        edit.Places.Splice(at, at + reader.Offset, default);
        edit.Count--;
    }

    /// <summary>Writes what has changed, and returns the body of the key's record.</summary>
    public ReadOnlySpan<byte> Save()
    {
        Flush();
        Value.Clear();
        WriteBody(Value);
        return Value.Written;
    }

    /// <summary>Returns how many places are before one.</summary>
    public long Rank(ReadOnlySpan<byte> place)
    {
        Flush();
        var block = new ByteReader(Find(place, long.MaxValue, out long rank));
        for (long end = rank + (long)block.VarUInt(); rank < end && block.Bytes().SequenceCompareTo(place) < 0;)
        {
            rank++;
        }

        return rank;
    }

    /// <summary>Returns the place that has this many before it. It must exist.</summary>
    public byte[] PlaceAt(long rank)
    {
        Flush();
        var block = new ByteReader(Find(ScorePlace.End, rank, out long passed));
        block.VarUInt();
        for (; passed < rank; passed++) { block.Bytes(); }
        return block.Bytes().ToArray();
    }

    /// <summary>Goes from block to block. Nothing may be written before the walk is disposed.</summary>
    public IBlockWalk OpenWalk()
    {
        Flush();
        return NewWalk();
    }

    /// <summary>Returns the number at the start of a block.</summary>
    protected static long CountIn(ReadOnlySpan<byte> value) => (long)new ByteReader(value).VarUInt();

    /// <summary>Returns the places of a block, each with its length.</summary>
    protected static ReadOnlySpan<byte> PlacesIn(ReadOnlySpan<byte> block)
    {
        var reader = new ByteReader(block);
        reader.VarUInt();
        return block[reader.Offset..];
    }

    /// <summary>Returns the first block that ends behind a place, or that has the member of a rank.</summary>
    /// <param name="place">The place, or <see cref="ScorePlace.End"/> to search by rank.</param>
    /// <param name="rank">The rank, or <see cref="long.MaxValue"/> to search by place.</param>
    /// <param name="passed">The members before the block.</param>
    protected abstract ReadOnlySpan<byte> Find(ReadOnlySpan<byte> place, long rank, out long passed);

    /// <summary>Returns the block of a place, which the next call of <see cref="Reindex"/> is about.</summary>
    protected abstract ReadOnlySpan<byte> FindForEdit(ReadOnlySpan<byte> place, out ReadOnlySpan<byte> end);

    /// <summary>Updates the index after a block was written or deleted.</summary>
    /// <param name="end">The block's end.</param>
    /// <param name="added">The change of the number of members.</param>
    /// <param name="pieces">
    /// The blocks that replace it, in order; none if it was deleted. Null if it was neither split nor deleted.
    /// </param>
    protected abstract void Reindex(ReadOnlySpan<byte> end, long added, List<(byte[] End, long Count)>? pieces);

    /// <summary>Writes what the key's record keeps of the index.</summary>
    protected abstract void WriteBody(ByteWriter to);

    /// <summary>Returns a walk that is not positioned yet.</summary>
    protected abstract IBlockWalk NewWalk();

    /// <summary>Returns the key of one of the set's rows. It is valid until the next call.</summary>
    protected ReadOnlySpan<byte> RowOf(
        int kind, scoped ReadOnlySpan<byte> end, scoped ReadOnlySpan<byte> suffix = default)
    {
        StoreRows.Elements(_row, entry.Head.Rows, (byte)kind);
        _row.Raw(end);
        _row.Raw(suffix);
        return _row.Written;
    }

    /// <summary>Opens the rows of a kind from one end to another, including both.</summary>
    protected ICursor OpenRows(int kind, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to)
    {
        byte[] lower = RowOf(kind, from).ToArray();
        return data.Store.OpenCursor(lower, RowOf(kind, to, [0]));
    }

    // Returns where the first place begins that is not before this one.
    private static int OffsetOf(ReadOnlySpan<byte> places, ReadOnlySpan<byte> place)
    {
        var reader = new ByteReader(places);
        int offset = 0;
        while (reader.Remaining > 0 && reader.Bytes().SequenceCompareTo(place) < 0) { offset = reader.Offset; }
        return offset;
    }

    // Returns where to split places, or 0 if there is only one. An appended place stays alone, as more will follow it.
    private static int CutOf(ReadOnlySpan<byte> places, bool isAppended, out ReadOnlySpan<byte> before, out long count)
    {
        var reader = new ByteReader(places);
        int cut = 0;
        before = default;
        for (count = 0; isAppended || cut < places.Length / 2; count++)
        {
            ReadOnlySpan<byte> place = reader.Bytes();
            if (reader.Remaining == 0) { break; }
            cut = reader.Offset;
            before = place;
        }

        return cut;
    }

    private Edit Load(ReadOnlySpan<byte> place)
    {
        Edit edit = _edit ??= new(entry);
        if (edit.IsOpen && place.SequenceCompareTo(edit.Begin.Written) >= 0
            && place.SequenceCompareTo(edit.End.Written) < 0)
        {
            return edit;
        }

        Flush();
        ReadOnlySpan<byte> block = FindForEdit(place, out ReadOnlySpan<byte> end);
        var reader = new ByteReader(block);
        edit.Count = edit.StoredCount = (long)reader.VarUInt();
        edit.Places.Set(block[reader.Offset..]);
        ReadOnlySpan<byte> first = edit.Count > 0 ? reader.Bytes() : place;
        edit.Begin.Set(first.SequenceCompareTo(place) < 0 ? first : place);
        edit.End.Set(end);
        edit.IsOpen = true;
        return edit;
    }

    private void Flush(bool isAppended = false)
    {
        if (_edit is not { IsOpen: true } edit) { return; }
        edit.IsOpen = false;
        ReadOnlySpan<byte> end = edit.End.Written;
        List<(byte[] End, long Count)>? pieces = null;
        if (edit.Count == 0 && !end.SequenceEqual(ScorePlace.End))
        {
            data.Writer.Delete(RowOf(BlockKind, end));
            pieces = [];
        }
        else if (edit.Places.Length <= MaxBytes) { PutBlock(end, edit.Count, edit.Places.Written); }
        else { Split(end, edit.Count, edit.Places.Written, isAppended, pieces = []); }

        Reindex(end, edit.Count - edit.StoredCount, pieces);
    }

    private void Split(
        ReadOnlySpan<byte> end, long count, ReadOnlySpan<byte> places, bool isAppended, List<(byte[], long)> pieces)
    {
        if (places.Length <= MaxBytes
            || CutOf(places, isAppended, out ReadOnlySpan<byte> before, out long first) is not (> 0 and int at))
        {
            PutBlock(end, count, places);
            pieces.Add((end.ToArray(), count));
            return;
        }

        // The shortest end is the common prefix of the two places, and one more byte.
        ReadOnlySpan<byte> behind = new ByteReader(places[at..]).Bytes();
        Split(behind[..(before.CommonPrefixLength(behind) + 1)], first, places[..at], isAppended: false, pieces);
        Split(end, count - first, places[at..], isAppended: false, pieces);
    }

    private void PutBlock(ReadOnlySpan<byte> end, long count, ReadOnlySpan<byte> places)
    {
        Value.Clear();
        Value.VarUInt((ulong)count);
        Value.Raw(places);
        data.Writer.Put(RowOf(BlockKind, end), Value.Written);
    }

    // The block that is being changed. The places from Begin to before End belong to it.
    private sealed class Edit(Entry entry)
    {
        public ByteWriter Places { get; } = entry.TakeBuffer();

        public ByteWriter Begin { get; } = entry.TakeBuffer();

        public ByteWriter End { get; } = entry.TakeBuffer();

        public long Count { get; set; }

        public long StoredCount { get; set; }

        public bool IsOpen { get; set; }
    }
}

/// <summary>Goes through the blocks of a sorted set in one direction.</summary>
internal interface IBlockWalk : IDisposable
{
    /// <summary>The places in the current block, each with its length.</summary>
    ReadOnlySpan<byte> Places { get; }

    /// <summary>Moves to the block that a place belongs to. It is the first call.</summary>
    void Seek(ReadOnlySpan<byte> place);

    /// <summary>Moves to the next block. Returns false at the end.</summary>
    bool Next();

    /// <summary>Moves to the previous block. Returns false at the beginning.</summary>
    bool Previous();
}
