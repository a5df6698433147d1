using Quorate.Lab.Processes;
using Xunit;

namespace Quorate.Cli.Tests;

public sealed class DevPortsTests
{
    // Another program may hold any port, so each is either the expected one or reported as taken.
    [Fact]
    public void An_offset_moves_the_ports_of_all_protocols()
    {
        using var held = new DevPorts();
        NodePorts node = Assert.Single(held.Choose(nodes: 1, portOffset: 123, directory: null));
        int[] chosen = [node.Client, node.Peer, .. node.Kinds];
        int[] expected = [2379 + 123, 2380 + 123, 6379 + 123, 9092 + 123, 9000 + 123, 8000 + 123, 5672 + 123];
        Assert.All(expected, port => Assert.True(
            chosen.Contains(port) || held.Remarks.Any(r => r.StartsWith($"port {port} ", StringComparison.Ordinal)),
            $"port {port} was not tried"));
    }
}
