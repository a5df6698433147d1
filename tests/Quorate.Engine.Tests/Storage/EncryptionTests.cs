using System.Buffers.Binary;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Engine.Tests.Storage.Engine;
using Quorate.Fixtures;
using Quorate.Node.Encryption;
using Quorate.Replication;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage;

/// <summary>Encrypted files, manifests and the file of data keys, on a simulated disk.</summary>
public sealed class EncryptionTests
{
    private const int Page = 4096;
    private const int PageData = 4068;
    private const int LargePageData = 16_356;

    private readonly SimDisk _disk = new();
    private readonly IFileSystem _files;

    public EncryptionTests() => _files = EncryptedDisk.Of(_disk);

    [Theory]
    [InlineData("", PageData, 63)]
    [InlineData("1/chunks/", LargePageData, 15)]
    public void Any_part_of_a_file_reads_as_it_was_appended(string directory, int data, int pagesPerCall)
    {
        var random = new Prng(1);
        _files.CreateDirectory("1/chunks");
        int[] lengths = [0, 1, data - 1, data, data + 1, pagesPerCall * data, (pagesPerCall + 1) * data, 700_001];
        foreach (int length in lengths)
        {
            byte[] content = Content(length);
            string name = $"{directory}{length}.sst";
            IFile writer = _files.Open(name, OpenMode.Create);
            for (int at = 0, count; at < length; at += count)
            {
                if (random.Chance(1, 2))
                {
                    writer.Dispose();
                    writer = _files.Open(name, OpenMode.ReadWrite);
                }

                int most = random.Chance(1, 3) ? 400_000 : 5_000;
                count = Math.Min(length - at, random.Chance(1, 4) ? data - (at % data) : random.Below(most));
                writer.Write(at, content.AsSpan(at, count));
            }

            writer.Dispose();
            using IFile file = _files.Open(name, OpenMode.Read);
            Assert.Equal(length, file.Length);
            Assert.Equal(content, ReadAll(_files, name));
            for (int i = 0; i < 40; i++)
            {
                int from = random.Below(length + 5_000);
                byte[] part = new byte[random.Below(i % 4 == 0 ? 600_000 : 9_000)];
                Assert.Equal(content.Skip(from).Take(part.Length).ToArray(), part[..file.Read(from, part)]);
            }
        }
    }

    [Theory]
    [InlineData("1/chunks/a", "b", 4)]
    [InlineData("a", "1/chunks/b", 17)]
    public void A_chunk_has_large_pages_and_a_moved_file_keeps_its_own(string name, string moved, int pages)
    {
        _files.CreateDirectory("1/chunks");
        byte[] content = Write(_files, name, 4 * LargePageData);
        Assert.Equal(Page + content.Length + (pages * (Page - PageData)), _disk.ReadAll(name).Length);
        _files.Rename(name, moved);
        using IFile file = _files.Open(moved, OpenMode.Read);
        byte[] end = new byte[20_000];
        Assert.Equal(content[50_000..], end[..file.Read(50_000, end)]);
        Assert.Equal(content.Length, file.Length);
    }

    [Fact]
    public void Readers_of_a_file_share_its_key()
    {
        DataKeys keys = KeysFile.Open(new SimDisk(), EncryptedDisk.Masters(1), new Prng(1).Fill)!;
        using FileKey written = keys.NewKey("pages");
        Assert.Same(keys.FindCached(written.Reference, "pages"), keys.FindCached(written.Reference, "pages"));
    }

    [Fact]
    public void A_change_of_any_byte_is_found_and_the_pages_before_it_are_returned()
    {
        byte[] content = Write(_files, "a.sst", PageData + 100);
        for (int at = 0; at < _disk.ReadAll("a.sst").Length; at += at % Page < 60 ? 1 : 37)
        {
            _disk.FlipBit("a.sst", (8 * at) + (at % 8));
            using IFile file = _files.Open("a.sst", OpenMode.Read);
            byte[] buffer = new byte[content.Length];
            int intact = (int)Assert.Throws<CorruptFileException>(() => file.Read(0, buffer)).Offset;
            Assert.Equal(at < 2 * Page ? 0 : PageData, intact);
            Assert.Equal(content[..intact], buffer[..intact]);
            _disk.FlipBit("a.sst", (8 * at) + (at % 8));
        }
    }

