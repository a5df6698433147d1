using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>A server whose heap is small, but at most half full.</summary>
[Trait("Category", "Long")]
public sealed class HeapReserveTests
{
    // Without a reserve, the runtime refuses an allocation in about one of twenty rounds.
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
