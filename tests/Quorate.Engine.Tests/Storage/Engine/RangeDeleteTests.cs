using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

/// <summary>What deletions cost, of ranges above all, and what they leave. That they hide the right keys is for the model test.</summary>
public sealed class RangeDeleteTests
{
    private static readonly EngineOptions Small = new()
    {
        MemTableBytes = 1 << 20,
        BlockBytes = 256,
        FileBytes = 2048,
        Level0Files = 2,
        Level1Bytes = 8192,
        CompressFromLevel = 7,
    };

    // Goal: the space of what was deleted comes back though its files cannot even be read.
    [Fact]
    public void Files_that_are_wholly_covered_go_unread()
    {
        using var world = new EngineWorld(Small);
        Fill(world, 0, 1000);
        string[] tables = Tables(world);
        Assert.True(tables.Length > 5, $"{tables.Length} files");
        long before = world.Engine.CompactedBytes;

        // The second file and the last but one, and all between.
        ManifestReport manifest = ManifestInspector.Inspect(world.Disk, "shard/MANIFEST");
        InspectedTable[] sorted = [.. manifest.Tables.OrderBy(static table => EngineWorld.Text(table.Smallest.Span), StringComparer.Ordinal)];
        foreach (InspectedTable covered in sorted[1..^1]) { world.Disk.FlipBit($"shard/{covered.Name}", 80); }
        world.DeleteRange(EngineWorld.Text(sorted[1].Smallest.Span), EngineWorld.Text(sorted[^1].Smallest.Span));
        world.Publish();
        world.Engine.RequestFlush();
        world.Settle();
        Assert.Equal(before, world.Engine.CompactedBytes);
        Assert.Equal(3, Tables(world).Length);
        Assert.Null(world.Scan("", ""));
    }

    // Goal: nothing remains of a range that has nothing left to hide, not even the record of it.
    [Fact]
    public void A_range_is_dropped_where_nothing_older_lies_below()
    {
        using var world = new EngineWorld(Small);
        Fill(world, 0, 1000);
        world.DeleteRange("k010", "k990");
        world.Publish();
        world.Engine.RequestFullCompaction();
        world.Settle();
        Assert.All(
            Tables(world), name => Assert.Empty(TableInspector.Inspect(world.Disk, $"shard/{name}").RangeTombstones));
        Assert.Equal(20, world.Engine.Records);
        Assert.Null(world.Scan("", ""));
    }

    [Fact]
    public void A_range_is_one_record_however_many_keys_it_has()
    {
        using var world = new EngineWorld(Small);
        for (int i = 0; i < 1000; i++) { world.Put($"k{i:000}", "value"); }
        world.DeleteRange("k000", "l");
        world.Publish();
        world.Engine.RequestFlush();
        world.Settle();
        Assert.Equal(1, world.Engine.Records);
        Assert.Null(world.Scan("", ""));
    }

    // Goal: whoever looks for one key in a wide range does not pay for all that was deleted there, be it in memory or in files.
    [Fact]
    public void A_wide_cursor_takes_no_more_memory_than_a_narrow_one()
    {
        using var world = new EngineWorld(Small with { Level1Bytes = 1 << 20 });
        Fill(world, 0, 1000);
        for (int i = 0; i < 1000; i += 2) { world.DeleteRange($"k{i:000}", $"k{i:000}+"); }
        world.Publish();
        Compare(world.Engine);
        world.Engine.RequestFlush();
        world.Settle();
        Assert.Equal(500, Tables(world).Sum(name => TableInspector.Inspect(world.Disk, $"shard/{name}").RangeTombstones.Length));
        Compare(world.Engine);
        Assert.Null(world.Scan("", ""));

        static void Compare(StorageEngine engine)
        {
            AllocatedBy(engine, "k001", "k002");
            long narrow = AllocatedBy(engine, "k001", "k002");
            Assert.InRange(AllocatedBy(engine, "k001", "k999"), 0, narrow + 1000);
        }

        static long AllocatedBy(StorageEngine engine, string lower, string upper) => Allocated.By(() =>
        {
            using ICursor cursor = engine.OpenCursor(EngineWorld.Bytes(lower), EngineWorld.Bytes(upper));
            Assert.True(cursor.SeekFirst());
        });
    }

