using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Maintains this node's sites. A site is a shard with a full copy of its keyspace's data, which keeps serving without
/// the other sites. This class persists the commit indexes that the node needs in order to restart without reaching its
/// peers, and reports sites that have caught up. This class also replaces a site whose only replica is damaged, or
/// whose members were removed. See Sites.md.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="placement">Reports which members are live; null if the node does not take part in placement.</param>
internal sealed class SiteWatch(NodeCore node, PlacementRunner? placement)
{
    // A damaged site is replaced only after this number of election timeouts. Meanwhile, the other sites can fetch the
    // data that is still readable in the damaged site.
    private const int GraceElectionTimeouts = 10;

    private readonly SortedDictionary<ShardId, long> _replacementTicks = [];
    private readonly SortedSet<ShardId> _pendingChanges = [];
    private KeyspaceList _lastKeyspaces = KeyspaceList.Empty;
    private Keyspace[] _keyspacesWithSites = [];
    private long _replicaChanges;

    /// <summary>Checks the sites if a check is due.</summary>
    public void Tick()
    {
        if (node.Now % node.Config.Raft.HeartbeatTicks != 0 || node.IsStopping) { return; }
        bool hasChanged = _lastKeyspaces != node.Keyspaces || _replicaChanges != node.ReplicaChanges;
        _replicaChanges = node.ReplicaChanges;
        if (_lastKeyspaces != node.Keyspaces)
        {
            _lastKeyspaces = node.Keyspaces;
            _keyspacesWithSites = [.. _lastKeyspaces.All.Where(static keyspace => keyspace.HasSites)];
            foreach (ShardId deleted in _replacementTicks.Keys.Where(_lastKeyspaces.IsDeleted).ToArray())
            {
                _replacementTicks.Remove(deleted);
            }
        }

        // The check pauses all other event loops, so if there are several loops and nothing has changed, the check runs
        // only once per election timeout.
        bool isDue = hasChanged || node.ControlTurns.AreDataLoopsPaused
            || node.Now % node.Config.Raft.ElectionTicks < node.Config.Raft.HeartbeatTicks;
        if (_keyspacesWithSites.Length > 0 && isDue) { node.RunWithLoopsPaused(CheckAll); }
    }

    private void CheckAll()
    {
        node.Find(node.Map.MapShard)?.EnableCommitPersistence();
        foreach (Keyspace keyspace in _keyspacesWithSites)
        {
            node.Find(keyspace.Shard)?.EnableCommitPersistence();
            foreach (KeyspaceSite site in keyspace.Sites)
            {
                if (node.Find(site.Shard) is { } replica) { Check(keyspace, site, replica); }
            }

            if (placement is { IsPlanning: true } && node.Level >= FeatureLevel.SiteQuorums) { Rebuild(keyspace); }
        }
    }

    private void Rebuild(Keyspace keyspace)
    {
        // Building the placement report takes time in proportion to the number of shards, so a cheap check comes first.
        bool mayBeDue = keyspace.Sites.Any(site => !_pendingChanges.Contains(site.Shard)
            && node.Map.NodesHosting(site.Shard).All(
            holder => !IsMember(holder) || node.Map.Placements?.TraitsOf(holder).Mode == MemberMode.Leaving));
        if (!mayBeDue || node.Find(node.Map.MapShard) is not { Role: Role.Leader }) { return; }
        if (node.GetPlacementReport() is not { } report || SiteRebuilds.Next(report, keyspace) is not { } change)
        {
            return;
        }

        if (_pendingChanges.Contains(change.Shard)) { return; }
        string members = string.Join(',', change.Members.Select(static member => $"{member.Value:x}"));
        node.Report(change.Shard, "site-rebuilds", $"keyspace={keyspace.Name} to={members}");
        ProposeChange(change);
    }

    private bool IsMember(NodeId holder) => node.Map.Members.Any(member => member.Node == holder);

    private void Check(Keyspace keyspace, KeyspaceSite site, Replica replica)
    {
        if (site.IsCatchingUp
            && replica is { Role: Role.Leader, Damage: null, Machine: ISiteMachine { IsCaughtUp: true } })
        {
            ProposeChange(new(site.Shard, IsCaughtUp: true));
        }

        if (!IsBeyondRepair(replica) || !HasReachableCaughtUpSite(keyspace, site))
        {
            _replacementTicks.Remove(site.Shard);
        }
        else if (_replacementTicks.TryAdd(
            site.Shard, node.Now + (GraceElectionTimeouts * node.Config.Raft.ElectionTicks)))
        {
            node.ReportAlarming(
                site.Shard, "site-damaged",
                $"keyspace={keyspace.Name} next=\"the site is replaced by a new one, which the other sites fill; "
                + "writes that it has not sent by then are lost\"");
        }
        else if (node.Now >= _replacementTicks[site.Shard]) { ProposeChange(new(site.Shard, IsCaughtUp: false)); }
    }

    // True if the replica is damaged and is its site's only voter. A replica that could not be opened has lost its
    // membership too, so the placement map decides whether that replica was the only voter.
    private bool IsBeyondRepair(Replica replica)
    {
        if (!replica.IsBlank)
        {
            return replica is { Damage: not null, IsVoter: true, Membership: { Voters.Length: 1, IsJoint: false } };
        }

        return replica.Leader.IsNone && node.Map.Placements?.Find(replica.Shard) is { } placed
            && (placed.Members.IsEmpty ? placed.Desired : placed.Members)
                .Where(static member => member.Role == ReplicaRole.Voter).Select(static member => member.Replica)
                .SequenceEqual([replica.Id]);
    }

    private bool HasReachableCaughtUpSite(Keyspace keyspace, KeyspaceSite damaged) => placement is not null
        && keyspace.Sites.Any(other => other != damaged && !other.IsCatchingUp
            && node.Map.NodesHosting(other.Shard).Where(IsMember).Any(placement.HasRecentContact));

    private void ProposeChange(PlacementChange.Site change)
    {
        if (_pendingChanges.Add(change.Shard))
        {
            node.ProposeMapChange(HostCommand.UpdateSite(change), _ => _pendingChanges.Remove(change.Shard));
        }
    }
}
