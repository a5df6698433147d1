using System.Buffers.Binary;
using System.Numerics;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The members of a large sorted set in order of their places. A row has a block of them, and how many; its key is the block's end, which no member of it reaches. One end in 64
/// is also that of a group of blocks, with a row that says how many members they have, and one in 64 of those that of a group of groups. So a member's rank is told, and a member
/// found by it, by some hundred rows of a million members.
/// </summary>
/// <remarks>
/// A row for each member would cost less to write, but every change of a score would leave a deleted row behind, and whoever comes along has to pass them all. Which ends are
/// those of groups is told by their hash, so groups need no care when blocks come and go. The last block ends behind all places, is always there, and in no group.
/// </remarks>
internal sealed class ScoreBlocks
{
    /// <summary>Kind of the rows of blocks: end | members varuint, then each place with its length.</summary>
    public const byte BlockKind = (byte)'s';

    /// <summary>Kind of the rows of the largest groups: end | members varuint. Smaller ones have the kinds between.</summary>
    public const byte LastKind = BlockKind + Levels;

    private const int Levels = 2;
    private const int LevelBits = 6;
    private const int SecretBytes = 16;
    private const int MostBytes = 512; // A block is written anew with each change.

    private readonly Dataset _data;
    private readonly Entry _entry;
    private readonly UInt128? _secret; // Of the shard that has chosen the groups, if the set was copied from there.
    private readonly ByteWriter _row = new(64);
    private readonly ByteWriter _value = new(2 * MostBytes);

    // The least end, and the greatest of each level, but for that of the last block; empty: there is none. So nobody has to look for them among deleted rows.
    private byte[] _least = [];
    private readonly byte[][] _greatest = [.. Enumerable.Repeat<byte[]>([], Levels + 1)];

    // The block that is being changed.
    private readonly ByteWriter _places = new(2 * MostBytes);
    private byte[]? _end; // Null: none is.
    private byte[] _begin = []; // What lies from here to its end belongs to it.
    private long _count;
    private long _storedCount;
    private bool _isChanged;

    /// <summary>Begins anew.</summary>
    /// <param name="data">Where the key lies.</param>
    /// <param name="entry">The key, which has a number for rows.</param>
    public ScoreBlocks(Dataset data, Entry entry)
    {
        _data = data;
        _entry = entry;
        Write(default, ScorePlace.End, isAppended: false, []);
    }

    /// <summary>Opens what is there.</summary>
    /// <param name="data">Where the key lies.</param>
    /// <param name="entry">The key.</param>
    /// <param name="body">What <see cref="Save"/> said.</param>
    public ScoreBlocks(Dataset data, Entry entry, ReadOnlySpan<byte> body)
    {
        _data = data;
        _entry = entry;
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
        return reader.Remaining == SecretBytes;
    }

    /// <summary>Returns the body for a copy of the blocks in a shard that may have another secret.</summary>
    public static ReadOnlySpan<byte> WithSecret(ReadOnlySpan<byte> body, UInt128 secret)
    {
        if (HasSecret(body)) { return body; }
        byte[] longer = [.. body, .. new byte[SecretBytes]];
        BinaryPrimitives.WriteUInt128LittleEndian(longer.AsSpan(body.Length), secret);
        return longer;
    }

    /// <summary>Adds a place that is not there.</summary>
    public void Add(ReadOnlySpan<byte> place)
    {
        Load(place);
        int at = OffsetOf(place);
        bool isAppended = at == _places.Length && _end.AsSpan().SequenceEqual(ScorePlace.End);
        byte[] rest = _places.Written[at..].ToArray();
        _places.Truncate(at);
        _places.Bytes(place);
        _places.Raw(rest);
        _count++;
        _isChanged = true;
        if (_places.Length > MostBytes) { Flush(isAppended); }
    }

    /// <summary>Removes a place that is there.</summary>
    public void Remove(ReadOnlySpan<byte> place)
    {
        Load(place);
        int at = OffsetOf(place);
        var reader = new ByteReader(_places.Written[at..]);
        Invariant.Holds(reader.Bytes().SequenceEqual(place), $"a member of {place.Length} bytes, with its score, is in no block");
        byte[] rest = _places.Written[(at + reader.Offset)..].ToArray();
        _places.Truncate(at);
        _places.Raw(rest);
        _count--;
        _isChanged = true;
    }

