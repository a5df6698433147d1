using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace Quorate.Core;

/// <summary>
/// CRC-32C (Castagnoli, RFC 3720 B.4): the checksum of log records, table blocks and network frames. The checksum of
/// the ASCII string "123456789" is 0xe3069283.
/// </summary>
public static class Crc32C
{
    private const int Lanes = 4;
    private const int MinStripeBytes = 512;

    /// <summary>Returns the checksum of the bytes.</summary>
    public static uint Compute(ReadOnlySpan<byte> bytes) => Append(0, bytes);

    /// <summary>Extends the checksum <paramref name="crc"/> with further bytes.</summary>
    public static uint Append(uint crc, ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length >= MinStripeBytes && Sse42.X64.IsSupported && Pclmulqdq.IsSupported)
        {
            int stripe = 1 << BitOperations.Log2((uint)bytes.Length);
            crc = AppendStripe(crc, MemoryMarshal.Cast<byte, ulong>(bytes[..stripe]));
            bytes = bytes[stripe..];
        }

        crc = ~crc;
        if (Sse42.X64.IsSupported)
        {
            ulong wide = crc;
            foreach (ulong word in MemoryMarshal.Cast<byte, ulong>(bytes)) { wide = Sse42.X64.Crc32(wide, word); }
            crc = (uint)wide;
            bytes = bytes[(bytes.Length & ~7)..];
        }

        while (bytes.Length >= 8)
        {
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
            bytes = bytes[8..];
        }

        foreach (byte b in bytes) { crc = BitOperations.Crc32C(crc, b); }
        return ~crc;
    }

    /// <summary>
    /// Combines the checksums of two adjacent pieces into the checksum of both, so that pieces can be read out of
    /// order.
    /// </summary>
    /// <param name="first">Checksum of the first piece.</param>
    /// <param name="second">Checksum of the second piece.</param>
    /// <param name="secondBytes">Length of the second piece.</param>
    public static uint Combine(uint first, uint second, long secondBytes)
    {
        // A checksum is a remainder modulo the polynomial. As in zlib, the first checksum is shifted by the length of
        // the second piece.
        for (int bit = 0; secondBytes != 0; bit++, secondBytes >>= 1)
        {
            if ((secondBytes & 1) != 0) { first = Multiply(BytePowers[bit], first); }
        }

        return first ^ second;
    }

    // The CRC32 instruction has a latency of three cycles, but a throughput of one instruction per cycle. Four
    // independent checksums (lanes) therefore keep the CPU busy, and are combined at the end. The intrinsic is called
    // directly, because in an AOT build BitOperations would check for CPU support for each word.
    private static uint AppendStripe(uint crc, ReadOnlySpan<ulong> words)
    {
        int lane = words.Length / Lanes;
        ReadOnlySpan<ulong> first = words[..lane];
        ReadOnlySpan<ulong> second = words.Slice(lane, lane);
        ReadOnlySpan<ulong> third = words.Slice(2 * lane, lane);
        ReadOnlySpan<ulong> fourth = words.Slice(3 * lane, lane);
        (ulong a, ulong b, ulong c, ulong d) = (~crc, ~0u, ~0u, ~0u);
        for (int i = 0; i < lane; i = unchecked(i + 1))
        {
            a = Sse42.X64.Crc32(a, first[i]);
            b = Sse42.X64.Crc32(b, second[i]);
            c = Sse42.X64.Crc32(c, third[i]);
            d = Sse42.X64.Crc32(d, fourth[i]);
        }

        uint shift = BytePowers[BitOperations.Log2((uint)lane * sizeof(ulong))];
        return Multiply(shift, Multiply(shift, Multiply(shift, ~(uint)a) ^ ~(uint)b) ^ ~(uint)c) ^ ~(uint)d;
    }

    // Element i is x^(8 * 2^i) modulo the polynomial. The highest bit holds the coefficient of x^0.
    private static readonly uint[] BytePowers = MakeBytePowers();

    private static uint[] MakeBytePowers()
    {
        var powers = new uint[63];
        uint power = 1u << 30; // The polynomial x.
        for (int i = 0; i < 3; i++) { power = Multiply(power, power); }
        for (int i = 0; i < powers.Length; i++, power = Multiply(power, power)) { powers[i] = power; }
        return powers;
    }

    private static uint Multiply(uint a, uint b)
    {
        if (Sse42.IsSupported && Pclmulqdq.IsSupported)
        {
            // The CRC32 instruction reduces the product's 32 highest-degree terms modulo the polynomial.
            ulong wide = Pclmulqdq.CarrylessMultiply(
                Vector128.CreateScalar((ulong)a), Vector128.CreateScalar((ulong)b), 0).ToScalar() << 1;
            return Sse42.Crc32(0u, unchecked((uint)wide)) ^ (uint)(wide >> 32);
        }

        uint product = 0;
        for (; a != 0; a <<= 1)
        {
            // The bits are unpredictable, so masks are faster than branches.
            product ^= b & unchecked(0 - (a >> 31));
            b = (b >> 1) ^ (0x82F6_3B78 & unchecked(0 - (b & 1)));
        }

        return product;
    }
}
