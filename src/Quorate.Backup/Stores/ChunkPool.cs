using System.Buffers;
using System.Security.Cryptography;
using Quorate.Core;
using Quorate.Node.Encryption;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>The chunks that all backups of a place share. See Chunks.md. One caller at a time.</summary>
internal sealed class ChunkPool(IBackupStore store)
{
    /// <summary>The folder of the pool, beside the folders of the backups.</summary>
    public const string Folder = "chunks";

    private const int WritesAtOnce = 4;
    private const int SampledChunks = 4;
    private const long SampledBytes = 32 * 1024 * 1024;

    private readonly HashSet<UInt128> _verified = [];
    private Dictionary<UInt128, Copy>? _copies;

    /// <summary>When the last backup ended, by the store's clock. Of older files, only a sample is verified.</summary>
    public DateTime? LastBackup { get; init; }

    /// <summary>The oldest file that <see cref="FillAsync"/> has taken over; null if there is none.</summary>
    public StoredFile? OldestShared { get; private set; }

    /// <summary>Copies the chunks of a stored <see cref="ChunkList"/> that the pool lacks or has damaged.</summary>
    /// <param name="list">The name of the list, which protects its chunks from every later pruning.</param>
    /// <param name="source">Supplies the chunks.</param>
    /// <param name="report">Gets the length of the chunks that are done.</param>
    /// <param name="stop">Cancels the copy.</param>
    public async Task<BackupChunks> FillAsync(
        string list, IChunkSource source, Action<long> report, CancellationToken stop)
    {
        DateTime recent = LastBackup ?? (store.ChecksItsFiles ? DateTime.MaxValue : DateTime.MinValue);
        long pooled = 1;
        Dictionary<UInt128, Copy> present = await ListAsync(withCondemned: false, bytes => pooled += bytes, stop);
        long sampled = store.ChecksItsFiles ? SampledChunks : SampledBytes * present.Count / pooled;
        ulong writer = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8));
        (long bytes, long copied) = (0, 0);
        var writes = new Queue<Task>();
        try
        {
            await foreach ((ExternalChunk chunk, UInt128 key) in ChunkList.ReadAsync(store, list, stop))
            {
                var file = new PooledFile(key, writer);
                bool isPresent = present.TryGetValue(key, out Copy earlier);
                var shared = new PooledFile(key, earlier.Writer);
                bool isChecked =
                    earlier.Modified >= recent || RandomNumberGenerator.GetInt32(present.Count + 1) <= sampled;
                if (!isPresent || (isChecked && !await KeepIfIntactAsync(shared, chunk, stop)))
                {
                    if (writes.Count == WritesAtOnce) { await writes.Dequeue(); }
                    writes.Enqueue(WriteAsync(file, chunk, await source.ReadAsync(chunk, stop), stop));
                    copied += chunk.Length;
                }
                else if (OldestShared is not { } oldest || earlier.Modified < oldest.Modified)
                {
                    OldestShared = new(shared.Name, chunk.Length, earlier.Modified);
                }

                report(bytes += chunk.Length);
            }

            await Task.WhenAll(writes);
            return new(bytes, copied);
        }
        finally
        {
            await Task.WhenAll(writes).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Reads a chunk into a buffer of its length, and verifies it.</summary>
    /// <param name="chunk">The chunk.</param>
    /// <param name="backupKey">The key of the backup that refers to it; null if that is not encrypted.</param>
    /// <param name="bytes">The buffer.</param>
    /// <param name="stop">Cancels the read.</param>
    /// <exception cref="CorruptFileException">The chunk is damaged or missing.</exception>
    public async Task ReadAsync(ExternalChunk chunk, MasterKey? backupKey, Memory<byte> bytes, CancellationToken stop)
    {
        _copies ??= await ListAsync(withCondemned: true, countBytes: null, stop);
        UInt128 key = PooledFile.KeyOf(chunk, backupKey);
        if (!_copies.TryGetValue(key, out Copy copy))
        {
            throw new CorruptFileException(
                BackupShelf.PathOf(store, Folder), 0,
                $"the chunk {key:x32} is missing; a backup needs this folder beside its own");
        }

        await ReadFileAsync(new PooledFile(key, copy.Writer).Name, chunk, backupKey, bytes, stop);
    }

    /// <summary>Verifies a chunk, unless this object has done so for another backup.</summary>
    /// <inheritdoc cref="ReadAsync"/>
    public async Task VerifyAsync(ExternalChunk chunk, MasterKey? backupKey, Memory<byte> bytes, CancellationToken stop)
    {
        UInt128 key = PooledFile.KeyOf(chunk, backupKey);
        if (_verified.Contains(key)) { return; }
        await ReadAsync(chunk, backupKey, bytes, stop);
        _verified.Add(key);
    }

    private async Task ReadFileAsync(
        string name, ExternalChunk chunk, MasterKey? backupKey, Memory<byte> bytes, CancellationToken stop)
    {
        string path = BackupShelf.PathOf(store, name);
        await using Stream stored = await BackupShelf.OpenAsync(store, name, stop);
        byte[] header = backupKey is null ? [] : await BackupReader.ReadStartAsync(stored, stop);
        if (BackupCipher.KeyIdIn(header, path) != backupKey?.Id)
        {
            throw new CorruptFileException(path, 0, "it is not encrypted with the key of its backup");
        }

        await using var file = new BackupReader(stored, header, backupKey, context: name, path);
        byte[] end = new byte[SHA256.HashSizeInBytes + 1];
        await file.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, stop);
        int count = await file.ReadAtLeastAsync(end, end.Length, throwOnEndOfStream: false, stop);
        if (!end.AsSpan(0, count).SequenceEqual(SHA256.HashData(bytes.Span)) || !chunk.Matches(bytes.Span))
        {
            throw new CorruptFileException(
                path, 0,
                "the checksum does not match; delete this file, so that the next backup copies the chunk again");
        }
    }

    // A damaged file is deleted, because a reader might otherwise prefer it to the new copy.
    private async Task<bool> KeepIfIntactAsync(PooledFile file, ExternalChunk chunk, CancellationToken stop)
    {
        using IMemoryOwner<byte> buffer = MemoryPool<byte>.Shared.Rent(chunk.Length);
        try
        {
            await ReadFileAsync(file.Name, chunk, store.Keys.Current, buffer.Memory[..chunk.Length], stop);
            return true;
        }
        catch (CorruptFileException)
        {
            await store.DeleteAsync(file.Name, stop);
            return false;
        }
    }

    // The notices come first: a pruning whose notice is gone has finished, so the listing lacks what it deleted.
    private async Task<Dictionary<UInt128, Copy>> ListAsync(
        bool withCondemned, Action<long>? countBytes, CancellationToken stop)
    {
        HashSet<string> condemned = await ChunkPruning.ReadCondemnedAsync(store, stop);
        Dictionary<UInt128, Copy> copies = [];
        await foreach (StoredFile stored in store.ListAsync(Folder, stop))
        {
            if (PooledFile.Parse(stored.Name) is not { } file) { continue; }
            countBytes?.Invoke(stored.Bytes);
            var copy = new Copy(file.Writer, stored.Modified);
            if (!condemned.Contains(stored.Name)) { copies[file.Key] = copy; }
            else if (withCondemned) { copies.TryAdd(file.Key, copy); }
        }

        return copies;
    }

    // The bytes are copied before the first wait, because the source reuses its buffer.
    private async Task WriteAsync(
        PooledFile file, ExternalChunk chunk, ReadOnlyMemory<byte> bytes, CancellationToken stop)
    {
        if (!chunk.Matches(bytes.Span)) { throw new BackupInterruptedException("a chunk arrived damaged"); }
        using IMemoryOwner<byte> buffer = MemoryPool<byte>.Shared.Rent(bytes.Length);
        bytes.CopyTo(buffer.Memory);
        bytes = buffer.Memory[..bytes.Length];
        await Task.Run(() => store.WriteAsync(file.Name, EncryptAsync, stop), stop);

        Task EncryptAsync(Stream to) =>
            BackupCipher.WriteAsync(to, store.Keys.Current, context: file.Name, WriteContentAsync, stop);

        async Task WriteContentAsync(Stream to)
        {
            await to.WriteAsync(bytes, stop);
            await to.WriteAsync(SHA256.HashData(bytes.Span), stop);
        }
    }

    private readonly record struct Copy(ulong Writer, DateTime Modified);
}
