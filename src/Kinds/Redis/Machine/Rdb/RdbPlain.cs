using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Writes values in the encodings that are not packed, in the steps of <see cref="RdbExport"/>.</summary>
internal static class RdbPlain
{
    public static IEnumerable<ByteWriter> String(Entry entry, ByteWriter to)
    {
        int length = entry.StringLength;
        RdbOutput.Length(to, (ulong)length);
        for (int offset = 0; offset < length; offset += RdbExport.StepBytes)
        {
            entry.AsString().Read(offset, to.Reserve(Math.Min(RdbExport.StepBytes, length - offset)));
            yield return to;
        }
    }

    public static IEnumerable<ByteWriter> List(Dataset data, Entry entry, ByteWriter to)
    {
        RdbOutput.Length(to, (ulong)entry.Head.Count);
        using var walk = new ElementList.Walk(new ElementList(data, entry), 0);
        while (walk.Next())
        {
            RdbOutput.String(to, walk.Element);
            yield return to;
        }
    }

    public static IEnumerable<ByteWriter> Set(FieldMap set, ByteWriter to)
    {
        RdbOutput.Length(to, (ulong)set.Count);
        using FieldMap.Walk walk = set.All();
        while (walk.Next())
        {
            RdbOutput.String(to, walk.Field);
            yield return to;
        }
    }

    /// <summary>Begins with the greatest score, as Redis does.</summary>
    public static IEnumerable<ByteWriter> SortedSet(ScoreMap set, ByteWriter to)
    {
        using ScoreWalk walk = set.OpenWalk([], ScorePlace.End, isReversed: true);
        RdbOutput.Length(to, (ulong)set.Count);
        while (walk.Next())
        {
            RdbOutput.String(to, walk.Member);
            to.U64(BitConverter.DoubleToUInt64Bits(walk.Score));
            yield return to;
        }
    }

    public static RdbType HashType(Entry entry) => entry.Head.FieldDeadline != 0 ? RdbType.HashEnding : RdbType.Hash;

    /// <summary>A field's expiry time is written as its distance from the earliest one, plus 1. Zero is none.</summary>
    public static IEnumerable<ByteWriter> Hash(FieldMap hash, ByteWriter to)
    {
        long? first = HashType(hash.Entry) == RdbType.HashEnding ? FirstExpiry(hash) : null;
        if (first is not null) { to.U64((ulong)first); }
        RdbOutput.Length(to, (ulong)hash.Count);
        using FieldMap.Walk walk = hash.All();
        while (walk.Next())
        {
            var value = new HashValue(walk.Value);
            if (first is { } start)
            {
                RdbOutput.Length(to, value.End.Deadline == 0 ? 0 : (ulong)(value.End.ExpiresAt - start + 1));
            }

            RdbOutput.String(to, walk.Field);
            RdbOutput.String(to, value.Bytes);
            yield return to;
        }
    }

    private static long FirstExpiry(FieldMap hash)
    {
        long first = long.MaxValue;
        using FieldMap.Walk walk = hash.All();
        while (walk.Next())
        {
            Expiry end = new HashValue(walk.Value).End;
            if (end.Deadline != 0) { first = Math.Min(first, end.ExpiresAt); }
        }

        return first == long.MaxValue ? 0 : first; // All fields with an expiry time may be hidden.
    }
}
