using Quorate.Testing;
using StackExchange.Redis;
using Xunit;

namespace Shop.Tests;

public sealed class Services : IAsyncLifetime
{
    public TestCluster Cluster { get; private set; } = null!;

    public async ValueTask InitializeAsync() => Cluster = await TestCluster.StartAsync(
        new() { Nodes = 1, Redis = true, Seed = Path.Combine(AppContext.BaseDirectory, "seed.yaml") });

    public ValueTask DisposeAsync() => Cluster.DisposeAsync();
}

public sealed class StockTests(Services services) : IClassFixture<Services>
{
    [Theory, InlineData(1), InlineData(2)]
    public async Task A_sale_reduces_the_stock(int sold)
    {
        await services.Cluster.ResetAsync(TestContext.Current.CancellationToken);
        using var redis = await ConnectionMultiplexer.ConnectAsync(services.Cluster.RedisServers);
        Assert.Equal(7 - sold, await redis.GetDatabase().StringDecrementAsync("stock", sold));
    }
}
