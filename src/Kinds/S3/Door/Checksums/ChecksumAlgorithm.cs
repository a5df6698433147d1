using System.Collections.Immutable;
using System.IO.Hashing;
using System.Security.Cryptography;

namespace Quorate.S3.Door.Checksums;

/// <summary>The checksum of some bytes.</summary>
/// <param name="Algorithm">How it is computed.</param>
/// <param name="Value">Its bytes, in big-endian order.</param>
internal sealed record Checksum(ChecksumAlgorithm Algorithm, byte[] Value);

/// <summary>One of the checksums that S3 stores with an object.</summary>
internal sealed class ChecksumAlgorithm
{
    public static readonly ChecksumAlgorithm Crc32 = new(1, "CRC32", 4, 0xEDB88320, static () => new(new Crc32()));

    public static readonly ChecksumAlgorithm Crc32C =
        new(2, "CRC32C", 4, 0x82F63B78, static () => new(new Crc32(Crc32ParameterSet.Crc32C)));

    public static readonly ChecksumAlgorithm Crc64Nvme =
        new(3, "CRC64NVME", 8, 0x9A6C9329AC4BC9B5, static () => new(new Crc64(Crc64ParameterSet.Nvme)));

    public static readonly ChecksumAlgorithm Sha1 = new(4, "SHA1", 20, 0, static () => new(HashAlgorithmName.SHA1));

    public static readonly ChecksumAlgorithm Sha256 =
        new(5, "SHA256", 32, 0, static () => new(HashAlgorithmName.SHA256));

    private readonly ulong _polynomial; // Reflected: the highest bit stands for x^0.
    private readonly Func<Hasher> _start;

    private ChecksumAlgorithm(byte id, string name, int bytes, ulong polynomial, Func<Hasher> start)
    {
        (Id, Name, Bytes, _polynomial, _start) = (id, name, bytes, polynomial, start);
        (Header, Element) = ($"x-amz-checksum-{name.ToLowerInvariant()}", $"Checksum{name}");
    }

    /// <summary>All algorithms, in the order of their ids.</summary>
    public static ImmutableArray<ChecksumAlgorithm> All { get; } = [Crc32, Crc32C, Crc64Nvme, Sha1, Sha256];

    /// <summary>The number that the index stores.</summary>
    public byte Id { get; }

    /// <summary>The protocol's name.</summary>
    public string Name { get; }

    /// <summary>The header or trailer that carries a value.</summary>
    public string Header { get; }

    /// <summary>The XML element that carries a value.</summary>
    public string Element { get; }

    /// <summary>The length of a value.</summary>
    public int Bytes { get; }

    /// <summary>True if values can be combined.</summary>
    public bool IsCrc => _polynomial != 0;

    private ulong One => 1UL << ((8 * Bytes) - 1);

    /// <summary>Returns the algorithm with this name, in any case, or null.</summary>
    public static ChecksumAlgorithm? Find(string name) =>
        All.FirstOrDefault(one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns the algorithm with this id, or null.</summary>
    public static ChecksumAlgorithm? Find(int id) => id >= 1 && id <= All.Length ? All[id - 1] : null;

    /// <summary>Returns the algorithm whose values a header carries, or null.</summary>
    public static ChecksumAlgorithm? OfHeader(string header) =>
        All.FirstOrDefault(one => one.Header.Equals(header, StringComparison.OrdinalIgnoreCase));

    /// <summary>Begins a computation.</summary>
    public Hasher Start() => _start();

    /// <summary>Computes the value of some bytes.</summary>
    public byte[] Hash(ReadOnlySpan<byte> bytes)
    {
        using Hasher hasher = Start();
        hasher.Append(bytes);
        return hasher.Finish();
    }

    /// <summary>Computes the CRC of two pieces from their CRCs: first * x^(8 * length) + second.</summary>
    public byte[] Combine(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, long secondLength)
    {
        ulong crc = 0;
        foreach (byte next in first) { crc = (crc << 8) | next; }
        for (ulong power = One >> 8; secondLength > 0; secondLength >>= 1, power = Multiply(power, power))
        {
            if ((secondLength & 1) != 0) { crc = Multiply(crc, power); }
        }

        byte[] combined = second.ToArray();
        for (int i = combined.Length - 1; i >= 0; i--, crc >>= 8) { combined[i] ^= (byte)crc; }
        return combined;
    }

    private ulong Multiply(ulong left, ulong right)
    {
        ulong product = 0;
        for (ulong bit = One; bit != 0; bit >>= 1)
        {
            if ((left & bit) != 0) { product ^= right; }
            right = (right >> 1) ^ ((right & 1) * _polynomial);
        }

        return product;
    }
}
