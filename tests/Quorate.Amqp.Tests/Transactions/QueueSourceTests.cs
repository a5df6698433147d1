using System.Text.Json;
using Quorate.Amqp.Door.Transactions;
using Quorate.Amqp.Machine;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Xunit;

namespace Quorate.Amqp.Tests.Transactions;

/// <summary><c>/v1/messages</c> for queues, on simulated time.</summary>
public sealed class QueueSourceTests
{
    [Fact]
    public async Task A_queue_that_is_polled_does_not_expire()
    {
        using var door = new TestDoor();
        using var memory = new MemoryClient(door.Keyspace.Memory, door, "test", static () => { });
        door.Change(static queues => queues.Declare("polled", ("x-expires", 9000)));
        door.Change(static queues => queues.Declare("idle", ("x-expires", 9000)));
        var call = new MessageCall(
            new(JsonElement.Parse("""{"queue":"polled","waitMs":20000}""")), new(door.Keyspaces.Find("amqp")!, [], []),
            memory.Replies, static _ => throw new NotSupportedException(), CancellationToken.None);
        Task<(string Cursor, List<ReceivedMessage> Messages)> waiting =
            new QueueSource(_ => door.Keyspace).ReceiveAsync(call);

        door.Run(19_000);
        Assert.Null(QueueQueries.Queue(door.Queues.Store, "/", "idle"));
        door.Change(static queues => queues.Send("polled", "a"));
        door.Run(500);

        Assert.True(waiting.IsCompleted);
        Assert.Equal("a", (string?)Assert.Single((await waiting).Messages).Content["value"]);
    }
}
