using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.Arm;
using System.Runtime.Intrinsics.X86;

namespace Quorate.S3.Machine.Chunks;

/// <summary>Arithmetic in GF(2^8) with the polynomial 0x11D. Addition is XOR.</summary>
public static class GaloisField
{
    private const int TableBytes = 32;

    // For each factor, its products with the 16 low and the 16 high half-bytes. A shuffle looks up a whole vector.
    private static readonly byte[] Tables = MakeTables();

    /// <summary>Multiplies bit by bit. This is the reference for the tables.</summary>
    public static byte Multiply(byte left, byte right)
    {
        int product = 0;
        for (int shifted = left, bits = right; bits != 0; bits >>= 1)
        {
            if ((bits & 1) != 0) { product ^= shifted; }
            shifted = (shifted << 1) ^ (shifted >= 0x80 ? 0x11D : 0);
        }

        return (byte)product;
    }

    /// <summary>Returns the inverse of a value other than zero, which is its 254th power.</summary>
    public static byte Invert(byte value)
    {
        byte inverse = 1;
        for (int bit = 1; bit < 8; bit++)
        {
            value = Multiply(value, value);
            inverse = Multiply(inverse, value);
        }

        return inverse;
    }

    /// <summary>Adds the product of a factor and each byte of the source to the target.</summary>
    /// <param name="factor">The factor.</param>
    /// <param name="source">The source.</param>
    /// <param name="target">At least as long as the source.</param>
    /// <param name="maxVectorBits">The widest vectors to use. The result does not depend on it.</param>
    public static void MultiplyAdd(byte factor, ReadOnlySpan<byte> source, Span<byte> target, int maxVectorBits = 256)
    {
        ReadOnlySpan<byte> table = Tables.AsSpan(factor * TableBytes, TableBytes);
        int done = 0;
        if (Avx2.IsSupported && maxVectorBits >= 256) { done = MultiplyAdd256(table, source, target); }
        else if ((Ssse3.IsSupported || AdvSimd.Arm64.IsSupported) && maxVectorBits >= 128)
        {
            // The native binary is compiled without AVX2, and detects SSSE3 when it starts.
            done = MultiplyAdd128(table, source, target);
        }

        for (int i = done; i < source.Length; i++)
        {
            target[i] ^= (byte)(table[source[i] & 15] ^ table[16 + (source[i] >> 4)]);
        }
    }

    private static int MultiplyAdd256(ReadOnlySpan<byte> table, ReadOnlySpan<byte> source, Span<byte> target)
    {
        ReadOnlySpan<Vector256<byte>> from = MemoryMarshal.Cast<byte, Vector256<byte>>(source);
        Span<Vector256<byte>> to = MemoryMarshal.Cast<byte, Vector256<byte>>(target)[..from.Length];
        Vector256<byte> low = Vector256.Create(Vector128.Create(table));
        Vector256<byte> high = Vector256.Create(Vector128.Create(table[16..]));
        Vector256<byte> mask = Vector256.Create((byte)15);
        for (int i = 0; i < from.Length; i++)
        {
            to[i] ^= Avx2.Shuffle(low, from[i] & mask) ^ Avx2.Shuffle(high, (from[i].AsUInt16() >> 4).AsByte() & mask);
        }

        return from.Length * Vector256<byte>.Count;
    }

    private static int MultiplyAdd128(ReadOnlySpan<byte> table, ReadOnlySpan<byte> source, Span<byte> target)
    {
        ReadOnlySpan<Vector128<byte>> from = MemoryMarshal.Cast<byte, Vector128<byte>>(source);
        Span<Vector128<byte>> to = MemoryMarshal.Cast<byte, Vector128<byte>>(target)[..from.Length];
        Vector128<byte> low = Vector128.Create(table);
        Vector128<byte> high = Vector128.Create(table[16..]);
        Vector128<byte> mask = Vector128.Create((byte)15);
        for (int i = 0; i < from.Length; i++)
        {
            to[i] ^= LookUp(low, from[i] & mask) ^ LookUp(high, (from[i].AsUInt16() >> 4).AsByte() & mask);
        }

        return from.Length * Vector128<byte>.Count;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<byte> LookUp(Vector128<byte> table, Vector128<byte> indexes) =>
        Ssse3.IsSupported ? Ssse3.Shuffle(table, indexes) : AdvSimd.Arm64.VectorTableLookup(table, indexes);

    private static byte[] MakeTables()
    {
        byte[] tables = new byte[256 * TableBytes];
        for (int i = 0; i < tables.Length; i++)
        {
            (int factor, int entry) = Math.DivRem(i, TableBytes);
            tables[i] = Multiply((byte)factor, (byte)(entry < 16 ? entry : (entry - 16) << 4));
        }

        return tables;
    }
}
