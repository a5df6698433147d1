using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The members of a sorted set: by name in a <see cref="FieldMap"/>, whose values are the scores; and in order, a large one's in <see cref="ScoreBlocks"/>, a small one's sorted
/// when it is asked for. Who uses it sees no difference.
/// </summary>
internal sealed class ScoreMap
{
    private const int MaxStackMembers = 64;

    private readonly Dataset _data;
    private ByteWriter? _place;
    private ScoreBlocks? _blocks; // Null: not asked for yet.
    private ByteWriter? _sorted; // The places of a small set, each with its length. Each change clears it.

    /// <param name="data">Where the key lies.</param>
    /// <param name="entry">The key: a sorted set, or not there.</param>
    public ScoreMap(Dataset data, Entry entry)
    {
        _data = data;
        Map = new FieldMap(data, entry) { GetsRow = (member, value) => Blocks.Add(Place(ScoreOf(value), member)) };
    }

    /// <summary>Begins a sorted set in place of whatever the key holds; that stays until the key is saved.</summary>
    public static ScoreMap Anew(Dataset data, Entry entry)
    {
        entry.Renew(KeyType.SortedSet);
        return new ScoreMap(data, entry);
    }

    /// <summary>The members by name.</summary>
    public FieldMap Map { get; }

    /// <summary>How many there are.</summary>
    public long Count => Map.Count;

    /// <inheritdoc cref="Dataset.Budgets"/>
    public RedisBudgets Budgets => _data.Budgets;

    // Of a large one.
    private ScoreBlocks Blocks => _blocks ??= Map.Entry.Stored.Rows == Map.Entry.Head.Rows
        ? ScoreBlocks.Open(_data, Map.Entry, Map.Entry.Body)
        : ScoreBlocks.Create(_data, Map.Entry);

    /// <summary>The score that is stored as a field's value. Members of plain sets have none, and count 1.</summary>
    public static double ScoreOf(ReadOnlySpan<byte> value) => value.IsEmpty ? 1 : BinaryPrimitives.ReadDoubleLittleEndian(value);

    /// <summary>The score of a member.</summary>
    public bool TryGet(ReadOnlySpan<byte> member, out double score)
    {
        bool isThere = Map.TryGet(member, out ReadOnlySpan<byte> value);
        score = isThere ? ScoreOf(value) : 0;
        return isThere;
    }

    /// <summary>Gives a member a score.</summary>
    /// <returns>True if it is new.</returns>
    public bool Put(ReadOnlySpan<byte> member, double score) => Put(member, score, TryGet(member, out double old), old);

    /// <summary>The same, with the results of <see cref="TryGet"/>.</summary>
    public bool Put(ReadOnlySpan<byte> member, double score, bool isThere, double old)
    {
        score += 0.0; // There is only one zero.
        if (isThere && old == score) { return false; }
        bool hadBlocks = Map.HasRows;
        if (isThere && hadBlocks) { Blocks.Remove(Place(old, member)); }
        Span<byte> value = stackalloc byte[8];
        BinaryPrimitives.WriteDoubleLittleEndian(value, score);
        Map.Put(member, value, isKnown: isThere);
        if (hadBlocks) { Blocks.Add(Place(score, member)); }
        _sorted?.Clear();
        return !isThere;
    }

    /// <summary>The first half of adding a new member to a large set; see <see cref="ScoreFiller"/>.</summary>
    public void PutName(ReadOnlySpan<byte> member, double score)
    {
        Span<byte> value = stackalloc byte[8];
        BinaryPrimitives.WriteDoubleLittleEndian(value, score);
        Map.Put(member, value, isKnown: false);
    }

    /// <summary>The second half. Returns true.</summary>
    public bool PutPlace(ReadOnlySpan<byte> place)
    {
        Blocks.Add(place);
        return true;
    }

    /// <summary>Removes a member.</summary>
    /// <returns>True if it was there.</returns>
    public bool Remove(ReadOnlySpan<byte> member)
    {
        if (!TryGet(member, out double score)) { return false; }
        if (Map.HasRows) { Blocks.Remove(Place(score, member)); }
        Map.Remove(member);
        _sorted?.Clear();
        return true;
    }

    /// <summary>Stores the key's record, after all changes. Without members the key is gone.</summary>
    public void Save() => Map.Save(Map.HasRows && Count > 0 ? Blocks.Save() : default);

    /// <summary>How many members are before a place.</summary>
    public long Rank(ReadOnlySpan<byte> place)
    {
        if (Map.HasRows) { return Blocks.Rank(place); }
        long rank = 0;
        for (var reader = new ByteReader(Map.Inline); reader.Remaining > 0;)
        {
            ReadOnlySpan<byte> member = reader.Bytes();
            if (ScorePlace.IsBefore(ScoreOf(reader.Bytes()), member, place)) { rank++; }
        }

        return rank;
    }

    /// <summary>How many members are before one that is there.</summary>
    public long Rank(double score, ReadOnlySpan<byte> member) => Rank(Place(score, member));

    /// <summary>The place of the member that has so many before it. There is one.</summary>
    public byte[] PlaceAt(long rank)
    {
        if (Map.HasRows) { return Blocks.PlaceAt(rank); }
        var reader = new ByteReader(Sorted().Written);
        for (; rank > 0; rank--) { reader.Bytes(); }
        return reader.Bytes().ToArray();
    }

    /// <summary>Goes through the members from one place to before another. Nothing may be written before it is disposed of.</summary>
    public ScoreWalk OpenWalk(byte[] from, byte[] to, bool isReversed) =>
        Map.HasRows ? new ScoreWalk(Blocks.OpenWalk(), null, from, to, isReversed) : new ScoreWalk(null, Sorted(), from, to, isReversed);

    private ReadOnlySpan<byte> Place(double score, ReadOnlySpan<byte> member)
    {
        (_place ??= Map.Entry.TakeBuffer()).Clear();
        ScorePlace.Write(_place, score, member);
        return _place.Written;
    }

    // An insertion sort suffices, because the key's record holds only some dozens of members.
    private ByteWriter Sorted()
    {
        ByteWriter sorted = _sorted ??= Map.Entry.TakeBuffer();
        if (sorted.Length > 0) { return sorted; }
        ReadOnlySpan<byte> body = Map.Inline;
        Span<(double Score, Range Member)> members =
            Count <= MaxStackMembers ? stackalloc (double, Range)[(int)Count] : new (double, Range)[Count];
        var reader = new ByteReader(body);
        for (int count = 0; count < members.Length; count++)
        {
            ReadOnlySpan<byte> member = reader.Bytes();
            Range range = (reader.Offset - member.Length)..reader.Offset;
            double score = ScoreOf(reader.Bytes());
            int at = count;
            for (; at > 0 && members[at - 1].Score >= score; at--)
            {
                if (members[at - 1].Score == score && Row.IsBefore(body[members[at - 1].Member], member)) { break; }
                members[at] = members[at - 1];
            }

            members[at] = (score, range);
        }

        foreach ((double score, Range member) in members)
        {
            sorted.VarUInt((ulong)(ScorePlace.ScoreBytes + body[member].Length));
            ScorePlace.Write(sorted, score, body[member]);
        }

        return sorted;
    }
}
