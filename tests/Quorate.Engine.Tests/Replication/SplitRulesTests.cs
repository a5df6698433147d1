using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

/// <summary>Which split begins, and where. Shard 2 is on members 1 to 5, and all other shards are on 1 to 3.</summary>
public sealed class SplitRulesTests
{
    private static readonly SplitPolicy Policy = new(Bytes: 1000, BytesPerSecond: 100);
    private static readonly SplitProposal Large = new(new(3), SlotRange.Count - 1, 16_380, SplitReason.Size, 1000);
    private static readonly SplitProposal Busy = Large with { Reason = SplitReason.Load, Amount = 100 };

    [Fact]
    public void A_proposal_counts_only_if_it_fits_the_policy_and_the_map()
    {
        Assert.Equal(Large, Next(Sharded(), [Large]));
        Assert.Equal(Busy, Next(Sharded(), [Busy]));
        Assert.Equal(Large, Next(Sharded(), [Busy with { Amount = 5000 }, Large]));
        Assert.Null(Next(Sharded(), [Large with { Amount = 999 }, Busy with { Amount = 99 }]));
        Assert.Null(Next(Sharded() with { AutoSplit = default }, [Large, Busy]));
        Assert.Null(Next(Sharded() with { AutoSplit = Policy with { Bytes = 0 } }, [Large]));
        Assert.Null(Next(Sharded() with { Restore = new(1, 1) }, [Large]));
        Assert.Null(Next(Sharded(), [Large with { Shard = new(9) }]));
    }

    [Fact]
    public void A_report_from_before_a_split_causes_no_second_one()
    {
        var split = new GroupSplit(new(3), new(new(4), new(16_382, SlotRange.Count - 1)), []);
        Keyspace begun = Sharded() with { Splits = [split] };
        Keyspace done = begun.AfterSplit() with { Splits = [split with { Stage = SplitStage.Done }] };
        Assert.Null(Next(begun, [Large]));
        Assert.Null(Next(done, [Large]));
        Assert.NotNull(Next(done, [Large with { LastSlot = 16_381 }]));
    }

    [Fact]
    public void A_shard_that_rests_lets_the_next_one_go()
    {
        SplitProposal first = Large with { Shard = new(2), LastSlot = 8191, Slot = 4000, Amount = 2000 };
        PlacementReport report = Report(Sharded(), [Large, first]);
        Assert.Equal(first, SplitRules.Next(report, ImmutableSortedSet<ShardId>.Empty));
        Assert.Equal(Large, SplitRules.Next(report, ImmutableSortedSet.Create(first.Shard)));
    }

    [Fact]
    public void Every_holder_must_be_able_to_do_its_part()
    {
        Func<NodeFacts, NodeFacts>[] troubles =
        [
            static member => member with { UnreachableMilliseconds = 1 },
            static member => member with { Mode = MemberMode.Leaving },
            static member => member with { Mode = MemberMode.Maintenance },
            static member => member with { Load = null },
            static member => member with { Load = member.Load! with { Pressure = PlacementPlan.RefusalPressure } },
            static member => member with { Load = member.Load! with { TotalBytes = 9000, FreeBytes = 1999 } },
            static member => member with
            {
                Load = member.Load! with
                {
                    Shards = [.. Enumerable.Repeat(member.Load.Shards[0], SplitRules.MaxReplicasPerMember)],
                },
            },
        ];
        Assert.All(troubles, static trouble =>
        {
            Assert.Null(Next(Sharded(), [Large], member => member.Node.Value == 3 ? trouble(member) : member));
            Assert.NotNull(Next(Sharded(), [Large], member => member.Node.Value == 4 ? trouble(member) : member));
        });
    }

    [Fact]
    public void Nothing_is_split_during_a_move_or_without_a_quorum_or_when_the_map_has_lost_a_shard()
    {
        PlacementReport report = Report(Sharded(), [Large]);
        ShardPlacements placed = report.Table.Find(Large.Shard)!;
        Assert.Null(NextWith(placed with { Desired = placed.Desired.Add(Voter(4)) }));

        report = report with { Nodes = report.Nodes.SetItem(3, report.Nodes[3] with { UnreachableMilliseconds = 1 }) };
        Assert.NotNull(NextWith(placed));
        Assert.Null(NextWith(report.Table.Find(new(2))! with { Desired = [Voter(4)], Members = [Voter(4)] }));

        Assert.Null(Next(Sharded(), [Large], static member => member with
        {
            Load = member.Load! with { Shards = member.Load.Shards.Add(new(new(4), 1, IsLeader: false)) },
        }));

        SplitProposal? NextWith(ShardPlacements changed) =>
            SplitRules.Next(report with { Table = report.Table.With(changed) }, ImmutableSortedSet<ShardId>.Empty);
    }

    [Fact]
    public void A_split_does_not_take_a_keyspace_to_its_quota()
    {
        Assert.Null(Next(Sharded() with { QuotaBytes = 3000 }, [Large]));
        Assert.NotNull(Next(Sharded() with { QuotaBytes = 3001 }, [Large]));
    }

    [Theory]
    [InlineData(39, true, true)]
    [InlineData(40, true, false)]
    [InlineData(127, true, false)]
    [InlineData(128, false, false)]
    public void The_number_of_shards_is_bounded(int shards, bool bySize, bool byLoad)
    {
        ShardId last = new((ulong)shards + 1);
        Assert.Equal(bySize, Next(Sharded(shards), [Large with { Shard = last }]) is not null);
        Assert.Equal(byLoad, Next(Sharded(shards), [Busy with { Shard = last }]) is not null);
    }

