using System.IO.Pipelines;
using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

public sealed class ExportTests
{
    private const string Configure = "REPLCONF rdb-only 1";

    [Fact]
    public async Task Clients_that_stop_reading_their_snapshots_are_limited_and_then_disconnected()
    {
        var time = new FakeTime();
        var keyspace = new RedisKeyspace(new SpreadNode(2), new(), "cache", RedisKind.Machine.Id, new Scheduler(time));
        var client = new RespClient(keyspace);
        Assert.Equal("+OK +OK", await client.DoTogether($"SET k {new string('x', 500_000)}", Configure));
        Task stalled = Task.WhenAll(StallAsync(keyspace), StallAsync(keyspace));
        Assert.Matches("^-TRYAGAIN", await client.Do("SYNC"));
        time.Advance(TimeSpan.FromSeconds(61));
        await stalled;
        Assert.Matches(@"^\$EOF:\w{40} REDIS", await client.Do("SYNC"));
    }

    private static async Task StallAsync(RedisKeyspace keyspace)
    {
        var pipe = new Pipe();
        var output = new RespOutput(pipe.Writer, new(keyspace.Memory, keyspace.Scheduler, "client", Cut));
        var session = new RedisSession(keyspace, output, "client", "door", CancellationToken.None) { Kill = Cut };
        keyspace.Access.Admit(session);
        await session.TakeAsync(RespClient.Words(Configure));
        await session.TakeAsync(RespClient.Words("SYNC"));

        void Cut() => pipe.Reader.Complete();
    }

    private sealed class Scheduler(FakeTime time) : DoorScheduler
    {
        public override bool HasThreads => false;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(callback, state, dueTime, period);
    }
}
