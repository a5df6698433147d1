using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;
using static Quorate.Engine.Tests.Storage.Engine.EngineWorld;

namespace Quorate.Engine.Tests.Storage.Engine;

/// <summary>The cost of a read follows the live rows. The tests count the steps over deleted rows.</summary>
public sealed class DeadRunTests : IDisposable
{
    private const int MaxSkips = 2 * DeadRunIndex.MinSkips; // For each run.

    private readonly StorageEngine _engine =
        StorageEngine.Open(new SimDisk(), "shard", new(), new(static _ => 1, static _ => null));

    public void Dispose() => _engine.Dispose();

    // Every 1,000th row stays. The others are in a file and their tombstones in memory, or both in files or in memory.
    [Theory]
    [InlineData(0, true, false)]
    [InlineData(1, true, true)]
    [InlineData(1, false, false)]
    [InlineData(2, false, true)]
    public void A_view_skips_what_an_earlier_view_had_to_walk(int flushes, bool isForward, bool writesMeanwhile)
    {
        for (int i = 0; i < 20_000; i++) { _engine.Put(Key(i), [1]); }
        Publish(flush: flushes > 0);
        for (int i = 0; i < 20_000; i++)
        {
            if (i % 1000 != 0) { _engine.Delete(Key(i)); }
        }

        Publish(flush: flushes > 1);
        Assert.Equal((20, 19_980), Scan(isForward));
        Assert.InRange(Scan(isForward).Skips, 1, StepsOver(20)); // The owner has not run yet.
        if (writesMeanwhile)
        {
            _engine.Put(Key(500), [2]);
            Publish();
        }

        _engine.PublishDeadRuns();
        _engine.PublishDeadRuns();
        (int rows, long skips) = Scan(isForward);
        Assert.Equal(writesMeanwhile ? 21 : 20, rows);
        Assert.InRange(skips, 1, StepsOver(rows));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public void Consecutive_rows_in_a_run_leave_no_runs_between_them(int step)
    {
        var index = new DeadRunIndex(static () => 0);
        index.ReportRun(new([1, 0], [1, 255]), sequence: 0, new(index, null, IsWriter: true));
        index.OnPut([1, 128]);
        long bytes = index.Runs!.Bytes;
        for (int i = 1; i < 100; i++) { index.OnPut([1, (byte)(128 + (i * step))]); }

        Assert.Equal(bytes, index.Runs!.Bytes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public void The_head_of_a_queue_costs_the_same_under_continuous_churn(bool deletesRanges)
    {
        const int Length = 3000;
        for (int i = 0; i < Length; i++) { _engine.Put(Key(i), [1]); }
        for (int i = 0; i < 10_000; i++)
        {
            _engine.Put(Key(i + Length), [1]);
            Assert.True(_engine.TryGetFirst("q"u8, "q"u8, out ReadOnlySpan<byte> head, out _));
            Assert.Equal(Key(i), head.ToArray());
            if (deletesRanges) { _engine.DeleteRange("q"u8, Key(i + 1)); }
            else { _engine.Delete(Key(i)); }
            Publish(flush: i % 2000 == 0);
            using IReadView view = _engine.OpenReadView();
            using ICursor cursor = view.OpenCursor("q"u8, "r"u8);
            Assert.True(cursor.SeekFirst());
            Assert.Equal(Key(i + 1), cursor.Key.ToArray());
        }

        Assert.InRange(_engine.SkippedRows, 1, 10_000 * MaxSkips);
    }

    // Property: the owner and all views answer as a sorted map does, while rows come and go inside the known runs.
    [Fact]
    [Trait("Category", "Slow")]
    public void Dead_runs_change_no_answer()
    {
        for (ulong seed = 1; seed <= 12; seed++)
        {
            var random = new Prng(seed);
            using var world = new EngineWorld(new() { MemTableBytes = 32_768, BlockBytes = 256, FileBytes = 4096 });
            for (int step = 0; step < 300; step++)
            {
                int at = random.Below(400);
                string[] keys = [.. Enumerable.Range(at, 1 + random.Below(120)).Select(static i => $"aa{i:D3}")];
                string? wrong = null;
                switch (random.Below(12))
                {
                    case 0 or 1:
                        Array.ForEach(keys, key => world.Put(key, "gone"));
                        Array.ForEach(keys, world.Delete);
                        break;
                    case 2: world.DeleteRange(keys[0], keys[^1]); break;
                    case 3 or 4: world.Put(keys[0], $"{step}"); break;
                    case 5: world.Publish(); break;
                    case 6: world.Engine.PublishDeadRuns(); break;
                    case 7: world.Settle(); break;
                    case 8: wrong = world.First(keys[0]) ?? world.Scan(keys[0], keys[^1]); break;
                    case 9:
                        wrong = world.Walk("", "", ["s" + keys[0], "n", "p", "p", "n", "b" + keys[^1], "p", "n", "n"]);
                        break;
                    default:
                        world.OpenView();
                        wrong = world.ReadViews(keys[0]);
                        if (random.Chance(2, 3)) { world.CloseView(at); }
                        break;
                }

                Assert.True(wrong is null, $"seed {seed}, step {step}: {wrong}");
            }
        }
    }

    // A known run costs a step in each of the two sources. A run at the end of the data excludes its last tombstone.
    private static int StepsOver(int runs) => (2 * runs) + 1;

    private static byte[] Key(int number) => Bytes($"q{number:D6}");

    private void Publish(bool flush = false)
    {
        _engine.Publish(new(_engine.Applied.Index.Next, new(1)));
        if (!flush) { return; }
        _engine.RequestFlush();
        while (_engine.NextFlushJob() is { } job)
        {
            job.Run();
            _engine.Complete(job, failed: false);
        }
    }

    private (int Rows, long Skips) Scan(bool isForward)
    {
        long before = _engine.SkippedRows;
        using IReadView view = _engine.OpenReadView();
        using ICursor cursor = view.OpenCursor("q"u8, "r"u8);
        int rows = 0;
        for (bool more = isForward ? cursor.SeekFirst() : cursor.SeekLast(); more; rows++)
        {
            more = isForward ? cursor.Next() : cursor.Previous();
        }

        return (rows, _engine.SkippedRows - before);
    }
}
