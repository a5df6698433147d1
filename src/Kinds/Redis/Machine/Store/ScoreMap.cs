using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The members of a sorted set: by name in a <see cref="FieldMap"/>, whose values are the scores; and in order, a large one's in <see cref="ScoreBlocks"/>, a small one's sorted
/// when it is asked for. Who uses it sees no difference.
/// </summary>
internal sealed class ScoreMap
{
    private readonly Dataset _data;
    private readonly ByteWriter _place = new(64);
    private ScoreBlocks? _blocks; // Null: not asked for yet.
    private byte[]? _sorted; // The places of a small one, each with its length; null: not asked for since the last change.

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
    private ScoreBlocks Blocks => _blocks ??= Map.Entry.Stored.Rows == Map.Entry.Head.Rows ? new ScoreBlocks(_data, Map.Entry, Map.Entry.Body) : new ScoreBlocks(_data, Map.Entry);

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
    public bool Put(ReadOnlySpan<byte> member, double score)
    {
        score += 0.0; // There is only one zero.
        bool isThere = TryGet(member, out double old);
        if (isThere && old == score) { return false; }
        bool hadBlocks = Map.HasRows;
        if (isThere && hadBlocks) { Blocks.Remove(Place(old, member)); }
        Span<byte> value = stackalloc byte[8];
        BinaryPrimitives.WriteDoubleLittleEndian(value, score);
        Map.Put(member, value, isKnown: isThere);
        if (hadBlocks) { Blocks.Add(Place(score, member)); }
        _sorted = null;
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
        _sorted = null;
        return true;
    }

    /// <summary>Stores the key's record, after all changes. Without members the key is gone.</summary>
    public void Save() => Map.Save(Map.HasRows && Count > 0 ? Blocks.Save() : default);

    /// <summary>How many members are before a place.</summary>
    public long Rank(ReadOnlySpan<byte> place)
    {
        if (Map.HasRows) { return Blocks.Rank(place); }
        long rank = 0;
        var reader = new ByteReader(Sorted());
        while (reader.Remaining > 0 && reader.Bytes().SequenceCompareTo(place) < 0) { rank++; }
        return rank;
    }

    /// <summary>How many members are before one that is there.</summary>
    public long Rank(double score, ReadOnlySpan<byte> member) => Rank(Place(score, member));

    /// <summary>The place of the member that has so many before it. There is one.</summary>
    public byte[] PlaceAt(long rank)
    {
        if (Map.HasRows) { return Blocks.PlaceAt(rank); }
        var reader = new ByteReader(Sorted());
        for (; rank > 0; rank--) { reader.Bytes(); }
        return reader.Bytes().ToArray();
    }

    /// <summary>Goes through the members from one place to before another. Nothing may be written before it is disposed of.</summary>
    public ScoreWalk OpenWalk(byte[] from, byte[] to, bool isReversed) =>
        Map.HasRows ? new ScoreWalk(Blocks.OpenWalk(), null, from, to, isReversed) : new ScoreWalk(null, Sorted(), from, to, isReversed);

    private ReadOnlySpan<byte> Place(double score, ReadOnlySpan<byte> member)
    {
        _place.Clear();
        ScorePlace.Write(_place, score, member);
        return _place.Written;
    }

    private byte[] Sorted()
    {
        if (_sorted is not null) { return _sorted; }
        var places = new List<byte[]>();
        var place = new ByteWriter(64);
        using (FieldMap.Walk walk = Map.All())
        {
            while (walk.Next())
            {
                place.Clear();
                ScorePlace.Write(place, ScoreOf(walk.Value), walk.Field);
                places.Add(place.ToArray());
            }
        }

        places.Sort(static (left, right) => left.AsSpan().SequenceCompareTo(right));
        var sorted = new ByteWriter();
        foreach (byte[] one in places) { sorted.Bytes(one); }
        return _sorted = sorted.ToArray();
    }
}
