using Quorate.Doors.Common;
using Xunit;

namespace Quorate.Server.Tests.Doors;

/// <summary>The queue has one processor, which a first check holds until all others wait.</summary>
public sealed class PasswordQueueTests
{
    private readonly PasswordQueue _queue = new(processors: 1, maxWaiting: 41);
    private readonly TaskCompletionSource _release = new();
    private int _checks;

    public PasswordQueueTests() =>
        _ = _queue.RunAsync(new("first", "", ""), () => _release.Task.Wait(Eventually.Deadline), default);

    // A login is "keyspace name password", and # is the number of the worker.
    [Theory]
    [InlineData("cache shop old", "cache shop new")]
    [InlineData("cache shop #", "cache other p")]
    [InlineData("cache # #", "orders app p")]
    [InlineData("# # #", "default app p")]
    [InlineData("default # #", "default root p")]
    [InlineData("cache # #", "cache root p")]
    [InlineData("cache root #", "default root p")]
    public async Task A_login_waits_for_one_check_of_a_flood(string flood, string login)
    {
        Task<int>[] workers = Flood(flood, 40, CancellationToken.None);
        Task<int> place = CheckAsync(login, CancellationToken.None);
        _release.SetResult();
        Assert.Equal(2, await place);
        Assert.Equal(41, (await Task.WhenAll(workers)).Max());
    }

    [Fact]
    public async Task A_full_queue_refuses_the_largest_share_and_clients_that_hang_up_cost_nothing()
    {
        using var gone = new CancellationTokenSource();
        Task<int>[] workers = Flood("cache # #", 50, gone.Token);
        Task<int> place = CheckAsync("orders app p", CancellationToken.None);
        await Assert.ThrowsAsync<PasswordsBusyException>(() => workers[40]);
        await Assert.ThrowsAsync<PasswordsBusyException>(() => workers[49]);
        await gone.CancelAsync();
        await Assert.ThrowsAsync<TaskCanceledException>(() => workers[39]);
        _release.SetResult();
        Assert.Equal(1, await place);
        Assert.Equal(2, await CheckAsync("cache app p", CancellationToken.None));
    }

    private Task<int>[] Flood(string login, int count, CancellationToken stop) =>
    [
        .. Enumerable.Range(0, count).Select(i => CheckAsync(login.Replace('#', (char)('A' + i)), stop)),
    ];

    // Returns the check's place in the order.
    private Task<int> CheckAsync(string login, CancellationToken stop)
    {
        string[] parts = login.Split(' ');
        return _queue.RunAsync(new(parts[0], parts[1], parts[2]), () => Interlocked.Increment(ref _checks), stop);
    }
}
