using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node.Files;
using Quorate.Storage.Wal;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Wal;

/// <summary>The kernel reads a page that is not cached before it overwrites a part of it.</summary>
public sealed class WalPageTests
{
    private const int PageBytes = 4096;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void No_write_needs_the_old_content_of_a_page(bool isEncrypted)
    {
        var disk = new SimDisk();
        var cache = new ColdCache(isEncrypted ? EncryptedDisk.Of(disk) : disk);
        WriteAheadLog log = WriteAheadLog.Open(cache, "wal", new() { SegmentBytes = 16 * 1024 }, out _);
        var (batch, model, random) = (new WalBatch(), new WalModel(), new Prng(1));
        for (ulong index = 1; index <= 300; index++)
        {
            batch.Clear();
            model.Entry(batch, 1, index, 1, new byte[random.Below(index % 10 == 0 ? 20_000 : 1000)]);
            log.Write(batch);
            log.Sync();
            log.PrepareNext();
        }

        Assert.True(cache.Pages > 100, $"only {cache.Pages} pages were written");
        Assert.Equal(0, cache.Reads);
        disk.Crash();
        WalRecovery found = WriteAheadLog.Read(isEncrypted ? EncryptedDisk.Of(disk) : disk, "wal");
        Assert.Equal(0, found.TornBytes);
        Assert.Equal(300, Assert.Single(found.Shards).Entries.Length);
    }

    // No page of a file is cached when the file is opened.
    private sealed class ColdCache(IFileSystem files) : ForwardingFileSystem(files)
    {
        public int Pages { get; private set; }

        public int Reads { get; private set; }

        public override IFile Open(string path, OpenMode mode) => new ColdFile(this, base.Open(path, mode), mode);

        private sealed class ColdFile(ColdCache cache, IFile file, OpenMode mode) : ForwardingFile(file)
        {
            private readonly HashSet<long> _cached = [];

            public override void Write(long offset, ReadOnlySpan<byte> bytes)
            {
                base.Write(offset, bytes);
                long end = offset + bytes.Length;
                for (long page = offset / PageBytes * PageBytes; page < end; page += PageBytes)
                {
                    if (mode == OpenMode.Create || !_cached.Add(page)) { continue; }
                    cache.Pages++;
                    if (page < offset || page + PageBytes > end) { cache.Reads++; }
                }
            }
        }
    }
}
