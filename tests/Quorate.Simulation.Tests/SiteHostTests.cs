using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>What nodes do with sites. The test takes the part of the door, so it says when a site is filled.</summary>
public sealed class SiteHostTests : IDisposable
{
    private static readonly MachineKind Kind =
        new(90, "keys", FeatureLevel.First, static (_, _) => new Keys()) { AllowsSites = true };

    private SimCluster _cluster = null!;

    private NodeCore Keeper => (_cluster.LeaderOf(ShardId.Cluster) ?? _cluster.Nodes.First(IsUp)).Core!;

    private Keyspace Keyspace => Keeper.Keyspaces.Find("a")!;

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void A_member_that_restarts_alone_has_its_site_and_the_last_entries_of_the_consistent_shards()
    {
        Start(nodes: 3, replicas: 1, "", "", "");
        (ShardId first, ShardId site) = (Keyspace.Shard, Site(0));
        SimNode node = HoldersOf(site)[0];
        Write(node, site, "before");
        Write(node, first, "table");
        Ask(new KvCommand.KeyspaceSites(first, Version: 1, new(3, 2)));
        Pass(seconds: 1);

        _cluster.Network.Partition(new HashSet<int> { node.Index });
        node.Kill();
        node.Start();
        Until(() => _cluster.LeaderOf(site) == node);
        Write(node, site, "after");
        Assert.True(Has(node, site, "before"));
        Assert.True(Has(node, first, "table"));
        Assert.Equal(new(3, 2), node.Core!.Keyspaces.Find("a")!.Quorums);
    }

    [Fact]
    public void A_region_that_is_cut_off_keeps_its_leader_and_its_replicas()
    {
        Start(nodes: 9, replicas: 3, "zone-0", "zone-1", "zone-2");
        ShardId site = Site(0);
        SimNode[] region = HoldersOf(site);
        Term term = region[0].Core!.StatusOf(site)!.Term;
        _cluster.Network.Partition(region.Select(static node => node.Index).ToHashSet());
        Pass(seconds: 10);
        Write(region[0], site, "alone");
        Assert.Equal(term, region[0].Core!.StatusOf(site)!.Term);
        Assert.Equal(region, HoldersOf(site));
    }

    [Fact]
    public void A_replica_is_rebuilt_only_in_its_region()
    {
        Start(nodes: 10, replicas: 3, "zone-1", "zone-2"); // Only zone-1 has a fourth member.
        SimNode[] full = HoldersOf(Site(1));
        SimNode lost = HoldersOf(Site(0))[0];
        lost.Kill();
        full[0].Kill();
        Until(() => !HoldersOf(Site(0)).Contains(lost));
        Pass(seconds: 2);
        Assert.Equal(3, HoldersOf(Site(0)).Count(node => _cluster.Options.ZoneOf(node.Id) == "zone-1"));
        Assert.Equal(full, HoldersOf(Site(1)));
    }

