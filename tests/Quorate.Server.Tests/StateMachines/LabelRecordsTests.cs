using System.Collections.Immutable;
using Quorate.Admin;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Server.Tests.StateMachines;

/// <summary>Labels in the map. Of five members, 3, 4 and 5 are fast. 1 to 3 are in eu, and the others in us.</summary>
public sealed class LabelRecordsTests
{
    private static readonly MachineKind Kind = Catalog.KeyValue with
    {
        Id = 90,
        Name = "any",
        AllowsSites = true,
        Slots = RedisKind.Machine.Slots,
        Volumes = Catalog.KeyValue with { Id = 91 },
    };

    private static readonly KvCommand.KeyspaceCreate Tied =
        new("a", 0) { Machine = Kind.Id, Copies = 3, Places = [new(3), new(4), new(5)], Label = "fast" };

    private readonly ClusterMachine _machine = new(new(Kind));
    private readonly CheckedStore _store;
    private ulong _entry;

    public LabelRecordsTests()
    {
        _store = new(_machine);
        NodeId[] members = [new(1), new(2), new(3), new(4), new(5)];
        Change(new PlacementChange.Cluster(
            [.. members.Select(static id => new Placement(new(id.Value), id, ReplicaRole.Voter))], ActivatesMap: true));
        foreach (NodeId id in members) { Describe(id.Value, id.Value >= 3 ? "fast,ssd" : ""); }
    }

    private Keyspace Keyspace => _machine.Keyspaces.Find("a")!;

    private PlacementReport Report => new(
        _machine.Placements!,
        [.. _machine.Placements!.Traits.Values.Select(static one => new NodeFacts(one) { IsVoter = true })])
    {
        Keyspaces = _machine.Keyspaces,
    };

    private string Ties =>
        string.Join(' ', _machine.Placements!.All.Select(static one => $"{one.ReplicationFactor}{one.Label}"));

    [Theory]
    [InlineData("", true)]
    [InlineData("b,a.1_x-y,b", true)]
    [InlineData("Fast", false)]
    [InlineData("a,,b", false)]
    [InlineData("-a", false)]
    [InlineData("disk=ssd", false)]
    [InlineData("a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q", false)]
    public void A_member_can_report_only_valid_labels(string labels, bool isValid)
    {
        var described = new PlacementChange.Describe(new(1), "", 1) { Labels = MemberLabels.Parse(labels) };
        ReadOnlyMemory<byte> command = HostCommand.DescribeMember(described);
        Assert.Equal(
            isValid ? described : null, HostCommand.ReadPlacementChange(command.Span, [], FeatureLevel.Labels));
        Assert.Equal(
            labels.Length > 0, HostCommand.ReadPlacementChange(command.Span, [], FeatureLevel.Labels - 1) is null);
    }

    [Fact]
    public void Labels_and_ties_survive_a_restart()
    {
        Apply(Tied);
        Apply(new KvCommand.KeyspaceLabel("default", "ssd", Copies: 1));
        Describe(5, "");
        _machine.Open(_store);
        Assert.Equal("1ssd 3fast", Ties);
        Assert.Equal("  fast,ssd fast,ssd ", string.Join(' ', Report.Nodes.Select(static one => one.Traits.Labels)));
    }

    [Fact]
    public void A_tie_needs_its_feature_level_and_a_replication_factor()
    {
        var tie = new KvCommand.KeyspaceLabel("default", "fast", Copies: 3);
        Assert.Equal(KvRefusal.Malformed, Apply(Tied, FeatureLevel.Labels - 1));
        Assert.Equal(KvRefusal.Malformed, Apply(tie, FeatureLevel.Labels - 1));
        Assert.Equal(KvRefusal.Malformed, Apply(tie with { Label = "a,b" }));
        Assert.Equal(KvRefusal.KeyspaceNotFound, Apply(tie with { Name = "b" }));
        Assert.Equal(KvRefusal.LabelNeedsReplicas, Apply(Tied with { Copies = 0, Places = [] }));
        Assert.Equal(KvRefusal.LabelNeedsReplicas, Apply(tie with { Copies = 0 }));
        Assert.Equal("0", Ties);
        Apply(tie);
        Assert.Equal(KvRefusal.LabelNeedsReplicas, Apply(new KvCommand.KeyspaceCopies("default", 0)));
        Apply(tie with { Label = "", Copies = 0 });
        Assert.Equal("3", Ties);
    }

    [Fact]
    public void A_refused_creation_leaves_the_label_of_the_keyspace()
    {
        Apply(Tied);
        Assert.Equal(KvRefusal.KeyspaceExists, Apply(Tied with { Label = "ssd" }));
        Assert.Equal("0 3fast", Ties);
    }

