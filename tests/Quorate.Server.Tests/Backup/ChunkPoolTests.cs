using Quorate.Backup;
using Quorate.Core;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Server.Tests.Backup;

/// <summary>The chunks that the backups of a place share, without a server.</summary>
public sealed class ChunkPoolTests : IDisposable
{
    private const string Old = "20260101T000000Z-a";
    private const string New = "20260102T000000Z-b";

    private readonly DirectoryBackupStore _store = new(Directory.CreateTempSubdirectory("quorate-pool-").FullName);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        Directory.Delete(_store.Place, recursive: true);
        _store.Dispose();
    }

    [Fact]
    public async Task The_files_have_the_documented_format_and_every_damaged_byte_is_found()
    {
        await BackUpAsync(_store, Old, 1);
        string list = Path.Combine(_store.Place, ChunkList.NameOf(Old, "k"));
        string chunk = Path.Combine(_store.Place, Assert.Single(await FilesAsync()));
        Assert.Matches("chunks/8c/8c2115e8852b6461b8346715a51e2ab0-[0-9a-f]{16}$", chunk);
        await CheckAsync(
            list, "0C010107030000000152D016A000" + "8C2115E8852B6461B8346715A51E2AB076AD9C56B35EE257EBA2C033AD52EEA0",
            () => ChunkPruning.RunAsync(_store, Stop));
        await CheckAsync(
            chunk, "01" + "4BF5122F344554C53BDE2EBB8CD2B7E3D1600AD631C385A5D7CCE23C7785459A", () => ReadAsync(1));

        static async Task CheckAsync(string path, string expected, Func<Task> read)
        {
            byte[] good = await File.ReadAllBytesAsync(path, Stop);
            Assert.Equal(expected, Convert.ToHexString(good));
            for (int at = 0; at < good.Length; at++)
            {
                foreach (byte[] bad in new[] { good[..at], [.. good[..at], (byte)(good[at] ^ 1), .. good[(at + 1)..]] })
                {
                    await File.WriteAllBytesAsync(path, bad, Stop);
                    await Assert.ThrowsAsync<CorruptFileException>(read);
                }
            }

            await File.WriteAllBytesAsync(path, good, Stop);
            await read();
        }
    }

    [Fact]
    public async Task A_backup_copies_only_new_chunks_and_a_renamed_one_keeps_its_own()
    {
        Assert.Equal(new(2, 2), await BackUpAsync(_store, Old, 1, 2));
        Assert.Equal(new(2, 1), await BackUpAsync(_store, New, 2, 3));
        Directory.Move(Path.Combine(_store.Place, Old), Path.Combine(_store.Place, "keep"));
        Assert.Equal(0, await ChunkPruning.RunAsync(_store, Stop));
        Directory.Delete(Path.Combine(_store.Place, "keep"), recursive: true);
        Assert.Equal(1, await ChunkPruning.RunAsync(_store, Stop));
        await ReadAsync(2, 3);
        Assert.Equal(2, (await FilesAsync()).Count);
    }

    [Fact]
    public async Task A_backup_replaces_a_damaged_chunk_instead_of_reusing_it()
    {
        await BackUpAsync(_store, Old, 1, 2);
        await File.WriteAllBytesAsync(Path.Combine(_store.Place, (await FilesAsync())[0]), new byte[33], Stop);
        Assert.Equal(new(2, 1), await BackUpAsync(_store, New, 1, 2));
        await ReadAsync(1, 2);
        Assert.Equal(2, (await FilesAsync()).Count);
    }

    // One of the two pauses before each of its steps in turn, while the other runs from start to end.
    [Theory]
    [InlineData("backup pauses")]
    [InlineData("pruning pauses")]
    [InlineData("pruning dies")]
    public async Task Pruning_never_takes_a_chunk_from_a_running_backup(string race)
    {
        for (int step = 0; ; step++)
        {
            await BackUpAsync(_store, Old, 1, 2);
            await _store.DeleteAsync(ChunkList.NameOf(Old, "k"), Stop);
            bool isBackup = race == "backup pauses";
            using var paused = new PausedStore(_store, step, async () =>
            {
                await RunAsync(_store, !isBackup);
                if (race == "pruning dies") { throw new OperationCanceledException(); }
            });
            Exception? failure = await Record.ExceptionAsync(() => RunAsync(paused, isBackup));
            Assert.True(failure is null or OperationCanceledException, $"{failure}");
            if (!paused.HasPaused)
            {
                Assert.True(step > 3);
                return;
            }

            await ReadAsync(2, 3);
            await _store.DeleteAsync(ChunkList.NameOf(New, "k"), Stop);
            await ChunkPruning.RunAsync(_store, Stop);
            await ChunkPruning.RunAsync(_store, Stop); // This one removes the notice of a dead pruning.
            Assert.Empty(await FilesAsync());
        }

        static Task RunAsync(IBackupStore store, bool isBackup) =>
            isBackup ? BackUpAsync(store, New, 2, 3) : ChunkPruning.RunAsync(store, Stop);
    }

    // The only byte of a chunk is also its owner.
    private static ExternalChunk Chunk(byte only) => new(new[] { only }, new(7), 3, 1, Crc32C.Compute([only]));

    private static async Task<BackupChunks> BackUpAsync(IBackupStore store, string id, params byte[] chunks)
    {
        string list = ChunkList.NameOf(id, "k");
        await store.WriteAsync(list, to => ChunkList.WriteAsync(to, chunks.Select(Chunk), Stop), Stop);
        return await new ChunkPool(store).FillAsync(list, new Source(), static _ => { }, Stop);
    }

    private async Task ReadAsync(params byte[] chunks)
    {
        foreach (byte only in chunks)
        {
            await new ChunkPool(_store).ReadAsync(Chunk(only), backupKey: null, new byte[1], Stop);
        }
    }

    private ValueTask<List<string>> FilesAsync() =>
        _store.ListAsync(ChunkPool.Folder, Stop).Select(static file => file.Name).ToListAsync(Stop);

    private sealed class Source : IChunkSource
    {
        public IChunkLayout Layout => throw new NotSupportedException();

        public Task HoldAsync(CancellationToken stop) => Task.CompletedTask;

        public Task<ReadOnlyMemory<byte>> ReadAsync(ExternalChunk chunk, CancellationToken stop) =>
            Task.FromResult(chunk.Owner);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    private sealed class PausedStore(IBackupStore store, int step, Func<Task> meanwhile) : IBackupStore
    {
        private int _steps;

        public bool HasPaused => _steps > step;

        public string Place => store.Place;

        public Task<IReadOnlyList<string>> ListAsync(CancellationToken stop) => Next().ListAsync(stop);

        public IAsyncEnumerable<StoredFile> ListAsync(string folder, CancellationToken stop) =>
            Next().ListAsync(folder, stop);

        public Task<Stream> OpenAsync(string name, CancellationToken stop) => Next().OpenAsync(name, stop);

        public Task WriteAsync(string name, Func<Stream, Task> write, CancellationToken stop) =>
            Next().WriteAsync(name, write, stop);

        public Task DeleteAsync(string name, CancellationToken stop) => Next().DeleteAsync(name, stop);

        public void Dispose()
        {
        }

        private IBackupStore Next()
        {
            if (Interlocked.Increment(ref _steps) == step + 1) { Task.Run(meanwhile).GetAwaiter().GetResult(); }
            return store;
        }
    }
}
