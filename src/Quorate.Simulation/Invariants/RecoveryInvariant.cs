using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Simulation;

/// <summary>
/// The two promises of a recovery from quorum loss. No given-up member leads again, so no second history arises. And
/// every later leader has all entries that a surviving replica had on its disk and knew to be committed;
/// <see cref="ApplyInvariant"/> checks that they are the same entries.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="losesWrites">False if the survivors hold every committed entry, so that none may be replaced.</param>
internal sealed class RecoveryInvariant(SimCluster cluster, bool losesWrites)
{
    private readonly Dictionary<(int Node, ShardId Shard), (LogIndex Durable, LogIndex Kept)> _replicas = [];
    private readonly SortedDictionary<ShardId, LogIndex> _committed = CommittedIn(cluster);
    private readonly HashSet<(int Node, ShardId Shard)> _dropped = [];
    private bool _isLost;

    /// <summary>True once acknowledged writes may have been lost.</summary>
    public bool HasLostWrites => _isLost && losesWrites;

    /// <summary>True if the operator was warned that the takeover may be partial.</summary>
    public bool MayTearTransactions { get; private set; }

    /// <summary>True while an operator lets the given-up members serve behind a partition.</summary>
    public bool IsDivided { get; set; }

    /// <summary>The operator has surveyed the survivors.</summary>
    public void Surveyed(List<RecoveryReport> surveys, RecoveryPlan plan) =>
        MayTearTransactions |= surveys.Exists(static survey => survey.Region is { HasPartialMembers: true })
            ? plan.TakeoverRisk is not null
            : surveys.Exists(static survey => survey.Standby == StandbyState.CatchingUp);

    /// <summary>A replica's log has advanced.</summary>
    public void Progressed(int node, ShardId shard, LogIndex durable, LogIndex commit)
    {
        if (IsDivided && cluster.Nodes[node].IsGivenUp) { return; }
        LogIndex kept = LogIndex.Max(_replicas.GetValueOrDefault((node, shard)).Kept, LogIndex.Min(durable, commit));
        _replicas[(node, shard)] = (durable, kept);
        _committed[shard] = LogIndex.Max(_committed.GetValueOrDefault(shard), commit);
    }

    /// <summary>True if these nodes hold every committed entry on their disks, in replicas that are to stay.</summary>
    public bool HoldEverything(SimNode[] survivors)
    {
        if (!cluster.Invariants.All(invariant => invariant.IsHeldBy(survivors))) { return false; }
        ILookup<ShardId, RecoveryReplica> replicas = ReplicasIn(cluster);
        return _committed.All(pair => survivors[0].Core!.Keyspaces.IsDeleted(pair.Key) ||
            replicas[pair.Key].Any(replica => Holds(replica, pair.Value)));

        // A log that ends in the newest term is a prefix of that term's leader's log, which has all committed entries.
        bool Holds(RecoveryReplica replica, LogIndex committed) =>
            survivors.FirstOrDefault(node => node.Id == replica.Place.Node) is { } node &&
            replicas[replica.Shard].All(other => other.Term <= replica.Last.Term) &&
            DurableOf(node, replica) >= committed && replica.Memberships[^1].Contains(replica.Id);

        // A replica that has reported no progress has written nothing since the run's setup.
        LogIndex DurableOf(SimNode node, RecoveryReplica replica) =>
            _replicas.TryGetValue((node.Index, replica.Shard), out (LogIndex Durable, LogIndex Kept) known)
                ? known.Durable
                : replica.Last.Index;
    }

    /// <summary>The nodes that are marked as given up have just died.</summary>
    public void QuorumLost()
    {
        _isLost = true;
        NoteDroppedReplicas();
        cluster.Wire.QuorumLost();
        cluster.Placements.QuorumLost();
        foreach (IKindInvariant invariant in cluster.Invariants) { invariant.QuorumLost(); }
        if (losesWrites) { cluster.ForgetEntries((shard, index) => index > KeptOf(shard)); }
    }

    /// <summary>A node reports a change of its state.</summary>
    public void Heard(int node, NodeEvent change)
    {
        if (IsDivided && node >= 0 && cluster.Nodes[node].IsGivenUp) { return; }
        switch (change.Name)
        {
            case "replica-removed" or "replica-left" or "keyspace-deleted":
                _replicas.Remove((node, change.Shard));
                _dropped.Remove((node, change.Shard));
                break;
            case "entries-dropped":
                LogIndex applied = cluster.Nodes[node].Core!.StatusOf(change.Shard)!.Applied;
                _replicas[(node, change.Shard)] = (applied, applied);
                cluster.Wire.EntriesDropped(change.Shard);
                break;
            case "shard-forced" when losesWrites:
                LogIndex kept = KeptOf(change.Shard);
                cluster.ForgetEntries((shard, index) => shard == change.Shard && index > kept);
                break;
            case "became-leader" when _isLost:
                Leads(cluster.Nodes[node], change.Shard);
                break;
            default: break;
        }
    }

    private static ILookup<ShardId, RecoveryReplica> ReplicasIn(SimCluster cluster) => cluster.Nodes
        .SelectMany(static node => node.Core?.GetRecoveryReport().Replicas ?? [])
        .ToLookup(static replica => replica.Shard);

    // The run's setup has committed entries before this invariant exists.
    private static SortedDictionary<ShardId, LogIndex> CommittedIn(SimCluster cluster) => new(ReplicasIn(cluster)
        .ToDictionary(static shard => shard.Key, static shard => shard.Max(static replica => replica.Commit)));

    // A recovery uses no replica that the map has dropped, even if its member has not learned that yet.
    private void NoteDroppedReplicas()
    {
        SimNode[] survivors = [.. cluster.Nodes.Where(static node => node is { IsGivenUp: false, Core: not null })];
        PlacementTable[] maps =
            [.. survivors.Select(static node => node.Core!.Map.Placements).OfType<PlacementTable>()];
        foreach (SimNode node in survivors)
        {
            _dropped.UnionWith(node.Core!.GetRecoveryReport().Replicas
                .Where(replica => maps.Any(map => replica.Id < map.Next && map.Find(replica.Shard) is { } shard
                    && shard.Desired.All(desired => desired.Replica != replica.Id)))
                .Select(replica => (node.Index, replica.Shard)));
        }
    }

    private void Leads(SimNode node, ShardId shard)
    {
        cluster.Demand(!node.IsGivenUp, SimCheck.Logs, $"{shard}: the given-up {node.Id} begins a second history");
        if (node.Core?.DetailOf(shard, int.MaxValue)?.Tail is not [.., var newest] tail) { return; }
        LogIndex inherited = tail.First(entry => entry.Term == newest.Term).Index.Previous;

        // A leader of a later term may have overtaken it while its votes were on their way.
        LogIndex kept = cluster.LeaderOf(shard) == node ? KeptOf(shard) : LogIndex.Zero;
        cluster.Demand(
            inherited >= kept, SimCheck.Logs,
            $"{shard}: {node.Id} leads with the entries up to {inherited}; a survivor had committed {kept}");
    }

    private LogIndex KeptOf(ShardId shard) => cluster.Nodes
        .Where(node => !node.IsGivenUp && !_dropped.Contains((node.Index, shard)))
        .Select(node => _replicas.GetValueOrDefault((node.Index, shard)).Kept).DefaultIfEmpty().Max();
}
