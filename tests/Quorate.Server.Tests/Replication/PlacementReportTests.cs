using System.Collections.Immutable;
using Quorate.Admin;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Replication;

/// <summary>What operators are told of copies, and what nodes tell each other.</summary>
public sealed class PlacementReportTests
{
    // Goal: a member is emptied only if that can come to an end; the answer says what is in the way, and force helps where it is a matter of opinion.
    [Fact]
    public void Who_cannot_be_emptied_is_told_why()
    {
        Assert.Null(Objection(new(5, shards: 4, copies: 3), isForced: false));
        Assert.Contains(
            "2 members would remain", Objection(new(3, shards: 4, copies: 3), isForced: true),
            StringComparison.Ordinal);
        Assert.Contains("no other member", Objection(new(1, shards: 1, copies: 0), isForced: true), StringComparison.Ordinal);

        var silent = new PlannedCluster(4, shards: 1, copies: 0);
        foreach (ulong node in new ulong[] { 2, 3 }) { silent.Silence(new(node)); }
        Assert.Contains("lose its quorum", Objection(silent, isForced: true), StringComparison.Ordinal);

        var full = new PlannedCluster(5, shards: 4, copies: 3);
        full.Settle();
        foreach (ulong node in new ulong[] { 2, 3, 4, 5 }) { full.Fill(new(node), percent: 80); }
        Assert.Contains("have only 0 MiB", Objection(full, isForced: false), StringComparison.Ordinal);
        Assert.Null(Objection(full, isForced: true));

        var zones = new PlannedCluster(5, shards: 4, copies: 3, zones: ["a/1", "b/1", "b/2", "c/1", "c/2"]);
        Assert.Contains("only 2 zones", Objection(zones, isForced: false), StringComparison.Ordinal);
        Assert.Null(Objection(zones, isForced: true));
        zones.Silence(new(1));
        Assert.Null(Objection(zones, isForced: false));
        var joined = new PlannedCluster(5, shards: 4, copies: 3, zones: ["", "b/1", "b/2", "c/1", "c/2"]);
        Assert.Null(Objection(joined, isForced: false));
    }

    [Fact]
    public void Keyspaces_that_the_map_does_not_show_yet_count_for_the_next_one()
    {
        PlacementReport report = new PlannedCluster(3, shards: 0, copies: 1).Report();
        var pending = new PendingPlaces(new FakeTime());
        Assert.Distinct("abc".Select(name => pending.Choose(report, $"{name}", copies: 1).Single()));
    }

    // Goal: groups that lack copies, or their majority, are seen as soon as members are silent.
    [Fact]
    public void Groups_that_lack_something_are_told()
    {
        var cluster = new PlannedCluster(3, shards: 2, copies: 3);
        Assert.All(cluster.Report().Groups(), static group => Assert.True(group is { HasQuorum: true, IsUnderReplicated: false, IsMoving: false }));
        cluster.Silence(new(1));
        Assert.All(cluster.Report().Groups(), static group => Assert.True(group is { HasQuorum: true, IsUnderReplicated: true }));
        cluster.Silence(new(2));
        Assert.All(cluster.Report().Groups(), static group => Assert.False(group.HasQuorum));
    }

    // Goal: what a node tells is read as it was written, and whatever else a peer may send is nothing.
    [Fact]
    public void Loads_are_read_as_they_were_written()
    {
        var load = new NodeLoad(1000, 300, 7, [new(new(1), 5, true), new(new(300), 1L << 40, false) { WriteRate = 1 << 20 }]) { OutgoingSnapshots = [new(new(300), new(9), 5, 1L << 40, 1000)] };
        var bytes = new ByteWriter();
        load.Write(bytes);
        NodeLoad read = NodeLoad.Read(bytes.Written)!;
        Assert.Equal(load with { Shards = read.Shards, OutgoingSnapshots = read.OutgoingSnapshots }, read);
        Assert.Equal(load.Shards, read.Shards);
        Assert.Equal(load.OutgoingSnapshots, read.OutgoingSnapshots);
        var old = new ByteWriter();
        (load with { Shards = [.. load.Shards.Select(static held => held with { WriteRate = 0 })], OutgoingSnapshots = [] }).Write(old);
        Assert.Equal(load.Shards.Select(static held => held.Bytes), NodeLoad.Read(old.Written)!.Shards.Select(static held => held.Bytes));
        for (int length = 0; length < bytes.Length; length++) { Assert.Equal(length == old.Length, NodeLoad.Read(bytes.Written[..length]) is not null); }
        Assert.Null(NodeLoad.Read([.. bytes.Written, 0]));
        Assert.Null(NodeLoad.Read([10, 11, 0, 0])); // More free than there is.
    }

