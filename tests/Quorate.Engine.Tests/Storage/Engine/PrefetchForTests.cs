using System.Text;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

public sealed class PrefetchForTests
{
    private static readonly EngineKeys Keys = new(static key => 4, static _ => null, SortsNewestFirst: true, WrittenAt: static key => 100ul - key[4]);

    // Goal: the disk is asked ahead for just the block that is then read, and for none that is in the cache.
    [Fact]
    public void What_is_foreseen_is_what_is_read()
    {
        var disk = new WatchedFiles(new SimDisk());
        using StorageEngine engine = Filled(disk);
        engine.PrefetchFor("k050"u8, "k050"u8);
        Assert.True(engine.TryGetFirst("k050"u8, "k050"u8, out _, out _)); // Reads the index too, if that was not in the cache.
        Assert.Equal(disk.Foreseen, disk.Reads.TakeLast(1));

        engine.PrefetchFor("k050"u8, "k050"u8);
        engine.PrefetchFor("k999"u8, "k999"u8);
        Assert.Single(disk.Foreseen);
    }

    // Goal: of a machine whose newest keys sort first, what memory holds under a prefix is the answer: no file is asked or foreseen.
    [Fact]
    public void What_is_newest_in_memory_needs_no_file()
    {
        var disk = new WatchedFiles(new SimDisk());
        using StorageEngine engine = Filled(disk);
        engine.Put("k0501"u8, "new"u8);
        int reads = disk.Reads.Count;
        engine.PrefetchFor("k050"u8, "k050"u8);
        Assert.True(engine.TryGetFirst("k050"u8, "k050"u8, out ReadOnlySpan<byte> key, out _));
        Assert.Equal("k0501", Encoding.ASCII.GetString(key));
        Assert.Empty(disk.Foreseen);
        Assert.Equal(reads, disk.Reads.Count);
    }

    [Fact]
    public void A_whole_key_is_prefetched_from_its_newest_source_only()
    {
        var disk = new WatchedFiles(new SimDisk());
        using StorageEngine engine = StorageEngine.Open(
            disk, "s", new() { BlockBytes = 256 }, new(static key => key.Length, static _ => null));
        for (ulong file = 1; file <= 2; file++)
        {
            for (int i = 0; i < 100; i++) { engine.Put(Encoding.ASCII.GetBytes($"k{i:000}"), new byte[50]); }
            engine.Publish(new(new(file), new(1)));
            engine.RequestFlush();
            Run(engine);
        }

        engine.Put("k020"u8, "new"u8);
        engine.PrefetchFor("k020"u8, "k020"u8);
        engine.PrefetchFor("k050"u8, "k050"u8);
        Assert.True(engine.TryGet("k050"u8, out _));
        Assert.Equal(disk.Reads[^1], Assert.Single(disk.Foreseen));
    }

    // Goal: a file in which all is older than what a newer one has shown is not asked, though it has a version of the same key.
    [Fact]
    public void What_is_newest_in_a_file_needs_no_older_one()
    {
        var disk = new WatchedFiles(new SimDisk());
        using StorageEngine engine = Filled(disk);
        for (int i = 0; i < 100; i++) { engine.Put(Encoding.ASCII.GetBytes($"k{i:000}1"), new byte[50]); }
        engine.Publish(new(new(2), new(1)));
        engine.RequestFlush();
        Run(engine);
        disk.Reads.Clear();
        Assert.True(engine.TryGetFirst("k050"u8, "k050"u8, out ReadOnlySpan<byte> key, out _));
        Assert.Equal("k0501", Encoding.ASCII.GetString(key));
        Assert.Single(disk.Reads.Select(static read => read.Path).Distinct());
        Assert.True(engine.TryGetFirst("k050"u8, "k0502"u8, out key, out _)); // As of an earlier time.
        Assert.Equal("k0502", Encoding.ASCII.GetString(key));
    }

    // Goal: the engine says that it reads the disk as long as it does, and no longer.
    [Fact]
    public void Foreseeing_is_worth_it_only_while_blocks_are_missing()
    {
        using StorageEngine engine = Filled(new WatchedFiles(new SimDisk()));
        Assert.False(engine.IsDiskBound);
        ReadAll(engine);
        Assert.True(engine.IsDiskBound);
        for (int round = 0; round < 10; round++) { ReadAll(engine); }
        Assert.False(engine.IsDiskBound);
    }

