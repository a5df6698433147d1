using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation;

// Keyspaces: shards that are made while the cluster runs, by commands through the first one.
public sealed partial class SimCluster : ISimState
{
    private readonly List<ShardId> _served = [];
    private readonly Dictionary<ShardId, LogIndex> _setUpAt = [];
    private ShardId[] _volumes = [];

    /// <summary>The shards that it was born with.</summary>
    internal IEnumerable<ShardId> BornShards => _shards.Select(shard => shard.Shard);

    /// <summary>The keyspaces as they were after <see cref="CreateLayout"/>.</summary>
    internal KeyspaceList Created { get; private set; } = KeyspaceList.Empty;

    /// <summary>The members at which an operator's request for a split waits, once for each request.</summary>
    internal List<NodeCore> AskedToSplit { get; } = [];

    /// <summary>The shard that keeps members and keyspaces, as far as any node knows.</summary>
    internal ShardId Keeper => Nodes.Any(static node => node.Core?.Map.MapShard == ShardId.Cluster) ? ShardId.Cluster : ShardId.First;

    // All members know that the cluster's own group keeps the map, and the first shard has its members.
    private bool HasMoved()
    {
        if (LeaderOf(ShardId.Cluster)?.Core?.StatusOf(ShardId.Cluster) is not { } cluster || LeaderOf(ShardId.First)?.Core?.StatusOf(ShardId.First) is not { } first) { return false; }
        bool isKnown = Nodes.Where(node => cluster.Members.Any(member => member.Node == node.Id) && !node.IsLost).All(static node => node.Core?.Map.MapShard == ShardId.Cluster);
        if (Options.PlacesCopies) { return isKnown; } // It is where it was placed: see IsSettled.
        return isKnown && NodesOf(cluster).SequenceEqual(NodesOf(first)) && cluster.Learners.Order().SequenceEqual(first.Learners.Order());
    }

    /// <summary>Id of the machine of a shard's keyspace.</summary>
    internal int MachineOf(ShardId shard) => LeaderOf(ShardId.First)?.Core?.Keyspaces.Find(shard)?.Machine ?? Catalog.KeyValue.Id;

    /// <summary>Makes the keyspaces that the options ask for, and waits for their leaders.</summary>
    internal void CreateKeyspaces(TimeSpan within)
    {
        // Again and again: a node may refuse, and a second creation of the same name is refused.
        long askAt = 0;
        RunUntil(
            c =>
            {
                if (c.LeaderOf(ShardId.First) is not { } leader) { return false; }
                string[] missing =
                    [.. Enumerable.Range(1, Options.Keyspaces).Select(i => $"served-{i}").Where(name => leader.Core!.Keyspaces.Find(name) is null)];
                if (missing.Length == 0 || c.Now < askAt) { return missing.Length == 0; }
                askAt = c.Now + 500_000;
                foreach (string name in missing) { leader.Do(core => Propose(core, Creation(name), static _ => { })); }
                return false;
            },
            within);
        _served.AddRange(LeaderOf(ShardId.First)!.Core!.Keyspaces.Shards);
        RunUntil(c => _served.All(shard => c.LeaderOf(shard) is not null), within);
    }

    /// <summary>Creates the keyspaces of <see cref="SimOptions.Layout"/>, and waits until all nodes know them.</summary>
    internal void CreateLayout(TimeSpan within)
    {
        Prng random = StreamFor("layout");
        foreach (SimKeyspace keyspace in Options.Layout)
        {
            IEnumerable<NodeId> nodes = Nodes.Take(Options.Nodes).Select(static node => node.Id);
            ImmutableArray<NodeId> places = [.. nodes.OrderBy(_ => random.Next()).Take(keyspace.Replicas).Order()];
            var create = new KvCommand.KeyspaceCreate(keyspace.Name, 0)
            {
                Machine = keyspace.Kind.Id,
                Groups = keyspace.Shards,
                Copies = places.Length,
                Places = places,
                Erasure = keyspace.Erasure,
            };
            AskUntil(
                map => map.Keyspaces.Find(keyspace.Name) is not null, within,
                core => Propose(
                    core, keyspace.Sites == 0 ? create : WithSites(create, keyspace, core), static _ => { }));
        }

        _served.AddRange(LeaderOf(ShardId.Cluster)!.Core!.Keyspaces.Shards.Except(_served).ToArray());
        RunUntil(
            c => _served.All(shard => c.LeaderOf(shard) is not null
                && Nodes.Take(Options.Nodes).All(node => node.Core?.Keyspaces.Find(shard) is not null)),
            within);
        Created = Nodes[0].Core!.Keyspaces;
        foreach (Keyspace keyspace in Created.All)
        {
            if (SimKinds.Of(keyspace.Machine).Parts is not ISimEvents events) { continue; }
            if (!keyspace.IsSharded || Options.Transactions) { SetUp(keyspace.Shard, events.SetUp); }
            if (!keyspace.IsSharded || !Options.Transactions) { continue; }
            ReadOnlyMemory<byte> copy = ((ISimState)this).Read(keyspace.Name, slot: 0, events.SetUpOthers);
            foreach (ShardId shard in keyspace.Shards.Skip(1)) { SetUp(shard, copy); }
        }

        foreach (SimKeyspace cache in Options.Layout.Where(static keyspace => keyspace.CacheBytes > 0))
        {
            SetUp(Created.Find(cache.Name)!.Shard, cache.Kind.LimitMemory!(cache.CacheBytes, "allkeys-lru"));
        }

        void SetUp(ShardId shard, ReadOnlyMemory<byte> command)
        {
            bool isDone = false;
            AskUntil(_ => isDone, within, _ => After(0, () => ProposeAtLeader(
                shard, command, outcome => isDone |= outcome == RequestOutcome.Done)));
            _setUpAt[shard] = Nodes.Max(node => node.Core?.StatusOf(shard)?.Applied ?? LogIndex.Zero);
        }
    }

