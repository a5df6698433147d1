using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>The actual and the desired placement of replicas. See Placements.md.</summary>
public sealed partial class NodeCore
{
    /// <summary>What this node knows about volumes, the shards that store object data in files. Thread-safe.</summary>
    public INodeVolumes Volumes => VolumeHost;

    internal NodeVolumes VolumeHost { get; }

    /// <summary>
    /// True while the files of removed replicas are waiting to be deleted. Also true while a replica is being created
    /// or compared with the shard map. Thread-safe.
    /// </summary>
    public bool IsDeletingReplicas => Reconciler.IsBusy;

    /// <summary>
    /// The replication lag of this standby member, which is the staleness of its most stale replica. The lag is null on
    /// any other member, and is <see cref="TimeSpan.MaxValue"/> until every replica has caught up once since the node
    /// started. Thread-safe.
    /// </summary>
    public TimeSpan? StandbyLag => Standby.Lag;

    /// <summary>
    /// See <see cref="ShardMap.NodesHosting"/>. The result includes standby members only if this node is a standby
    /// member. Thread-safe.
    /// </summary>
    public ImmutableArray<NodeId> NodesHosting(ShardId shard) => Map.NodesHosting(shard, Map.IsStandby(Config.Node));

    /// <summary>Begins a planned switchover to the standby region; see <see cref="PlacementChange.Switch"/>.</summary>
    public void BeginSwitchover(NodeId to, Action<RequestOutcome> completed) =>
        ProposeMapChange(HostCommand.Switchover(to), completed);

    /// <summary>True if this node's replica of the shard was removed from its group. Thread-safe.</summary>
    public bool IsRemovedFrom(ShardId shard) => _replicas.TryGetValue(shard, out Replica? replica) && replica.IsTombstoned;

    /// <summary>Proposes to add or remove a node's replica of a shard. <see cref="Map"/> shows the result.</summary>
    public void Place(PlacementChange.Place change) =>
        Find(Map.MapShard)?.Propose(new HostRequest(static _ => { }) { Shard = Map.MapShard, Command = HostCommand.Place(change) });

    /// <summary>
    /// Proposes to move a replica, as the planner does. After completion, <see cref="Map"/> shows whether the move has
    /// begun.
    /// </summary>
    public void Move(PlacementChange.Move move, Action<RequestOutcome> completed) =>
        ProposeMapChange(HostCommand.Move(move), completed);

    /// <summary>
    /// Replaces a site (an independent full copy of a keyspace) with an empty site on the same members, provided that
    /// another site has the data.
    /// </summary>
    public void ReplaceSite(ShardId site, Action<RequestOutcome> completed) =>
        ProposeMapChange(HostCommand.UpdateSite(new(site, IsCaughtUp: false)), completed);

    internal void ProposeMapChange(ReadOnlyMemory<byte> command, Action<RequestOutcome> completed)
    {
        ArgumentNullException.ThrowIfNull(completed);
        if (IsStopping) { completed(RequestOutcome.Stopping); }
        else if (Find(Map.MapShard) is { } mapReplica)
        {
            mapReplica.Propose(new HostRequest(completed) { Shard = mapReplica.Shard, Command = command });
        }
        else { completed(RequestOutcome.NoShard); }
    }

    /// <summary>
    /// Adds a volume to a keyspace, unless another volume was added since the caller read the keyspace.
    /// </summary>
    /// <param name="keyspace">The keyspace as the caller knows it. A restore may still be loading the keyspace.</param>
    /// <param name="isCoded">True if the volume is to use the keyspace's erasure code.</param>
    /// <param name="isConnected">False for a member to which the host has no connection.</param>
    /// <param name="completed">
    /// Receives Done once <see cref="Keyspaces"/> lists an additional volume, NoSpace if too few members have free
    /// space, and NoLeader if too few members are reachable. The call may be retried after any outcome.
    /// </param>
    public void AddVolume(
        Keyspace keyspace, bool isCoded, Func<NodeId, bool> isConnected, Action<RequestOutcome> completed) =>
        VolumeHost.Add(keyspace, isCoded, isConnected, completed);

    /// <summary>
    /// Reports the placement and the planned moves; null before the placement map exists, or if this node takes no part
    /// in placement.
    /// </summary>
    public PlacementReport? GetPlacementReport()
    {
        if (Runner is null || Level < FeatureLevel.Copies || Map.Placements is not { } table) { return null; }
        return new(table, Runner.Facts(table))
        {
            Keyspaces = Keyspaces,
            CoolingDown = Runner.CoolingDown,
            Leader = Find(Map.MapShard) is { } mapReplica ? mapReplica.NodeOf(mapReplica.Leader) : NodeId.None,
            Voters = [.. FindAny(Map.MapShard)?.Members.NodesOfVoters ?? []],
            Clock = FindAny(Map.MapShard)?.ClockNow ?? 0,
            Version = new(table.All.Select(static shard => shard.DesiredAt.Value).DefaultIfEmpty().Max()),
            MovedBytes = Loops.Sum(static loop => loop.MovedBytes),
            AutomaticSplits = Runner.Splits,
            Limits = Runner.Limits,
            SleepingReplicas = SleepingReplicaCount,
        };
    }
}
