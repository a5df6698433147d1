using Quorate.Admin;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Server.Tests.StateMachines;

/// <summary>Sites in the cluster's records and in the map. Members 1 and 2 are in eu, and 3 and 4 in us_1.</summary>
public sealed class SiteRecordsTests
{
    private static readonly MachineKind Kind = Catalog.KeyValue with { Id = 90, Name = "keys", AllowsSites = true };
    private static readonly NodeId[] Members = [new(1), new(2), new(3), new(4)];

    private static readonly KvCommand.KeyspaceCreate Three =
        new("a", 0) { Machine = Kind.Id, Sites = [On(1), On(2), On(3)], Quorums = new(2, 1) };

    private static readonly KvCommand.KeyspaceCreate Regions = Three with { Sites = [On(1, "eu"), On(3, "us_1")] };

    private readonly ClusterMachine _machine = new(new(Kind));
    private readonly CheckedStore _store;
    private ulong _entry;
    private ulong _silent;

    public SiteRecordsTests()
    {
        _store = new(_machine);
        Change(new PlacementChange.Cluster(
            [.. Members.Select(static id => new Placement(new(id.Value), id, ReplicaRole.Voter))], ActivatesMap: true));
        Apply(new KvCommand.MemberSeed(
            [.. Members.Select(static id => new MemberRecord(id.Value, "n", [$"http://n{id.Value}:1"], []))]));
        foreach (NodeId id in Members) { Change(new PlacementChange.Describe(id, id.Value < 3 ? "eu/a" : "us_1", 1)); }
    }

    private Keyspace Keyspace => _machine.Keyspaces.Find("a")!;

    private KvCommand.KeyspaceSites Edit => new(Keyspace.Shard, Keyspace.SitesVersion, Keyspace.Quorums);

    // Each site as SHARD@MEMBERS, with a mark while it is filling.
    private string Sites => string.Join(' ', Keyspace.Sites.Select(site =>
        $"{site.Shard.Value}@{string.Concat(PlanDraft.HostsOf(Placed(site.Shard.Value)).Select(id => id.Value))}"
        + (site.IsCatchingUp ? "?" : "")));

    private PlacementReport Report => new(_machine.Placements!, [.. _machine.Placements!.Traits.Values.Select(FactsOf)])
    {
        Keyspaces = _machine.Keyspaces,
    };

    private static NodeLoad Idle => new(0, 0, 0, []);

    [Fact]
    public void Sites_come_and_go_under_new_ids_and_survive_reopening()
    {
        Apply(Three);
        Assert.Equal(("3@1 4@2 5@3", 4, 0), (Sites, Placed(2).Desired.Length, Placed(2).ReplicationFactor));
        KvCommand.KeyspaceSites replace = Edit with { Removed = new(4), Added = On(4) };
        Apply(replace);
        Assert.Equal(KvRefusal.SitesChanged, Apply(replace with { Removed = default, Added = On(2) }));
        Change(new PlacementChange.Site(new(3), IsCaughtUp: false));
        Change(new PlacementChange.Site(new(3), IsCaughtUp: false));
        _machine.Open(_store);
        Assert.Equal(("7@1? 6@4? 5@3", 3UL, new SiteQuorums(2, 1)), (Sites, Keyspace.SitesVersion, Keyspace.Quorums));
        Assert.True(_machine.Keyspaces.IsDeleted(new(4)));

        Change(new PlacementChange.Site(new(5), IsCaughtUp: false));
        Assert.Equal(KvRefusal.LastFilledSite, Apply(Edit with { Removed = new(5) }));
        Change(new PlacementChange.Site(new(6), IsCaughtUp: true));
        Apply(Edit with { Removed = new(5) });
        Assert.Equal("7@1? 6@4", Sites);
        Assert.Equal(KvRefusal.Malformed, Apply(Edit with { Removed = new(7) })); // W is not lowered silently.
        Assert.Distinct(_machine.Placements!.All.SelectMany(static shard => shard.Desired).Select(one => one.Replica));
        Apply(new KvCommand.KeyspaceDelete("a"));
        Assert.Equal(ShardId.First, Assert.Single(_machine.Placements.All).Shard);
    }

