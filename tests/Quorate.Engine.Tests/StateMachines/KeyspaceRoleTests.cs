using Quorate.Core;
using Xunit;

namespace Quorate.Engine.Tests.StateMachines;

/// <summary>The roles that a keyspace gives its shards in each storage model.</summary>
public sealed class KeyspaceRoleTests
{
    private static readonly Keyspace Plain = new("a", new(2), Machine: 1, [], QuotaBytes: 0);

    [Fact]
    public void A_single_shard_is_the_whole_keyspace()
    {
        Assert.True(Plain.HasOneShard);
        Assert.Equal([2], Shards(
            Plain, static role => role is { IsOnlyDataShard: true, IsRestoredFromDump: true, DisplayName: null }));
        Assert.Equal([Plain.Shard], Plain.PlacedShards);
        Assert.Equal(Plain.RoleOf(Plain.Shard), KeyspaceList.Empty.RoleOf(ShardId.First));
    }

    [Fact]
    public void The_first_of_several_shards_is_on_all_members_and_a_split_plans_another()
    {
        Keyspace sharded = Plain with
        {
            Groups = [new(new(2), SlotRange.Part(0, 2)), new(new(3), SlotRange.Part(1, 2))],
            Splits = [new(new(3), new(new(4), SlotRange.Part(3, 4)), [])],
        };
        Assert.False(sharded.HasOneShard);
        Assert.Equal([2, 3, 4], Shards(sharded, static role => role is { HasSlots: true, DisplayName: "shard" }));
        Assert.Equal([2], Shards(sharded, static role => role.Replicas == ReplicaCountRule.AllMembers));
        Assert.Equal([new ShardId(3), new ShardId(4)], sharded.PlacedShards);
        Assert.Equal([2, 3], Shards(sharded, static role => role.IsRestoredFromDump));
        Assert.Equal([4], Shards(sharded, static role => role.IsPendingSplit));
        Assert.Empty(Shards(sharded.AfterSplit(), static role => role.IsPendingSplit));
    }

    [Fact]
    public void Volumes_keep_files_and_only_replicated_ones_are_elastic()
    {
        Keyspace large = Plain with { Volumes = [new(new(3), 6, [], default), new(new(4), 6, [], new(4, 2))] };
        Assert.False(large.HasOneShard);
        Assert.Equal([2], Shards(large, static role => role.IsRestoredFromDump));
        Assert.Equal([Plain.Shard], large.PlacedShards);
        Assert.Equal([3, 4], Shards(large, static role => role is { StoresFiles: true, DisplayName: "volume" }));
        Assert.Equal([3], Shards(large, static role => role.Replicas == ReplicaCountRule.Elastic));
        Assert.Equal([4], Shards(large, static role => role is { Replicas: ReplicaCountRule.Fixed, Erasure.Data: 4 }));
    }

    [Fact]
    public void Sites_are_redundant_and_fewer_than_W_can_be_spared()
    {
        Keyspace available = Plain with
        {
            Sites = [new(new(3), "eu", []), new(new(4), "us", []), new(new(5), "ap", []) { IsAddedLater = true }],
            Quorums = new(Write: 2, Read: 1),
        };
        Assert.Equal([2],
            Shards(available, static role => role is { Replicas: ReplicaCountRule.AllMembers, DisplayName: null }));
        Assert.Equal([3, 4, 5], Shards(available, static role => role is { IsRedundant: true, DisplayName: "site" }));
        Assert.Equal([2, 3, 4], Shards(available, static role => role.IsRestoredFromDump));
        Assert.Equal([4], Shards(available, static role => role.Region == "us"));
        Assert.True(available.ToleratesLossOf(static shard => shard.Value == 3));
        Assert.False(available.ToleratesLossOf(static shard => shard.Value <= 4));

        Keyspace filling =
            available with { Sites = available.Sites.SetItem(2, available.Sites[2] with { IsCatchingUp = true }) };
        Assert.False(filling.ToleratesLossOf(static shard => shard.Value == 3));
        Assert.False(Plain.ToleratesLossOf(static _ => false));
    }

    private static int[] Shards(Keyspace keyspace, Func<ShardRole, bool> condition) =>
        [.. keyspace.ShardsWhere(condition).Select(static shard => (int)shard.Value)];
}