    [Fact]
    public void The_bounds_lie_within_the_limits_of_transactions_and_of_the_cluster()
    {
        Assert.InRange(SplitRules.MaxShards, 2, TransactionLimits.MaxShards);
        Assert.InRange(SplitRules.MaxClusterShards, SplitRules.MaxShards, KeyspaceRules.MaxKeyspaces);
    }

    // The shard has slots 0 to 100, and the threshold is 80. Each pair is a slot and its bytes.
    [Theory]
    [InlineData(50, 10, 50, 90, 50)]
    [InlineData(11, 10, 50, 11, 50)]
    [InlineData(21, 10, 30, 20, 30, 21, 30, 22, 30)]
    [InlineData(50, 10, 9000, 90, 11)]
    [InlineData(null, 10, 9000, 90, 10)]
    [InlineData(null, 10, 9000)]
    [InlineData(null, 0, 50, 1, 50)]
    [InlineData(null, 10, 50, 101, 50)]
    public void The_split_point_halves_the_bytes_unless_one_slot_has_nearly_all(int? expected, params int[] rows)
    {
        var weights = new SlotWeights(new(0, 100), new byte[] { 2, 0, 0 });
        foreach (int[] row in rows.Chunk(2)) { weights.Add([2, 0, (byte)row[0], 7], row[1]); }
        weights.Add([3, 0, 99], 5000);
        weights.Add([2, 0], 5000);
        Assert.Equal(expected, weights.Median(threshold: 80));
    }

    [Fact]
    public void Proposals_travel_in_the_load_report()
    {
        var bytes = new ByteWriter();
        (new NodeLoad(9, 3, 0, [new(new(3), 5, true)]) with { Splits = [Large, Busy] }).Write(bytes);
        Assert.Equal<SplitProposal>([Large, Busy], NodeLoad.Read(bytes.Written)!.Splits);
        Assert.Null(NodeLoad.Read(bytes.Written[..^1]));
        Assert.Null(NodeLoad.Read([.. bytes.Written, 0]));
    }

    [Fact]
    public void A_growth_needs_room_and_reachable_members()
    {
        Keyspace whole = Sharded() with { Groups = [], TargetShardCount = 2, ConvertedPercent = 100 };
        PlacementReport report = Report(whole, []);
        PlacementReport tight = With(static one => one with { Load = new(4000, 2000, 0, one.Load!.Shards) });
        Assert.Null(GrowthRules.ReasonNotToStart(tight, whole, rewritesRows: false));
        Assert.Matches("disk space", GrowthRules.ReasonNotToStart(tight, whole, rewritesRows: true));
        Assert.Null(GrowthRules.ReasonNotToStart(report, whole with { QuotaBytes = 2200 }, rewritesRows: true));
        Assert.Matches("--quota-bytes", GrowthRules.ReasonNotToStart(report, whole with { QuotaBytes = 2000 }, true));

        PlacementReport silent = With(static one => one with { UnreachableMilliseconds = 5000 });
        Assert.Null(GrowthRules.BlockingReason(report, whole));
        Assert.Null(GrowthRules.BlockingReason(silent, whole with { ConvertedPercent = 50 }));
        Assert.Matches("member 2 is unreachable", GrowthRules.BlockingReason(silent, whole));
        Assert.Matches("member b is unreachable", GrowthRules.BlockingReason(silent, whole, static _ => "b"));

        PlacementReport With(Func<NodeFacts, NodeFacts> change) =>
            report with { Nodes = report.Nodes.SetItem(1, change(report.Nodes[1])) };
    }

    private static Keyspace Sharded(int shards = 2) => new("a", new(2), Machine: 3, [], QuotaBytes: 0)
    {
        Groups =
        [
            .. Enumerable.Range(0, shards).Select(i => new KeyspaceGroup(new((ulong)i + 2), SlotRange.Part(i, shards))),
        ],
        AutoSplit = Policy,
    };

    private static Placement Voter(int member) => new(new((ulong)member), new((ulong)member), ReplicaRole.Voter);

    private static SplitProposal? Next(
        Keyspace keyspace, ImmutableArray<SplitProposal> proposals, Func<NodeFacts, NodeFacts>? change = null)
    {
        PlacementReport report = Report(keyspace, proposals);
        return SplitRules.Next(
            report with { Nodes = [.. report.Nodes.Select(change ?? (static same => same))] },
            ImmutableSortedSet<ShardId>.Empty);
    }

    // Member 1 proposes, and each replica has 1,000 bytes.
    private static PlacementReport Report(Keyspace keyspace, ImmutableArray<SplitProposal> proposals)
    {
        PlacementTable table = PlacementTable.Empty;
        foreach (ShardId shard in keyspace.AllShards)
        {
            ImmutableArray<Placement> voters = [.. Enumerable.Range(1, shard.Value == 2 ? 5 : 3).Select(Voter)];
            table = table.With(new(shard, voters, LogIndex.Zero, voters, LogIndex.Zero));
        }

        return new(table, [.. Enumerable.Range(1, 5).Select(id => Member(new((ulong)id)))])
        {
            Keyspaces = KeyspaceList.Empty.With(keyspace),
        };

        NodeFacts Member(NodeId id)
        {
            IEnumerable<ReplicaLoad> held = table.All.Where(shard => shard.DesiredOn(id) is not null)
                .Select(shard => new ReplicaLoad(shard.Shard, 1000, IsLeader: id.Value == 1));
            return new(new(id, "", 1))
            {
                IsVoter = true,
                Load = new(0, 0, 0, [.. held]) { Splits = id.Value == 1 ? proposals : [] },
            };
        }
    }
}