    [Fact]
    public void A_refused_creation_changes_nothing()
    {
        Assert.Equal(KvRefusal.Malformed, Apply(Three, FeatureLevel.AvailableKeyspaces - 1));
        Assert.Equal(KvRefusal.KeyspaceKind, Apply(Three with { Machine = Catalog.KeyValue.Id }));
        Assert.Equal(KvRefusal.Malformed, Apply(Three with { Quorums = new(4, 1) }));
        Assert.Equal(KvRefusal.Malformed, Apply(Three with { Groups = 2 }));
        Assert.Equal(KvRefusal.Malformed, Apply(Three with { Sites = [On(1, "eu"), On(2, "eu")] }));
        Assert.Equal(KvRefusal.Malformed, Apply(Three with { Sites = [On(1, "eu"), On(3)] }));
        Assert.Equal(KvRefusal.KeyspacePlaces, Apply(Three with { Sites = [On(1), On(1)] }));
        Assert.Equal(KvRefusal.KeyspacePlaces, Apply(Three with { Sites = [On(1), On(9)] }));
        Assert.Equal(KvRefusal.KeyspacePlaces, Apply(Three with { Sites = [On(1, "eu"), On(2, "us_1")] }));
        Assert.Equal(0, _machine.Keyspaces.Count);
        Apply(Three);
        Assert.Equal(KvRefusal.KeyspaceExists, Apply(Three));
        Assert.Equal("3@1 4@2 5@3", Sites);
    }

    [Fact]
    public void No_changed_byte_of_a_command_stops_the_machine()
    {
        Apply(Regions);
        KvCommand[] commands = [Regions with { Name = "b" }, Edit with { Removed = new(3), Added = On(2, "eu") }];
        foreach (byte[] bytes in commands.Select(Encode))
        {
            for (int i = 16; i < 8 * bytes.Length; i++)
            {
                Assert.Equal(KvRefusal.Malformed, Apply(bytes[..(i / 8)], FeatureLevel.Newest));
                var fresh = new SiteRecordsTests();
                fresh.Apply(Regions);
                byte[] changed = [.. bytes];
                changed[i / 8] ^= (byte)(1 << (i % 8));
                fresh.Apply(changed, FeatureLevel.Newest);
                fresh._machine.Open(fresh._store);
            }
        }
    }

    [Fact]
    public void Two_sites_never_share_a_member()
    {
        Apply(Three);
        Assert.Equal(KvRefusal.KeyspacePlaces, Apply(Edit with { Added = On(1) }));
        Assert.Equal(KvRefusal.KeyspacePlaces, Apply(new KvCommand.KeyspaceCopies("a", 3)));
        Assert.Null(Drain(3));
        Move(site: 3, from: 1, to: 4);
        Move(site: 4, from: 2, to: 4);
        Assert.Equal("3@4 4@2 5@3", Sites);
        Assert.StartsWith("no other member can take over site 5", Drain(3), StringComparison.Ordinal);
    }

    [Fact]
    public void A_site_stays_in_its_region_and_returns_when_its_member_changes_zone()
    {
        Apply(Regions);
        Move(site: 3, from: 1, to: 4);
        Assert.Equal("3@1 4@3", Sites);
        Change(new PlacementChange.Report(new(3), Placed(3).DesiredAt, Placed(3).Desired, new(1)));
        Assert.Empty(Report.Plan.Steps);
        Change(new PlacementChange.Describe(new(1), "europe", 1));
        Assert.Equal([(1UL, 2UL)], Report.Plan.Steps.Select(static step => (step.From.Value, step.To.Value)));
    }

    [Theory]
    [InlineData(2, false, KvRefusal.None)]
    [InlineData(2, true, KvRefusal.HoldsSite)]
    [InlineData(1, false, KvRefusal.HoldsSite)]
    public void A_member_is_removed_with_its_site_only_if_it_is_down_and_others_have_its_writes(
        int write, bool isHeard, KvRefusal expected)
    {
        Apply(Three with { Quorums = new(write, 1) });
        Assert.Equal(expected, Removal(3, isHeard));
    }

