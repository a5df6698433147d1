using System.IO.Hashing;
using System.Security.Cryptography;

namespace Quorate.S3.Door.Checksums;

/// <summary>A running CRC or cryptographic hash.</summary>
internal sealed class Hasher : IDisposable
{
    private readonly NonCryptographicHashAlgorithm? _crc;
    private readonly IncrementalHash? _hash;

    /// <summary>Computes a reflected CRC.</summary>
    public Hasher(NonCryptographicHashAlgorithm crc) => _crc = crc;

    /// <summary>Computes a cryptographic hash.</summary>
    public Hasher(HashAlgorithmName name) => _hash = IncrementalHash.CreateHash(name);

    /// <summary>Adds bytes.</summary>
    public void Append(ReadOnlySpan<byte> bytes)
    {
        _crc?.Append(bytes);
        _hash?.AppendData(bytes);
    }

    /// <summary>Returns the value in big-endian order, and starts again.</summary>
    public byte[] Finish()
    {
        if (_crc is null) { return _hash!.GetHashAndReset(); }
        byte[] value = _crc.GetHashAndReset();
        Array.Reverse(value);
        return value;
    }

    /// <inheritdoc/>
    public void Dispose() => _hash?.Dispose();
}
