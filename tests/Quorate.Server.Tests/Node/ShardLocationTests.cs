using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Node;

/// <summary>A member that need not have the keyspace default is ready without it; one that has yet to get it is not.</summary>
public class ShardLocationTests
{
    private const ulong Self = 0xA1;

    // Goal: the map decides that the read has brought, not the one that the member had before it; and a copy that is still being filled, of which the group has not told, counts.
    [Theory]
    [InlineData(false, false, true)]
    [InlineData(true, false, false)]
    [InlineData(true, true, false)]
    public async Task A_member_that_is_to_get_a_copy_knows_it(bool isWanted, bool isTold, bool isElsewhere)
    {
        var node = new FakeNode { Map = MapOf(isWanted: false, isTold: false) };
        node.BeforeRead = () => node.Map = MapOf(isWanted, isTold);
        Assert.Equal(
            isElsewhere, await node.ConfirmPlacedRemotelyAsync(ShardId.First, ReadLevel.Linearizable, default));
        Assert.Equal(ReadLevel.Linearizable, node.LastLevel);
        Assert.Equal(0, node.OpenViews);
    }

    // Goal: without a leader the member does not know; one that knows of no holders, or is to be among them, asks nobody.
    [Fact]
    public async Task Without_a_fresh_map_nothing_is_elsewhere()
    {
        var node = new FakeNode { Map = MapOf(isWanted: false, isTold: false), LinearizableOutcome = RequestOutcome.NoLeader };
        Assert.Null(await node.ConfirmPlacedRemotelyAsync(ShardId.First, ReadLevel.Linearizable, default));
        foreach (ShardMap map in (ShardMap[])[ShardMap.Empty, MapOf(isWanted: true, isTold: false)])
        {
            node.Map = map;
            Assert.False(await node.ConfirmPlacedRemotelyAsync(ShardId.First, ReadLevel.Linearizable, default));
        }
    }

    private static ShardMap MapOf(bool isWanted, bool isTold)
    {
        ImmutableArray<Placement> all = [.. ((ulong[])[1, 2, 3, Self]).Select(static id => new Placement(new(id), new(id), ReplicaRole.Voter))];
        var placed = new ShardPlacements(ShardId.First, isWanted ? all : all[..3], new(1), isTold ? all : all[..3], new(1));
        return new(ShardId.Cluster, KeyspaceList.Empty, PlacementTable.Empty.With(placed), all, new(1));
    }
}
