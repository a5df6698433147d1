using System.Buffers;
using System.IO.Pipelines;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Limits;
using Quorate.Fixtures;
using Xunit;
using ReadResult = System.IO.Pipelines.ReadResult;

namespace Quorate.Server.Tests.Doors;

/// <summary>Receive buffers and their budget, on one thread and with a clock that the test moves.</summary>
public sealed class ReceiveBufferTests : IDisposable
{
    private const int KiB = 1024;
    private const int MiB = 1024 * KiB;

    private readonly RequestMemory _memory = new(2 * MiB); // Buffers get half of it.
    private readonly Scheduler _scheduler = new();
    private readonly List<Client> _clients = [];

    public void Dispose() => _clients.ForEach(static client => client.Dispose());

    [Fact]
    public void A_large_buffer_is_taken_from_the_budget_until_its_request_is_served()
    {
        Client client = Connect(300 * KiB).Send(200 * KiB);
        Assert.Equal(256 * KiB, _memory.Taken);
        client.Send(100 * KiB);
        Assert.Equal((1, 0), (client.Served, _memory.Taken));
    }

    [Fact]
    public void Small_requests_are_served_while_large_ones_wait()
    {
        (_, _, Client waiting) = Exhaust();
        Assert.Equal(1000, Connect(KiB).Send(1000 * KiB).Served);
        Assert.Equal((0, RequestMemory.SmallBytes), (waiting.Served, waiting.Buffer.Length));
    }

    [Fact]
    public void Partly_received_requests_that_fill_the_budget_are_all_completed()
    {
        Client[] clients = [.. Enumerable.Range(0, 20).Select(_ => Connect(3 * MiB))];
        for (int sent = 0; sent < 3 * MiB; sent += 128 * KiB)
        {
            foreach (Client client in clients)
            {
                client.Send(128 * KiB);
                Assert.InRange(_memory.Taken, 0, MiB);
                int budgetAndOverdraft = MiB + 3 * MiB + clients.Length * RequestMemory.SmallBytes;
                Assert.InRange(clients.Sum(static each => each.Buffer.Length), 0, budgetAndOverdraft);
            }
        }

        Assert.All(clients, static client => Assert.Equal(1, client.Served));
        Assert.Equal(0, _memory.Taken);
    }

    [Fact]
    public void A_request_is_served_when_replies_hold_the_whole_budget()
    {
        Assert.True(_memory.TryTake(2 * MiB));
        Assert.Equal(3, Connect(MiB).Send(3 * MiB).Served);
        Assert.Equal(2 * MiB, _memory.Taken);
    }

    [Fact]
    public void A_client_that_never_pauses_gives_way_after_its_request()
    {
        (_, Client overdrawn, Client waiting) = Exhaust();
        overdrawn.Send(MiB); // The end of its request, and most of the next one.
        Assert.Equal((1, 1), (overdrawn.Served, waiting.Served));
    }

    [Fact]
    public void Only_a_client_that_stalls_while_others_wait_is_disconnected()
    {
        (Client slow, Client stalled, Client waiting) = Exhaust();
        _scheduler.Advance(MemoryQueue.StallTimeout / 2);
        slow.Send(RequestMemory.SmallBytes);
        stalled.Send(1);
        Assert.Equal(0, waiting.Served);
        _scheduler.Advance(MemoryQueue.StallTimeout / 2);
        Assert.Equal((false, true, 1), (slow.IsDisconnected, stalled.IsDisconnected, waiting.Served));

        _scheduler.Advance(MemoryQueue.StallTimeout * 10);
        Assert.False(slow.IsDisconnected);
    }

    [Fact]
    public void A_client_that_pauses_within_a_small_request_holds_no_memory()
    {
        Client paused = Connect(KiB).Send((200 * KiB) + 1);
        Assert.Equal((200, 0), (paused.Served, _memory.Taken));
    }

    [Fact]
    public void A_request_that_blocks_keeps_its_connection_and_loses_the_overdraft()
    {
        Assert.True(_memory.TryTake(2 * MiB));
        Client blocked = Connect(MiB);
        blocked.Serving = new TaskCompletionSource().Task;
        blocked.Send(MiB);
        Client waiting = Connect(MiB).Send(MiB);
        blocked.Memory.IsWriting = true; // A write that takes long keeps the overdraft.
        _scheduler.Advance(MemoryQueue.StallTimeout);
        Assert.Equal(0, waiting.Served);
        blocked.Memory.IsWriting = false;
        _scheduler.Advance(MemoryQueue.StallTimeout);
        Assert.Equal((false, 1), (blocked.IsDisconnected, waiting.Served));
    }

    [Fact]
    public void A_connection_that_ends_returns_its_memory_and_its_place_in_the_queue()
    {
        (Client charged, Client overdrawn, Client waiting) = Exhaust();
        Client last = Connect(2 * MiB).Send(2 * MiB);
        waiting.Dispose();
        overdrawn.Dispose();
        charged.Dispose();
        _scheduler.Run();
        Assert.Equal((1, 0), (last.Served, _memory.Taken));
    }