    [Fact]
    public void The_first_of_several_shards_is_not_tied_but_its_split_is()
    {
        Apply(Tied with { Groups = 2, Places = [] });
        ShardPlacements first = _machine.Placements!.Find(Keyspace.Shard)!;
        Change(new PlacementChange.Report(first.Shard, first.DesiredAt, first.Desired, new(1)));
        Assert.Equal(KvRefusal.None, Apply(new KvCommand.ShardSplit(first.Shard.Value, 0)));
        Assert.Equal("0 0 3fast 3fast", Ties);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_volume_lacks_the_label_only_if_too_few_members_have_it(bool isCoded)
    {
        Describe(3, "fast", zone: "ap");
        Describe(4, "fast", zone: "af");
        Apply(Tied with { Erasure = new(2, 1) });
        Assert.Equal("345", AddVolume());
        Describe(3, "", zone: "ap");
        Assert.EndsWith("45", AddVolume(), StringComparison.Ordinal);
        Assert.Equal("0 3fast 3fast 3fast", Ties);

        string AddVolume()
        {
            ErasureScheme code = isCoded ? Keyspace.Erasure : default;
            VolumePlacer.Choose(Report, Keyspace, _machine.Keyspaces.Next, code, out ImmutableArray<NodeId> places);
            Change(new PlacementChange.AddVolume(Keyspace.Shard, Keyspace.Volumes.Length, isCoded, places));
            return string.Concat(places.Select(static place => place.Value));
        }
    }

    [Fact]
    public void A_replaced_site_stays_tied_and_prefers_the_label()
    {
        ImmutableArray<SitePlacement> sites = [new("", [new(3)]), new("", [new(4)])];
        Apply(Tied with { Copies = 0, Places = [], Sites = sites, Quorums = new(1, 1) });
        Assert.Null(LabelRules.AgainstLeaving(Report, new(3), isReachable: true));
        ImmutableArray<NodeId> members = SitePlacer.Choose(Report, [""], 1, [new(3), new(4)], label: "fast")[0].Members;
        Assert.Equal(new(5), Assert.Single(members));
        Change(new PlacementChange.Site(Keyspace.Sites[0].Shard, IsCaughtUp: false) { Members = members });
        Assert.Equal("0 0 1fast 1fast", Ties);
        Describe(3, "");
        Assert.NotNull(LabelRules.AgainstLeaving(Report, new(5), isReachable: true));
    }

    [Theory]
    [InlineData(3, 0, "", null)]
    [InlineData(5, 0, "", "needs 5 members with the label fast, but only 3 have it")]
    [InlineData(1, 2, "", "needs 6 members with the label fast, but only 3 have it")]
    [InlineData(1, 1, "", "with at most 1 in each zone")]
    [InlineData(1, 0, ",,,", "needs 4 members with the label fast, but only 3 have it")]
    [InlineData(1, 0, "eu,us", null)]
    [InlineData(3, 0, "eu,us", "needs 3 members with the label fast in region eu, but only 1 has it")]
    public void A_tie_needs_enough_members(int replicas, int parity, string regions, string? expected)
    {
        ImmutableArray<string> sites = regions.Length == 0 ? [] : [.. regions.Split(',')];
        string? shortage = LabelRules.Shortage(Report, new("a", "fast", replicas, new(2 * parity, parity), sites));
        if (expected is null) { Assert.Null(shortage); }
        else { Assert.EndsWith(expected, shortage, StringComparison.Ordinal); }
    }

    [Fact]
    public void A_dump_records_the_label()
    {
        DumpHeader header = new DumpHeader(1, 0, 1, 1, "test").WithSettings(3, 0).WithLabel("big_disk").Named("a");
        Assert.Equal(("big_disk", 3, "a"), (header.Label, header.Replicas, header.Keyspace));
        Assert.DoesNotContain('_', header.Program); // A backup's catalogue would read it as a space.
    }

    private void Describe(ulong member, string labels, string? zone = null) => Change(
        new PlacementChange.Describe(new(member), zone ?? (member <= 3 ? "eu" : "us"), 1)
        {
            Labels = MemberLabels.Parse(labels),
        });

    private void Change(PlacementChange change) => _machine.ChangePlacements(change, new(++_entry), _store);

    private KvRefusal Apply(KvCommand command, int level = FeatureLevel.Newest)
    {
        var (bytes, reply) = (new ByteWriter(), new ByteWriter());
        command.Encode(bytes);
        _machine.Apply(new(new(++_entry), default, bytes.ToArray(), 0, []) { Level = level }, _store, reply);
        Assert.True(KvReply.TryDecode(reply.WrittenMemory, out KvReply? decoded));
        return decoded is KvReply.Refused refused ? refused.Refusal : KvRefusal.None;
    }
}
