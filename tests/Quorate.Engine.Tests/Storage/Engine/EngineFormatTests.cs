using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

public sealed class EngineFormatTests
{
    // The worked example of Engine/Files.md: if this changes, files of earlier builds can no longer be read.
    [Fact]
    public void The_formats_are_those_of_the_design_page()
    {
        SimDisk disk = Example();
        Assert.Equal(
            "0005046170706c657265640401007900040670656172677265656e00000000010000009897a77b000403706561720023" +
            "0000000001000000b1250c0406924208000448100cb339aea10301010e08056170706c650470656172429c20ba3c0000" +
            "000000000009000000490000000000000010000000270000000000000011000000010000000100000000000000010000" +
            "007d28ed4351524c4d53535431",
            Convert.ToHexStringLower(disk.ReadAll("s/0000000000000001.sst")));
        byte[] manifest = disk.ReadAll("s/MANIFEST");
        Assert.Equal("51524c4d4e465431010000000100000000000000821e68d6", Convert.ToHexStringLower(manifest.AsSpan(0, 24)));
        Assert.Equal("170000009b838d660102010902000100019d0103056170706c650470656172000000000000000000", Convert.ToHexStringLower(manifest.AsSpan(8192, 40)));
        Assert.Equal("01000000126a003102000000", Convert.ToHexStringLower(manifest.AsSpan(12288, 12)));
        Assert.Equal(16384, manifest.Length);
    }

    // A file of version 3, and an edit of type 3.
    [Fact]
    public void Deleted_ranges_keep_their_format()
    {
        SimDisk disk = Example(static engine => engine.DeleteRange("b"u8, "q"u8));
        Assert.Equal(
            "0005046170706c6572656404010079000000000100000000b038b38a0005036170706c790017000000000100000000aa" +
            "c017c206100208000408000400b19627b30201010a03056170706c65056170706c790101620171008cb602dd33000000" +
            "00000000090000004100000000000000160000001c000000000000001200000001000000010000000000000003000000" +
            "9916e07751524c4d53535431",
            Convert.ToHexStringLower(disk.ReadAll("s/0000000000000001.sst")));
        Assert.Equal(
            "14000000f6afbe7a0302010902000100019c0102056170706c650171000000000000000000000000",
            Convert.ToHexStringLower(disk.ReadAll("s/MANIFEST").AsSpan(8192, 40)));
        TableReport report = TableInspector.Inspect(disk, "s/0000000000000001.sst");
        Assert.Empty(report.Damage);
        InspectedRange range = Assert.Single(report.RangeTombstones);
        Assert.Equal(("b", "q"), (EngineWorld.Text(range.Lower.Span), EngineWorld.Text(range.Upper.Span)));
        ManifestReport manifest = ManifestInspector.Inspect(disk, "s/MANIFEST");
        Assert.Empty(manifest.Damage);
        Assert.Equal("q", EngineWorld.Text(Assert.Single(manifest.Tables).End.Span));
    }

    // A file of version 4: what its keys tell of when they were written, here the length of the longest.
    [Fact]
    public void Times_keep_their_format()
    {
        SimDisk disk = Example(writtenAt: static key => (ulong)key.Length);
        Assert.Equal(
            "0005046170706c657265640401007900040670656172677265656e0000000001000000001e50774a0004037065617200" +
            "230000000001000000001a64d6ba06924208000448100c0003784bed0301010e08056170706c650470656172000500ac" +
            "014ba13e00000000000000090000004c0000000000000012000000280000000000000011000000010000000100000000" +
            "000000040000009b89af1551524c4d53535431",
            Convert.ToHexStringLower(disk.ReadAll("s/0000000000000001.sst")));
        Assert.Empty(TableInspector.Inspect(disk, "s/0000000000000001.sst").Damage);
    }

    // A file of version 5, which earlier builds refuse, and the value file that it points into.
    [Fact]
    public void Values_in_files_of_their_own_keep_their_format()
    {
        SimDisk disk = Example(isBulk: static key => key[0] == (byte)'p');
        Assert.Equal(
            "0005046170706c657265640401007900048480808004706561720118050000000001000000000598d3a5000403706561" +
            "7200250000000001000000003898a65106924208000448100c0053655d7f0301010e08056170706c65047065617200ff" +
            "ffffffffffffffff01010125010d005df2116b4000000000000000090000004e00000000000000200000002a00000000" +
            "000000110000000100000001000000000000000500000092dc32f951524c4d53535431",
            Convert.ToHexStringLower(disk.ReadAll("s/0000000000000001.sst")));
        Assert.Equal("51524c4d56414c310100000001000000000000006b2225830500000095b221a2677265656e", Convert.ToHexStringLower(disk.ReadAll("s/0000000000000001.val")));
        Assert.Empty(ValueInspector.Inspect(disk, "s/0000000000000001.val").Damage);
        TableReport table = TableInspector.Inspect(disk, "s/0000000000000001.sst");
        Assert.Empty(table.Damage);
        Assert.Equal(new InspectedValueFileUse("0000000000000001.val", 37, 1, 13), Assert.Single(table.Separated));
    }

