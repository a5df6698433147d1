using Quorate.Client;
using Quorate.Testing;
using Xunit;

/// <summary>Tests with a cluster of three members in this process. A test that fails shows their logs.</summary>
public sealed class ClusterTests(ITestOutputHelper output) : IAsyncLifetime
{
    private TestCluster _cluster = null!;

    public async ValueTask InitializeAsync() => _cluster = await TestCluster.StartAsync(new() { Output = output.WriteLine });

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Writes_go_on_when_the_leader_is_cut_off()
    {
        KvClient keys = _cluster.Client.Kv;
        await keys.PutAsync("stock/apples", "7", cancellationToken: TestContext.Current.CancellationToken);

        _cluster.Isolate(_cluster.Leader);

        // The client retries a read on a broken connection, but not a write, which might have taken effect.
        await keys.GetAsync("stock/apples", cancellationToken: TestContext.Current.CancellationToken);
        await keys.PutAsync("stock/apples", "6", cancellationToken: TestContext.Current.CancellationToken);
        _cluster.Heal();

        Assert.Equal("6", (await keys.GetAsync("stock/apples", cancellationToken: TestContext.Current.CancellationToken))!.Value.ToString());
    }
}
