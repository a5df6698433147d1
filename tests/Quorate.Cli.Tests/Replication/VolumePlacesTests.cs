using System.Collections.Immutable;
using Quorate.Admin;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Keyspaces;
using Quorate.Recovery;
using Quorate.Replication;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Cli.Tests.Replication;

/// <summary>Where volumes begin, and what members send each other about them.</summary>
public sealed class VolumePlacesTests
{
    private static readonly ShardId Volume = new(3);

    [Theory]
    [InlineData("a", 0, "1")]
    [InlineData("a a-down a", 0, "123")]
    [InlineData("a a-down a a-full a", 0, "135")]
    [InlineData("a a-tight a a", 0, "134")]
    [InlineData("a-tight a-tight a-tight", 0, "123")]
    [InlineData("a a-filling a a", 0, "134")]
    [InlineData("a a-heavy b c", 0, "234")]
    [InlineData("a a-leaving a", 0, "13")]
    [InlineData("a a-down a-down", 0, "NoLeader")]
    [InlineData("a a-full a-full", 0, "NoSpace")]
    [InlineData("a a a", 1, "123")]
    [InlineData("a a a-down", 1, "NoLeader")]
    [InlineData("a a b c-down", 1, "NoLeader")]
    [InlineData("a a a-tight b b c c-tight", 2, "124567")]
    public void Members_are_chosen_by_liveness_zones_room_and_weight(string members, int parity, string expected)
    {
        RequestOutcome outcome = VolumePlacer.Choose(
            new(PlacementTable.Empty, Members(members)), new("a", new(2), 90, [], 0), Volume, new(2 * parity, parity),
            out ImmutableArray<NodeId> places);
        string chosen = string.Concat(places.Select(static place => place.Value));
        Assert.Equal(expected, outcome == RequestOutcome.Done ? chosen : outcome.ToString());
    }

    [Theory]
    [InlineData("a a a a a a", 4, 2, "accepted")]
    [InlineData("a a b b c c", 4, 2, "accepted")]
    [InlineData("a a a b b b", 4, 2, "the zones allow only 4")]
    [InlineData("a a a a a a-leaving", 4, 2, "the cluster has 5")]
    [InlineData("a a a", 0, 1, "is invalid")]
    [InlineData("a a a", int.MaxValue, 1, "is invalid")]
    public void A_code_needs_enough_members_and_zones(string members, int data, int parity, string expected)
    {
        MachineKind kind = Catalog.KeyValue with { Volumes = Catalog.KeyValue };
        string? objection = ErasureRules.Objection(kind, new(data, parity), Members(members))?.Message;
        Assert.Contains(expected, objection ?? "accepted");
    }

    [Fact]
    public void The_flag_takes_only_valid_codes()
    {
        Assert.Equal(new ErasureScheme(12, 4), ErasureOption.Parse("12+4", "s3"));
        Assert.Throws<CliException>(() => ErasureOption.Parse("4+2", "etcd"));
        Assert.All(
            ["", "4", "4+0", "2+2", "13+4", "4+2+1", "4+-2", "99999999999+1"],
            text => Assert.Throws<CliException>(() => ErasureOption.Parse(text, "s3")));
    }

    [Fact]
    public void The_command_has_a_fixed_format_and_needs_level_14()
    {
        byte[] command = HostCommand.AddVolume(new(new(2), 5, IsCoded: true, [new(7)])).ToArray();
        Assert.Equal("0011020501010700000000000000", Convert.ToHexString(command));
        var read = Assert.IsType<PlacementChange.AddVolume>(HostCommand.ReadPlacementChange(command, [], 14));
        Assert.Equal(command, HostCommand.AddVolume(read).ToArray());
        Assert.Null(HostCommand.ReadPlacementChange(command, [], 13));
        Assert.Null(HostCommand.ReadPlacementChange([.. command, 0], [], 14));
        for (int length = 1; length < command.Length; length++)
        {
            Assert.Null(HostCommand.ReadPlacementChange(command.AsSpan(0, length), [], 14));
        }
    }

    [Fact]
    public void A_load_report_grows_only_if_the_member_has_volumes()
    {
        var plain = new ReplicaLoad(new(2), 9, IsLeader: true);
        ReplicaLoad volume = plain with { Shard = Volume, Volume = new(300, 4) };
        Assert.Equal("08040001020901", Convert.ToHexString(Encode(plain)));
        Assert.Equal<ReplicaLoad>([plain, volume], NodeLoad.Read(Encode(plain, volume))!.Shards);
        Assert.Null(NodeLoad.Read(Encode(volume with { Volume = new(long.MaxValue, 1) })));

        static byte[] Encode(params ImmutableArray<ReplicaLoad> shards)
        {
            var bytes = new ByteWriter();
            new NodeLoad(8, 4, 0, shards).Write(bytes);
            return bytes.ToArray();
        }
    }

    // Large volumes leave a member one at a time. Those that wait must not lose another replica as surplus.
    [Fact]
    public void A_drain_that_lowers_the_factor_drops_only_the_drained_replicas()
    {
        ImmutableArray<NodeFacts> members = Members("a a a-leaving");
        ImmutableArray<Placement> all =
            [.. members.Select(static one => new Placement(new(one.Node.Value), one.Node, ReplicaRole.Voter))];
        ShardId[] shards = [.. Enumerable.Range(3, 8).Select(static id => new ShardId((ulong)id))];
        PlacementTable table = shards.Aggregate(
            PlacementTable.Empty,
            (sum, shard) => sum.With(new(shard, all, new(1), all, new(1)) { ReplicationFactor = 2 }));
        var load = new NodeLoad(
            0, 0, 0, [.. shards.Select(shard => new ReplicaLoad(shard, 1 << 30, false) { Volume = VolumeSize.Empty })]);
        var report = new PlacementReport(table, [.. members.Select(member => member with { Load = load })]);
        Assert.Equal(new NodeId(3), Assert.Single(report.Plan.Steps).From);
    }

