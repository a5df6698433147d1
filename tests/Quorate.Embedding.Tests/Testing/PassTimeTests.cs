using Quorate.Testing;
using Xunit;

namespace Quorate.Embedding.Tests.Testing;

/// <summary>Leases and the date advance by exactly the time that a test passes, also during faults.</summary>
public sealed class PassTimeTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public Task Concurrent_calls_add_up() => AssertPassesAsync(hours: 3, static cluster =>
        Task.WhenAll(Enumerable.Range(0, 3).Select(_ => cluster.PassTimeAsync(Hour, Stop))));

    [Fact]
    public Task The_clock_of_a_deposed_leader_does_not_count() => AssertPassesAsync(hours: 6, static async cluster =>
    {
        for (int round = 0; round < 3; round++)
        {
            int leader = await cluster.WaitForLeaderAsync(Stop);
            cluster.Isolate(leader);
            cluster.Pause(leader);
            await cluster.PassTimeAsync(Hour, Stop);
            cluster.Resume(leader);
            await cluster.PassTimeAsync(Hour, Stop);
            cluster.Heal();
        }
    });

    [Fact]
    public Task A_call_waits_for_stopped_nodes_unless_cancelled() => AssertPassesAsync(hours: 1, static async cluster =>
    {
        await Task.WhenAll(Enumerable.Range(0, 3).Select(cluster.KillAsync));
        using var caller = new CancellationTokenSource();
        Task cancelled = cluster.PassTimeAsync(Hour, caller.Token);
        Task waiting = cluster.PassTimeAsync(Hour, Stop);
        await caller.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        await Task.WhenAll(Enumerable.Range(0, 3).Select(cluster.RestartAsync));
        await waiting;
    });

    private static async Task AssertPassesAsync(int hours, Func<TestCluster, Task> pass)
    {
        await using TestCluster cluster =
            await TestCluster.StartAsync(new() { Output = ErrorWatch.Current.Read }, Stop);
        long lease = await cluster.Client.Leases.CreateAsync(10 * Hour, cancellationToken: Stop);
        await pass(cluster);

        TimeSpan left = (await cluster.Client.Leases.FindAsync(lease, cancellationToken: Stop))!.Left;
        Assert.Equal(10 - hours, Math.Round(left.TotalHours));
        Assert.Equal(hours, Math.Round((cluster.NodeAt(0).Clock.GetUtcNow() - DateTimeOffset.UtcNow).TotalHours));
    }
}