    [Fact]
    public void The_inspectors_tell_what_is_in_the_files()
    {
        SimDisk disk = Example();
        var records = new List<string>();
        TableReport table = TableInspector.Inspect(disk, "s/0000000000000001.sst", record => records.Add(
            $"{EngineWorld.Text(record.Key.Span)}={(record.Value is { } value ? EngineWorld.Text(value.Span) : "deleted")}"));
        Assert.Empty(table.Damage);
        Assert.Equal(["apple=red", "apply=deleted", "pear=green"], records);
        Assert.Equal((1ul, 3ul, 1ul), (table.Number, table.Records, table.Tombstones));
        Assert.Equal(["data", "index", "filter", "properties"], table.Blocks.Select(block => block.Kind));

        ManifestReport manifest = ManifestInspector.Inspect(disk, "s/MANIFEST");
        Assert.Empty(manifest.Damage);
        Assert.True(manifest.IsSealed);
        Assert.Equal(0, manifest.TornBytes);
        Assert.Equal(new LogPosition(new(9), new(2)), manifest.Position);
        Assert.Equal(2, manifest.Edits.Length);
        InspectedTable named = Assert.Single(manifest.Tables);
        Assert.Equal((0, "0000000000000001.sst", table.Length), (named.Level, named.Name, named.Length));
    }

    [Fact]
    public void The_inspectors_report_damage_and_read_on()
    {
        SimDisk disk = Example();
        long length = disk.ReadAll("s/0000000000000001.sst").Length;
        for (long bit = 0; bit < length * 8; bit += 3)
        {
            disk.FlipBit("s/0000000000000001.sst", bit);
            TableReport table = TableInspector.Inspect(disk, "s/0000000000000001.sst");
            Assert.NotEmpty(table.Damage);
            disk.FlipBit("s/0000000000000001.sst", bit);
        }

        disk.FlipBit("s/MANIFEST", (8192 + 12) * 8);
        ManifestReport manifest = ManifestInspector.Inspect(disk, "s/MANIFEST");
        Assert.Equal(8192, Assert.Single(manifest.Damage).Offset);
        disk.FlipBit("s/MANIFEST", 3);
        Assert.Equal(0, Assert.Single(ManifestInspector.Inspect(disk, "s/MANIFEST").Damage).Offset);
    }

    [Fact]
    public void A_cache_keeps_its_budget_and_what_is_used()
    {
        var cache = new BlockCache(1 << 16);
        var disk = new SimDisk();
        using var engine = StorageEngine.Open(disk, "s", new EngineOptions { BlockBytes = 512 }, EngineWorld.Keys, cache);
        for (int i = 0; i < 2000; i++) { engine.Put(EngineWorld.Bytes($"key{i:0000}"), new byte[100]); }
        engine.Publish(new(new(1), new(1)));
        engine.RequestFlush();
        while (engine.NextJob() is { } job)
        {
            job.Run();
            engine.Complete(job, failed: false);
        }

        for (int i = 0; i < 2000; i++)
        {
            Assert.True(engine.TryGet(EngineWorld.Bytes($"key{i:0000}"), out _));
            Assert.True(engine.TryGet("key0000"u8, out _));
            Assert.True(cache.Bytes <= 1 << 16, $"{cache.Bytes} bytes");
        }

        Assert.True(cache.Bytes > 1 << 14, $"only {cache.Bytes} bytes are used");
        Assert.True(cache.Hits > 1900, $"{cache.Hits} hits, {cache.Misses} misses");
    }

    [Fact]
    public void Filters_rule_out_files_but_never_a_key_that_is_there()
    {
        var disk = new SimDisk();
        var cache = new BlockCache(0);
        var options = new EngineOptions { Level0Files = 100 };
        using var engine = StorageEngine.Open(disk, "s", options, new(static key => key.Length, static _ => null), cache);
        for (int table = 0; table < 8; table++)
        {
            engine.Put("a"u8, "first"u8);
            engine.Put("z"u8, "last"u8);
            for (int i = 0; i < 200; i++) { engine.Put(EngineWorld.Bytes($"k{i}-{table}"), "v"u8); }
            engine.Publish(new(new((ulong)table + 1), new(1)));
            engine.RequestFlush();
            while (engine.NextJob() is { } job)
            {
                job.Run();
                engine.Complete(job, failed: false);
            }
        }

        long before = cache.Misses;
        for (int i = 0; i < 200; i++) { Assert.True(engine.TryGet(EngineWorld.Bytes($"k{i}-0"), out _)); }
        Assert.InRange(cache.Misses - before, 1, 200 + 100); // Seven files in front of it, one in a hundred by mistake.
        before = cache.Misses;
        for (int i = 0; i < 200; i++) { Assert.False(engine.TryGet(EngineWorld.Bytes($"k{i}-9"), out _)); }
        Assert.InRange(cache.Misses - before, 0, 100);
    }

    // The file and the manifest of the design page.
    private static SimDisk Example(Action<StorageEngine>? last = null, KeyTime? writtenAt = null, KeyPredicate? isBulk = null)
    {
        var disk = new SimDisk();
        var keys = new EngineKeys(static key => Math.Min(4, key.Length), static _ => null, WrittenAt: writtenAt, IsBulk: isBulk);
        using var engine = StorageEngine.Open(disk, "s", new EngineOptions { BulkBytes = 5 }, keys);
        engine.Put("apple"u8, "red"u8);
        engine.Delete("apply"u8);
        engine.Put("pear"u8, "green"u8);
        last?.Invoke(engine);
        engine.Publish(new(new(9), new(2)));
        engine.RequestFlush();
        while (engine.NextJob() is { } job)
        {
            job.Run();
            engine.Complete(job, failed: false);
        }

        return disk;
    }
}