    // Goal: nothing is applied while the owner takes in a change of files, so what that costs him does not grow with all that was ever deleted in ranges.
    [Fact]
    public void A_flush_takes_no_more_of_its_owner_where_much_was_deleted()
    {
        using var world = new EngineWorld(Small with { Level0Files = 10, Level1Bytes = 1 << 20 });
        Flush(world);
        long before = Flush(world);
        for (int i = 0; i < 5000; i++) { world.Engine.DeleteRange(EngineWorld.Bytes($"r{i:0000}"), EngineWorld.Bytes($"r{i:0000}+")); }
        Flush(world);
        Assert.InRange(Math.Min(Flush(world), Flush(world)), 0, before + 20_000);

        // Bytes that the owner's part allocates: jobs are for other threads.
        static long Flush(EngineWorld world)
        {
            world.Put("k", "v");
            world.Publish();
            long start = GC.GetAllocatedBytesForCurrentThread();
            long inJobs = 0;
            world.Engine.RequestFlush();
            while (world.Engine.NextJob() is { } job)
            {
                long begun = GC.GetAllocatedBytesForCurrentThread();
                job.Run();
                inJobs += GC.GetAllocatedBytesForCurrentThread() - begun;
                world.Engine.Complete(job, failed: false);
            }

            return GC.GetAllocatedBytesForCurrentThread() - start - inJobs;
        }
    }

    // Goal: of collections that lie in the order in which they were made most are deleted, but some among the rows of every file stay. What the others took comes back, with no
    // other help than merges that the engine chooses itself.
    [Fact]
    public void What_was_deleted_around_things_that_stay_gives_its_space_back()
    {
        const int Things = 2000, Rows = 4, Age = 80, Stays = 8, Bytes = 100;
        using var engine = StorageEngine.Open(
            new SimDisk(), "s", Small with { MemTableBytes = 8192, FileBytes = 4096 }, new(static key => key.Length, static _ => null));
        for (int thing = 0; thing < Things; thing++)
        {
            for (int row = 0; row < Rows; row++) { engine.Put(EngineWorld.Bytes($"t{thing:0000}{row}"), new byte[Bytes]); }
            int old = thing - Age;
            if (old >= 0 && old % Stays != 0) { engine.DeleteRange(EngineWorld.Bytes($"t{old:0000}"), EngineWorld.Bytes($"t{old + 1:0000}")); }
            engine.Publish(new(engine.Applied.Index + 1, new(1)));
            while (engine.NextJob() is { } job)
            {
                job.Run();
                engine.Complete(job, failed: false);
            }
        }

        int left = 0;
        using ICursor cursor = engine.OpenCursor(default, default);
        for (bool more = cursor.SeekFirst(); more; more = cursor.Next()) { left++; }
        Assert.Equal((((Things - Age) / Stays) + Age) * Rows, left);
        Assert.InRange(engine.DiskBytes, left * Bytes, 3 * left * Bytes);
    }

    // Goal: the same for rows that are deleted one by one, in the order in which they came, while new ones come: nothing is left of either in the end.
    [Fact]
    public void What_was_taken_from_a_queue_gives_its_space_back()
    {
        const int Rows = 6000, Waiting = 500, Others = 2000, Bytes = 1000;
        var random = new Prng(4);
        EngineOptions options = new()
        {
            MemTableBytes = 16 * 1024,
            BlockBytes = 512,
            FileBytes = 16 * 1024,
            Level1Bytes = 64 * 1024,
            ManifestBytes = 256 * 1024,
            CompressFromLevel = 7,
        };
        using var engine = StorageEngine.Open(new SimDisk(), "s", options, new(static key => key.Length, static _ => null));
        for (int row = 0; row < Rows + Waiting; row++)
        {
            if (row < Rows) { engine.Put(EngineWorld.Bytes($"q{row:00000}"), new byte[Bytes]); }
            if (row >= Waiting) { engine.Delete(EngineWorld.Bytes($"q{row - Waiting:00000}")); }
            engine.Put(EngineWorld.Bytes($"k{random.Below(Others):0000}"), new byte[Bytes / 10]);
            engine.Publish(new(engine.Applied.Index + 1, new(1)));
            while (engine.NextJob() is { } job)
            {
                job.Run();
                engine.Complete(job, failed: false);
            }

            Assert.InRange(engine.DiskBytes, 0, ((Waiting * Bytes) + (Others * Bytes / 10)) * 3);
        }

        Assert.InRange(engine.Records, 0, Others * 3);
    }

    private static void Fill(EngineWorld world, int from, int to)
    {
        for (int i = from; i < to; i++) { world.Put($"k{i:000}", new string('v', 50)); }
        world.Publish();
        world.Engine.RequestFlush();
        world.Settle();
        world.Engine.RequestCompactAll();
        world.Settle();
    }

    private static string[] Tables(EngineWorld world) =>
        [.. world.Disk.List("shard").Where(static name => name.EndsWith(".sst", StringComparison.Ordinal))];
}
