using System.Net;
using Quorate.Doors.Host;
using Xunit;

namespace Quorate.Server.Tests.Doors;

public sealed class ConnectionBudgetTests
{
    private const int Total = 2048;

    private readonly DoorPort _clients = Port(null);
    private readonly DoorPort _pages = Port(null, PortRole.Pages);
    private readonly DoorPort[] _others = [.. "aabcdefg".Select(static name => Port(name.ToString()))];

    [Theory]
    [InlineData(212, 512, 150)]
    [InlineData(500, 512, 32)]
    [InlineData(-1, 512, 256)]
    [InlineData(200, 20_000, 12_288)]
    [InlineData(200, 100_000, 49_900)]
    [InlineData(-1, -1, long.MaxValue)]
    public void Files_that_are_open_already_are_not_given_to_clients(long open, long limit, long connections) =>
        Assert.Equal(connections, ConnectionBudget.OfFiles((open, limit)));

    [Fact]
    public void A_setting_of_the_keyspace_raises_the_limit_of_its_port()
    {
        var budget = new ConnectionBudget(_others, Total, maxPerPort: 10);
        Assert.Equal(10, Fill(budget, _others[0]).Count);
        Assert.NotNull(budget.TryEnter(_others[0], isLocal: false, raisedLimit: 11));
        Assert.Null(budget.TryEnter(_others[0], isLocal: false, raisedLimit: 11));
    }

    [Fact]
    public void One_port_gets_nearly_all_and_leaks_everywhere_leave_the_reserves()
    {
        var budget = new ConnectionBudget([_clients, _pages, .. _others], Total, maxPerPort: 10_000);
        int[] held = [.. _others.Select(port => Fill(budget, port).Count)];
        Assert.InRange(held[0], Total * 85 / 100, Total);
        Assert.Equal(8, held[1]); // A second port gives a keyspace no second share.
        Assert.InRange(held[2], 100, Total);
        Assert.Equal(8, held[^1]);
        Assert.Equal(Total / 32, Fill(budget, _clients).Count);
        Assert.Empty(Fill(budget, _others[0], isLocal: true));
        Assert.Equal(Total / 64, Fill(budget, _clients, isLocal: true).Count);
        Assert.Equal(Total, held.Sum() + _clients.Connections);
        Assert.Equal(Total / 8, Fill(budget, _pages).Count);
    }

    [Fact]
    public void Two_keyspaces_that_compete_approach_equal_shares()
    {
        var budget = new ConnectionBudget(_others[1..3], Total, maxPerPort: 10_000);
        foreach (Action leave in Fill(budget, _others[1]))
        {
            leave();
            Fill(budget, _others[1]);
            Fill(budget, _others[2]);
        }

        Assert.All(_others[1..3], static port => Assert.InRange(port.Connections, Total * 45 / 100, Total / 2));
    }

    [Fact]
    public void The_operator_connects_to_a_port_that_is_at_its_own_limit()
    {
        var budget = new ConnectionBudget([_clients], Total, maxPerPort: 640);
        Assert.Equal((640, 10), (Fill(budget, _clients).Count, Fill(budget, _clients, isLocal: true).Count));
    }

    private static DoorPort Port(string? keyspace, PortRole role = PortRole.Clients) =>
        new("test", new IPEndPoint(IPAddress.Loopback, 0)) { Keyspace = keyspace, Role = role };

    private static List<Action> Fill(ConnectionBudget budget, DoorPort port, bool isLocal = false)
    {
        var held = new List<Action>();
        while (held.Count <= Total && budget.TryEnter(port, isLocal) is { } leave) { held.Add(leave); }
        return held;
    }
}