    /// <summary>Writes what has changed.</summary>
    /// <returns>What the key's record has to keep.</returns>
    public ReadOnlySpan<byte> Save()
    {
        Flush();
        _value.Clear();
        _value.Bytes(_least);
        foreach (byte[] end in _greatest) { _value.Bytes(end); }
        return _secret is { } secret ? WithSecret(_value.Written, secret) : _value.Written;
    }

    /// <summary>How many places are before one.</summary>
    public long Rank(ReadOnlySpan<byte> place)
    {
        var block = new ByteReader(Find(place, long.MaxValue, out long rank));
        for (long left = (long)block.VarUInt(); left > 0 && block.Bytes().SequenceCompareTo(place) < 0; left--) { rank++; }
        return rank;
    }

    /// <summary>The place that has so many before it. There is one.</summary>
    public byte[] PlaceAt(long rank)
    {
        var block = new ByteReader(Find(ScorePlace.End, rank, out long passed));
        block.VarUInt();
        for (; passed < rank; passed++) { block.Bytes(); }
        return block.Bytes().ToArray();
    }

    /// <summary>Goes from block to block. Nothing may be written before it is disposed of.</summary>
    public Walk OpenWalk()
    {
        Flush();
        return new Walk(this);
    }

    // The first block that ends behind a place, or with which there are more members than this; by as few rows as it takes.
    private ReadOnlySpan<byte> Find(ReadOnlySpan<byte> place, long most, out long passed)
    {
        Flush();
        passed = 0;
        var from = new ByteWriter(64);
        from.Raw(_least);
        for (int level = Levels; level >= 0; level--)
        {
            if (from.Written.SequenceCompareTo(_greatest[level]) > 0) { continue; }
            using ICursor cursor = OpenRows(level, from.Written, _greatest[level]);
            for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
            {
                ReadOnlySpan<byte> end = StoreRows.ElementIn(cursor.Key);
                long count = CountIn(cursor.Value);
                if (end.SequenceCompareTo(place) > 0 || passed + count > most) { break; }
                passed += count;
                from.Clear();
                from.Raw(end);
                from.U8(0);
            }
        }

        bool isLast = _least.Length == 0 || from.Written.SequenceCompareTo(_greatest[0]) > 0;
        return BlockFrom(isLast ? ScorePlace.End : from.Written, out _);
    }

    // The first block that ends here or later.
    private ReadOnlySpan<byte> BlockFrom(ReadOnlySpan<byte> end, out ReadOnlySpan<byte> key)
    {
        Row(0, end);
        bool isThere = _data.Store.TryGetFirst(_row.Written[..StoreRows.ElementPrefixBytes], _row.Written, out key, out ReadOnlySpan<byte> block);
        Invariant.Holds(isThere, $"a sorted set of {_entry.Head.Count} members has no last block");
        return block;
    }

    // From where on the first end is that of the block which a place belongs to.
    private ReadOnlySpan<byte> EndFrom(ReadOnlySpan<byte> place)
    {
        if (_least.Length == 0 || place.SequenceCompareTo(_greatest[0]) >= 0) { return ScorePlace.End; }
        if (place.SequenceCompareTo(_least) < 0) { return _least; }
        return (byte[])[.. place, 0];
    }

    private void Load(ReadOnlySpan<byte> place)
    {
        if (_end is not null && place.SequenceCompareTo(_begin) >= 0 && place.SequenceCompareTo(_end) < 0) { return; }
        Flush();
        ReadOnlySpan<byte> block = BlockFrom(EndFrom(place), out ReadOnlySpan<byte> key);
        _end = StoreRows.ElementIn(key).ToArray();
        var reader = new ByteReader(block);
        _count = _storedCount = (long)reader.VarUInt();
        _places.Clear(mostKept: 64 * 1024);
        _places.Raw(block[reader.Offset..]);
        ReadOnlySpan<byte> first = _count > 0 ? reader.Bytes() : place;
        _begin = (first.SequenceCompareTo(place) < 0 ? first : place).ToArray();
        _isChanged = false;
    }

