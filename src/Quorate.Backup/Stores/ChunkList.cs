using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>The file that lists the chunks which the dump of a keyspace refers to. Chunks.md has the format.</summary>
internal static class ChunkList
{
    /// <summary>Ends the name of every such file.</summary>
    public const string Suffix = ".chunks";

    private const int BufferBytes = 64 * 1024;

    /// <summary>The name of a keyspace's list.</summary>
    public static string NameOf(string id, string keyspace) => $"{id}/keyspace-{keyspace}{Suffix}";

    /// <summary>Writes a list.</summary>
    public static async Task WriteAsync(Stream file, IEnumerable<ExternalChunk> chunks, CancellationToken stop)
    {
        using var sha = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var buffer = new ByteWriter();
        foreach (byte[] entry in chunks.Select(static chunk => chunk.Encode()))
        {
            sha.AppendData(entry);
            buffer.U8((byte)entry.Length);
            buffer.Raw(entry);
            if (buffer.Length < BufferBytes) { continue; }
            await file.WriteAsync(buffer.WrittenMemory, stop);
            buffer.Clear();
        }

        buffer.U8(0);
        buffer.Raw(sha.GetHashAndReset());
        await file.WriteAsync(buffer.WrittenMemory, stop);
    }

    /// <summary>Reads a list, with each chunk's key in the pool. The checksum is compared after the last.</summary>
    /// <exception cref="CorruptFileException">The file is damaged or missing.</exception>
    public static async IAsyncEnumerable<(ExternalChunk Chunk, UInt128 Key)> ReadAsync(
        IBackupStore store, string name, [EnumeratorCancellation] CancellationToken stop)
    {
        Stream stored = await BackupShelf.OpenAsync(store, name, stop);
        await using var file = new BufferedStream(stored, BufferBytes);
        using var sha = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] buffer = new byte[byte.MaxValue];
        while ((await NextAsync(1)).Span[0] is > 0 and byte length)
        {
            Memory<byte> entry = await NextAsync(length);
            sha.AppendData(entry.Span);
            ExternalChunk chunk = ExternalChunk.Decode(entry.Span) ?? throw Damaged("an entry is malformed");
            yield return (chunk, PooledFile.KeyOf(chunk, (stored as BackupReader)?.Key));
        }

        if (!(await NextAsync(SHA256.HashSizeInBytes)).Span.SequenceEqual(sha.GetHashAndReset()))
        {
            throw Damaged("the checksum does not match");
        }

        // An encrypted file may end with an empty segment, which only this read verifies.
        if (await file.ReadAsync(buffer, stop) > 0) { throw Damaged("it continues after its checksum"); }

        async ValueTask<Memory<byte>> NextAsync(int count) =>
            await file.ReadAtLeastAsync(buffer.AsMemory(0, count), count, throwOnEndOfStream: false, stop) == count
                ? buffer.AsMemory(0, count)
                : throw Damaged("it is cut off");

        CorruptFileException Damaged(string defect) => new(BackupShelf.PathOf(store, name), 0, defect);
    }
}
