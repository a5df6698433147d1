using Quorate.Core;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Clients of keyspaces that leave nodes while they are asked.</summary>
public sealed class MoveTests
{
    // Goal: commands that were under way when their replica left go on elsewhere, once: the histories hold, and there were such commands.
    [Fact]
    [Trait("Category", "Long")]
    public void What_was_under_way_goes_on_elsewhere()
    {
        CodeProbe[] probes = [.. CodeProbes.All.Where(static probe => probe.Name is
            "replication: a command goes on at another member, since its replica has left the node" or "replication: a command comes that another member had taken")];
        long[] before = [.. probes.Select(static probe => probe.Hits)];
        Scenario moves = Scenarios.All.Single(static known => known.Name == "moves");
        Assert.All(Enumerable.Range(1, 6), seed => Assert.Null(SimRun.Execute(moves.Plan((ulong)seed)).Failure));
        Assert.Equal(2, probes.Length);
        Assert.All(probes, (probe, i) => Assert.True(probe.Hits > before[i], probe.Name));
    }
}
