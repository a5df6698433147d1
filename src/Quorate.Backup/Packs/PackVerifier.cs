using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node.Encryption;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>
/// Verifies the packed keyspaces of many backups, and reads each shared file once. It compares the rows of a pack with
/// its fingerprints, and then needs only those for the digests of each map.
/// </summary>
/// <param name="store">The place.</param>
/// <param name="pool">Its chunks.</param>
/// <param name="catalog">If it has the keyspace's kind, each row is parsed too, and its chunks are read.</param>
internal sealed class PackVerifier(IBackupStore store, ChunkPool pool, Catalog? catalog)
{
    // Beyond the fingerprints of 16 million rows, their files are read again.
    private const long MaxCachedBytes = 256 * 1024 * 1024;

    // For each verified pack, the rows that refer to chunks. A malformed row has the default value.
    private readonly Dictionary<string, Dictionary<int, ImmutableArray<ExternalChunk>>> _verified = [];
    private readonly Dictionary<string, byte[]> _fingerprints = [];
    private long _cachedBytes;
    private byte[]? _chunk;

    /// <summary>Verifies the map of a keyspace, its packs and their chunks.</summary>
    /// <param name="backup">The backup.</param>
    /// <param name="keyspace">One of its keyspaces that has packs.</param>
    /// <param name="report">Gets the length of the rows and chunks that are done.</param>
    /// <param name="stop">Cancels the reads.</param>
    /// <exception cref="CorruptFileException">A file is damaged or missing.</exception>
    public async Task VerifyAsync(
        BackupManifest backup, KeyspaceBackup keyspace, Action<long> report, CancellationToken stop)
    {
        PackedKeyspace packed =
            await PackedKeyspace.ReadAsync(store, backup.Id, keyspace.Settings.Name, keyspace.File.Sha256, stop);
        using RowMapReader map = await RowMapReader.OpenAsync(packed, stop);
        Dictionary<int, (Pack Pack, string Identity)> packs = packed.List.Packs.ToDictionary(
            static pack => pack.Number, pack => (pack, IdentityOf(packed.Folder, pack, map.Key)));
        var fingerprints = new ByteWriter();
        for (long done = 0; map.Shard < map.Headers.Count; fingerprints.Clear())
        {
            stop.ThrowIfCancellationRequested();
            Segment segment = await map.ReadAsync(stop);
            foreach ((int number, int start, int count) in segment.Runs())
            {
                if (!packs.TryGetValue(number, out (Pack Pack, string Identity) used))
                {
                    throw map.Damaged($"its list lacks pack {number}");
                }

                byte[] all = await LoadAsync(packed.Folder, used.Pack, used.Identity, map, stop);
                if ((long)start + count > all.Length / RowHash.Bytes)
                {
                    throw map.Damaged($"pack {number} lacks some of its rows");
                }

                fingerprints.Raw(all.AsSpan(start * RowHash.Bytes, count * RowHash.Bytes));
                Dictionary<int, ImmutableArray<ExternalChunk>> special = _verified[used.Identity];
                for (int row = start; special.Count > 0 && row < start + count; row++)
                {
                    if (!special.TryGetValue(row, out ImmutableArray<ExternalChunk> chunks)) { continue; }
                    if (chunks.IsDefault) { throw map.Damaged($"row {row} of pack {number} is malformed"); }
                    foreach (ExternalChunk chunk in chunks)
                    {
                        _chunk ??= new byte[ExternalChunk.MaxLength];
                        await pool.VerifyAsync(chunk, backup.Key, _chunk.AsMemory(0, chunk.Length), stop);
                        report(done += chunk.Length);
                    }
                }
            }

            if (RowHash.Digest(fingerprints.Written) != segment.Digest)
            {
                throw map.Damaged("the rows in its packs are not those that the cluster had");
            }

            report(done += segment.Uses.Sum(static use => use.Bytes));
        }
    }

    private static ImmutableArray<ExternalChunk> ChunksOf(
        DumpContent content, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        try
        {
            return content.IsWellFormed(key, value) ? content.Chunks?.ChunksOf(key, value) ?? [] : default;
        }
        catch (Exception defect) when (MalformedRecord.MayCause(defect))
        {
            return default;
        }
    }

    // A mirror may have separate copies where the original place has hard links, and each copy can be damaged.
    private string IdentityOf(string folder, Pack pack, MasterKey? key) =>
        $"{key?.Id} {pack.RowFile} {string.Join(' ', pack.Files.Select(file => store.IdentityOf($"{folder}/{file}")))}";

    // Returns the fingerprints of a pack, whose rows are then verified.
    private async ValueTask<byte[]> LoadAsync(
        string folder, Pack pack, string identity, RowMapReader map, CancellationToken stop)
    {
        if (_fingerprints.TryGetValue(identity, out byte[]? cached)) { return cached; }
        var stored = new ByteWriter();
        using FrameReader hashes = await PackReader.OpenAsync(store, folder, pack.HashFile, map.Key, stop);
        while (await hashes.ReadAsync(stop) is { IsEmpty: false } frame) { stored.Raw(frame.Span); }
        if (!_verified.ContainsKey(identity))
        {
            DumpContent? content = catalog?.Find(map.Headers[0].Machine)?.Dumps;
            var computed = new ByteWriter();
            Dictionary<int, ImmutableArray<ExternalChunk>> special = [];
            using FrameReader rows = await PackReader.OpenAsync(store, folder, pack.RowFile, map.Key, stop);
            while (await rows.ReadAsync(stop) is { IsEmpty: false } frame)
            {
                for (var from = new ByteReader(frame.Span); from.Remaining > 0;)
                {
                    ReadOnlySpan<byte> key = from.Bytes();
                    ReadOnlySpan<byte> value = from.Bytes();
                    if (from.Failed) { throw rows.Damaged("a row is cut off"); }
                    ImmutableArray<ExternalChunk> chunks = content is null ? [] : ChunksOf(content, key, value);
                    if (chunks.IsDefault || !chunks.IsEmpty) { special[computed.Length / RowHash.Bytes] = chunks; }
                    RowHash.Write(computed, RowHash.Of(key, value));
                }
            }

            _verified[identity] = computed.Written.SequenceEqual(stored.Written)
                ? special
                : throw rows.Damaged("its rows do not match their fingerprints");
        }

        if ((_cachedBytes += stored.Length) > MaxCachedBytes)
        {
            _fingerprints.Clear();
            _cachedBytes = stored.Length;
        }

        return _fingerprints[identity] = stored.ToArray();
    }
}
