using System.Security.Cryptography;

namespace Quorate.S3.Door.Checksums;

/// <summary>Computes what is stored about a body: the MD5 for its ETag, and optionally a checksum.</summary>
internal sealed class Digests(ChecksumMethod? algorithm) : IDisposable
{
    private readonly Hasher _md5 = new(HashAlgorithmName.MD5);
    private readonly Hasher? _checksum = algorithm?.Start();

    /// <summary>The MD5, after <see cref="Finish"/>.</summary>
    public byte[] Md5 { get; private set; } = [];

    /// <summary>The checksum, after <see cref="Finish"/>. It is null without an algorithm.</summary>
    public Checksum? Checksum { get; private set; }

    /// <summary>Adds the next bytes.</summary>
    public void Append(ReadOnlySpan<byte> bytes)
    {
        _md5.Append(bytes);
        _checksum?.Append(bytes);
    }

    /// <summary>Sets the results.</summary>
    public void Finish()
    {
        Md5 = _md5.Finish();
        if (algorithm is not null) { Checksum = new(algorithm, _checksum!.Finish()); }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _md5.Dispose();
        _checksum?.Dispose();
    }
}
