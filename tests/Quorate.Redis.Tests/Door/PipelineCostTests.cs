using System.IO.Pipelines;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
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

    // The node of this test makes copies of its own. The door and the machine must add none.
    [Theory]
    [InlineData("GET", 2)]
    [InlineData("SET", 3)]
    public void Large_values_reuse_their_buffers(string command, int copiesOfNode)
    {
        const int Size = 100_000;
        var door = new RedisKeyspace(new FakeNode(RedisKind.Machine), new(), "cache", RedisKind.Machine.Id);
        var output = new RespOutput(PipeWriter.Create(Stream.Null), door.NewMemberClient());
        var session = new RedisSession(door, output, "client", "door", gone: default) { Kill = static () => { } };
        Arguments set = RespClient.Words($"SET page {new string('x', Size)}");
        Arguments words = command == "SET" ? set : RespClient.Words("GET page");
        door.Access.Admit(session);
        Run(set);

        Assert.InRange(Allocated.By(() => Run(words)), Size, (copiesOfNode * Size) + (Size / 2));

        void Run(Arguments request) => Assert.True(session.TakeAsync(request).AsTask().IsCompletedSuccessfully
            && session.FinishAsync().AsTask().IsCompletedSuccessfully);
    }

    [Fact]
    public void A_pipeline_of_large_replies_needs_no_buffer_for_all_of_them()
    {
        const int Size = 900_000;
        const int Count = 8;
        var door = new RedisKeyspace(new FakeNode(RedisKind.Machine), new(), "cache", RedisKind.Machine.Id);
        var output = new RespOutput(PipeWriter.Create(Stream.Null), door.NewMemberClient());
        var session = new RedisSession(door, output, "client", "door", gone: default) { Kill = static () => { } };
        door.Access.Admit(session);
        Run($"SETRANGE holes {Size} x", times: 1);

        Assert.InRange(Allocated.By(() => Run("GET holes", Count)), 0, 2 * Size);

        void Run(string command, int times)
        {
            for (int i = 0; i < times; i++)
            {
                Assert.True(session.TakeAsync(RespClient.Words(command)).AsTask().IsCompletedSuccessfully);
            }

            Assert.True(session.FinishAsync().AsTask().IsCompletedSuccessfully);
        }
    }

    [Fact]
    public async Task A_reply_that_is_not_sent_yet_keeps_its_buffer()
    {
        var door = new RedisKeyspace(new FakeNode(RedisKind.Machine), new(), "cache", RedisKind.Machine.Id);
        (var slow, var fast) = (new RespClient(door), new RespClient(door));
        (string mine, string others) = (new('m', 100_000), new('o', 100_000));
        await fast.DoTogether($"SET mine {mine}", $"SET others {others}", "SETRANGE holes 99999 x");
        await fast.Do("GET mine");
        slow.Session.Output.Hold();
        await slow.Session.TakeAsync(RespClient.Words("GET mine"));
        await slow.Session.FinishAsync();

        Assert.Equal($"$100000 {others}", await fast.Do("GET others"));
        Assert.Equal($"$100000 {new string('\0', 99_999)}x", await fast.Do("GET holes"));
        slow.Session.Output.Release();
        Assert.Equal($"$100000 {mine}", await slow.DoTogether());
    }
}
