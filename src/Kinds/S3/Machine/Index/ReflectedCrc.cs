using System.Buffers.Binary;

namespace Quorate.S3.Machine.Index;

/// <summary>
/// The arithmetic of a bit-reflected CRC that starts and ends with an inversion, as all three CRCs of S3 do. It works
/// bit by bit, which suffices for the checksums of parts. Digests are big-endian.
/// </summary>
internal sealed class ReflectedCrc
{
    private static readonly ReflectedCrc Ieee = new(4, 0xEDB88320);
    private static readonly ReflectedCrc Castagnoli = new(4, 0x82F63B78);
    private static readonly ReflectedCrc Nvme = new(8, 0x9A6C9329AC4BC9B5);

    private readonly ulong _polynomial;
    private readonly ulong _one;

    // Entry i is x to the power of 8 * 2^i. Multiplying by it appends 2^i zero bytes.
    private readonly ulong[] _shifts = new ulong[63];

    private ReflectedCrc(int bytes, ulong polynomial)
    {
        (Bytes, _polynomial, _one) = (bytes, polynomial, 1UL << ((8 * bytes) - 1));
        _shifts[0] = _one >> 8;
        for (int i = 1; i < _shifts.Length; i++) { _shifts[i] = Multiply(_shifts[i - 1], _shifts[i - 1]); }
    }

    /// <summary>The length of a digest.</summary>
    public int Bytes { get; }

    public static ReflectedCrc? Of(ChecksumAlgorithm algorithm) => algorithm switch
    {
        ChecksumAlgorithm.Crc32 => Ieee,
        ChecksumAlgorithm.Crc32C => Castagnoli,
        ChecksumAlgorithm.Crc64Nvme => Nvme,
        _ => null,
    };

    public byte[] Compute(ReadOnlySpan<byte> bytes)
    {
        ulong crc = _one | (_one - 1);
        foreach (byte one in bytes)
        {
            crc ^= one;
            for (int bit = 0; bit < 8; bit++) { crc = TimesX(crc); }
        }

        return DigestOf(~crc);
    }

    /// <summary>Returns the digest of consecutive pieces, from their digests and their lengths.</summary>
    public byte[] Combine(ReadOnlySpan<byte> digests, IEnumerable<long> lengths)
    {
        ulong crc = 0;
        foreach (long length in lengths)
        {
            for (int i = 0; length >> i != 0; i++)
            {
                if (((length >> i) & 1) != 0) { crc = Multiply(crc, _shifts[i]); }
            }

            ulong piece = 0;
            foreach (byte one in digests[..Bytes]) { piece = (piece << 8) | one; }
            crc ^= piece;
            digests = digests[Bytes..];
        }

        return DigestOf(crc);
    }

    private ulong TimesX(ulong value) => (value >> 1) ^ ((value & 1) * _polynomial);

    private ulong Multiply(ulong left, ulong right)
    {
        ulong product = 0;
        for (ulong bit = _one; bit != 0; bit >>= 1)
        {
            if ((left & bit) != 0) { product ^= right; }
            right = TimesX(right);
        }

        return product;
    }

    private byte[] DigestOf(ulong crc)
    {
        Span<byte> digest = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(digest, crc);
        return digest[^Bytes..].ToArray();
    }
}