    [Fact]
    public void A_page_is_valid_only_at_its_place_in_its_file()
    {
        Write(_files, "a.sst", 2 * PageData);
        Write(_files, "b.sst", 2 * PageData);
        (byte[] a, byte[] b) = (_disk.ReadAll("a.sst"), _disk.ReadAll("b.sst"));
        _disk.Put("swapped.sst", [.. a[..Page], .. a[(2 * Page)..], .. a[Page..(2 * Page)]]);
        _disk.Put("mixed.sst", [.. a[..(2 * Page)], .. b[(2 * Page)..]]);
        Assert.Throws<CorruptFileException>(() => ReadAll(_files, "swapped.sst"));
        Assert.Throws<CorruptFileException>(() => ReadAll(_files, "mixed.sst"));
    }

    [Theory]
    [InlineData(20)]
    [InlineData(Page + 500)]
    [InlineData((2 * Page) + 50)]
    public void A_bit_that_flipped_in_the_page_cache_is_no_damage(int at)
    {
        byte[] content = Write(_files, "a.sst", PageData + 100);
        _disk.FlipCachedBit("a.sst", 8 * at);
        Assert.Equal(content, ReadAll(_files, "a.sst"));
    }

    [Fact]
    public void A_file_is_not_appended_to_after_its_sync()
    {
        using IFile file = _files.Open("a.sst", OpenMode.Create);
        file.Write(0, [1]);
        file.Sync();
        Assert.Throws<InvariantException>(() => file.Write(1, [2]));
    }

    [Fact]
    public void A_last_edit_with_a_good_checksum_and_a_wrong_tag_is_damage()
    {
        const string Path = "shard/MANIFEST";
        using (var engine = StorageEngine.Open(_files, "shard", new(), EngineWorld.Keys))
        {
            engine.Put("secret"u8, "value"u8);
            engine.Publish(new(new(1), new(1)));
            engine.RequestFlush();
            while (engine.NextJob() is { } job)
            {
                job.Run();
                engine.Complete(job, failed: false);
            }
        }

        byte[] manifest = _disk.ReadAll(Path)[..^Page]; // Without the seal, a torn edit would be dropped.
        Assert.True(manifest.AsSpan().IndexOf("secret"u8) < 0);
        int offset = manifest.Length - Page;
        manifest[offset + 80] ^= 1;
        _disk.Put(Path, manifest);
        Assert.Equal(LogPosition.Zero, StorageEngine.ReadFlushedPosition(_files, "shard"));

        var covered = new ByteWriter();
        covered.Raw(manifest.AsSpan(12, 8));
        covered.U64((ulong)offset);
        covered.Raw(manifest.AsSpan(offset, 4));
        covered.Raw(manifest.AsSpan(offset + 8, BinaryPrimitives.ReadInt32LittleEndian(manifest.AsSpan(offset))));
        BinaryPrimitives.WriteUInt32LittleEndian(manifest.AsSpan(offset + 4), Crc32C.Compute(covered.Written));
        _disk.Put(Path, manifest);
        var damage = Assert.Throws<CorruptFileException>(() => StorageEngine.ReadFlushedPosition(_files, "shard"));
        Assert.Equal("a record fails authentication", damage.Defect);
    }

    // Method: the rotation is interrupted in each of its changes. The process dies, the next one writes, and only
    // then does the power fail, so that a name which was never synced is lost.
    [Fact]
    public void A_rotation_that_is_interrupted_anywhere_loses_no_key()
    {
        byte[] content = CreateDirectory();
        int change = 1;
        for (bool isCut = true; isCut; change++)
        {
            SimDisk disk = _disk.Clone();
            disk.CrashAtChange = change;
            isCut = Record.Exception(() => KeysFile.Open(disk, EncryptedDisk.Masters(2, 1))) is SimCrashException;
            SimDisk torn = disk.Clone();
            torn.Crash(new Prng((ulong)change), SimCrash.Mixed);
            Assert.Equal(
                content, ReadAll(KeysFile.Open(torn, EncryptedDisk.Masters(2, 1))!.WrapFileSystem(torn), "d/a.sst"));

            disk.ExitProcess();
            byte[] added = Write(KeysFile.Open(disk, EncryptedDisk.Masters(2, 1))!.WrapFileSystem(disk), "d/b.sst", 10);
            disk.SyncDirectory("d");
            disk.Crash();
            IFileSystem files = KeysFile.Open(disk, EncryptedDisk.Masters(2))!.WrapFileSystem(disk);
            Assert.Equal(content, ReadAll(files, "d/a.sst"));
            Assert.Equal(added, ReadAll(files, "d/b.sst"));
            Assert.Throws<WrongDataDirectoryException>(() => KeysFile.Open(disk, EncryptedDisk.Masters(1)));
        }

        Assert.True(change > 5, $"only {change} changes");
    }