    [Fact]
    public void Before_login_the_buffer_stays_small_and_hands_over_what_it_has_not_taken()
    {
        using var buffer = new ReceiveBuffer(new(_memory, _scheduler, "client", static () => { }));
        byte[] bytes = Stream(0, 200 * KiB);
        buffer.Adopt(bytes);
        buffer.TakeAdopted(isTrusted: false);
        Assert.Equal((RequestMemory.SmallBytes, 0), (buffer.Length, _memory.Taken));
        buffer.Consume(10);
        Assert.True(buffer.HandOver().SequenceEqual(bytes.AsSpan(10)));

        buffer.TakeAdopted(isTrusted: true);
        Assert.Equal((false, 256 * KiB), (buffer.HasAdopted, _memory.Taken));
        Assert.True(buffer.Held.Span.SequenceEqual(bytes.AsSpan(10)));
    }

    [Fact]
    public async Task A_large_request_takes_its_own_turn_and_counts_once()
    {
        KeyspaceList list = KeyspaceList.Empty.WithLimits(
            KeyspaceList.Empty.Limits.SetItem("shop", new(0, 1, 0, KeyspaceLimits.DefaultWeight)));
        var throttle = new KeyspaceThrottle("shop", () => list, new FakeTime());
        using var buffer = new ReceiveBuffer(new(_memory, _scheduler, "client", static () => { }))
        {
            Throttle = throttle,
        };
        var givenUp = new CancellationToken(canceled: true);
        await buffer.AdmitAsync(100 * KiB, givenUp);
        Assert.Equal((true, false), (buffer.TrySettle(150 * KiB), buffer.TrySettle(150 * KiB)));
        Assert.Equal((1L, 150L * KiB), (throttle.Usage.Requests, throttle.Usage.ReceivedBytes));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => buffer.AdmitAsync(100 * KiB, givenUp).AsTask());
    }

    [Fact]
    public void Copies_of_requests_count_until_they_are_released()
    {
        using var buffer = new ReceiveBuffer(new(_memory, _scheduler, "client", static () => { }));
        Assert.Equal((true, 0), (buffer.TryKeep(RequestMemory.SmallBytes), _memory.Taken));
        Assert.Equal((true, MiB), (buffer.TryKeep(400 * KiB), _memory.Taken));
        Assert.False(buffer.TryKeep(MiB));
        buffer.KeepOnly(100 * KiB);
        Assert.Equal(256 * KiB, _memory.Taken);
        buffer.KeepOnly(0);
        Assert.Equal(0, _memory.Taken);
    }

    [Fact]
    public void Ordinary_replies_pass_large_ones_and_a_client_that_does_not_read_is_disconnected()
    {
        var log = new LogLines();
        var memory = new RequestMemory(64 * MiB) { Log = log };
        var closed = new List<string>();
        (MemoryClient deaf, MemoryClient overdrawn, MemoryClient large) = (Open("deaf"), Open("busy"), Open("large"));
        Task[] grown = [];
        _scheduler.Begin(() => grown = [Grow(deaf, 20), Grow(overdrawn, 20), Grow(large, 20), Grow(Open("small"), 2)]);
        _scheduler.Run();
        Assert.Equal([true, true, false, true], grown.Select(static task => task.IsCompleted));
        Assert.Equal((22 * MiB, 20 * MiB), (memory.Taken, memory.Overdrawn));

        _ = deaf.WatchAsync(new ValueTask<int>(new TaskCompletionSource<int>().Task)).AsTask();
        _scheduler.Advance(MemoryQueue.StallTimeout);
        Assert.Equal(["deaf"], closed);
        Assert.Contains("--request-memory-bytes", Assert.Single(log.All), StringComparison.Ordinal);
        _scheduler.Begin(deaf.Dispose);
        _scheduler.Run();
        Assert.True(grown[2].IsCompletedSuccessfully);

        MemoryClient Open(string name) => new(memory, _scheduler, name, () => closed.Add(name));
        static Task Grow(MemoryClient client, int mebibytes) =>
            client.Replies.GrowAsync(mebibytes * MiB, CancellationToken.None).AsTask();
    }

    [Fact]
    public void A_slow_holder_of_the_overdraft_does_not_stop_another_keyspace()
    {
        MemoryClient[] clients = WaitForReplies("aaabb", static () => { });
        _scheduler.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal([true, false, false, true, false], clients.Select(static one => one.Replies.Bytes > 0));
        clients[3].Dispose();
        Assert.Equal([true, false, false, false, true], clients.Select(static one => one.Replies.Bytes > 0));
    }

    [Fact]
    public void A_worker_that_does_not_read_keeps_its_job_and_loses_the_overdraft()
    {
        int closed = 0;
        MemoryClient[] clients = WaitForReplies("aa", () => closed++);
        clients[0].TakesJobs = true;
        _ = clients[0].WatchAsync(new ValueTask<int>(new TaskCompletionSource<int>().Task)).AsTask();
        _scheduler.Advance(2 * MemoryQueue.StallTimeout);
        Assert.Equal((0, true), (closed, clients[1].Replies.Bytes > 0));
    }

    [Theory]
    [InlineData("aaa", false, 1)]
    [InlineData("a", true, 1)]
    [InlineData("a", false, 0)]
    public void A_worker_that_never_reads_is_closed_if_others_wait(string keyspaces, bool waitsOutside, int expected)
    {
        int closed = 0;
        MemoryClient worker = WaitForReplies(keyspaces, () => closed++)[0];
        worker.TakesJobs = true;
        _ = worker.WatchAsync(new ValueTask<int>(new TaskCompletionSource<int>().Task)).AsTask();
        _scheduler.Advance(MemoryQueue.JobStallTimeout);
        if (waitsOutside) { _memory.Replies.NoteWaiting(_scheduler); }
        _scheduler.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(expected, closed);
    }

    private MemoryClient[] WaitForReplies(string keyspaces, Action close)
    {
        _memory.Add(_memory.Bytes);
        MemoryClient[] clients =
            [.. keyspaces.Select(name => new MemoryClient(_memory, _scheduler, "", close) { Keyspace = $"{name}" })];
        foreach (MemoryClient client in clients)
        {
            _scheduler.Begin(() => _ = client.Replies.GrowAsync(300 * KiB, CancellationToken.None).AsTask());
        }

        _scheduler.Run();
        return clients;
    }

    // Every client sends the same endless stream, whose period is no divisor of a buffer's size.
    private static byte[] Stream(long offset, int length)
    {
        byte[] bytes = new byte[length];
        for (int i = 0; i < length; i++) { bytes[i] = (byte)((offset + i) % 251); }
        return bytes;
    }

    private (Client Charged, Client Overdrawn, Client Waiting) Exhaust() =>
        (Connect(MiB).Send(600 * KiB), Connect(MiB).Send(600 * KiB), Connect(MiB).Send(MiB));

    private Client Connect(int requestBytes)
    {
        _clients.Add(new Client(_memory, _scheduler, requestBytes));
        return _clients[^1];
    }

    /// <summary>Both ends of a connection whose requests have one size.</summary>
    private sealed class Client : IDisposable
    {
        private readonly Pipe _pipe = new(new PipeOptions(
            readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false));

        private readonly CancellationTokenSource _stop = new();
        private readonly Scheduler _scheduler;
        private readonly Task _reading;
        private long _sent;

        public Client(RequestMemory memory, Scheduler scheduler, int requestBytes)
        {
            _scheduler = scheduler;
            Memory = new(memory, scheduler, "client", Dispose);
            Buffer = new ReceiveBuffer(Memory);
            _reading = ReadAsync(requestBytes);
        }

        public MemoryClient Memory { get; }

        public ReceiveBuffer Buffer { get; }

        public int Served { get; private set; }

        public bool IsDisconnected { get; private set; }

        public Task Serving { get; set; } = Task.CompletedTask;

        public Client Send(int length)
        {
            _pipe.Writer.Write(Stream(_sent, length));
            _sent += length;
            _scheduler.Begin(() => _ = _pipe.Writer.FlushAsync().AsTask());
            _scheduler.Run();
            Assert.Null(_reading.Exception);
            return this;
        }

        public void Dispose()
        {
            if (IsDisconnected) { return; }
            IsDisconnected = true;
            _scheduler.Begin(_stop.Cancel);
            _scheduler.Begin(_stop.Dispose);
        }

        private async Task ReadAsync(int requestBytes)
        {
            using ReceiveBuffer buffer = Buffer;
            while (true)
            {
                if (buffer.IsFull) { await buffer.GrowAsync(expected: 0, _stop.Token).ConfigureAwait(false); }
                buffer.Trim();
                ReadResult read = await _pipe.Reader.ReadAsync(_stop.Token).ConfigureAwait(false);
                buffer.Take(_pipe.Reader, read.Buffer, isTrusted: true);
                while (buffer.Length >= requestBytes)
                {
                    Assert.True(buffer.Held.Span.StartsWith(Stream((long)Served * requestBytes, requestBytes)));
                    buffer.Consume(requestBytes);
                    await Serving.ConfigureAwait(false);
                    Served++;
                }
            }
        }
    }

    private sealed class Scheduler : DoorScheduler
    {
        private readonly FakeTime _time = new();
        private readonly Queue<Action> _work = new();

        public override bool HasThreads => false;

        public override long TimestampFrequency => _time.TimestampFrequency;

        public override long GetTimestamp() => _time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            _time.CreateTimer(callback, state, dueTime, period);

        public override void Begin(Action work) => _work.Enqueue(work);

        public void Advance(TimeSpan time)
        {
            Begin(() => _time.Advance(time));
            Run();
        }

        // Under a synchronization context, continuations would move to the thread pool.
        public void Run()
        {
            SynchronizationContext? context = SynchronizationContext.Current;
            SynchronizationContext.SetSynchronizationContext(null);
            while (_work.TryDequeue(out Action? work)) { work(); }
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }
}
