using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Fields of chance: each is exactly as likely as any other, and of a large collection only a few rows are read for one.</summary>
internal static class RandomFields
{
    private const int Expected = 8; // Fields in a window; more than Most are there once in 10^10 times.
    private const int Most = 32;
    private const int RowsForOne = 64; // What one choice costs about: more choices than a part of the fields come cheaper by a walk through all.
    private const int MostRounds = 10_000; // One in four finds something.

    /// <summary>One field. Not for an empty collection.</summary>
    /// <remarks>
    /// The order is that of a hash, but the gaps in it are not alike, so the next one at a place of chance will not do. Every field lies in as many windows of one width as any
    /// other; of a window of chance one of 32 seats is taken, and if nobody sits there, the next window.
    /// </remarks>
    public static (byte[] Field, byte[] Value) One(FieldMap map, Prng random)
    {
        if (!map.HasRows || map.Count <= Expected) { return Repeating(map, random, 1)[0]; }
        const long Places = 1L << StoreRows.HashBits;

        // A draft rounds the count up, so that its windows do not depend on the pops that its lookahead has skipped.
        long count = map.Data.Draft is null ? map.Count : map.Count | ((1L << ((int)long.Log2(map.Count) - 2)) - 1);
        long width = (long)((UInt128)Places * Expected / (ulong)count);
        for (int round = 0; round < MostRounds; round++)
        {
            long begin = random.Between(1 - width, Places - 1);
            int seat = random.Below(Most);
            using var walk = new FieldMap.Walk(map, (ulong)Math.Max(0, begin));
            while (walk.Next() && (long)walk.Hash < begin + width)
            {
                if (seat-- == 0) { return Copy(map, walk); }
            }
        }

        throw new InvariantException($"{map.Count} fields are counted, and none is found");
    }

    /// <summary>Several fields, of which none comes twice; less than there are.</summary>
    public static List<(byte[] Field, byte[] Value)> Different(FieldMap map, Prng random, long count)
    {
        var chosen = new List<(byte[] Field, byte[] Value)>();
        if (count < map.Count / RowsForOne)
        {
            var seen = new SortedSet<byte[]>(ByBytes);
            while (chosen.Count < count)
            {
                (byte[] Field, byte[] Value) one = One(map, random);
                if (seen.Add(one.Field)) { chosen.Add(one); }
            }

            return chosen;
        }

        // Knuth, The Art of Computer Programming, 3.4.2, algorithm S: each is taken with the chance that the rest needs.
        long left = map.Count;
        using FieldMap.Walk walk = map.All();
        while (chosen.Count < count && walk.Next())
        {
            if (random.Between(0, --left) < count - chosen.Count) { chosen.Add(Copy(map, walk)); }
        }

        return chosen;
    }

    /// <summary>Several fields, each chosen anew among all.</summary>
    public static (byte[] Field, byte[] Value)[] Repeating(FieldMap map, Prng random, int count)
    {
        var chosen = new (byte[] Field, byte[] Value)[count];
        if (map.HasRows && count < map.Count / RowsForOne)
        {
            for (int i = 0; i < count; i++) { chosen[i] = One(map, random); }
            return chosen;
        }

        var places = new (long Place, int Turn)[count];
        for (int i = 0; i < count; i++) { places[i] = (random.Between(0, map.Count - 1), i); }
        Array.Sort(places);
        using FieldMap.Walk walk = map.All();
        int next = 0;
        for (long place = 0; next < count && walk.Next(); place++)
        {
            if (places[next].Place != place) { continue; }
            (byte[], byte[]) one = Copy(map, walk);
            while (next < count && places[next].Place == place) { chosen[places[next++].Turn] = one; }
        }

        return chosen;
    }

    private static (byte[] Field, byte[] Value) Copy(FieldMap map, FieldMap.Walk walk) =>
        (map.Data.Memory.Copy(walk.Field), map.Data.Memory.Copy(walk.Value));

    private static Comparer<byte[]> ByBytes { get; } = Comparer<byte[]>.Create(static (left, right) => left.AsSpan().SequenceCompareTo(right));
}
