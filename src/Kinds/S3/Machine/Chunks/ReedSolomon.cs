using Quorate.Core;

namespace Quorate.S3.Machine.Chunks;

/// <summary>
/// A systematic Reed-Solomon code. The first k fragments are the chunk, padded with zeros and cut into equal parts.
/// Parity fragment p is the sum of each data fragment d divided by (p XOR d). Those factors form a Cauchy matrix, so
/// any k fragments determine all others. Stored files depend on this definition.
/// </summary>
public static class ReedSolomon
{
    /// <summary>Returns the length of each fragment of a chunk. A replicated chunk is its own only fragment.</summary>
    public static int FragmentLength(ErasureScheme scheme, int chunkLength) =>
        scheme.IsNone ? chunkLength : (chunkLength + scheme.Data - 1) / scheme.Data;

    /// <summary>Returns the factor with which a data fragment contributes to a fragment.</summary>
    public static byte Factor(ErasureScheme scheme, int fragment, int data) =>
        fragment >= scheme.Data ? GaloisField.Invert((byte)(fragment ^ data)) : (byte)(fragment == data ? 1 : 0);

    /// <summary>Returns the factors with which k different fragments add up to a wanted one.</summary>
    public static byte[] Solve(ErasureScheme scheme, ReadOnlySpan<int> known, int wanted)
    {
        // Gauss-Jordan elimination, with one equation for each data fragment.
        int k = scheme.Data;
        byte[][] rows = new byte[k][];
        for (int data = 0; data < k; data++)
        {
            rows[data] = new byte[k + 1];
            for (int i = 0; i <= k; i++) { rows[data][i] = Factor(scheme, i < k ? known[i] : wanted, data); }
        }

        for (int column = 0; column < k; column++)
        {
            int pivot = Array.FindIndex(rows, column, row => row[column] != 0);
            Invariant.Holds(pivot >= 0, $"fragment {known[column]} is given twice");
            byte[] unit = new byte[k + 1];
            GaloisField.MultiplyAdd(GaloisField.Invert(rows[pivot][column]), rows[pivot], unit);
            rows[pivot] = rows[column];
            foreach (byte[] row in rows) { GaloisField.MultiplyAdd(row[column], unit, row); }
            rows[column] = unit;
        }

        return Array.ConvertAll(rows, row => row[k]);
    }

    /// <summary>Cuts a chunk into data fragments without copying it, and computes the parity fragments.</summary>
    /// <param name="scheme">The code.</param>
    /// <param name="chunk">The bytes of the chunk.</param>
    /// <param name="newBlock">Returns a buffer for one block of parity.</param>
    public static List<ArraySegment<byte>>[] Encode(
        ErasureScheme scheme, IReadOnlyList<ArraySegment<byte>> chunk, Func<byte[]> newBlock)
    {
        int length = FragmentLength(scheme, chunk.Sum(static segment => segment.Count));
        List<ArraySegment<byte>> padded = [.. chunk, new byte[scheme.Data]];
        var fragments = new List<ArraySegment<byte>>[scheme.Fragments];
        for (int i = 0; i < fragments.Length; i++)
        {
            fragments[i] = i < scheme.Data ? Slice(padded, i * length, length) : [];
        }

        // Block by block, so that the data stays in the processor's cache.
        for (int offset = 0; offset < length; offset += ChunkHeader.BlockBytes)
        {
            for (int parity = scheme.Data; parity < fragments.Length; parity++)
            {
                var block = new ArraySegment<byte>(newBlock(), 0, Math.Min(ChunkHeader.BlockBytes, length - offset));
                block.AsSpan().Clear();
                fragments[parity].Add(block);
                for (int data = 0; data < scheme.Data; data++)
                {
                    Add(Factor(scheme, parity, data), Slice(fragments[data], offset, block.Count), block);
                }
            }
        }

        return fragments;
    }

    private static void Add(byte factor, List<ArraySegment<byte>> source, Span<byte> target)
    {
        foreach (ArraySegment<byte> segment in source)
        {
            GaloisField.MultiplyAdd(factor, segment, target);
            target = target[segment.Count..];
        }
    }

    private static List<ArraySegment<byte>> Slice(List<ArraySegment<byte>> segments, int offset, int count)
    {
        List<ArraySegment<byte>> slice = [];
        foreach (ArraySegment<byte> segment in segments)
        {
            (int from, int to) = (Math.Max(offset, 0), Math.Min(offset + count, segment.Count));
            if (from < to) { slice.Add(segment[from..to]); }
            offset -= segment.Count;
        }

        return slice;
    }
}
