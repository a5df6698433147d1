using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

/// <summary>One engine made two by links. That no crash and no merge mixes them up is for the model test and the crash sweep.</summary>
public sealed class SplitTests
{
    private const int Keys = 600;

    private static readonly EngineOptions Small = new()
    {
        MemTableBytes = 1 << 20,
        BlockBytes = 256,
        FileBytes = 4096,
        Level0Files = 2,
        Level1Bytes = 16384,
        CompressFromLevel = 7,
    };

    // Goal: each key is in exactly one half, from the first moment; only files with keys of both are shared, and a merge ends that.
    [Fact]
    public void Each_key_is_in_exactly_one_half_whatever_becomes_of_the_files()
    {
        using var world = new EngineWorld(Small);
        for (int i = 0; i < Keys; i++) { world.Put(Key(i), new string('v', 50)); }
        world.Publish();
        world.Engine.RequestFlush();
        world.Settle();
        world.Engine.RequestCompactAll();
        world.Settle();
        long whole = world.Engine.DiskBytes;
        using (EngineCheckpoint checkpoint = world.Engine.OpenCheckpoint())
        {
            checkpoint.LinkTo("halves/1", upper: EngineWorld.Bytes(Key(217)));
            checkpoint.LinkTo("halves/2", lower: EngineWorld.Bytes(Key(217)));
        }

        Assert.Single(Tables(world, "halves/1").Intersect(Tables(world, "halves/2")));
        world.CloseAll();
        world.Disk.DeleteDirectory("shard"); // The halves owe it nothing.

        using var below = StorageEngine.Open(world.Disk, "halves/1", Small, EngineWorld.Keys);
        using var above = StorageEngine.Open(world.Disk, "halves/2", Small, EngineWorld.Keys);
        Assert.InRange(below.DiskBytes, whole / 4, whole / 2);
        Assert.InRange(above.DiskBytes, whole / 2, whole * 3 / 4);
        CheckHalves(below, above);
        foreach (StorageEngine half in (StorageEngine[])[below, above])
        {
            half.RequestFullCompaction();
            while (half.NextJob() is { } job)
            {
                job.Run();
                half.Complete(job, failed: false);
            }
        }

        CheckHalves(below, above);
        Assert.Equal((217, Keys - 217), (below.Records, above.Records));
        Assert.All(ManifestInspector.Inspect(world.Disk, "halves/1/MANIFEST").Tables, table =>
            Assert.Equal(table.Records, TableInspector.Inspect(world.Disk, $"halves/1/{table.Name}").Records));
    }

    // The small store is read whole, and the large one has more blocks than samples.
    [Theory]
    [InlineData(600)]
    [InlineData(12_000)]
    public void Samples_show_where_the_bytes_are(int keys)
    {
        using var world = new EngineWorld(Small with { FileBytes = 1 << 20, BulkBytes = 256 });
        string bulk = new('v', 450);
        for (int i = 0; i < keys; i++) { world.Put($"{"bacd"[i % 4]}{i}", i % 4 == 0 ? bulk : bulk[..40]); }
        world.Publish();
        Check(largest: 'b', deleted: null);
        world.Engine.RequestFlush();
        world.Settle();
        Check(largest: 'b', deleted: null);
        world.DeleteRange("b", "c");
        world.Put("c", new string('v', 10 * keys));
        world.Publish();
        Check(largest: 'c', deleted: 'b');

        void Check(char largest, char? deleted)
        {
            var bytes = new Dictionary<char, long>();
            using IReadView view = world.Engine.OpenReadView();
            RowSampler.Sample(view, (key, size) => bytes[(char)key[0]] = bytes.GetValueOrDefault((char)key[0]) + size);
            Assert.Equal(largest, bytes.MaxBy(static part => part.Value).Key);
            Assert.InRange(bytes['d'], keys / 4 * 40, keys / 4 * 60);
            if (deleted is { } gone) { Assert.DoesNotContain(gone, bytes); }
            else { Assert.InRange(bytes['b'], keys / 4 * 420, keys / 4 * 520); }
        }
    }

    private static void CheckHalves(StorageEngine below, StorageEngine above)
    {
        for (int i = 0; i < Keys; i++)
        {
            (StorageEngine has, StorageEngine lacks) = i < 217 ? (below, above) : (above, below);
            Assert.NotNull(EngineWorld.Get(has, Key(i)));
            Assert.Null(EngineWorld.Get(lacks, Key(i)));
            Assert.NotNull(EngineWorld.First(has, "k0", Key(i)));
        }

        Assert.Equal(217, Count(below));
        Assert.Equal(Keys - 217, Count(above));
    }

    private static int Count(StorageEngine engine)
    {
        using ICursor cursor = engine.OpenCursor(default, default);
        int count = 0;
        for (bool more = cursor.SeekLast(); more; more = cursor.Previous()) { count++; }
        return count;
    }

    private static string Key(int number) => $"k0{number:000}";

    private static string[] Tables(EngineWorld world, string directory) =>
        [.. world.Disk.List(directory).Where(static name => name.EndsWith(".sst", StringComparison.Ordinal))];
}
