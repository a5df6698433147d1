using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Machine;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Counts what the commands of a pipeline cost.</summary>
public sealed class PipelineCostTests
{
    [Fact]
    public void Reads_of_one_type_allocate_nothing()
    {
        const int Count = 1000;
        var keys = new EngineKeys(static key => key.Length, static _ => null);
        using var engine = StorageEngine.Open(new SimDisk(), "shard", new EngineOptions(), keys);
        using IReadView view = engine.OpenReadView();
        var reader = new StructureReader(view, clock: 0, unixTime: 0, seed: 0);
        var reply = new ReplyWriter(new ByteWriter());
        var batch = new CommandBatch();
        Arguments words = RespClient.Words("GET key");
        for (int i = 0; i < Count; i++) { batch.Add(words); }
        CommandSpec[] specs = [.. Enumerable.Repeat(CommandTable.Resolve(words)!, Count)];

        long bytes = Allocated.By(() =>
        {
            reply.Bytes.Clear();
            reader.Run(batch, specs, database: 0, reply, enough: int.MaxValue, out _);
        });

        Assert.Equal(Count * "$-1\r\n".Length, reply.Bytes.Length);
        Assert.InRange(bytes, 0, Count); // An object takes at least 24 bytes.
    }
}
