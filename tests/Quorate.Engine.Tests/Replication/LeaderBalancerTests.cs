using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

/// <summary>Plans for shards that are on all members. Member 1 leads them all at first.</summary>
public sealed class LeaderBalancerTests
{
    private static readonly Dictionary<string, Func<NodeFacts, NodeFacts>> Unfit = new()
    {
        ["silent"] = static one => one with { UnreachableMilliseconds = 1 },
        ["in maintenance"] = static one => one with { Mode = MemberMode.Maintenance },
        ["a learner"] = static one => one with { IsVoter = false },
        ["standing by"] = static one => one with { Traits = one.Traits with { Standby = StandbyRole.Standby } },
        ["being demoted"] = static one => one with { Traits = one.Traits with { Standby = StandbyRole.Demoting } },
        ["full"] = static one => one with { Load = one.Load! with { Pressure = 1000 } },
        ["lagging"] = static one => Holding(one, static held => held with { IsUnreadyToLead = true }),
        ["partly cut off"] = static one => Holding(one, static held => held with { UnreachablePeers = 1 }),
    };

    private readonly Dictionary<ShardId, ulong> _leaders = [];
    private KeyspaceList _keyspaces = KeyspaceList.Empty;
    private string _label = "";

    public static TheoryData<string> Reasons => [.. Unfit.Keys];

    [Fact]
    public void No_member_of_nine_leads_more_than_a_third_whatever_the_weights()
    {
        var random = new Prng(1);
        for (int shards = 3; shards < 40; shards++)
        {
            _leaders.Clear();
            long[] weights = [.. Enumerable.Range(0, 10).Select(_ => 1L << random.Below(12))];
            int[] leads = Settle(9, shards, one => Described(one, weight: weights[one.Node.Value]));
            Assert.InRange(leads.Max(), 1, shards / 3);
            Assert.DoesNotContain(ShardId.First, _leaders.Keys);
        }
    }

    [Fact]
    public void A_light_member_leads_less() =>
        Assert.Equal([4, 4, 1], Settle(3, 9, static one => Described(one, weight: one.Node.Value == 3 ? 10 : 100)));

    [Theory]
    [MemberData(nameof(Reasons))]
    public void An_unfit_member_gets_no_leadership(string reason) =>
        Assert.Equal([3, 3, 0], Settle(3, 6, one => one.Node.Value == 3 ? Unfit[reason](one) : one));

    [Fact]
    public void Other_leaderships_make_room_for_pinned_ones() => Assert.Equal(
        [4, 1, 1],
        Settle(3, 6, static one => Holding(one, static held => held with { IsPinned = held.Shard.Value <= 4 })));

    [Fact]
    public void Leaders_move_to_the_region_with_a_quorum() => Assert.Equal(
        [1, 3, 3], Settle(3, 7, static one => Described(one, one.Node.Value == 1 ? "us/1" : $"eu/{one.Node.Value}")));

    [Fact]
    public void The_first_shard_of_a_tied_keyspace_is_led_by_a_member_with_the_label()
    {
        (_keyspaces, _label) = (Sharded(2, 3), "fast");
        MemberLabels fast = MemberLabels.Parse(_label);
        Assert.Equal(
            [1, 0, 2],
            Settle(3, 3, one => one.Node.Value == 3 ? one with { Traits = one.Traits with { Labels = fast } } : one));
    }

    [Fact]
    public void A_sharded_keyspace_is_spread_although_all_members_lead_equally_many_shards()
    {
        _keyspaces = Sharded(4, 5, 6);
        for (ulong shard = 4; shard <= 9; shard++) { _leaders[new(shard)] = (shard + 2) / 3; }
        Assert.Equal([3, 3, 3], Settle(3, 9, static one => one));
        Assert.Distinct(_keyspaces.Shards.Select(shard => _leaders[shard]));
    }

    [Fact]
    public void A_report_keeps_the_state_of_each_replica()
    {
        ReplicaLoad[] held =
        [
            new(new(1), 5, true) { IsPinned = true, RecentRate = 1 << 20 },
            new(new(2), 5, false) { IsUnreadyToLead = true, UnreachablePeers = 99 },
        ];
        var bytes = new ByteWriter();
        new NodeLoad(0, 0, 0, [.. held]).Write(bytes);
        Assert.Equal<ReplicaLoad>(held, NodeLoad.Read(bytes.Written)!.Shards);
    }

    private static KeyspaceList Sharded(params ulong[] shards) => KeyspaceList.Empty.With(
        new("big", new(shards[0]), 1, [], 0)
        {
            Groups = [.. shards.Select((id, i) => new KeyspaceGroup(new(id), SlotRange.Part(i, shards.Length)))],
        });

    private static NodeFacts Described(NodeFacts member, string zone = "", long weight = 1) =>
        member with { Traits = new(member.Node, zone, weight) };

    private static NodeFacts Holding(NodeFacts member, Func<ReplicaLoad, ReplicaLoad> change) =>
        member with { Load = member.Load! with { Shards = [.. member.Load.Shards.Select(change)] } };

    // Follows the plans to their end, and returns how many shards each member leads.
    private int[] Settle(int members, int shards, Func<NodeFacts, NodeFacts> change)
    {
        ImmutableArray<Placement> on =
        [
            .. from id in Enumerable.Range(1, members)
               select new Placement(new((ulong)id), new((ulong)id), ReplicaRole.Voter),
        ];
        PlacementTable table = PlacementTable.Empty;
        for (ulong id = 1; id <= (ulong)shards; id++)
        {
            table = table.With(new(new(id), on, new(1), on, new(1)) { Label = id > 2 ? _label : "" });
        }

        for (int round = 0; ; round++)
        {
            Assert.InRange(round, 0, 5);
            ImmutableArray<NodeFacts> nodes = [.. on.Select(one => change(FactsOf(one.Node)))];
            ImmutableArray<LeaderStep> steps =
                new PlacementReport(table, nodes) { Keyspaces = _keyspaces }.Plan.Leaders;
            if (steps.IsEmpty) { return [.. on.Select(one => table.All.Count(shard => Leads(one.Node, shard)))]; }
            foreach (LeaderStep step in steps) { _leaders[step.Shard] = step.To.Value; }
        }

        bool Leads(NodeId node, ShardPlacements shard) => _leaders.GetValueOrDefault(shard.Shard, 1UL) == node.Value;

        NodeFacts FactsOf(NodeId node) => new(new(node, "", 1))
        {
            IsVoter = true,
            Load = new(0, 0, 0, [.. table.All.Select(shard => new ReplicaLoad(shard.Shard, 0, Leads(node, shard)))]),
        };
    }
}
