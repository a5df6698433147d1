using System.Buffers;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.IO.Hashing;
using System.Security.Cryptography;
using Quorate.Core;

namespace Quorate.S3.Machine.Index;

/// <summary>Derives the ETag and the checksum of a multipart object from those of its parts.</summary>
[SuppressMessage("Security", "CA5350", Justification = "The S3 protocol prescribes SHA-1 as a checksum.")]
[SuppressMessage("Security", "CA5351", Justification = "The S3 protocol prescribes MD5 for ETags.")]
internal static class MultipartDigests
{
    /// <summary>Returns the MD5 of the parts' MD5s, and their number; null if an ETag is not an MD5.</summary>
    public static string? ETagOf(ImmutableArray<ListedPart> parts)
    {
        const int Width = MD5.HashSizeInBytes;
        byte[] digests = new byte[parts.Length * Width];
        for (int i = 0; i < parts.Length; i++)
        {
            OperationStatus status =
                Convert.FromHexString(parts[i].ETag, digests.AsSpan(i * Width, Width), out _, out int written);
            if (status != OperationStatus.Done || written != Width) { return null; }
        }

        return $"{Convert.ToHexStringLower(MD5.HashData(digests))}-{parts.Length}";
    }

    /// <summary>Returns the object's checksum; null if a part has no checksum of the algorithm.</summary>
    public static ObjectChecksum? ChecksumOf(ChecksumAlgorithm algorithm, bool isFullObject, List<Part> parts)
    {
        if (algorithm == ChecksumAlgorithm.None) { return default(ObjectChecksum); }
        ReflectedCrc? crc = ReflectedCrc.Of(algorithm);
        int width = crc?.Bytes ?? Hash(algorithm, []).Length;
        byte[] digests = new byte[parts.Count * width];
        for (int i = 0; i < parts.Count; i++)
        {
            bool isValid = parts[i].Checksum.Algorithm == algorithm
                && Convert.TryFromBase64String(
                    Base64Text.ClearUnusedBits(parts[i].Checksum.Value), digests.AsSpan(i * width, width),
                    out int length)
                && length == width;
            if (!isValid) { return null; }
        }

        if (isFullObject && crc is not null)
        {
            return new(algorithm, Convert.ToBase64String(crc.Combine(digests, parts.Select(static part => part.Size))));
        }

        byte[] composite = crc?.Compute(digests) ?? Hash(algorithm, digests);
        return new(algorithm, $"{Convert.ToBase64String(composite)}-{parts.Count}");
    }

    private static byte[] Hash(ChecksumAlgorithm algorithm, byte[] bytes) => algorithm switch
    {
        ChecksumAlgorithm.Sha1 => SHA1.HashData(bytes),
        ChecksumAlgorithm.Sha256 => SHA256.HashData(bytes),
        ChecksumAlgorithm.Sha512 => SHA512.HashData(bytes),
        ChecksumAlgorithm.Md5 => MD5.HashData(bytes),
        ChecksumAlgorithm.XxHash64 => XxHash64.Hash(bytes),
        ChecksumAlgorithm.XxHash3 => XxHash3.Hash(bytes),
        _ => XxHash128.Hash(bytes),
    };
}
