using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using Quorate.Node.Encryption;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>One copy of a chunk in the <see cref="ChunkPool"/>.</summary>
/// <param name="Key">Identifies the chunk.</param>
/// <param name="Writer">A random number of the backup that wrote the copy, so that no name is used twice.</param>
internal readonly record struct PooledFile(UInt128 Key, ulong Writer)
{
    private const int KeyDigits = 32;
    private const int WriterDigits = 16;

    /// <summary>The name of the file in its store.</summary>
    public string Name =>
        string.Create(CultureInfo.InvariantCulture, $"{ChunkPool.Folder}/{Key >> 120:x2}/{Key:x32}-{Writer:x16}");

    /// <summary>Computes the key of a chunk. It differs for each backup key, and for none.</summary>
    public static UInt128 KeyOf(ExternalChunk chunk, MasterKey? backupKey) => BinaryPrimitives.ReadUInt128BigEndian(
        backupKey is null
            ? SHA256.HashData(chunk.Encode())
            : HMACSHA256.HashData(backupKey.Bytes, [.. "quorate chunk name "u8, .. chunk.Encode()]));

    /// <summary>Parses a <see cref="Name"/>. Returns null for any other text.</summary>
    public static PooledFile? Parse(string name)
    {
        ReadOnlySpan<char> last = name.AsSpan(name.LastIndexOf('/') + 1);
        return last.Length == KeyDigits + 1 + WriterDigits
            && UInt128.TryParse(last[..KeyDigits], NumberStyles.AllowHexSpecifier, null, out UInt128 key)
            && ulong.TryParse(last[^WriterDigits..], NumberStyles.AllowHexSpecifier, null, out ulong writer)
            && new PooledFile(key, writer).Name == name
                ? new(key, writer)
                : null;
    }
}
