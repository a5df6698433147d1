using Quorate.Core;
using Quorate.Doors.Limits;
using Xunit;

namespace Quorate.Server.Tests.Doors;

/// <summary>The token buckets of a keyspace, on a clock that the test moves.</summary>
public sealed class KeyspaceThrottleTests
{
    private readonly FakeTime _time = new();
    private readonly KeyspaceThrottle _throttle;
    private KeyspaceList _list = KeyspaceList.Empty;

    public KeyspaceThrottleTests() => _throttle = new("shop", () => _list, _time);

    [Fact]
    public void Without_limits_it_counts_and_neither_reads_the_clock_nor_allocates()
    {
        var throttle = new KeyspaceThrottle("shop", () => _list, new BrokenClock());
        bool hasWaited = Use();
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = 1; i < 100; i++) { hasWaited |= Use(); }
        Assert.Equal((before, false), (GC.GetAllocatedBytesForCurrentThread(), hasWaited));
        KeyspaceUsage usage = throttle.Usage;
        Assert.Equal((100L, 700L, 300L), (usage.Requests, usage.ReceivedBytes, usage.SentBytes));

        bool Use()
        {
            throttle.Count(sent: 3);
            return throttle.Admit(7).MustWait | throttle.Pace(bytesOnly: false).MustWait;
        }
    }

    [Fact]
    public void A_second_of_requests_passes_at_once_and_the_others_follow_in_order()
    {
        Limit(requests: 8);
        Assert.False(_throttle.Admit(0).MustWait);
        _time.Advance(TimeSpan.FromHours(1)); // A pause saves up no more than a second.
        ThrottleTurn[] turns = [.. Enumerable.Range(0, 11).Select(_ => _throttle.Admit(0))];
        Assert.Equal([0, 0, 0, 0, 0, 0, 0, 0, 125, 125, 125], turns.Select(MillisecondsOf));
        Assert.Equal(3, _throttle.Usage.Throttled(ThrottleReason.Requests));
        Assert.Equal(125 + 250 + 375, _throttle.Usage.ThrottledTime(ThrottleReason.Requests).TotalMilliseconds);
    }

    [Fact]
    public void A_request_above_the_bucket_passes_and_its_debt_includes_both_directions()
    {
        Limit(bytes: 1000);
        Assert.False(_throttle.Admit(3000).MustWait);
        _throttle.Count(sent: 2000);
        ThrottleTurn next = _throttle.Admit(0);
        Assert.Equal(ThrottleReason.Bytes, next.Reason);
        Assert.Equal(4000, MillisecondsOf(next));
    }

    [Fact]
    public void A_change_of_the_limit_applies_to_requests_that_wait()
    {
        Limit(bytes: 1000);
        _throttle.Count(sent: 101_000);
        ThrottleTurn turn = _throttle.Admit(0);
        Limit(bytes: 50_000);
        Assert.Equal(2000, MillisecondsOf(turn));

        _throttle.Count(sent: 1_000_000);
        turn = _throttle.Admit(0);
        Assert.True(turn.MustWait);
        Limit();
        Assert.Equal(0, MillisecondsOf(turn));
        Limit(bytes: 1000);
        Assert.False(_throttle.Admit(1000).MustWait);
    }

    [Fact]
    public async Task A_request_that_times_out_or_is_cancelled_returns_its_tokens()
    {
        Limit(requests: 1);
        _throttle.Count(requests: 1);
        Assert.False(await _throttle.TryWaitAsync(_throttle.Admit(0), TimeSpan.Zero, CancellationToken.None));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => _throttle.WaitAsync(_throttle.Admit(0), new(canceled: true)).AsTask());
        Assert.Equal(1000, MillisecondsOf(_throttle.Admit(0)));
    }

    [Fact]
    public async Task Requests_that_wait_in_memory_are_bounded()
    {
        Limit(requests: 1);
        _throttle.Count(requests: 1);
        Task<bool>[] held = [Hold(), Hold(), Hold()];
        Assert.False(await held[2]);
        Assert.DoesNotContain(held[..2], static task => task.IsCompleted);

        Limit();
        _time.Advance(KeyspaceThrottle.MaxPause);
        Assert.All(await Task.WhenAll(held[..2]).WaitAsync(Eventually.Deadline), Assert.True);

        Task<bool> Hold() => _throttle
            .TryHoldAsync(_throttle.Admit(0), KeyspaceThrottle.MaxHeldBytes / 3, TimeSpan.MaxValue, default).AsTask();
    }

    [Fact]
    public void A_connection_above_the_limit_is_refused_until_another_one_ends()
    {
        Limit(connections: 1);
        Assert.Equal((true, false), (_throttle.TryConnect(), _throttle.TryConnect()));
        _throttle.Disconnect();
        Assert.True(_throttle.TryConnect());
        Assert.Equal((1, 1L), (_throttle.Usage.Connections, _throttle.Usage.Throttled(ThrottleReason.Connections)));
    }

    private void Limit(int connections = 0, int requests = 0, long bytes = 0) => _list = _list.WithLimits(
        _list.Limits.SetItem("shop", new(connections, requests, bytes, KeyspaceLimits.DefaultWeight)));

    // Moves the clock until the turn has come.
    private int MillisecondsOf(ThrottleTurn turn)
    {
        TimeSpan begun = _time.Now;
        for (TimeSpan pause; (pause = _throttle.PauseFor(ref turn)) > TimeSpan.Zero;) { _time.Advance(pause); }
        return (int)(_time.Now - begun).TotalMilliseconds;
    }

    private sealed class BrokenClock : TimeProvider
    {
        public override long GetTimestamp() => throw new InvalidOperationException("The clock was read.");
    }
}