    // Goal: members of an older release get what they know: they hang up on anything else.
    [Fact]
    public void What_older_members_do_not_know_is_not_sent_to_them()
    {
        var bytes = new ByteWriter();
        new NodeLoad(1000, 300, 7, [new(new(1), 5, true), new(new(2), 6, false)]).Write(bytes);
        Assert.Equal([0xE8, 0x07, 0xAC, 0x02, 7, 2, 1, 5, 1, 2, 6, 0], bytes.ToArray());
    }

    private static string? Objection(PlannedCluster cluster, bool isForced) => LeaveRules.Objection(cluster.Report(), new(1), static shard => $"{shard}", isForced);

    // Goal: the leader and the size of each shard are what its holders tell.
    [Fact]
    public void What_holders_tell_is_known_by_shard()
    {
        ImmutableArray<NodeFacts> nodes =
        [
            new(new MemberTraits(new(1), "", 1)) { Load = new(0, 0, 0, [new(new(7), 5, false), new(new(8), 3, true)]) },
            new(new MemberTraits(new(2), "", 1)) { Load = new(0, 0, 0, [new(new(7), 4, true)]) },
            new(new MemberTraits(new(3), "", 1)),
        ];
        Dictionary<ShardId, (NodeId Leader, long Bytes)> held =
            new PlacementReport(PlacementTable.Empty, nodes).LeadersAndSizes();
        Assert.Equal(2, held.Count);
        Assert.Equal((new NodeId(2), 5L), held[new(7)]);
        Assert.Equal((new NodeId(1), 3L), held[new(8)]);
    }

    // Goal: nobody is sent to a leader that has died or has given its copy away, though that is the last that it has told; the dead one's copy still counts.
    [Fact]
    public void Who_is_silent_or_has_no_copy_any_more_leads_nothing()
    {
        ImmutableArray<Placement> on = [.. Enumerable.Range(2, 3).Select(static node => new Placement(new((ulong)node), new((ulong)node), ReplicaRole.Voter))];
        var load =
            new NodeLoad(0, 0, 0, [new(new(7), 5, true)]) { OutgoingSnapshots = [new(new(7), new(4), 1, 5, 1000)] };
        ImmutableArray<NodeFacts> nodes =
        [
            new(new MemberTraits(new(1), "", 1)) { Load = load with { OutgoingSnapshots = [] } },
            new(new MemberTraits(new(2), "", 1)) { Load = load, UnreachableMilliseconds = 2000 },
            new(new MemberTraits(new(3), "", 1)) { Load = load with { OutgoingSnapshots = [] } },
            new(new MemberTraits(new(4), "", 1)),
        ];
        PlacementReport report = new PlacementReport(PlacementTable.Empty.With(new(new(7), on, new(1), on, new(1))), nodes).WithoutStaleLoad();
        Assert.Equal((new NodeId(3), 5L), report.LeadersAndSizes()[new(7)]);
        Assert.Equal([0, 1, 1, 0], report.Nodes.Select(static member => member.Load?.Shards.Length ?? 0));
        Assert.Empty(report.SnapshotsOf(new(7)));
    }

    // Goal: a new keyspace, which is empty, does not wait for large copies of others.
    [Fact]
    public void A_new_keyspace_begins_while_copies_are_on_their_way()
    {
        ImmutableArray<Placement> on = [.. Enumerable.Range(1, 3).Select(static node => new Placement(new((ulong)node), new((ulong)node), ReplicaRole.Voter))];
        PlacementTable table = PlacementTable.Empty.With(new(new(1), on, new(1), [.. on.Take(2)], new(1)) { ReplicationFactor = 3 });
        ImmutableArray<NodeFacts> nodes = [.. on.Select(static one => new NodeFacts(new MemberTraits(one.Node, "", 1)) { IsVoter = true, Load = new(0, 0, 0, [new(new(1), 1L << 30, false)]) })];
        Assert.Equal(3, new PlacementReport(table, nodes).ChooseNodes(new(2), 3).Length);
    }
}
