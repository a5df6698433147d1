using System.Buffers.Binary;
using System.Numerics;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The index of sets that became large below <see cref="FeatureLevel.ScoreTrees"/>. One end of a block in 64 also
/// ends a group of blocks, which has a row with the number of its members. One in 64 of those ends a group of groups.
/// A rank therefore takes some hundred rows.
/// </summary>
/// <remarks>
/// The hash of an end decides whether it ends a group. The last block is in no group. The rows that this class reads
/// count toward the limits of scripts, so their number must not change.
/// </remarks>
internal sealed class ScoreGroups : ScoreBlocks
{
    /// <summary>Kind of the rows of the largest groups: end | members varuint. Smaller ones lie between.</summary>
    public const byte LastKind = BlockKind + Levels;

    private const int Levels = 2;
    private const int LevelBits = 6;
    private const int SecretBytes = 16;

    private readonly UInt128? _secret; // Of the shard that has chosen the groups, if the set was copied from there.

    // The least end, and the greatest of each level, without the last block; empty if there is none. They keep cursors
    // away from the deleted rows at both ends.
    private readonly byte[][] _greatest = [[], [], []];
    private byte[] _least = [];

    /// <summary>Creates the index of an empty set.</summary>
    public ScoreGroups(Dataset data, Entry entry)
        : base(data, entry)
    {
    }

    /// <summary>Opens a stored index.</summary>
    public ScoreGroups(Dataset data, Entry entry, ReadOnlySpan<byte> body)
        : base(data, entry)
    {
        var reader = new ByteReader(body);
        _least = reader.Bytes().ToArray();
        for (int level = 0; level <= Levels; level++) { _greatest[level] = reader.Bytes().ToArray(); }
        if (reader.Remaining == SecretBytes)
        {
            _secret = BinaryPrimitives.ReadUInt128LittleEndian(reader.Raw(SecretBytes));
        }

        Invariant.Holds(reader.AtEnd, $"a large sorted set has a record of {body.Length} bytes");
    }

    /// <summary>True if the body of a key's record ends with a secret.</summary>
    public static bool HasSecret(ReadOnlySpan<byte> body)
    {
        var reader = new ByteReader(body);
        for (int ends = Levels + 2; ends > 0; ends--) { reader.Bytes(); }
        return !ScoreTree.IsRoot(body) && reader.Remaining == SecretBytes;
    }

    /// <summary>Returns the body for a copy of a set in a shard that may have another secret.</summary>
    public static ReadOnlySpan<byte> WithSecret(ReadOnlySpan<byte> body, UInt128 secret)
    {
        if (ScoreTree.IsRoot(body) || HasSecret(body)) { return body; }
        byte[] longer = [.. body, .. new byte[SecretBytes]];
        BinaryPrimitives.WriteUInt128LittleEndian(longer.AsSpan(body.Length), secret);
        return longer;
    }

    /// <inheritdoc/>
    protected override ReadOnlySpan<byte> Find(ReadOnlySpan<byte> place, long rank, out long passed)
    {
        passed = 0;
        ByteWriter from = Value;
        from.Set(_least);
        for (int level = Levels; level >= 0; level--)
        {
            if (from.Written.SequenceCompareTo(_greatest[level]) > 0) { continue; }
            using ICursor cursor = OpenRows(BlockKind + level, from.Written, _greatest[level]);
            for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
            {
                ReadOnlySpan<byte> end = StoreRows.ElementIn(cursor.Key);
                long count = CountIn(cursor.Value);
                if (end.SequenceCompareTo(place) > 0 || passed + count > rank) { break; }
                passed += count;
                from.Set(end);
                from.U8(0);
            }
        }

        bool isLast = _least.Length == 0 || from.Written.SequenceCompareTo(_greatest[0]) > 0;
        return FirstFrom(level: 0, isLast ? ScorePlace.End : from.Written, out _);
    }

    /// <inheritdoc/>
    protected override ReadOnlySpan<byte> FindForEdit(ReadOnlySpan<byte> place, out ReadOnlySpan<byte> end) =>
        FirstFrom(level: 0, EndFrom(place), out end);

    /// <inheritdoc/>
    protected override void Reindex(ReadOnlySpan<byte> end, long added, List<(byte[] End, long Count)>? pieces)
    {
        byte[][] cuts = pieces is null ? [] : [.. pieces.SkipLast(1).Select(static piece => piece.End)];
        foreach (byte[] cut in cuts)
        {
            if (_least.Length == 0 || cut.AsSpan().SequenceCompareTo(_least) < 0) { _least = cut; }
            if (cut.AsSpan().SequenceCompareTo(_greatest[0]) > 0) { _greatest[0] = cut; }
        }

        if (pieces is []) { NoteDeleted(level: 0, end); }
        for (int level = 1; level <= Levels; level++)
        {
            Count(level, end, added);
            if (pieces is []) { JoinGroup(level, end); }
            foreach (byte[] cut in cuts) { CutGroup(level, cut); }
        }
    }

    /// <inheritdoc/>
    protected override void WriteBody(ByteWriter to)
    {
        to.Bytes(_least);
        foreach (byte[] end in _greatest) { to.Bytes(end); }
        if (_secret is { } secret) { BinaryPrimitives.WriteUInt128LittleEndian(to.Reserve(SecretBytes), secret); }
    }