    /// <summary>True if these nodes have applied the commands that set up the keyspaces.</summary>
    internal bool HoldSetUp(SimNode[] nodes) =>
        _setUpAt.All(one => nodes.Any(node => node.Core?.StatusOf(one.Key)?.Applied >= one.Value));

    /// <summary>Proposes a command on its shard's leader. If there is none, or it dies, no outcome follows.</summary>
    internal void ProposeAtLeader(ShardId shard, ReadOnlyMemory<byte> command, Action<RequestOutcome>? ended = null) =>
        LeaderOf(shard)?.Do(core => core.Propose(
            new KeyspaceRequest { Shard = shard, Command = command.ToArray(), Ended = ended ?? (static _ => { }) }));

    /// <summary>Reads the leader's state of the shard that has a slot. Call it only when all replicas agree.</summary>
    T ISimState.Read<T>(string keyspace, int slot, Func<IReadView, T> read)
    {
        ShardId shard = LeaderOf(Keeper)!.Core!.Keyspaces.Find(keyspace)!.ShardOf(slot);
        using IReadView view = LeaderOf(shard)!.Core!.OpenLocalView(shard)!;
        return read(view);
    }

    /// <summary>Stops expecting a shard to serve, because its keyspace is about to be deleted.</summary>
    internal void Abandon(ShardId shard) => _served.Remove(shard);

    /// <summary>True if a shard is a volume of some keyspace.</summary>
    internal bool IsVolume(ShardId shard) => _volumes.Contains(shard);

    /// <summary>A command that changes nothing in a shard.</summary>
    internal ReadOnlyMemory<byte> IdleCommandOf(ShardId shard)
    {
        SimKind kind = SimKinds.Of(MachineOf(shard));
        return IsVolume(shard) ? kind.VolumeIdle : kind.Idle;
    }

    private KvCommand.KeyspaceCreate Creation(string name) => new(name, 0)
    {
        Machine = Options.KeyspaceKind.Id,
        Groups = Options.KeyspaceGroups,
        Erasure = Options.Erasure,
    };

    // The map refuses the command until it exists and all zones are known.
    private KvCommand.KeyspaceCreate WithSites(KvCommand.KeyspaceCreate create, SimKeyspace keyspace, NodeCore core)
    {
        int replicas = Math.Max(1, keyspace.Replicas);
        IEnumerable<string> regions =
            Nodes.Take(keyspace.Sites).Select(node => keyspace.HasRegions ? Options.ZoneOf(node.Id) : "");
        PlacementReport report = core.GetPlacementReport() ?? new(PlacementTable.Empty, []);
        IEnumerable<SitePlacement> sites = SitePlacer.Choose(report, regions, replicas, occupied: [])
            .Select(site => site.Members.Length < replicas ? site with { Members = [] } : site);
        return create with { Copies = 0, Places = [], Sites = [.. sites], Quorums = keyspace.Quorums };
    }

    /// <summary>True for a site of the layout, or for a later one of the run's only keyspace.</summary>
    internal bool IsSite(ShardId shard) =>
        Created.RoleOf(shard).IsRedundant
        || (Options.Layout is [{ Sites: > 0 }] && shard != ShardId.Cluster && shard.Value > (ulong)Options.Shards + 1);

    // Sites come and go at any time.
    private void NoteSites()
    {
        if (LeaderOf(Keeper)?.Core?.Keyspaces is not { } list) { return; }
        ShardId[] sites = [.. list.All.SelectMany(static one => one.Sites).Select(static site => site.Shard)];
        if (sites.Length == 0) { return; }
        _served.RemoveAll(list.IsDeleted);
        _served.AddRange(sites.Except(_served).ToArray());
    }

    // Doors add volumes at any time, and a recovery from quorum loss can lose the newest.
    private void NoteVolumes()
    {
        if (LeaderOf(Keeper)?.Core is not { } leader) { return; }
        _volumes = [.. leader.Keyspaces.All.SelectMany(static one => one.Volumes).Select(static one => one.Shard)];
    }

