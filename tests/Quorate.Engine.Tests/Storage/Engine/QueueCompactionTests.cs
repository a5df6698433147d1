using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

/// <summary>Compactions of level 0 skip the files that they do not change. Sizes are a 256th of production's.</summary>
public sealed class QueueCompactionTests(ITestOutputHelper output)
{
    private const int Queues = 8;
    private const int MessagesPerFlush = 48;
    private const int ModelKeys = 600;

    private static readonly EngineOptions Scaled = new()
    {
        BlockBytes = 512,
        FileBytes = 64 * 1024,
        Level1Bytes = 256 * 1024,
        MinSkippableRecords = 64,
    };

    // Goal: a longer backlog costs no more compaction work per message. The last run shows the cost without skipping.
    [Fact]
    [Trait("Category", "Slow")]
    public void Work_per_message_does_not_grow_with_the_backlog()
    {
        double small = RunQueues(Scaled, backlog: 1_500).RowsPerMessage;
        double large = RunQueues(Scaled, backlog: 6_000).RowsPerMessage;
        double unskipped = RunQueues(Scaled with { MinSkippableRecords = int.MaxValue }, backlog: 6_000).RowsPerMessage;
        Assert.InRange(small, 2, 8);
        Assert.InRange(large, 2, 1.3 * small);
        Assert.InRange(unskipped, 3 * large, double.MaxValue);
    }

    // Goal: a backlog that outgrows the base level costs little more, and the small files do not reach the bottom.
    [Fact]
    [Trait("Category", "Long")]
    public void Small_files_are_merged_when_they_leave_the_base()
    {
        (double rowsPerMessage, double rowsPerBottomFile) = RunQueues(Scaled, backlog: 24_000);
        Assert.InRange(rowsPerMessage, 2, 15);
        Assert.InRange(rowsPerBottomFile, 4 * Scaled.MinSkippableRecords, double.MaxValue);
    }

    // Goal: a file that spans a skipped one is split around it. It must not move down whole.
    [Fact]
    public void Outputs_end_before_a_skipped_file()
    {
        using Store store = OpenWithOneFile();
        store.Put("a");
        store.Put("z");
        store.Flush();
        Assert.Equal(2, store.CompactedRows);
        long[] expected = [1, 100, 1];
        Assert.Equal(expected, store.RowsOfBottomFiles());
        Assert.Equal(102, store.CountRows());
    }

    // Goal: a deleted range touches a file, although level 0 has no record within the file's bounds.
    [Fact]
    public void A_file_under_a_deleted_range_is_not_skipped()
    {
        using Store store = OpenWithOneFile();
        store.Put("a");
        store.Engine.DeleteRange("b"u8, "m10"u8);
        store.Put("z");
        store.Flush();
        Assert.Equal(92, store.CountRows());
    }

    // Property: skipping changes no answer and leaves no overlap in a level, whenever jobs run, fail or are cut short
    // by a crash. Method: three writers advance through the keys, between the random steps of the model test.
    [Fact]
    [Trait("Category", "Slow")]
    public void Skipping_changes_no_answer()
    {
        int skipping = 0;
        for (ulong seed = 1; seed <= 40; seed++)
        {
            var random = new Prng(seed);
            EngineOptions options = EnginePropertyTests.RandomOptions(random);
            using var world = new EngineWorld(options with { MinSkippableRecords = 1 + random.Below(8) });
            for (int key = 0; key < ModelKeys; key += 2) { world.Put(ModelKey(key), $"first value of {key}"); }
            world.Publish();
            world.Engine.RequestFlush();
            world.Settle();
            int[] writers = [0, ModelKeys / 3, 2 * ModelKeys / 3];
            for (int round = 0; round < 60; round++)
            {
                string? wrong = RunRound(world, random, writers);
                Assert.True(wrong is null, $"seed {seed}, round {round}: {wrong}");
            }

            Assert.Null(world.Reopen(crashSeed: seed));
            skipping += world.SkippingCompactions;
        }

        output.WriteLine($"{skipping} compactions skipped files");
        Assert.InRange(skipping, 40, int.MaxValue);
    }