    [Fact]
    public void A_second_site_is_not_given_up_until_the_first_is_refilled()
    {
        Apply(Three);
        Leave(1);
        Assert.Equal(KvRefusal.HoldsSite, Removal(3, isHeard: false));
        Change(SiteRebuilds.Next(Report, Keyspace)!);
        Assert.Equal(("6@4? 4@2 5@3", KvRefusal.HoldsSite), (Sites, Removal(3, isHeard: false)));
        Assert.True(Report.Groups().Single(static group => group.Shard.Shard.Value == 6).IsUnderReplicated);
        Change(new PlacementChange.Site(new(6), IsCaughtUp: true));
        Assert.Equal(KvRefusal.None, Removal(3, isHeard: false));
    }

    [Fact]
    public void A_vacant_site_shares_a_member_only_if_the_keyspace_cannot_serve_without_it()
    {
        Apply(Three);
        Leave(3, 4);
        Assert.Null(SiteRebuilds.Next(Report, Keyspace));
        Assert.DoesNotContain(
            Report.Groups(), static group => group.Shard.ReplicationFactor > 0 && group.IsUnavailable);
        Leave(2);
        Assert.Equal(
            2, Report.Groups().Count(static group => group.Shard.ReplicationFactor > 0 && group.IsUnavailable));
        while (SiteRebuilds.Next(Report, Keyspace) is { } change) { Change(change); }
        Assert.Equal("3@1 6@1? 7@1?", Sites);
        Assert.Equal(Keyspace, Assert.Single(Report.KeyspacesWithMisplacedSites()));
    }