    // Shards that splits have made are served like those before.
    private void NoteSplits()
    {
        IEnumerable<GroupSplit> splits = LeaderOf(Keeper)?.Core?.Keyspaces.All.SelectMany(static keyspace => keyspace.Splits) ?? [];
        _served.AddRange(splits.Where(static split => split.Stage != SplitStage.Begun).Select(static split => split.Child.Shard).Except(_served).ToArray());
    }

    /// <summary>Asks for a change of keyspaces; nobody need answer.</summary>
    internal static void Propose(NodeCore core, KvCommand command, Action<RequestOutcome> ended)
    {
        var bytes = new ByteWriter();
        command.Encode(bytes);
        core.Propose(new KeyspaceRequest { Shard = core.Map.MapShard, Command = bytes.ToArray(), Ended = ended });
    }

    // Each member of the cluster knows the same keyspaces, and no group is being split. Each group has the members that the map wants, and the map knows it. Every member has the replicas that are placed on
    // it, and no file of any other.
    private bool IsSettled()
    {
        if (LeaderOf(Keeper)?.Core is not { } leader) { return false; }
        ShardMap map = leader.Map;
        if (Options is { ClusterGroup: true, Level: >= FeatureLevel.Placements } && map.Placements is null) { return false; }
        if (map.Placements?.All.Any(static shard => !shard.Desired.SequenceEqual(shard.Members)) == true) { return false; }
        if (map.Keyspaces.All.Any(static one => one.ActiveSplit is not null || Conversions.MustGrow(one)))
        {
            return false;
        }

        if (Options.PlacesCopies && (leader.GetPlacementReport() is not { Plan: { Steps.IsEmpty: true, Leaders.IsEmpty: true } } || !HasVoters(leader.StatusOf(Keeper)!))) { return false; }
        if (Options.PlacesCopies && !LeaderInvariant.IsPlanFinal(this, leader.GetPlacementReport()!)) { return false; }
        if (map.Placements is { DistributesStandby: true } && !IsDistributed(leader.GetPlacementReport()!))
        {
            return false;
        }

        ShardId[] placed = [.. map.Keyspaces.Shards, .. map.ControlsPlacementOf(ShardId.First) ? [ShardId.First] : Array.Empty<ShardId>()];
        Dictionary<ShardId, NodeId[]> wanted = placed.ToDictionary(static shard => shard, shard => (NodeId[])[.. map.DesiredReplicasOf(shard).Select(static placement => placement.Node).Order()]);
        foreach (SimNode node in Nodes.Where(node => map.Members.Any(member => member.Node == node.Id) && !node.IsLost))
        {
            if (node.Core is not { } core || !core.Keyspaces.All.SequenceEqual(leader.Keyspaces.All, SameKeyspace)) { return false; }
            foreach (ShardId shard in placed)
            {
                NodeId[] places = wanted[shard];
                bool isAsPlaced = core.StatusOf(shard) is { } status ? NodesOf(status).SequenceEqual(places) && places.Contains(node.Id) : !places.Contains(node.Id);
                if (!isAsPlaced) { return false; }
            }

            ShardId[] others = [ShardId.Cluster, .. BornShards.Except(placed)];
            bool hasOther = node.Disk.List("shards").Any(name => !ulong.TryParse(name, out ulong shard) || (!others.Contains(new(shard)) && core.StatusOf(new(shard)) is null));
            if (hasOther) { return false; }
        }

        return true;
    }

    private static bool IsDistributed(PlacementReport report) => report.StandbySteps.IsEmpty && report.Table.All.All(
        one => report.Standby.AssignedMembersOf(one.Shard).Count == report.Standby.ReplicationFactorOf(one.Shard));

    // A few of the full members vote in the cluster's own group, and all if there are no more.
    private static bool HasVoters(ShardStatus cluster)
    {
        int full = cluster.Members.Length - cluster.Learners.Length;
        return full - cluster.Standbys.Length == Math.Min(full, ClusterVotes.MaxVoters);
    }

    private static IEnumerable<NodeId> NodesOf(ShardStatus status) => status.Members.Select(static member => member.Node).Order();

    private static readonly IEqualityComparer<Keyspace> SameKeyspace = EqualityComparer<Keyspace>.Create(
        static (a, b) => a!.Name == b!.Name && a.Shard == b.Shard && a.Machine == b.Machine && a.QuotaBytes == b.QuotaBytes && a.Voters.SequenceEqual(b.Voters) && a.Groups.SequenceEqual(b.Groups),
        static keyspace => keyspace.Shard.Value.GetHashCode());

    private sealed class KeyspaceRequest : ProposeRequest
    {
        public required Action<RequestOutcome> Ended { get; init; }

        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) => Ended(outcome);
    }
}
