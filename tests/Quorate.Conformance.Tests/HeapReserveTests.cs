using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>A server with a heap of 100 MiB.</summary>
[Trait("Category", "Long")]
public sealed class HeapReserveTests
{
    // The runtime keeps free regions for small and for large objects apart, so each turn can reach the limit.
    [Fact]
    public async Task A_server_survives_small_and_large_values_in_turns()
    {
        using var cluster = new ClusterProcesses(1);
        ServerProcess server = cluster.Servers[0];
        server.Launch = static start => LimitedServer.Limited(start, 100 << 20);
        cluster.StartAll();
        for (int round = 0; round < 50; round++) { await LimitedServer.FillAsync(server); }
        Assert.True(server.IsRunning, server.Log);
    }
}
