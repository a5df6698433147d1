using Quorate.Core;
using Quorate.Node;

namespace Quorate.Testing;

/// <summary>Skips time for a cluster. The shards' clocks and the date advance by the same amount.</summary>
/// <param name="nodes">The cluster's nodes.</param>
/// <param name="findLeader">Returns the number of the leader, or null.</param>
/// <param name="reachesQuorum">Tells whether a node runs and is connected to a quorum.</param>
internal sealed class ClusterTime(TestNode[] nodes, Func<int?> findLeader, Func<int, bool> reachesQuorum)
{
    private readonly Lock _gate = new();
    private Dictionary<ShardId, long> _clocks = []; // The last skip has moved the shards' clocks to these times.
    private DateTimeOffset _date; // The last skip has reached this date. A node that was isolated learns it late.
    private Task _last = Task.CompletedTask;
    private volatile bool _isClosed;

    /// <summary>What the current skip waits for.</summary>
    public string Awaited { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); } = "";

    /// <summary>Skips time after all earlier skips have ended.</summary>
    /// <param name="time">The time to skip.</param>
    /// <param name="stop">Cancels the skip unless it has begun to move the clocks.</param>
    public Task SkipAsync(TimeSpan time, CancellationToken stop)
    {
        lock (_gate) { return _last = SkipAfterAsync(_last, time, stop); }
    }

    /// <summary>Ends all skips.</summary>
    public void Close() => _isClosed = true;

    private async Task SkipAfterAsync(Task earlier, TimeSpan time, CancellationToken stop)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        NodeRuntime leader = await FindLeaderAsync(stop).ConfigureAwait(false);
        DateTimeOffset date = (leader.AgreedTime > _date ? leader.AgreedTime : _date) + time;
        var clocks = new Dictionary<ShardId, long>();
        foreach (ShardId shard in nodes.SelectMany(static node => node.Shards).Distinct().ToArray())
        {
            clocks[shard] = await ReadClockAsync(shard, stop).ConfigureAwait(false) + (long)time.TotalMilliseconds;
        }

        // The date moves last: work that begins when it jumps must find the shards' clocks advanced.
        stop.ThrowIfCancellationRequested();
        (_clocks, _date) = (clocks, date);
        await AdvanceShardsAsync(static () => 0).ConfigureAwait(false);
        await SkippingClock.SkipAsync([.. nodes.Select(static node => node.Time)], time, async () =>
        {
            await AdvanceShardsAsync(Date).ConfigureAwait(false);
            await UntilAsync("the nodes to agree on the date", AgreeAsync, CancellationToken.None)
                .ConfigureAwait(false);
        }).ConfigureAwait(false);

        // If the test has just turned most wall clocks back, the agreed time is about to follow them.
        long Date()
        {
            DateTimeOffset median =
                nodes.Select(static node => node.Clock.GetUtcNow()).Order().ElementAt((nodes.Length - 1) / 2);
            if (median < _date) { _date = median; }
            return _date.ToUnixTimeMilliseconds();
        }

        Task<bool> AgreeAsync() => Task.FromResult(nodes.Where((_, number) => reachesQuorum(number))
            .All(node => node.Runtime?.AgreedTime.ToUnixTimeMilliseconds() >= Date()));
    }

    private async Task<NodeRuntime> FindLeaderAsync(CancellationToken stop)
    {
        NodeRuntime? leader = null;
        await UntilAsync("a leader", () =>
        {
            leader = findLeader() is { } number ? nodes[number].Runtime : null;
            return Task.FromResult(leader is not null);
        }, stop).ConfigureAwait(false);
        return leader!;
    }

    // A deposed leader may still answer, with a clock that has missed the last skip.
    private async Task<long> ReadClockAsync(ShardId shard, CancellationToken stop)
    {
        long? clock = null;
        await UntilAsync($"a leader of {shard}", async () =>
        {
            clock = (await Task.WhenAll(nodes.Select(node => node.ClockOfAsync(shard))).ConfigureAwait(false)).Max();
            return clock is not null || IsDeleted(shard);
        }, stop).ConfigureAwait(false);
        return Math.Max(clock ?? 0, _clocks.GetValueOrDefault(shard));
    }

    private async Task AdvanceShardsAsync(Func<long> date)
    {
        foreach ((ShardId shard, long until) in _clocks)
        {
            await UntilAsync($"the due timers of {shard} to fire", async () =>
            {
                bool[] done = await Task.WhenAll(nodes.Select(node => node.PassTimeAsync(shard, until, date())))
                    .ConfigureAwait(false);
                return done.Contains(true) || IsDeleted(shard);
            }, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private bool IsDeleted(ShardId shard) =>
        nodes.All(node => node.Shards is { IsEmpty: false } shards && !shards.Contains(shard));

    private async Task UntilAsync(string what, Func<Task<bool>> condition, CancellationToken stop)
    {
        Awaited = what;
        while (!await condition().ConfigureAwait(false))
        {
            if (_isClosed) { throw new OperationCanceledException("the cluster was disposed"); }
            await Task.Delay(2, stop).ConfigureAwait(false);
        }
    }
}