    // Where the first place begins that is not before one.
    private int OffsetOf(ReadOnlySpan<byte> place)
    {
        var reader = new ByteReader(_places.Written);
        int offset = 0;
        while (reader.Remaining > 0 && reader.Bytes().SequenceCompareTo(place) < 0) { offset = reader.Offset; }
        return offset;
    }

    private void Flush(bool isAppended = false)
    {
        if (_end is not { } end || !_isChanged) { return; }
        _end = null;
        var cuts = new List<byte[]>();
        bool isGone = _count == 0 && !end.AsSpan().SequenceEqual(ScorePlace.End);
        if (isGone) { Delete(0, end); }
        else { Write(_places.Written, end, isAppended, cuts); }
        for (int level = 1; level <= Levels; level++)
        {
            Count(level, end, _count - _storedCount);
            if (isGone) { JoinGroup(level, end); }
            foreach (byte[] cut in cuts) { CutGroup(level, cut); }
        }
    }

    // Writes places as a block, or as several if they are too many for one.
    private void Write(ReadOnlySpan<byte> places, ReadOnlySpan<byte> end, bool isAppended, List<byte[]> cuts)
    {
        ReadOnlySpan<byte> before = default;
        int at = places.Length <= MostBytes ? 0 : CutOf(places, isAppended, out before);
        if (at > 0)
        {
            // An end as short as can be: what it has in common with the place before it, and a byte more.
            ReadOnlySpan<byte> behind = new ByteReader(places[at..]).Bytes();
            byte[] cut = behind[..(before.CommonPrefixLength(behind) + 1)].ToArray();
            Write(places[..at], cut, isAppended: false, cuts);
            cuts.Add(cut);
            Write(places[at..], end, isAppended: false, cuts);
            if (_least.Length == 0 || cut.AsSpan().SequenceCompareTo(_least) < 0) { _least = cut; }
            if (cut.AsSpan().SequenceCompareTo(_greatest[0]) > 0) { _greatest[0] = cut; }
            return;
        }

        long count = 0;
        for (var reader = new ByteReader(places); reader.Remaining > 0; count++) { reader.Bytes(); }
        _value.Clear(mostKept: 64 * 1024);
        _value.VarUInt((ulong)count);
        _value.Raw(places);
        Row(0, end);
        _data.Writer.Put(_row.Written, _value.Written);
    }

    // Where places are cut in two: in the middle, or before the last one if it was added at the end, as more are to be expected there. 0: there is only one.
    private static int CutOf(ReadOnlySpan<byte> places, bool isAppended, out ReadOnlySpan<byte> before)
    {
        var reader = new ByteReader(places);
        int cut = 0;
        before = default;
        while (isAppended || cut < places.Length / 2)
        {
            ReadOnlySpan<byte> place = reader.Bytes();
            if (reader.Remaining == 0) { break; }
            cut = reader.Offset;
            before = place;
        }

        return cut;
    }

    private void Delete(int level, byte[] end)
    {
        Row(level, end);
        _data.Writer.Delete(_row.Written);
        if (end.AsSpan().SequenceEqual(_greatest[level]))
        {
            using ICursor cursor = OpenRows(level, _least, end);
            _greatest[level] = cursor.SeekLast() ? StoreRows.ElementIn(cursor.Key).ToArray() : [];
        }

        if (end.AsSpan().SequenceEqual(_least))
        {
            using ICursor cursor = OpenRows(0, _least, _greatest[0]);
            _least = cursor.SeekFirst() ? StoreRows.ElementIn(cursor.Key).ToArray() : [];
        }
    }

