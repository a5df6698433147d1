using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Quorate.Core;
using Quorate.S3.Machine;

namespace Quorate.S3.Simulation;

/// <summary>The content of an object or a part.</summary>
/// <param name="Number">Its value in a history.</param>
/// <param name="ETag">The ETag that the server must report, with its quotes.</param>
/// <param name="Bytes">The content.</param>
internal sealed record SimBody(int Number, string ETag, byte[] Bytes);

/// <summary>All bodies that the clients of a workload have made. No two are equal, so an ETag identifies one.</summary>
[SuppressMessage("Security", "CA5351", Justification = "S3 defines the ETag as an MD5 hash.")]
internal sealed class SimBodies
{
    private readonly Dictionary<string, SimBody> _byETag = [];

    public SimBody? Find(string? etag) => _byETag.GetValueOrDefault(etag ?? "");

    /// <summary>Makes a body that is stored inline or in up to three chunks. Some sizes are right at a limit.</summary>
    public SimBody Create(Prng random, S3Limits limits)
    {
        byte[] bytes = new byte[random.Below(8) switch
        {
            0 => random.Between(limits.MinPartBytes, limits.InlineBytes),
            1 => limits.InlineBytes + random.Below(2),
            2 => limits.ChunkBytes + random.Below(3) - 1,
            3 or 4 => random.Between(limits.ChunkBytes, 3 * limits.ChunkBytes),
            _ => random.Between(limits.InlineBytes, limits.ChunkBytes),
        }];
        random.Fill(bytes);
        BinaryPrimitives.WriteInt32BigEndian(bytes, _byETag.Count);
        return Add($"\"{Convert.ToHexStringLower(MD5.HashData(bytes))}\"", bytes);
    }

    /// <summary>Returns the body that a multipart upload of these parts makes.</summary>
    public SimBody Join(IReadOnlyCollection<SimBody> parts)
    {
        byte[] hashes = [.. parts.SelectMany(static part => MD5.HashData(part.Bytes))];
        string etag = $"\"{Convert.ToHexStringLower(MD5.HashData(hashes))}-{parts.Count}\"";
        return Find(etag) ?? Add(etag, [.. parts.SelectMany(static part => part.Bytes)]);
    }

    private SimBody Add(string etag, byte[] bytes) => _byETag[etag] = new(_byETag.Count + 1, etag, bytes);
}
