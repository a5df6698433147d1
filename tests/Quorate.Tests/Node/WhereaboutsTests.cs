using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Tests.FrontDoors;
using Xunit;

namespace Quorate.Tests.Node;

/// <summary>A member that need not have the keyspace default is ready without it; one that has yet to get it is not.</summary>
public class WhereaboutsTests
{
    private static readonly ShardId Asked = new(7);
    private static readonly NodeId[] Others = [new(1), new(2), new(3)];

    // Goal: the map decides that the read has brought, not the one that the member had before it.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_old_map_is_not_believed(bool isToHold)
    {
        var node = new FakeNode { Holders = Others };
        node.BeforeRead = () => node.Holders = isToHold ? [.. Others, node.Node] : Others;
        Assert.Equal(!isToHold, await node.IsElsewhereAsync(Asked, ReadLevel.Linearizable, default));
        Assert.Equal(ReadLevel.Linearizable, node.LastLevel);
        Assert.Equal(0, node.OpenViews);
    }

    // Goal: without a leader the member does not know; one that knows of no holders, or is among them, asks nobody.
    [Fact]
    public async Task Without_a_fresh_map_nothing_is_elsewhere()
    {
        var node = new FakeNode { Holders = Others, LinearizableOutcome = RequestOutcome.NoLeader };
        Assert.Null(await node.IsElsewhereAsync(Asked, ReadLevel.Linearizable, default));
        foreach (NodeId[] holders in (NodeId[][])[[], [.. Others, node.Node]])
        {
            node.Holders = holders;
            Assert.False(await node.IsElsewhereAsync(Asked, ReadLevel.Linearizable, default));
        }
    }
}
