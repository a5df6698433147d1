using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.S3.Tests.Index;

public class IndexModelTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Category", "Slow")]
    public void The_index_agrees_with_a_model_and_leaves_no_garbage(ulong seed) => Run(new(), seed, static _ => { });

    [Fact]
    [Trait("Category", "Slow")]
    public void The_index_agrees_with_a_model_through_flushes_and_compactions()
    {
        var machine = new IndexMachine();
        var keys =
            new EngineKeys(machine.FilterPrefixLength, machine.CreateCompactionFilter, IsBulk: machine.UsesValueFile);
        var tiny = new EngineOptions { MemTableBytes = 4096, BlockBytes = 256, FileBytes = 2048, Level0Files = 2 };
        using var engine = StorageEngine.Open(new SimDisk(), "index", tiny, keys);
        int jobs = 0;
        Run(new(engine), seed: 4, step =>
        {
            engine.Publish(new(new(step), new(1)));
            for (; engine.NextJob() is { } job; jobs++)
            {
                job.Run();
                engine.Complete(job, failed: false);
            }
        });
        Assert.InRange(jobs, 10, int.MaxValue);
    }

    private static void Run(IndexHarness index, ulong seed, Action<ulong> publish)
    {
        var model = new IndexModel(index, new Prng(seed));
        for (ulong step = 1; step <= 500; step++)
        {
            model.Step(changesVersioning: step > 150);
            publish(step);
            if (step % 37 == 0) { index.Restart(); }
            model.Check();
        }

        Assert.All(index.Rows(), static row => Assert.True(IndexDump.IsWellFormed(row.Key, row.Value)));
        IEnumerable<BodyId> known = BodyQueries.Bodies(index.Store).Select(static body => body.Id).Concat(index.Trash);
        Assert.Equal(model.Offered, known.OrderBy(static id => id.Counter));

        // Clients empty a bucket in this way: each page continues from a version that they have just deleted.
        for (ListPage<ListedVersion>? page = null; page?.IsTruncated != false;)
        {
            VersionId? after = page is null ? null : new(page.LastId!.Value);
            page = Listings.Versions(index.Store, index.Bucket, new(After: page?.LastKey ?? "", Max: 2), after);
            page.Entries.ForEach(entry => index.Delete(entry.Version.Key, entry.Version.Version));
        }

        index.Ok(new DeleteBucket(index.Ref));
        index.Pass(IndexHarness.Grace);
        Assert.Equal(model.Offered, index.Trash);
        index.Ok(new ClearTrash([.. model.Offered]));
        Assert.Equal("H", index.RowKinds);
    }
}
