using System.IO.Pipelines;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>A keyspace that uses up a budget leaves some of it to the others.</summary>
public sealed class FairBudgetTests
{
    private const int MiB = 1024 * 1024;

    private readonly RequestMemory _memory = new(32 * MiB);
    private readonly DoorScheduler _scheduler = DoorScheduler.Of(new FakeNode(RedisKind.Machine));
    private readonly List<string> _disconnected = [];

    [Fact]
    public void Registrations_have_a_reserve_for_each_keyspace_and_a_total_limit()
    {
        Assert.True(_memory.TryRegister("a", _memory.MaxRegisteredBytes));
        Assert.Equal(
            [false, true, false, true, false],
            "abbcd".Select(name => _memory.TryRegister($"{name}", 2 * MiB)).ToList());
    }

    [Fact]
    public void Unread_pipelines_leave_room_for_those_of_another_keyspace()
    {
        var budget = new BacklogBudget(_memory);
        budget.Add("a", budget.MostBytes);
        Assert.Equal((false, true), (budget.HasRoom("a"), budget.HasRoom("b")));
    }

    [Fact]
    public void Thousands_of_unread_pipelines_do_not_all_get_the_guarantee()
    {
        var budget = new BacklogBudget(_memory);
        budget.Add("a", budget.MostBytes);
        Assert.True(budget.Guarantees(4096));
        budget.Add("a", 2 * MiB);
        Assert.False(budget.Guarantees(4096));
    }

    [Fact]
    public void Overdrawn_replies_and_unread_streams_leave_room_for_another_keyspace()
    {
        Assert.True(ClientOf("a").Replies.TryOverdraw(_memory.Bytes));
        Assert.True(_memory.TryCountUnread("a", _memory.MaxRegisteredBytes, held: 0));
        _memory.Add(_memory.Bytes);
        Assert.Equal([false, true], "ab".Select(name => ClientOf($"{name}").Replies.TryOverdraw(MiB)).ToList());
        Assert.Equal([false, true], "ab".Select(name => _memory.TryCountUnread($"{name}", MiB, held: 0)).ToList());
    }

    [Fact]
    public async Task A_large_read_does_not_wait_for_all_those_of_another_keyspace()
    {
        using SemaphoreSlim gate = new(1, 1), line = LargeCommandLock.NewGroupGate();
        List<LargeCommandLock> turns =
            [.. "aaaa".Select(_ => new LargeCommandLock(gate) { GroupGate = line }), new(gate)];
        List<Task> claims = turns.ConvertAll(static turn => turn.AcquireAsync());
        turns[0].Release();
        turns[1].Release();
        Assert.Same(claims[^1], await Task.WhenAny(claims[2..]));
    }

    [Fact]
    public void Slow_readers_do_not_delay_the_replies_of_another_keyspace()
    {
        List<MemoryClient> clients = [.. "aaaaaab".Select(name => ClientOf($"{name}"))];
        List<Task> grown = clients.ConvertAll(static client =>
            client.Replies.GrowAsync(client.Keyspace == "a" ? 4 * MiB : MiB, CancellationToken.None).AsTask());
        Assert.Equal((false, true), (grown[^2].IsCompleted, grown[^1].IsCompleted));
        clients.ForEach(static client => client.Dispose());
    }

    [Fact]
    public void Slow_subscribers_displace_only_those_of_their_own_keyspace()
    {
        Push("b", 400_000);
        for (int i = 0; i < 40; i++) { Push("a", 300_000); }
        Assert.Equal(["a"], _disconnected.Distinct());
        Assert.Equal((true, false), (_memory.Pushes.IsCrowdedBy("a"), _memory.Pushes.IsCrowdedBy("b")));

        void Push(string keyspace, int bytes) =>
            new RespOutput(new Pipe().Writer, ClientOf(keyspace)).Push(new(new byte[bytes]));
    }

    [Fact]
    public void Transactions_wait_for_the_memory_of_their_results()
    {
        List<MemoryClient> clients = [.. Enumerable.Range(0, 200).Select(_ => ClientOf(""))];
        List<Task> begun = clients.ConvertAll(static client =>
            new ResultMemory(client.Replies, CancellationToken.None).BeginAsync().AsTask());
        Assert.InRange(begun.Count(static one => one.IsCompleted), 50, 100);
        clients.ForEach(static client => client.Dispose());
        Assert.Equal(0, _memory.Taken);
    }

    [Fact]
    public async Task A_long_read_does_not_wait_for_all_those_of_another_keyspace()
    {
        (ScanScheduler busy, ScanScheduler other) = (_memory.Turns.ForKeyspace(), _memory.Turns.ForKeyspace());
        (int places, int done) = (Math.Max(1, Environment.ProcessorCount / 2), 0);
        CancellationToken stop = TestContext.Current.CancellationToken;
        using var hasRead = new ManualResetEventSlim();
        var reads = new List<Task>();
        Assert.True(await HoldAsync(places));
        await Task.WhenAll(reads);

        // The reads queue while all turns are held. The later ones of the busy keyspace wait for that of the other.
        Task<bool> HoldAsync(int left)
        {
            if (left > 0) { return _memory.Turns.RunOnceAsync(() => HoldAsync(left - 1), stop).AsTask().Unwrap(); }
            reads.AddRange(Enumerable.Range(0, 3 * places).Select(_ => busy.RunOnceAsync(ReadBusy, stop).AsTask()));
            return other.RunOnceAsync(ReadOther, stop).AsTask();
        }

        bool ReadBusy() => Interlocked.Increment(ref done) <= places || hasRead.Wait(Eventually.Deadline, stop);

        bool ReadOther()
        {
            bool isEarly = Volatile.Read(ref done) < 2 * places;
            hasRead.Set();
            return isEarly;
        }
    }

    private MemoryClient ClientOf(string keyspace) =>
        new(_memory, _scheduler, "", () => _disconnected.Add(keyspace)) { Keyspace = keyspace };
}