    [Theory]
    [InlineData("a a a-tight", 5, 3)]
    [InlineData("a a b-tight a", 5, 4)]
    [InlineData("a a a-tight", 12, 0)]
    public void A_repair_uses_a_tight_disk_only_as_a_last_resort(string text, long bytes, ulong receiver)
    {
        ImmutableArray<NodeFacts> members = Members(text);
        ImmutableArray<Placement> two =
            [new(new(1), new(1), ReplicaRole.Voter), new(new(2), new(2), ReplicaRole.Voter)];
        var load = new NodeLoad(0, 0, 0, [new(Volume, bytes, IsLeader: true) { Volume = VolumeSize.Empty }]);
        var report = new PlacementReport(
            PlacementTable.Empty.With(new(Volume, two, new(1), two, new(1)) { ReplicationFactor = 3 }),
            members.SetItem(0, members[0] with { Load = load }));
        Assert.Equal(receiver, report.Plan.Steps.Select(static step => step.To.Value).SingleOrDefault());
    }

    // Half of the replicas have every entry of the log, but too few fragments.
    [Fact]
    public void A_recovery_plan_warns_of_a_volume_with_too_few_fragments()
    {
        var volume = new RecoveryShard { Source = 1, Voters = 6, SurvivingVoters = 3, NeededFragments = 4 };
        using var output = new StringWriter();
        var plan = new PrintedPlan(new() { Shards = { volume } }, StartsEmpty: false);
        plan.Write(output);
        Assert.Contains("all its data (its erasure code needs 4 replicas)", output.ToString());
        Assert.False(plan.WriteResult(output, status: null));
        Assert.Contains("quorate s3 check", output.ToString());
        Assert.DoesNotContain("all shards serve", output.ToString());
    }

    [Theory]
    [InlineData(0, 0, "none")]
    [InlineData(3, 0, "3")]
    [InlineData(3, 4, "at most 7 (4 could not be checked in time)")]
    public void A_takeover_plan_counts_the_chunks_that_have_not_arrived(int missing, int notChecked, string count)
    {
        using var output = new StringWriter();
        var plan = new PrintedPlan(new() { IsTakeover = true }, StartsEmpty: false);
        plan.Plan.Chunks.Add(new RecoveryChunks { Keyspace = "photos", Missing = missing, NotChecked = notChecked });
        plan.Write(output);
        Assert.Contains($"Chunks of keyspace photos that the survivors lack: {count}{output.NewLine}", $"{output}");
        Assert.Equal(missing > 0, output.ToString().Contains("quorate s3 check", StringComparison.Ordinal));
        Assert.Equal(missing == 0, plan.WriteResult(output, status: null));
        Assert.Equal(missing == 0, output.ToString().Contains("all shards serve", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("degraded", "replicas are missing in 1 shard", true)]
    [InlineData("degraded", "the members still verify their files of 1 chunk", false)]
    [InlineData("critical", "there is no quorum for 1 shard", false)]
    [InlineData("critical", "the cluster has lost 1 chunk", false)]
    public void A_recovery_succeeds_only_if_the_verdict_finds_no_outage(string level, string text, bool isWhole)
    {
        using var output = new StringWriter();
        var plan = new PrintedPlan(new(), StartsEmpty: false);
        var finding = new ClusterFinding { Level = level, Text = text };
        var status = new PlacementStatusResponse { Safety = new() { Findings = { finding } } };
        Assert.Equal(!isWhole, plan.Awaits(status));
        Assert.Equal(isWhole, plan.WriteResult(output, status));
        Assert.Equal(isWhole, output.ToString().Contains("all shards serve", StringComparison.Ordinal));
    }

    // Seven of eleven replicas are a quorum, so the volume itself needs no recovery.
    [Theory]
    [InlineData(3, 0)]
    [InlineData(4, 1)]
    public void A_recovery_plan_lists_a_volume_that_has_a_quorum_but_too_few_fragments(int lost, int listed)
    {
        NodeId[] members = [.. Enumerable.Range(1, 11).Select(static id => new NodeId((ulong)id))];
        var keyspace = new Keyspace("s3", new(2), 5, [], QuotaBytes: 0) { Volumes = [new(Volume, 6, [], new(8, 3))] };
        var plan = new RecoveryPlan { DeclaredLost = [.. members[..lost]] };
        Assert.Equal(
            listed, RecoveryAdmin.ShortOfFragments(KeyspaceList.Empty.With(keyspace), _ => members, plan).Count());
    }

    // Each word is a zone and an optional condition.
    private static ImmutableArray<NodeFacts> Members(string text) => [.. text.Split(' ').Select(static (word, i) =>
    {
        string condition = word.Split('-')[^1];
        return new NodeFacts(new(new((ulong)i + 1), word[..1], condition == "heavy" ? 10 : 1))
        {
            IsVoter = true,
            UnreachableMilliseconds = condition == "down" ? 1000 : 0,
            Mode = condition == "leaving" ? MemberMode.Leaving : MemberMode.Full,
            Load = new(
                100, condition == "tight" ? 15 : 90, condition == "full" ? 1000 : 0,
                condition == "filling" ? [new(new(9), 80, false) { Volume = VolumeSize.Empty }] : []),
        };
    })];
}
