using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>A row in a pack.</summary>
/// <param name="Pack">The number of the pack.</param>
/// <param name="Row">Its position there, from 0.</param>
/// <param name="Fingerprint">Its <see cref="RowHash"/>.</param>
internal readonly record struct PackedRow(int Pack, int Row, UInt128 Fingerprint);

/// <summary>Says where the rows of one key range of a shard are. The range begins where the one before ends.</summary>
/// <param name="Upper">The end of the range; empty for the last one of its shard.</param>
/// <param name="Digest">The hash of the fingerprints of its rows, as the member computed it.</param>
/// <param name="Rows">The number of its rows.</param>
/// <param name="Uses">The packs with its rows, and the length of those rows in each.</param>
/// <param name="EncodedRuns">What <see cref="Runs"/> decodes.</param>
internal sealed record Segment(
    byte[] Upper, UInt128 Digest, int Rows, (int Pack, long Bytes)[] Uses, byte[] EncodedRuns)
{
    /// <summary>Its length and the work of its rows, as a <see cref="DumpComparer"/> counts them.</summary>
    public long Weight => Uses.Sum(static use => use.Bytes) + ((long)Rows * DumpComparer.RowWeight);

    /// <summary>Describes rows, and computes their digest in a buffer.</summary>
    public static Segment Of(byte[] upper, ReadOnlySpan<PackedRow> rows, ByteWriter buffer)
    {
        buffer.Clear();
        foreach (PackedRow row in rows) { RowHash.Write(buffer, row.Fingerprint); }
        UInt128 digest = RowHash.Digest(buffer.Written);
        buffer.Clear();
        List<int> packs = [];
        List<(int End, long Bytes)> uses = [];
        for (int next = 0; next < rows.Length;)
        {
            (int pack, int start, _) = rows[next];
            if (!packs.Contains(pack))
            {
                packs.Add(pack);
                uses.Add(default);
            }

            int slot = packs.IndexOf(pack);
            ref (int End, long Bytes) use = ref CollectionsMarshal.AsSpan(uses)[slot];
            buffer.VarUInt((ulong)slot);
            buffer.VarInt(start - use.End);
            for (use.End = start; next < rows.Length && rows[next].Pack == pack && rows[next].Row == use.End; use.End++)
            {
                use.Bytes += RowHash.LengthOf(rows[next++].Fingerprint);
            }

            buffer.VarUInt((ulong)(use.End - start));
        }

        return new(upper, digest, rows.Length, [.. packs.Zip(uses.Select(static use => use.Bytes))], buffer.ToArray());
    }

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    public static Segment Read(ref ByteReader from)
    {
        (byte[] upper, UInt128 digest) = (from.Bytes().ToArray(), RowHash.Read(ref from));
        int rows = from.ReadCount(int.MaxValue);
        var uses = new (int, long)[from.ReadCount(from.Remaining)];
        for (int i = 0; i < uses.Length; i++)
        {
            uses[i] = (from.ReadCount(int.MaxValue), from.ReadCount(int.MaxValue));
        }

        return new(upper, digest, rows, uses, from.Bytes().ToArray());
    }

    /// <summary>Lists its rows in key order. It skips what is malformed, so that the digest does not match.</summary>
    public List<(int Pack, int Start, int Count)> Runs()
    {
        List<(int, int, int)> runs = [];
        int[] ends = new int[Uses.Length];
        for (var from = new ByteReader(EncodedRuns); from.Remaining > 0 && ends.Length > 0;)
        {
            int slot = from.ReadCount(ends.Length - 1);
            (int start, int count) = (ends[slot] + from.VarInt32(), from.ReadCount(Rows));
            ends[slot] = start + count;
            if (start >= 0) { runs.Add((Uses[slot].Pack, start, count)); }
        }

        return runs;
    }

    /// <summary>Appends it to a map.</summary>
    public void Write(ByteWriter to)
    {
        to.Bytes(Upper);
        RowHash.Write(to, Digest);
        to.VarUInt((ulong)Rows);
        to.VarUInt((ulong)Uses.Length);
        foreach ((int pack, long bytes) in Uses)
        {
            to.VarUInt((ulong)pack);
            to.VarUInt((ulong)bytes);
        }

        to.Bytes(EncodedRuns);
    }
}
