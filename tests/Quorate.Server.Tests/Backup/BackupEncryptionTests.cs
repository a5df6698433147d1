using System.Security.Cryptography;
using System.Text;
using Quorate.Backup;
using Quorate.Core;
using Quorate.Node.Encryption;
using Quorate.Settings;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Server.Tests.Backup;

/// <summary>The format of encrypted backups, and the pool of chunks under several keys, without a server.</summary>
public sealed class BackupEncryptionTests : IDisposable
{
    private const int Header = BackupCipher.HeaderBytes;
    private const int Segment = BackupCipher.SegmentBytes;
    private const int Stored = Segment + BackupCipher.TagBytes;

    private readonly string _path = Directory.CreateTempSubdirectory("quorate-encrypted-").FullName;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_path, recursive: true);

    // Node.js computed these bytes from the description in Encryption.md.
    [Fact]
    public async Task A_file_in_the_documented_format_is_read()
    {
        byte[] file = Convert.FromHexString(
            "00515254454E43016582633F53B6FA4B02020202020202020202020202020202020202020202020202020202020202020E256127"
            + "112959C296D068773E457E8BFBE2471E974F09E2C1");
        Assert.Equal("hello"u8.ToArray(), await DecryptAsync(file, KeysOf(1), "name", new Random(0)));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Any_content_returns_whole_and_no_changed_file_is_accepted()
    {
        BackupKeys keys = KeysOf(1);
        for (int seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            int extra = random.Next(4) switch { 0 => 0, 1 => 1, 2 => Segment - 1, _ => random.Next(Segment) };
            byte[] content = new byte[(random.Next(4) * Segment) + extra];
            random.NextBytes(content);
            byte[] file = await EncryptAsync(content, keys, "a", random);
            byte[] again = await EncryptAsync(content, keys, "a", random);
            Assert.Equal(content.Length, BackupCipher.PlaintextLength(file.Length));
            byte[] read = await DecryptAsync(file, KeysOf(2, 1), "a", random);
            Assert.True(content.AsSpan().SequenceEqual(read), $"seed {seed}");

            byte[][] parts = [.. file[Header..].Chunk(Stored)];
            int at = random.Next(8, random.Next(2) == 0 ? Header : file.Length);
            int part = random.Next(parts.Length);
            int start = Header + (part * Stored);
            List<(string Change, byte[] Bytes, string Words)> changes =
            [
                ("flip", [.. file[..at], (byte)(file[at] ^ (1 << random.Next(8))), .. file[(at + 1)..]], ""),
                ("cut", file[..at], "truncated"),
                ("cut between segments", file[..start], "truncated"),
                ("append", [.. file, 0], ""),
                ("repeat", [.. file[..start], .. parts[part], .. file[start..]], ""),
                ("drop", [.. file[..start], .. file[(start + parts[part].Length)..]], ""),
                ("splice", [.. file[..start], .. again[start..]], "fails authentication"),
            ];
            if (parts.Length > 2)
            {
                changes.Add((
                    "swap", [.. file[..Header], .. parts[1], .. parts[0], .. file[(Header + (2 * Stored))..]],
                    "out of order"));
            }

            foreach ((string change, byte[] bytes, string words) in changes)
            {
                Exception? failure = await Record.ExceptionAsync(() => DecryptAsync(bytes, keys, "a", random));
                Assert.True(
                    failure is CorruptFileException && failure.Message.Contains(words, StringComparison.Ordinal),
                    $"seed {seed}, {change}: {failure}");
            }

            await Assert.ThrowsAsync<CorruptFileException>(() => DecryptAsync(file, keys, "b", random));
        }
    }

    // The file's length decides where the dump ends and its hash begins, so a wrong length must not hide damage.
    [Fact]
    public async Task A_snapshot_is_refused_at_any_other_length()
    {
        using var writer = new DumpWriter(new DumpHeader(1, 0, 1, -1, "test"));
        List<byte> dump = [];
        for (var frame = new ByteWriter(); writer.MoveNext(frame); frame.Clear()) { dump.AddRange(frame.ToArray()); }
        BackupKeys keys = KeysOf(1);
        byte[] file = await EncryptAsync([.. dump, .. SHA256.HashData([.. dump])], keys, "", new Random(0));
        string path = Path.Combine(_path, "snapshot");
        await File.WriteAllBytesAsync(path, file, Stop);
        Assert.Equal(1, DumpFile.Verify(path, keys: keys).Header.Revision);
        foreach (int length in Enumerable.Range(0, file.Length + 40).Where(length => length != file.Length))
        {
            await File.WriteAllBytesAsync(path, file.Concat(new byte[40]).Take(length).ToArray(), Stop);
            Assert.Throws<CorruptFileException>(() => DumpFile.Verify(path, skipHash: true, keys: keys));
        }
    }

    [Fact]
    public async Task Each_key_has_its_own_chunks_and_pruning_needs_the_keys_of_all_backups()
    {
        // In a plaintext backup, this chunk must not be mistaken for an encrypted one.
        byte[] bytes = await EncryptAsync([7], KeysOf(9), "", new Random(0));
        var chunk = new ExternalChunk(new byte[] { 1 }, new(7), 3, bytes.Length, Crc32C.Compute(bytes));
        Assert.Equal(bytes.Length, await BackUpAsync("a", BackupKeys.None));
        Assert.Equal(0, await BackUpAsync("b", BackupKeys.None));
        Assert.Equal(bytes.Length, await BackUpAsync("c", KeysOf(1)));
        Assert.Equal(0, await BackUpAsync("d", KeysOf(1)));
        Assert.Equal(bytes.Length, await BackUpAsync("e", KeysOf(2, 1)));

        BackupKeyException retired =
            await Assert.ThrowsAsync<BackupKeyException>(() => ChunkPruning.RunAsync(Open(KeysOf(2)), Stop));
        Assert.Contains("delete its folder", retired.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<BackupKeyException>(() => ChunkPruning.RunAsync(Open(BackupKeys.None), Stop));
        Assert.Equal(0, await ChunkPruning.RunAsync(Open(KeysOf(2, 1)), Stop));
        Directory.Delete(Path.Combine(_path, "c"), recursive: true);
        Directory.Delete(Path.Combine(_path, "d"), recursive: true);
        Assert.Equal(1, await ChunkPruning.RunAsync(Open(KeysOf(2)), Stop));
        await ReadAsync(null);
        await ReadAsync(KeysOf(2).Current);

        // A plaintext file with the right checksums cannot take the place of an encrypted one.
        string[] files = [.. Directory.GetFiles(Path.Combine(_path, ChunkPool.Folder), "*", SearchOption.AllDirectories)
            .OrderBy(static file => new FileInfo(file).Length)];
        File.Copy(files[0], files[1], overwrite: true);
        await Assert.ThrowsAsync<CorruptFileException>(() => ReadAsync(KeysOf(2).Current));
        Assert.Equal(bytes.Length, await BackUpAsync("f", KeysOf(2)));
        await ReadAsync(KeysOf(2).Current);

        EncryptedBackupStore Open(BackupKeys keys) => new(new DirectoryBackupStore(_path), keys);

        Task ReadAsync(MasterKey? key) =>
            new ChunkPool(Open(KeysOf(2))).ReadAsync(chunk, key, new byte[bytes.Length], Stop);

        async Task<long> BackUpAsync(string id, BackupKeys keys)
        {
            using EncryptedBackupStore store = Open(keys);
            string list = ChunkList.NameOf(id, "k");
            await store.WriteAsync(list, to => ChunkList.WriteAsync(to, [chunk], Stop), Stop);
            await using var source = new Source(bytes);
            return (await new ChunkPool(store).FillAsync(list, source, static _ => { }, Stop)).CopiedBytes;
        }
    }

    [Fact]
    public async Task Damage_in_the_first_bytes_is_not_mistaken_for_plaintext()
    {
        BackupKeys keys = KeysOf(1) with { RefusesPlaintext = true };
        byte[] file = await EncryptAsync([7], keys, "", new Random(0));
        foreach (int at in Enumerable.Range(0, 7))
        {
            byte[] flipped = [.. file];
            flipped[at] ^= 1;
            Assert.Throws<CorruptFileException>(() => keys.KeyFor(flipped, "file"));
            Assert.Throws<CorruptFileException>(() => keys.KeyFor(file.AsSpan(0, at), "file"));
        }

        Assert.Throws<BackupKeyException>(() => keys.KeyFor(new byte[Header], "file"));
    }

    [Fact]
    public async Task A_damaged_newest_backup_does_not_hide_a_forgotten_key()
    {
        await WriteAsync("20260101T000000Z-a", KeysOf(1));
        await WriteAsync("20260102T000000Z-b", BackupKeys.None);
        using var store = new EncryptedBackupStore(new DirectoryBackupStore(_path), BackupKeys.None);
        await Assert.ThrowsAsync<BackupKeyException>(() => BackupShelf.NextIdAsync(store, Stop));

        async Task WriteAsync(string id, BackupKeys keys)
        {
            using var place = new EncryptedBackupStore(new DirectoryBackupStore(_path), keys);
            await place.WriteAsync(
                BackupShelf.ManifestOf(id), static to => to.WriteAsync(new byte[Header], Stop).AsTask(), Stop);
        }
    }

    [Theory]
    [InlineData("QUORATE_BACKUP_KEY_FILE")]
    [InlineData("QUORATE_BACKUP_KEY_COMMAND")]
    [InlineData("QUORATE_ENCRYPTION_KEY_FILE")]
    [InlineData("QUORATE_ENCRYPTION_KEY_COMMAND")]
    public void A_member_refuses_an_empty_key_setting(string variable)
    {
        List<string> problems = [];
        List<RawSetting> given =
            SettingsBuilder.FromEnvironment(new Dictionary<string, string> { [variable] = "" }, problems);
        _ = SettingsBuilder.Build(SettingsDefaults.Start, problems, given);
        Assert.Equal($"{variable} is empty. Give it a value, or remove it.", Assert.Single(problems));
    }

    private static BackupKeys KeysOf(params byte[] fillers) => new(MasterKeys.Parse(
        "test",
        Encoding.ASCII.GetBytes(string.Join(
            '\n', fillers.Select(static filler => Convert.ToBase64String([.. Enumerable.Repeat(filler, 32)]))))));

    private static int PieceOf(Random random) => random.Next(1 << random.Next(19));

    private static async Task<byte[]> EncryptAsync(byte[] content, BackupKeys keys, string context, Random random)
    {
        using var file = new MemoryStream();
        await BackupCipher.WriteAsync(file, keys.Current, context, WriteAsync, Stop);
        return file.ToArray();

        async Task WriteAsync(Stream to)
        {
            for (ReadOnlyMemory<byte> rest = content; !rest.IsEmpty;)
            {
                int count = Math.Min(rest.Length, PieceOf(random));
                await to.WriteAsync(rest[..count], Stop);
                rest = rest[count..];
            }
        }
    }

    // The file arrives in short reads, and the reader's calls are a mix of synchronous and asynchronous ones.
    private static async Task<byte[]> DecryptAsync(byte[] bytes, BackupKeys keys, string context, Random random)
    {
        using var stored = new MemoryStream(bytes);
        await using var file =
            new CallbackStream(buffer => stored.Read(buffer[..Math.Min(buffer.Length, 1 + PieceOf(random))]));
        byte[] start = BackupReader.ReadStart(file);
        await using var reader = new BackupReader(file, start, keys.KeyFor(start, "file"), context, "file");
        using var content = new MemoryStream();
        byte[] buffer = new byte[2 * Segment];
        while (true)
        {
            Memory<byte> piece = buffer.AsMemory(0, Math.Min(buffer.Length, 1 + PieceOf(random)));
            int count = random.Next(2) == 0 ? reader.Read(piece.Span) : await reader.ReadAsync(piece, Stop);
            if (count == 0) { return content.ToArray(); }
            content.Write(buffer, 0, count);
        }
    }

    private sealed class Source(byte[] bytes) : IChunkSource
    {
        public IChunkLayout Layout => throw new NotSupportedException();

        public Task HoldAsync(CancellationToken stop) => Task.CompletedTask;

        public Task<ReadOnlyMemory<byte>> ReadAsync(ExternalChunk chunk, CancellationToken stop) =>
            Task.FromResult<ReadOnlyMemory<byte>>(bytes);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
