using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.StateMachines.Cluster;
using Xunit;

namespace Quorate.Engine.Tests.StateMachines;

/// <summary>When a cluster begins to require encryption at rest.</summary>
public sealed class EncryptionBookTests
{
    private readonly ClusterMachine _machine = new();
    private readonly CheckedStore _store;
    private ulong _index;

    public EncryptionBookTests() => _store = new(_machine);

    [Fact]
    public void It_waits_for_every_member_and_then_outlasts_new_ones()
    {
        Apply(new PlacementChange.Cluster(Members(1, 2), ActivatesMap: true));
        Assert.False(Apply(new PlacementChange.Encrypts(new(1))));
        Assert.False(Apply(new PlacementChange.Encrypts(new(3)))); // It is not a member yet.
        Apply(new PlacementChange.Cluster(Members(1, 2, 3), ActivatesMap: false));
        Assert.False(Apply(new PlacementChange.Encrypts(new(2))));
        Assert.True(Apply(new PlacementChange.Encrypts(new(3))));
        Assert.True(Apply(new PlacementChange.Cluster(Members(1, 2, 3, 4), ActivatesMap: false)));
    }

    [Fact]
    public void It_waits_until_a_removed_member_has_left_every_shard()
    {
        Apply(new PlacementChange.Cluster(Members(1, 2), ActivatesMap: true));
        Apply(new PlacementChange.Encrypts(new(1)));
        Assert.False(Apply(new PlacementChange.Cluster(Members(1), ActivatesMap: false)));
        LogIndex wantedAt = _machine.Placements!.Find(ShardId.First)!.DesiredAt;
        Assert.True(Apply(new PlacementChange.Report(ShardId.First, wantedAt, Members(1), new(9))));
    }

    private static ImmutableArray<Placement> Members(params ulong[] ids) =>
        [.. ids.Select(static id => new Placement(new(id), new(id), ReplicaRole.Voter))];

    private bool Apply(PlacementChange change)
    {
        _machine.ChangePlacements(change, new(++_index), _store);
        (ClusterEncryption held, ClusterEncryption stored) =
            (_machine.Placements!.Encryption, EncryptionBook.Read(_store));
        Assert.Equal(held.IsRequired, stored.IsRequired);
        Assert.True(held.Members.SetEquals(stored.Members));
        return held.IsRequired;
    }
}