    // Counts members in the group that a block is in, if it is in one.
    private void Count(int level, ReadOnlySpan<byte> end, long added)
    {
        if (added == 0 || end.SequenceCompareTo(_greatest[level]) > 0) { return; }
        Row(level, end);
        bool isThere = _data.Store.TryGetFirst(_row.Written[..StoreRows.ElementPrefixBytes], _row.Written, out ReadOnlySpan<byte> group, out ReadOnlySpan<byte> value);
        Invariant.Holds(isThere, $"the greatest group of level {level} is not there");
        PutCount(level, StoreRows.ElementIn(group), CountIn(value) + added);
    }

    private void PutCount(int level, ReadOnlySpan<byte> end, long count)
    {
        Row(level, end);
        _value.Clear();
        _value.VarUInt((ulong)count);
        _data.Writer.Put(_row.Written, _value.Written);
    }

    // A new end may be that of a group too: it takes over the members before it.
    private void CutGroup(int level, byte[] end)
    {
        if (LevelOf(end) < level) { return; }
        long count = 0;
        using (ICursor cursor = OpenRows(level - 1, _least, end))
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

    private void JoinGroup(int level, byte[] end)
    {
        if (LevelOf(end) < level) { return; }
        Row(level, end);
        bool isThere = _data.Store.TryGet(_row.Written, out ReadOnlySpan<byte> value);
        Invariant.Holds(isThere, $"a group of level {level} is not there");
        long count = CountIn(value);
        Delete(level, end);
        Count(level, end, count);
    }

    private static long CountIn(ReadOnlySpan<byte> value) => (long)new ByteReader(value).VarUInt();

    // Of how many levels of groups this is an end.
    private int LevelOf(ReadOnlySpan<byte> end) => Math.Min(
        Levels, BitOperations.TrailingZeroCount(StoreRows.HashOf(end, _secret ?? _entry.Shard.Secret)) / LevelBits);

    private void Row(int level, ReadOnlySpan<byte> end)
    {
        StoreRows.Elements(_row, _entry.Head.Rows, (byte)(BlockKind + level));
        _row.Raw(end);
    }

    // Rows whose ends are from one to another, with both.
    private ICursor OpenRows(int level, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to)
    {
        Row(level, from);
        byte[] lower = _row.ToArray();
        Row(level, to);
        _row.U8(0);
        return _data.Store.OpenCursor(lower, _row.Written);
    }

    /// <summary>Goes from block to block.</summary>
    internal sealed class Walk : IDisposable
    {
        private readonly ScoreBlocks _blocks;
        private readonly ICursor _cursor;

        /// <summary>Stands nowhere yet.</summary>
        public Walk(ScoreBlocks blocks)
        {
            _blocks = blocks;
            _cursor = blocks.OpenRows(0, default, ScorePlace.End);
        }

        /// <summary>The places in the block, each with its length.</summary>
        public ReadOnlySpan<byte> Places
        {
            get
            {
                var reader = new ByteReader(_cursor.Value);
                reader.VarUInt();
                return _cursor.Value[reader.Offset..];
            }
        }

        private ReadOnlySpan<byte> End => StoreRows.ElementIn(_cursor.Key);

        /// <summary>Moves to the block that a place belongs to.</summary>
        public void Seek(ReadOnlySpan<byte> place) => MoveTo(_blocks.EndFrom(place));

        /// <summary>Moves to the next one. False at the end.</summary>
        public bool Next()
        {
            if (End.SequenceEqual(ScorePlace.End)) { return false; }
            return End.SequenceEqual(_blocks._greatest[0]) ? MoveTo(ScorePlace.End) : _cursor.Next();
        }

        /// <summary>Moves to the one before. False at the beginning.</summary>
        public bool Previous()
        {
            if (_blocks._least.Length == 0 || End.SequenceEqual(_blocks._least)) { return false; }
            return End.SequenceEqual(ScorePlace.End) ? MoveTo(_blocks._greatest[0]) : _cursor.Previous();
        }

        /// <inheritdoc/>
        public void Dispose() => _cursor.Dispose();

        private bool MoveTo(ReadOnlySpan<byte> end)
        {
            _blocks.Row(0, end);
            bool isThere = _cursor.Seek(_blocks._row.Written);
            Invariant.Holds(isThere, $"a sorted set of {_blocks._entry.Head.Count} members has no last block");
            return true;
        }
    }
}