    // Goal: where the system has the files in memory nothing is foreseen, whatever the cache lacks.
    [Fact]
    public void Foreseeing_is_worth_it_only_while_reads_wait()
    {
        var files = new WatchedFiles(new SimDisk());
        using StorageEngine engine = Filled(files);
        ReadAll(engine);
        using IReadView view = engine.OpenReadView();
        Assert.Equal((true, true), (engine.IsDiskBound, view.BenefitsFromPrefetch));
        files.BenefitsFromPrefetch = false;
        Assert.Equal((false, false), (engine.IsDiskBound, view.BenefitsFromPrefetch));
    }

    // Goal: what merges read is not taken for what requests miss.
    [Fact]
    public void A_merge_alone_is_no_reason_to_foresee()
    {
        var cache = new BlockCache(1 << 20);
        using StorageEngine engine = Filled(new SimDisk(), cache);
        engine.Publish(new(new(2), new(1)));
        long misses = cache.Misses;
        engine.RequestCompactAll();
        Run(engine);
        engine.Publish(new(new(3), new(1)));
        Assert.Equal(misses, cache.Misses);
        Assert.False(engine.IsDiskBound);
        Assert.True(engine.CompactedBytes > 0);
    }

    // One file of a hundred keys, k0002 to k0992, and nothing of it in the cache.
    private static StorageEngine Filled(IFileSystem files, BlockCache? cache = null)
    {
        var options = new EngineOptions { BlockBytes = 256 };
        using (StorageEngine first = StorageEngine.Open(files, "s", options, Keys))
        {
            for (int i = 0; i < 100; i++) { first.Put(Encoding.ASCII.GetBytes($"k{i:000}2"), new byte[50]); }
            first.Publish(new(new(1), new(1)));
            first.RequestFlush();
            Run(first);
        }

        return StorageEngine.Open(files, "s", options, Keys, cache);
    }

    private static void ReadAll(StorageEngine engine)
    {
        for (int i = 0; i < 100; i++)
        {
            byte[] prefix = Encoding.ASCII.GetBytes($"k{i:000}");
            Assert.True(engine.TryGetFirst(prefix, prefix, out _, out _));
        }
    }

    private static void Run(StorageEngine engine)
    {
        while (engine.NextJob() is { } job)
        {
            job.Run();
            engine.Complete(job, failed: false);
        }
    }

    private sealed class WatchedFiles(IFileSystem files) : IFileSystem
    {
        public List<(string Path, long Offset, long Length)> Foreseen { get; } = [];

        public List<(string Path, long Offset, long Length)> Reads { get; } = [];

        public bool BenefitsFromPrefetch { get; set; } = true;

        public IFile Open(string path, OpenMode mode) => new WatchedFile(files.Open(path, mode), this);

        public bool Exists(string path) => files.Exists(path);

        public IReadOnlyList<string> List(string directory) => files.List(directory);

        public void CreateDirectory(string path) => files.CreateDirectory(path);

        public void DeleteDirectory(string path) => files.DeleteDirectory(path);

        public void Delete(string path) => files.Delete(path);

        public void Rename(string from, string to) => files.Rename(from, to);

        public void HardLink(string existing, string added) => files.HardLink(existing, added);

        public void SyncDirectory(string directory) => files.SyncDirectory(directory);

        private sealed class WatchedFile(IFile file, WatchedFiles watch) : IFile
        {
            public string Path => file.Path;

            public long Length => file.Length;

            public int Read(long offset, Span<byte> buffer)
            {
                watch.Reads.Add((Path, offset, buffer.Length));
                return file.Read(offset, buffer);
            }

            public void DropPageCache(long offset, long length) => file.DropPageCache(offset, length);

            public void Prefetch(long offset, long length) => watch.Foreseen.Add((Path, offset, length));

            public void Write(long offset, ReadOnlySpan<byte> bytes) => file.Write(offset, bytes);

            public void SetLength(long length) => file.SetLength(length);

            public void Sync() => file.Sync();

            public void Dispose() => file.Dispose();
        }
    }
}
