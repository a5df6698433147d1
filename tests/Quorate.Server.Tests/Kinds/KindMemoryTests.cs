using Quorate.Doors.Common;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Server.Tests.Kinds;

/// <summary>Every kind keeps its clients within the memory budget. The tests run alone to measure the heap.</summary>
[Collection(nameof(AloneCollection))]
public sealed class KindMemoryTests
{
    private const int MiB = 1024 * 1024;
    private const int Budget = 16 * MiB;
    private const int Clients = 32;

    private readonly RequestMemory _memory = new(Budget);

    public static TheoryData<string> Kinds => KindContractTests.Kinds;

    // Each client asks for 8 MB eight times, so one reply for each client would be sixteen times the budget.
    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "Long")]
    public async Task Clients_that_never_read_stay_within_the_budget(string name)
    {
        KindSample kind = KindSample.All.Single(one => one.Name == name);
        await using KindDoor door = await KindDoor.OpenAsync(kind, _memory);
        using KindConnection client = door.Connect();
        var ledger = new Ledger(kind);
        await ledger.BeginAsync(client);
        for (int i = 0; i < 8; i++) { await ledger.WriteAsync(client, size: 1_000_000); }
        long before = LiveBytes();

        KindConnection[] silent = [.. Enumerable.Range(0, Clients).Select(_ => door.Connect())];
        try
        {
            foreach (KindConnection one in silent) { await one.SendAsync(kind.Reads(8)); }
            await Eventually.TrueAsync(
                () =>
                {
                    if (_memory.Taken + _memory.Overdrawn > Budget / 4) { return true; }
                    if (!silent.All(static one => one.HasInput)) { return false; }
                    if (kind.HasVolumes) { return true; }

                    // If the sockets fill up just at the end of a message, the server holds none. That must not last.
                    foreach (KindConnection one in silent) { one.SkipInput(); }
                    return false;
                },
                "use of the budget, or a streamed reply to every client");
            for (int round = 0; round < 8; round++)
            {
                Assert.Equal([Answer.Done], await ledger.AppendAsync(client, 10));
                Assert.InRange(_memory.Taken, 0, Budget);
                Assert.InRange(_memory.Overdrawn, 0, 9 * MiB); // One reply.
                long grown = LiveBytes() - before;
                Assert.InRange(grown, long.MinValue, Budget + (9 * MiB) + (Clients * MiB));
            }
        }
        finally
        {
            foreach (KindConnection one in silent) { one.Dispose(); }
        }

        await Eventually.TrueAsync(() => _memory.Taken + _memory.Overdrawn == 0, "the release of all memory");
        await ledger.CheckAsync(client);
    }

    // The large requests lack their last byte at first, so all of them are under way at once.
    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "Slow")]
    public async Task Clients_that_send_much_stay_within_the_budget_and_are_all_served(string name)
    {
        KindSample kind = KindSample.All.Single(one => one.Name == name);
        await using KindDoor door = await KindDoor.OpenAsync(kind, _memory);
        using KindConnection client = door.Connect();
        var ledger = new Ledger(kind);
        await ledger.BeginAsync(client);

        var lastByte = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        KindConnection[] senders = [.. Enumerable.Range(0, Clients).Select(_ => door.Connect())];
        Task<Answer[][]> writes = Task.WhenAll(Enumerable.Range(0, Clients).Select(async i =>
        {
            using KindConnection one = senders[i];
            one.LastByte = lastByte.Task;
            return await Ledger.SendAsync(kind, one, $"large{i}:".PadRight(1_000_000, 'v'));
        }));

        // A sample that has a client library of its own sends its requests whole.
        await Eventually.TrueAsync(
            () => _memory.Requests.HasQueue || writes.IsCompleted
                || (kind.HasVolumes && senders.All(static one => one.HasReachedLastByte)),
            "requests that wait");
        do
        {
            Assert.Equal([Answer.Done], await ledger.AppendAsync(client, 10));
            Assert.InRange(_memory.Taken, 0, Budget);
            Assert.InRange(_memory.Overdrawn, 0, 4 * MiB); // One request and its copies.
            lastByte.TrySetResult();
        }
        while (!writes.IsCompleted);

        Assert.All(await writes, static answers => Assert.Equal([Answer.Done], answers));
        await Eventually.TrueAsync(() => _memory.Taken + _memory.Overdrawn == 0, "the release of all memory");
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Connections_wait_for_room_for_their_input_and_are_all_served(string name)
    {
        KindSample kind = KindSample.All.Single(one => one.Name == name);
        await using KindDoor door = await KindDoor.OpenAsync(kind, _memory, new() { HeapBytes = 3 * MiB });
        using KindConnection client = door.Connect();
        await new Ledger(kind).BeginAsync(client);
        InputWindow window = door.Host.Input;
        InputWindow.Turn stuck = window.Open("other", MiB, static () => { });
        stuck.SetInFlight(MiB);

        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        door.Node.Gate = gate.Task;
        Task<Answer[][]> writes = Task.WhenAll(Enumerable.Range(0, Clients).Select(async i =>
        {
            using KindConnection one = door.Connect();
            return await Ledger.SendAsync(kind, one, [.. "abc".Select(part => $"{part}{i}:".PadRight(3000, 'v'))]);
        }));

        // An AMQP client sends no message before the log has its connection.
        if (name != "amqp") { await Eventually.TrueAsync(() => window.Waiting > Clients / 2, "connections that wait"); }
        gate.SetResult();
        Assert.All((await writes).SelectMany(static answers => answers), static one => Assert.Equal(Answer.Done, one));
        stuck.Close();
        await Eventually.TrueAsync(() => window.Total == 0, "an empty window");
    }

    [Fact]
    public async Task Forwarded_connections_count_and_leave_room_for_other_keyspaces()
    {
        await using KindDoor door = await KindDoor.OpenAsync(KindSample.All[0], _memory, new() { HeapBytes = MiB });
        Assert.Equal((32, 4), (EnterAll("a"), EnterAll("b")));
        door.Host.LeaveForwarded("b");
        Assert.Equal((0, 1), (EnterAll("a"), EnterAll("b")));

        int EnterAll(string name) => Enumerable.Range(0, 99).Count(_ => door.Host.TryEnterForwarded(name) is not null);
    }

    // GC.GetTotalMemory would also count the garbage that the door's threads make after the collection.
    private static long LiveBytes()
    {
        GC.Collect();
        GC.WaitForPendingFinalizers();
        GC.Collect();
        return GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes;
    }
}
