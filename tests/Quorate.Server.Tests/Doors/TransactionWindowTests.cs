using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.StateMachines.Transactions;
using Xunit;
using Place = Quorate.Doors.Transactions.TransactionWindow.Place;

namespace Quorate.Server.Tests.Doors;

/// <summary>Which transactions begin, and which wait. Each has the size of the smallest window.</summary>
public sealed class TransactionWindowTests : IDisposable
{
    private const int Bytes = 1000;

    private readonly FakeTime _time = new();
    private readonly CancellationTokenSource _clientsLeave = new();
    private readonly TransactionWindow _window;

    public TransactionWindowTests() => _window = new(new Scheduler(_time)) { MinBytes = Bytes };

    public void Dispose() => _clientsLeave.Dispose();

    [Fact]
    public async Task The_window_doubles_with_each_quick_round_and_shrinks_after_a_slow_one()
    {
        Task<Place?>[] entered = [.. Enumerable.Range(0, 20).Select(_ => EnterAsync())];
        (await entered[0])!.Dispose();
        Place?[] second = await Task.WhenAll(entered[1..3]);
        Assert.False(entered[3].IsCompleted);
        Array.ForEach(second, static place => place!.Dispose());
        Place?[] third = await Task.WhenAll(entered[3..7]);
        Assert.False(entered[7].IsCompleted);

        _time.Advance(TimeSpan.FromSeconds(4));
        Array.ForEach(third, static place => place!.Dispose());
        Assert.Equal(2, (await EndAsync(entered[7..])).Count(static place => place is not null));
    }

    [Fact]
    public async Task A_wait_behind_the_load_of_other_members_does_not_enlarge_the_window()
    {
        Task<Place?>[] entered = [.. Enumerable.Range(0, 10).Select(_ => EnterAsync())];
        (await entered[0])!.Dispose();
        Place?[] second = await Task.WhenAll(entered[1..3]);
        _time.Advance(TimeSpan.FromSeconds(2.5));
        Array.ForEach(second, static place => place!.Dispose());
        Assert.Equal(2, (await EndAsync(entered[3..])).Count(static place => place is not null));
    }

    [Fact]
    public async Task A_burst_of_large_transactions_completes_although_each_round_is_slow()
    {
        // Without a context, an admitted transaction continues at once, on this thread.
        SynchronizationContext.SetSynchronizationContext(null);
        _window.MinBytes = 1;
        List<Task<Place?>> waiting = [.. Enumerable.Range(0, 200).Select(_ => EnterAsync())];
        for (int round = 0; round < 15; round++)
        {
            Task<Place?>[] running = [.. waiting.Where(static place => place.IsCompleted)];
            waiting.RemoveAll(running.Contains);
            _time.Advance(TimeSpan.FromMilliseconds(1300));
            foreach (Task<Place?> place in running) { Assert.IsType<Place>(await place).Dispose(); }
        }

        Assert.Empty(waiting);
    }

    [Fact]
    public async Task A_transaction_behind_a_stalled_one_is_refused_after_five_seconds()
    {
        using Place? stalled = await EnterAsync();
        Task<Place?> waiting = EnterAsync();
        _time.Advance(TimeSpan.FromSeconds(5));
        Assert.Null(await waiting);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(3, true)]
    public async Task The_newest_goes_first_only_behind_a_long_queue(int seconds, bool isNewestFirst)
    {
        Place? running = await EnterAsync();
        Task<Place?> oldest = EnterAsync();
        _time.Advance(TimeSpan.FromSeconds(seconds));
        Task<Place?>[] later = [EnterAsync(), EnterAsync()];
        running!.Dispose();
        Place?[] places = await EndAsync([oldest, .. later]);
        Assert.Equal((!isNewestFirst, isNewestFirst), (places[0] is not null, places[^1] is not null));
    }

    [Fact]
    public async Task A_stalled_shard_delays_only_its_own_transactions()
    {
        using Place? stalled = await EnterAsync();
        Assert.False(EnterAsync().IsCompleted);
        Assert.True(EnterAsync(participant: 3).IsCompleted);
    }

    [Fact]
    public async Task A_client_that_leaves_takes_no_place()
    {
        using var gone = new CancellationTokenSource();
        Place? running = await EnterAsync();
        Task<Place?> abandoned = _window.EnterAsync([Part(1), Part(2)], gone.Token).AsTask();
        await gone.CancelAsync();
        Assert.Null(await abandoned);
        running!.Dispose();
        running.Dispose();
        Assert.Equal((true, false), (EnterAsync().IsCompleted, EnterAsync().IsCompleted));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(3, 2)]
    public async Task The_oldest_are_refused_only_after_a_client_has_waited_long_and_left(int seconds, int refused)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        using var gone = new CancellationTokenSource();
        using Place? running = await EnterAsync();
        Task<Place?> abandoned = _window.EnterAsync([Part(1), Part(2)], gone.Token).AsTask();
        _time.Advance(TimeSpan.FromSeconds(seconds));
        await gone.CancelAsync();
        Assert.Null(await abandoned);

        Task<Place?>[] later = [EnterAsync(), EnterAsync(), EnterAsync()];
        Assert.All(await Task.WhenAll(later[..refused]), Assert.Null);
        Assert.DoesNotContain(later[refused..], static place => place.IsCompleted);
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 2)]
    public async Task The_window_shrinks_to_fit_the_timeout_of_a_client_that_has_left(bool leaves, int admitted)
    {
        // The first latency makes the period 3 s.
        SynchronizationContext.SetSynchronizationContext(null);
        using var gone = new CancellationTokenSource();
        Task<Place?>[] entered = [EnterAsync(), EnterAsync(), EnterAsync()];
        Task<Place?> impatient = _window.EnterAsync([Part(1), Part(2)], gone.Token).AsTask();
        _time.Advance(TimeSpan.FromSeconds(2));
        (await entered[0])!.Dispose();
        _time.Advance(TimeSpan.FromSeconds(2));
        List<Task<Place?>> waiting = [impatient, .. Enumerable.Range(0, 9).Select(_ => EnterAsync())];
        if (leaves) { await gone.CancelAsync(); }

        Array.ForEach(await Task.WhenAll(entered[1..]), static place => place!.Dispose());
        await gone.CancelAsync();
        Assert.Equal(admitted, (await EndAsync([.. waiting])).Count(static place => place is not null));
    }

    private static PlannedPart Part(ulong shard) => new(new ShardId(shard), new byte[Bytes / 2]);

    private Task<Place?> EnterAsync(ulong participant = 2) =>
        _window.EnterAsync([Part(1), Part(participant)], _clientsLeave.Token).AsTask();

    private async Task<Place?[]> EndAsync(Task<Place?>[] entered)
    {
        await _clientsLeave.CancelAsync();
        return await Task.WhenAll(entered);
    }

    private sealed class Scheduler(FakeTime time) : DoorScheduler
    {
        public override long TimestampFrequency => time.TimestampFrequency;

        public override long GetTimestamp() => time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(callback, state, dueTime, period);

        public override void Begin(Action work) => work();
    }
}