    [Fact]
    public void Keys_that_are_missing_wrong_or_damaged_change_nothing()
    {
        CreateDirectory();
        long changes = _disk.Changes;
        Assert.Throws<WrongDataDirectoryException>(() => KeysFile.Open(_disk, masters: null));
        Assert.Throws<WrongDataDirectoryException>(() => KeysFile.Open(_disk, EncryptedDisk.Masters(2)));
        _disk.FlipBit("keys", 400);
        Assert.Throws<CorruptFileException>(() => KeysFile.Open(_disk, EncryptedDisk.Masters(1)));
        _disk.LoseFile("keys");
        Assert.Throws<CorruptFileException>(() => KeysFile.Open(_disk, EncryptedDisk.Masters(1)));
        Assert.Equal(changes, _disk.Changes);
    }

    [Fact]
    public void An_outdated_or_foreign_file_of_keys_is_refused_and_changes_nothing()
    {
        byte[] content = CreateDirectory();
        var other = new SimDisk();
        KeysFile.Open(other, EncryptedDisk.Masters(1));
        byte[][] wrong = [_disk.ReadAll("keys"), other.ReadAll("keys")];
        MasterKeys masters = EncryptedDisk.Masters(2, 1);
        KeysFile.Open(_disk, masters);
        byte[] current = _disk.ReadAll("keys");
        foreach (byte[] copy in wrong)
        {
            _disk.Put("keys", copy);
            long changes = _disk.Changes;
            var refusal = Assert.Throws<WrongDataDirectoryException>(() => KeysFile.Open(_disk, masters));
            Assert.Contains("is older than the data", refusal.Message, StringComparison.Ordinal);
            Assert.Equal(changes, _disk.Changes);
        }

        _disk.Put("keys", current);
        _disk.LoseFile(NewestKeyFile.Name);
        Assert.Equal(content, ReadAll(KeysFile.Open(_disk, masters)!.WrapFileSystem(_disk), "d/a.sst"));
        Assert.True(_disk.Exists(NewestKeyFile.Name));
    }

    [Fact]
    public void A_new_directory_does_not_replace_a_foreign_file_of_the_same_name()
    {
        _disk.Put("keys", "the operator's keys"u8);
        Assert.Throws<CorruptFileException>(() => KeysFile.Open(_disk, EncryptedDisk.Masters(1)));
        Assert.Null(KeysFile.Open(_disk, masters: null));
        Assert.Equal(0, _disk.Changes);
    }

    private static byte[] Content(int length)
    {
        byte[] content = new byte[length];
        new Prng((ulong)length).Fill(content);
        return content;
    }

    private static byte[] Write(IFileSystem files, string name, int length)
    {
        byte[] content = Content(length);
        using IFile file = files.Open(name, OpenMode.Create);
        file.Write(0, content);
        file.Sync();
        return content;
    }

    private static byte[] ReadAll(IFileSystem files, string name)
    {
        using IFile file = files.Open(name, OpenMode.Read);
        byte[] bytes = new byte[file.Length + 1];
        return bytes[..file.Read(0, bytes)];
    }

    private byte[] CreateDirectory()
    {
        IFileSystem files = KeysFile.Open(_disk, EncryptedDisk.Masters(1))!.WrapFileSystem(_disk);
        NodeIdentity.Create(files, new(1), new(1), directoryId: 1);
        files.CreateDirectory("d");
        byte[] content = Write(files, "d/a.sst", 100);
        _disk.WriteBack();
        return content;
    }
}