    [Fact]
    public void Two_drained_sites_do_not_move_to_the_same_member()
    {
        Start(nodes: 4, replicas: 1, "", "", "");
        SimNode spare = _cluster.Nodes.Except(Keyspace.PlacedShards.SelectMany(HoldersOf)).Single();
        for (int i = 0; i < 2; i++)
        {
            Ask(new KvCommand.MemberSetMode(HoldersOf(Site(i))[0].Id.Value, MemberMode.Leaving, 0));
        }

        Until(() => Keyspace.PlacedShards.Any(site => _cluster.LeaderOf(site) == spare));
        Pass(seconds: 3);
        Assert.Distinct(Keyspace.PlacedShards.SelectMany(HoldersOf));
        Assert.Empty(Keeper.GetPlacementReport()!.Plan.Steps);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_damaged_site_is_replaced_only_while_another_filled_site_is_heard(bool cannotOpen)
    {
        Start(nodes: 3, replicas: 1, "", "");
        (ShardId one, ShardId other) = (Site(0), Site(1));
        (SimNode node, SimNode peer) = (HoldersOf(one)[0], HoldersOf(other)[0]);
        peer.Kill();
        Damage(node, one, cannotOpen);
        Pass(seconds: 10);
        Assert.Equal(one, Site(0));

        peer.Start();
        Until(() => Site(0) != one && _cluster.LeaderOf(Site(0)) == node && !node.Disk.Exists($"shards/{one.Value}"));
        Damage(peer, other, cannotOpen);
        Pass(seconds: 10);
        Assert.True(Keyspace.Sites[0] is { IsAddedLater: true, IsCatchingUp: true });
        Assert.Equal(other, Site(1));

        Write(node, Site(0), "filled");
        Until(() => Site(1) != other);
    }

    [Fact]
    public void Recovery_rebuilds_lost_sites_under_new_ids_and_does_not_start_them_empty()
    {
        Start(nodes: 3, replicas: 1, "", "", "");
        _cluster.Recovery = new(_cluster, losesWrites: true);
        ShardId[] before = [.. Keyspace.PlacedShards];
        SimNode survivor = HoldersOf(Site(0))[0];
        SimNode[] lost = [.. _cluster.Nodes.Except([survivor])];
        foreach (SimNode node in lost) { node.GiveUp(isSilent: false); }
        _cluster.Recovery.QuorumLost();
        Pass(seconds: 2);
        var request = new RecoveryRequest([.. lost.Select(static node => node.Id)]) { StartsEmpty = true };
        Until(() =>
        {
            var plan =
                RecoveryPlan.Make([RecoveryReport.Decode(survivor.Core!.GetRecoveryReport().Encode())!], request);
            foreach (RecoveryOrder order in plan.Orders) { survivor.Do(core => core.Recover(order)); }
            return plan.IsDone;
        });
        Until(() => Keyspace.PlacedShards.All(site => _cluster.LeaderOf(site) == survivor));
        Assert.Equal([before[0]], before.Intersect(survivor.Core!.Shards));
        Assert.Equal([false, true, true], Keyspace.Sites.Select(static site => site.IsCatchingUp));
        Ask(new KvCommand.KeyspaceSites(Keyspace.Shard, Keyspace.SitesVersion, new(1, 1)) { Removed = Site(1) });
        Until(() => Keyspace.Sites.Length == 2);
    }

    private static bool IsUp(SimNode node) => node.Core is not null;

    private static bool Has(SimNode node, ShardId shard, string key)
    {
        using IReadView view = node.Core!.OpenLocalView(shard)!;
        return view.TryGet(Encoding.ASCII.GetBytes(key), out _);
    }

    private static void Damage(SimNode node, ShardId site, bool cannotOpen)
    {
        Replica replica = node.Core!.Find(site)!;
        string files = ReplicaStore.Generation(replica.Directory, replica.Generation);
        node.MarkDamaged(isInLog: false);
        if (!cannotOpen)
        {
            node.Do(core => core.ReportCorruption(site, new($"{files}/table", 0, "the test says so")));
            return;
        }

        var mark = new RepairMark(replica.LastGeneration, replica.VoteFloor);
        node.Kill();
        mark.Write(node.Disk, replica.Directory, "the test says so");
        node.Start();
    }

    private void Start(int nodes, int replicas, params string[] regions)
    {
        _cluster = SimCluster.Start(
            1, new() { Nodes = nodes, AreAlike = true, ClusterGroup = true, PlacesCopies = true, Kinds = new(Kind) });
        Until(() => _cluster.LeaderOf(ShardId.Cluster)?.Core!.Map.Placements?.Traits.Count == nodes);
        ImmutableArray<SitePlacement> sites =
            SitePlacer.Choose(Keeper.GetPlacementReport()!, regions, replicas, occupied: []);
        Ask(new KvCommand.KeyspaceCreate("a", 0) { Machine = Kind.Id, Sites = sites, Quorums = new(1, 1) });
        Until(() => Keeper.Keyspaces.Count == 1 && _cluster.ReplicasAgree());
    }

    private ShardId Site(int position) => Keyspace.Sites[position].Shard;

    private SimNode[] HoldersOf(ShardId site) =>
        [.. _cluster.Nodes.Where(node => Keeper.Map.ShouldHost(node.Id, site))];

    private void Until(Func<bool> condition) => _cluster.RunUntil(_ => condition(), TimeSpan.FromSeconds(60));

    private void Ask(KvCommand command) =>
        _cluster.LeaderOf(ShardId.Cluster)!.Do(core => SimCluster.Propose(core, command, static _ => { }));

    private void Pass(int seconds)
    {
        long until = _cluster.Now + (seconds * 1_000_000L);
        Until(() => _cluster.Now >= until);
    }

    private void Write(SimNode node, ShardId shard, string key)
    {
        RequestOutcome? outcome = null;
        byte[] command = Encoding.ASCII.GetBytes(key);
        node.Do(core => core.Propose(new HostRequest(end => outcome = end) { Shard = shard, Command = command }));
        Until(() => outcome is not null);
        Assert.Equal(RequestOutcome.Done, outcome);
    }

    // Stores each command as a key.
    private sealed class Keys : KindMachine, ISiteMachine
    {
        private IStoreReader _store = EmptyStore.Instance;

        public bool IsCaughtUp => _store.TryGet("filled"u8, out _);

        public void FlushBufferedWrites(IStoreWriter store)
        {
        }

        public int FilterPrefixLength(ReadOnlySpan<byte> key) => key.Length;

        public ICompactionFilter? CreateCompactionFilter(IStoreReader store) => null;

        protected override void OpenOwn(IStoreReader store) => _store = store;

        protected override void ApplyOwn(in CommittedCommand command, IStoreWriter store, ByteWriter reply) =>
            store.Put(command.Payload, [1]);
    }
}