    /// <inheritdoc/>
    protected override IBlockWalk NewWalk() => new Walk(this);

    // Returns the first block or group that ends here or later.
    private ReadOnlySpan<byte> FirstFrom(int level, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> end)
    {
        ReadOnlySpan<byte> row = RowOf(BlockKind + level, from);
        bool isThere = Data.Store.TryGetFirst(
            row[..StoreRows.ElementPrefixBytes], row, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value);
        Invariant.Holds(isThere, $"a sorted set of {Entry.Head.Count} members has no last row of level {level}");
        end = StoreRows.ElementIn(key);
        return value;
    }

    // The block of a place has the first end from the result on.
    private ReadOnlySpan<byte> EndFrom(ReadOnlySpan<byte> place)
    {
        if (_least.Length == 0 || place.SequenceCompareTo(_greatest[0]) >= 0) { return ScorePlace.End; }
        if (place.SequenceCompareTo(_least) < 0) { return _least; }
        return (byte[])[.. place, 0];
    }

    private void NoteDeleted(int level, ReadOnlySpan<byte> end)
    {
        if (end.SequenceEqual(_greatest[level]))
        {
            using ICursor cursor = OpenRows(BlockKind + level, _least, end);
            _greatest[level] = cursor.SeekLast() ? StoreRows.ElementIn(cursor.Key).ToArray() : [];
        }

        if (end.SequenceEqual(_least))
        {
            using ICursor cursor = OpenRows(BlockKind, _least, _greatest[0]);
            _least = cursor.SeekFirst() ? StoreRows.ElementIn(cursor.Key).ToArray() : [];
        }
    }

    // Counts members in the group of a block, if it is in one.
    private void Count(int level, ReadOnlySpan<byte> end, long added)
    {
        if (added == 0 || end.SequenceCompareTo(_greatest[level]) > 0) { return; }
        long count = CountIn(FirstFrom(level, end, out ReadOnlySpan<byte> group));
        PutCount(level, group, count + added);
    }

    private void PutCount(int level, ReadOnlySpan<byte> end, long count)
    {
        Value.Clear();
        Value.VarUInt((ulong)count);
        Data.Writer.Put(RowOf(BlockKind + level, end), Value.Written);
    }

    // A new end may end a group too, which then takes over the members before it.
    private void CutGroup(int level, byte[] end)
    {
        if (LevelOf(end) < level) { return; }
        long count = 0;
        using (ICursor cursor = OpenRows(BlockKind + level - 1, _least, end))
        {
            bool isValid = cursor.SeekLast();
            do { count += CountIn(cursor.Value); }
            while (cursor.Previous() && LevelOf(StoreRows.ElementIn(cursor.Key)) < level);
            Invariant.Holds(isValid, $"a new block of level {level} is not there");
        }

        Count(level, end, -count);
        PutCount(level, end, count);
        if (end.AsSpan().SequenceCompareTo(_greatest[level]) > 0) { _greatest[level] = end; }
    }

    private void JoinGroup(int level, ReadOnlySpan<byte> end)
    {
        if (LevelOf(end) < level) { return; }
        ReadOnlySpan<byte> row = RowOf(BlockKind + level, end);
        bool isThere = Data.Store.TryGet(row, out ReadOnlySpan<byte> value);
        Invariant.Holds(isThere, $"a group of level {level} is not there");
        long count = CountIn(value);
        Data.Writer.Delete(row);
        NoteDeleted(level, end);
        Count(level, end, count);
    }

    // Returns how many levels of groups end here.
    private int LevelOf(ReadOnlySpan<byte> end) => Math.Min(
        Levels, BitOperations.TrailingZeroCount(StoreRows.HashOf(end, _secret ?? Entry.Shard.Secret)) / LevelBits);

    private sealed class Walk(ScoreGroups set) : IBlockWalk
    {
        private readonly ICursor _cursor = set.OpenRows(BlockKind, default, ScorePlace.End);

        public ReadOnlySpan<byte> Places => PlacesIn(_cursor.Value);

        private ReadOnlySpan<byte> End => StoreRows.ElementIn(_cursor.Key);

        public void Seek(ReadOnlySpan<byte> place) => MoveTo(set.EndFrom(place));

        public bool Next()
        {
            if (End.SequenceEqual(ScorePlace.End)) { return false; }
            return End.SequenceEqual(set._greatest[0]) ? MoveTo(ScorePlace.End) : _cursor.Next();
        }

        public bool Previous()
        {
            if (set._least.Length == 0 || End.SequenceEqual(set._least)) { return false; }
            return End.SequenceEqual(ScorePlace.End) ? MoveTo(set._greatest[0]) : _cursor.Previous();
        }

        public void Dispose() => _cursor.Dispose();

        private bool MoveTo(ReadOnlySpan<byte> end)
        {
            bool isThere = _cursor.Seek(set.RowOf(BlockKind, end));
            Invariant.Holds(isThere, $"a sorted set of {set.Entry.Head.Count} members has no last block");
            return true;
        }
    }
}
