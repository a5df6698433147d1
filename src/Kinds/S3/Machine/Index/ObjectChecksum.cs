using Quorate.Core;

namespace Quorate.S3.Machine.Index;

/// <summary>The algorithm of a stored checksum. The numbers are stored.</summary>
public enum ChecksumAlgorithm
{
    /// <summary>There is no checksum.</summary>
    None = 0,

    /// <summary>CRC-32.</summary>
    Crc32 = 1,

    /// <summary>CRC-32C.</summary>
    Crc32C = 2,

    /// <summary>CRC-64/NVME.</summary>
    Crc64Nvme = 3,

    /// <summary>SHA-1.</summary>
    Sha1 = 4,

    /// <summary>SHA-256.</summary>
    Sha256 = 5,

    /// <summary>SHA-512. Doors store it and those below from <see cref="FeatureLevel.BucketSettings"/>.</summary>
    Sha512 = 6,

    /// <summary>MD5.</summary>
    Md5 = 7,

    /// <summary>XXH64.</summary>
    XxHash64 = 8,

    /// <summary>XXH3 with 64 bits.</summary>
    XxHash3 = 9,

    /// <summary>XXH3 with 128 bits.</summary>
    XxHash128 = 10,
}

/// <summary>The checksum of an object or a part. The default value means that there is none.</summary>
/// <param name="Algorithm">The algorithm.</param>
/// <param name="Value">The checksum in base64. A composite one ends with a hyphen and the number of parts.</param>
public readonly record struct ObjectChecksum(ChecksumAlgorithm Algorithm, string Value)
{
    /// <summary>True if there is no checksum.</summary>
    public bool IsNone => Algorithm == ChecksumAlgorithm.None;

    /// <summary>True for a checksum of the parts' checksums.</summary>
    public bool IsComposite => !IsNone && Value.Contains('-');

    internal static ChecksumAlgorithm ReadAlgorithm(ref ByteReader from) =>
        (ChecksumAlgorithm)from.ReadCount((int)ChecksumAlgorithm.XxHash128);

    internal static ObjectChecksum Read(ref ByteReader from) =>
        ReadAlgorithm(ref from) is not ChecksumAlgorithm.None and var algorithm ? new(algorithm, from.Name()) : default;

    internal void Write(ByteWriter to)
    {
        to.Number((int)Algorithm);
        if (!IsNone) { to.Text(Value); }
    }
}
