using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Serializes a key's value as redis-server 7.0 does: small collections are packed. What only later versions have is written as these do.</summary>
internal static class RdbDump
{
    private const int MostNumbers = 512; // Of a set that is packed (set-max-intset-entries).
    private const int MostNodeBytes = 8 * 1024; // Of a list (list-max-listpack-size -2).

    /// <summary>Adds the value with its type, version and checksum.</summary>
    public static void Write(Dataset data, Entry entry, ByteWriter to)
    {
        int begin = to.Length;
        switch (entry.Head.Type)
        {
            case KeyType.String:
                to.U8((byte)RdbType.String);
                RdbOutput.String(to, entry.AsString().All());
                break;
            case KeyType.List:
                WriteList(new ElementList(data, entry), to);
                break;
            case KeyType.Set:
                WriteSet(new FieldMap(data, entry), to);
                break;
            case KeyType.Hash:
                WriteHash(new HashFields(data, entry).Map, to);
                break;
            case KeyType.SortedSet:
                WriteSortedSet(new ScoreMap(data, entry), to);
                break;
            case KeyType.Stream:
                new RdbStreamDump(new StreamLog(data, entry), to).Write();
                break;
            case KeyType.Json or KeyType.Bloom:
                to.U8((byte)RdbType.Module);
                RdbExport.Finish(RdbModule.Write(data, entry, to));
                break;
            default:
                throw Invariant.Unreachable(entry.Head.Type);
        }

        RdbOutput.Seal(to, begin, RdbValue.VersionOf((RdbType)to.Written[begin]));
    }

    private static void WriteList(ElementList list, ByteWriter to)
    {
        const byte Packed = 2;
        to.U8((byte)RdbType.ListListpacks);
        int begin = to.Length;
        ulong nodes = 0;
        var node = new ListpackWriter();
        using var walk = new ElementList.Walk(list, 0);
        while (walk.Next())
        {
            if (node.Count > 0 && node.Length + walk.Element.Length > MostNodeBytes)
            {
                to.U8(Packed);
                node.Write(to);
                nodes++;
            }

            node.Add(walk.Element);
        }

        to.U8(Packed);
        node.Write(to);
        RdbOutput.InsertLength(to, begin, nodes + 1);
    }

    private static void WriteSet(FieldMap set, ByteWriter to)
    {
        if (set.Count <= MostNumbers && TryNumbers(set, out List<long> numbers))
        {
            numbers.Sort();
            int bytes = numbers[0] < int.MinValue || numbers[^1] > int.MaxValue ? 8 : numbers[0] < short.MinValue || numbers[^1] > short.MaxValue ? 4 : 2;
            to.U8((byte)RdbType.SetIntset);
            RdbOutput.Length(to, (ulong)(8 + (bytes * numbers.Count)));
            to.U32((uint)bytes);
            to.U32((uint)numbers.Count);
            foreach (long number in numbers) { RdbOutput.Signed(to, number, bytes); }
            return;
        }

        to.U8((byte)RdbType.Set);
        RdbExport.Finish(RdbPlain.Set(set, to));
    }

    private static bool TryNumbers(FieldMap set, out List<long> numbers)
    {
        numbers = [];
        using FieldMap.Walk walk = set.All();
        while (walk.Next())
        {
            if (!Numbers.TryInteger(walk.Field, out long number)) { return false; }
            numbers.Add(number);
        }

        return true;
    }

    private static void WriteHash(FieldMap hash, ByteWriter to)
    {
        if (hash.Entry.Head.HasGrown || hash.Entry.Head.FieldDeadline != 0)
        {
            to.U8((byte)RdbPlain.HashType(hash.Entry));
            RdbExport.Finish(RdbPlain.Hash(hash, to));
            return;
        }

        using FieldMap.Walk walk = hash.All();
        var packed = new ListpackWriter();
        while (walk.Next())
        {
            packed.Add(walk.Field);
            packed.Add(new HashValue(walk.Value).Bytes);
        }

        to.U8((byte)RdbType.HashListpack);
        packed.Write(to);
    }

    private static void WriteSortedSet(ScoreMap set, ByteWriter to)
    {
        if (set.Map.Entry.Head.HasGrown)
        {
            to.U8((byte)RdbType.SortedSet);
            RdbExport.Finish(RdbPlain.SortedSet(set, to));
            return;
        }

        using ScoreWalk walk = set.OpenWalk([], ScorePlace.End, isReversed: false);
        const double MostWhole = 1L << 62;
        Span<byte> text = stackalloc byte[Numbers.MostDigits];
        var packed = new ListpackWriter();
        while (walk.Next())
        {
            packed.Add(walk.Member);
            double score = walk.Score;
            if (Math.Abs(score) <= MostWhole && score == Math.Truncate(score)) { packed.Add((long)score); }
            else { packed.Add(text[..Numbers.Write(score, text)]); }
        }

        to.U8((byte)RdbType.SortedSetListpack);
        packed.Write(to);
    }
}