    private static string? RunRound(EngineWorld world, Prng random, int[] writers)
    {
        for (int i = 0; i < writers.Length; i++)
        {
            int from = random.Chance(1, 20) ? random.Below(ModelKeys) : writers[i] % ModelKeys;
            writers[i] = from + random.Below(8);
            if (random.Chance(1, 4))
            {
                world.DeleteRange(ModelKey(from), ModelKey(writers[i] + 1));
                continue;
            }

            for (int key = from; key < writers[i]; key++)
            {
                if (random.Chance(1, 4)) { world.Delete(ModelKey(key)); }
                else { world.Put(ModelKey(key), $"value at {world.Index}"); }
            }
        }

        world.Publish();
        world.Engine.RequestFlush();
        if (random.Chance(1, 8)) { world.Engine.CheckForGarbage(filterDropsMore: true, isShortOfSpace: false); }
        world.TakeJobs(2);
        for (int step = 0; step < 3; step++)
        {
            if (EngineStep.Random(random).RunOn(world) is { } wrong) { return wrong; }
        }

        if (random.Chance(2, 3))
        {
            world.Settle();
            Assert.Null(ManifestContent.Read(world.Disk, "shard/MANIFEST").State.CheckLevels());
        }

        return world.Scan("", "") ?? world.Get(ModelKey(random.Below(ModelKeys)));
    }

    // In the order of the numbers. Ten keys share a filter prefix.
    private static string ModelKey(int number) =>
        $"{(char)('a' + (number / 200))}{(char)('a' + (number / 10 % 20))}{number % 10}";

    // The bottom has the keys m00 to m99, and each flush is compacted at once.
    private static Store OpenWithOneFile()
    {
        var store = new Store(Scaled with { Level0Files = 1 });
        for (int i = 0; i < 100; i++) { store.Put($"m{i:d2}"); }
        store.Flush();
        return store;
    }

    // The rows of AMQP: a body and a queue entry for each message, and a head row. The oldest messages are dropped.
    private (double RowsPerMessage, double RowsPerBottomFile) RunQueues(EngineOptions options, int backlog)
    {
        using var store = new Store(options);
        int warmUp = backlog * 3 / 2;
        long before = 0;
        for (int message = 0; message < warmUp + backlog; message++)
        {
            if (message == warmUp) { before = store.CompactedRows; }
            store.Put($"b{message:d8}", valueBytes: 400);
            store.Put($"r{message % Queues}{message:d8}");
            if (message >= backlog)
            {
                int oldest = message - backlog;
                store.Engine.Delete(EngineWorld.Bytes($"b{oldest:d8}"));
                store.Engine.Delete(EngineWorld.Bytes($"r{oldest % Queues}{oldest:d8}"));
            }

            if ((message + 1) % MessagesPerFlush != 0) { continue; }
            store.Put("a");
            store.Flush();
        }

        Assert.Equal((2 * backlog) + 1, store.CountRows());
        double rows = (double)(store.CompactedRows - before) / backlog;
        long[] files = store.RowsOfBottomFiles();
        output.WriteLine($"backlog {backlog}: {rows:f1} rows per message, {files.Length} files at the bottom");
        return (rows, files.Average());
    }

    private sealed class Store : IDisposable
    {
        private readonly SimDisk _disk = new();

        public Store(EngineOptions options)
        {
            var keys = new EngineKeys(static key => key.Length, static _ => null, IsBulk: static key => key[0] == 'b');
            Engine = StorageEngine.Open(_disk, "shard", options, keys);
        }

        public StorageEngine Engine { get; }

        // Records that compactions have written.
        public long CompactedRows { get; private set; }

        public void Put(string key, int valueBytes = 24) => Engine.Put(EngineWorld.Bytes(key), new byte[valueBytes]);

        public void Flush()
        {
            Engine.Publish(new(Engine.Applied.Index.Next, new(1)));
            Engine.RequestFlush();
            while (Engine.NextJob() is { } job)
            {
                job.Run();
                if (job is CompactJob compact)
                {
                    CompactedRows += compact.Outputs.Tables.Sum(static table => (long)table.Info.Records);
                }

                Engine.Complete(job, failed: false);
            }
        }

        public int CountRows()
        {
            using ICursor cursor = Engine.OpenCursor(default, default);
            int count = 0;
            for (bool more = cursor.SeekFirst(); more; more = cursor.Next()) { count++; }
            return count;
        }

        // In key order. Reading the manifest fails if files of a level overlap.
        public long[] RowsOfBottomFiles() =>
        [
            .. ManifestContent.Read(_disk, "shard/MANIFEST").State.Tables
                .Where(static entry => entry.Level == TableSet.BottomLevel)
                .OrderBy(static entry => EngineWorld.Text(entry.Table.Smallest), StringComparer.Ordinal)
                .Select(static entry => (long)entry.Table.Records),
        ];

        public void Dispose() => Engine.Dispose();
    }
}