    [Fact]
    public void No_site_is_rebuilt_from_nothing()
    {
        Apply(Three);
        Leave(1, 2, 3);
        Assert.Null(SiteRebuilds.Next(Report, Keyspace));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void The_drain_of_a_dead_member_rebuilds_its_site_unless_that_loses_writes(int write)
    {
        Apply(Three with { Quorums = new(write, 1) });
        _silent = 3;
        Assert.Null(SiteRebuilds.Next(Report, Keyspace));
        if (write == 1) { Assert.EndsWith("quorate site replace a 5 --yes", Drain(3), StringComparison.Ordinal); }
        else { Assert.Null(Drain(3)); }
        Change(new PlacementChange.Mode(new(3), MemberMode.Leaving, 0));
        Assert.Equal(write == 1 ? null : 4UL, SiteRebuilds.Next(Report, Keyspace)?.Members.Single().Value);
    }

    [Fact]
    public void A_member_is_not_drained_if_another_drain_needs_its_place()
    {
        Apply(Three);
        Assert.Null(Drain(4));
        Change(new PlacementChange.Mode(new(3), MemberMode.Leaving, 0));
        Assert.StartsWith("no other member can take over site 5", Drain(4), StringComparison.Ordinal);
        Assert.StartsWith("no other member can take over site 4", Drain(2), StringComparison.Ordinal);
    }

    [Fact]
    public void Restored_sites_may_share_a_member_until_the_planner_separates_them()
    {
        KvCommand.KeyspaceCreate crowded = Three with { Sites = [On(1), On(1), On(1)], Restore = new(1, 1) };
        Assert.Equal(KvRefusal.KeyspacePlaces, Apply(crowded, FeatureLevel.SiteQuorums - 1));
        Assert.Equal(KvRefusal.None, Apply(crowded));
        Apply(new KvCommand.KeyspaceRestoreEnd("a", 1, IsComplete: true));
        Assert.Equal(3, Report.Groups().Count(static group => group.IsUnderReplicated));
        Settle();
        foreach (PlacementStep step in Report.Plan.Steps) { Move(step.Shard.Value, step.From.Value, step.To.Value); }
        Assert.Distinct(Keyspace.Sites.Select(site => PlanDraft.HostsOf(Placed(site.Shard.Value)).Single()));
    }

    [Fact]
    public void A_site_whose_region_has_no_members_may_be_anywhere_until_one_joins()
    {
        Apply(Regions with { Sites = [On(1, "eu"), On(2, "ap")], Restore = new(1, 1) });
        Apply(new KvCommand.KeyspaceRestoreEnd("a", 1, IsComplete: true));
        Settle();
        Assert.Empty(Report.Plan.Steps);
        Assert.Null(Drain(2));
        Move(site: 4, from: 2, to: 3);
        Assert.Equal("3@1 4@2", Sites); // The rule of older entries.
        Change(HostCommand.ReadPlacementChange(
            HostCommand.Move(new(new(4), Placed(4).DesiredAt, new(3), new(2))).Span, [], FeatureLevel.SiteQuorums)!);
        Assert.Equal("3@1 4@3", Sites);
        Settle();
        Change(new PlacementChange.Describe(new(4), "ap", 1));
        Assert.Equal([(3UL, 4UL)], Report.Plan.Steps.Select(static step => (step.From.Value, step.To.Value)));
    }

    [Fact]
    public void Older_entries_cannot_name_the_members_of_a_replacement()
    {
        ReadOnlyMemory<byte> command = HostCommand.UpdateSite(new(new(3), IsCaughtUp: false) { Members = [new(4)] });
        Assert.Null(HostCommand.ReadPlacementChange(command.Span, [], FeatureLevel.SiteQuorums - 1));
        PlacementChange? read = HostCommand.ReadPlacementChange(command.Span, [], FeatureLevel.SiteQuorums);
        Assert.Equal(new(4), Assert.Single(Assert.IsType<PlacementChange.Site>(read).Members));
    }

    [Fact]
    public void New_sites_avoid_each_others_zones() => Assert.All(Members, taken => Assert.NotEqual(
        taken.Value < 3, SitePlacer.Choose(Report, [""], replicas: 1, [taken])[0].Members[0].Value < 3));

    [Fact]
    public void A_dump_records_the_regions_and_the_quorums()
    {
        Apply(Regions);
        DumpHeader header = new DumpHeader(1, 0, 1, 1, "test").WithSettings(3, 0).WithSites(Keyspace).Named("a");
        Assert.Equal("eu us_1", string.Join(' ', header.Sites));
        Assert.Equal((new SiteQuorums(2, 1), 3, "a"), (header.Quorums, header.Replicas, header.Keyspace));
        Assert.DoesNotContain('_', header.Program); // A backup's catalogue would read it as a space.
    }

    private static SitePlacement On(ulong member, string region = "") => new(region, [new(member)]);

    private static byte[] Encode(KvCommand command)
    {
        var bytes = new ByteWriter();
        command.Encode(bytes);
        return bytes.ToArray();
    }

    private ShardPlacements Placed(ulong shard) => _machine.Placements!.Find(new(shard))!;

    private void Move(ulong site, ulong from, ulong to) =>
        Change(new PlacementChange.Move(new(site), Placed(site).DesiredAt, new(to), new(from)));

    private NodeFacts FactsOf(MemberTraits member) =>
        new(member)
        {
            IsVoter = true,
            Load = Idle,
            Mode = member.Mode,
            UnreachableMilliseconds = member.Node.Value == _silent ? 1 : 0,
        };

    private void Leave(params ulong[] ids) => Change(new PlacementChange.Cluster(
        [
            .. Report.Nodes.Where(member => !ids.Contains(member.Node.Value))
                .Select(static member => new Placement(new(member.Node.Value), member.Node, ReplicaRole.Voter)),
        ],
        ActivatesMap: false));

    // Every shard reports that it has the members that are wanted.
    private void Settle()
    {
        foreach (ShardPlacements shard in _machine.Placements!.All)
        {
            Change(new PlacementChange.Report(
                shard.Shard, shard.DesiredAt, [.. shard.Desired.Where(static one => one.Role != ReplicaRole.None)],
                new(_entry)));
        }
    }

    private KvRefusal Removal(ulong id, bool isHeard) => RemovalRules.Against(
        new(id), _machine.Keyspaces, _machine.Placements,
        [.. Report.Nodes.Select(
            one => new MemberHealth(one.Node, false, isHeard || one.Node.Value != id, true, false))]);

    private string? Drain(ulong id) => LeaveRules.Objection(Report, new(id), _ => "a", false, _machine.Keyspaces);

    private void Change(PlacementChange change) => _machine.ChangePlacements(change, new(++_entry), _store);

    private KvRefusal Apply(KvCommand command, int level = FeatureLevel.Newest) => Apply(Encode(command), level);

    private KvRefusal Apply(byte[] command, int level)
    {
        var reply = new ByteWriter();
        _machine.Apply(new(new(++_entry), default, command, 0, []) { Level = level }, _store, reply);
        Assert.True(KvReply.TryDecode(reply.WrittenMemory, out KvReply? decoded));
        return decoded is KvReply.Refused refused ? refused.Refusal : KvRefusal.None;
    }
}
