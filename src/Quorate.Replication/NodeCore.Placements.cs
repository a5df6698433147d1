using Quorate.Core;

namespace Quorate.Replication;

/// <summary>Where copies are and are to be, and what becomes of commands whose replica has left. Placements.md.</summary>
public sealed partial class NodeCore
{
    private long _movedBytes;

    /// <summary>What this node knows about volumes. Any thread.</summary>
    public INodeVolumes Volumes => VolumeHost;

    internal NodeVolumes VolumeHost { get; }

    /// <summary>True while files of replicas that have left this node are yet to be deleted. Any thread.</summary>
    public bool GivesBack => _keeper.IsBusy;

    /// <summary>True if this node's replica of the shard was removed from its group. Any thread.</summary>
    public bool IsRemovedFrom(ShardId shard) => _replicas.TryGetValue(shard, out Replica? replica) && replica.IsTombstoned;

    /// <summary>The replica was removed from its group, and knows it.</summary>
    internal void HasLeft(Replica replica)
    {
        _keeper.Left(replica.Shard);
        Published(replica.Shard); // Whoever waits for news finds that there will be none.
    }

    /// <summary>The files of a replica here have what one of a new group begins with.</summary>
    internal void HasHalf(ShardId child) => _keeper.Note(child);

    /// <summary>Asks that a node has a replica of the shard, or gives it up. Whether it comes to that shows in <see cref="Map"/>.</summary>
    public void Place(PlacementChange.Place change) =>
        FindReplica(Map.Keeper)?.Propose(new HostRequest(static _ => { }) { Shard = Map.Keeper, Command = HostCommand.Place(change) });

    /// <summary>Asks that a copy moves, as the planner does. Once that is done, <see cref="Map"/> shows whether it has begun.</summary>
    public void Move(PlacementChange.Move move, Action<RequestOutcome> completed) =>
        ChangeMap(HostCommand.Move(move), completed);

    /// <summary>Replaces a site by an empty one on the same members, unless no other site is filled.</summary>
    public void ReplaceSite(ShardId site, Action<RequestOutcome> completed) =>
        ChangeMap(HostCommand.Site(new(site, IsFilled: false)), completed);

    internal void ChangeMap(ReadOnlyMemory<byte> command, Action<RequestOutcome> completed)
    {
        ArgumentNullException.ThrowIfNull(completed);
        if (_isStopping) { completed(RequestOutcome.Stopping); }
        else if (FindReplica(Map.Keeper) is { } keeper)
        {
            keeper.Propose(new HostRequest(completed) { Shard = keeper.Shard, Command = command });
        }
        else { completed(RequestOutcome.NoShard); }
    }

    /// <summary>Adds a volume to a keyspace, unless one was added since the caller looked.</summary>
    /// <param name="seen">The keyspace as the caller knows it. A restore may still be filling it.</param>
    /// <param name="isCoded">True if the volume is to use the keyspace's erasure code.</param>
    /// <param name="isConnected">False for a member to which the host has no connection.</param>
    /// <param name="completed">
    /// Gets Done once <see cref="Keyspaces"/> lists a further volume, NoSpace if too few members have room, and
    /// NoLeader if too few are reachable. The call can be repeated after any outcome.
    /// </param>
    public void AddVolume(
        Keyspace seen, bool isCoded, Func<NodeId, bool> isConnected, Action<RequestOutcome> completed) =>
        VolumeHost.Add(seen, isCoded, isConnected, completed);

    /// <summary>Where copies are, and what is done about it; null before the cluster's map has begun, and if this node takes no part in it.</summary>
    public PlacementReport? Placements()
    {
        if (_runner is null || Level < FeatureLevel.Copies || Map.Placements is not { } table) { return null; }
        return new(table, _runner.Facts(table))
        {
            Keyspaces = Keyspaces,
            Resting = _runner.Resting,
            Leader = FindReplica(Map.Keeper) is { } keeper ? keeper.PlaceOf(keeper.Leader) : NodeId.None,
            Voters = [.. FindAny(Map.Keeper)?.NodesOfVoters ?? []],
            Clock = FindAny(Map.Keeper)?.ClockNow ?? 0,
            Version = new(table.All.Select(static shard => shard.WantedAt.Value).DefaultIfEmpty().Max()),
            MovedBytes = _movedBytes,
            Limits = Config.Placement!.Limits,
            Asleep = Sleepers,
        };
    }

    /// <summary>Votes in the cluster's own group, which this node leads, go to others if they are to: see <see cref="ClusterVotes"/>.</summary>
    /// <param name="keeper">This node's replica of it.</param>
    /// <param name="with">Who is to have one, since it is to lead.</param>
    /// <param name="without">Who is to be removed.</param>
    /// <returns>True if they go now.</returns>
    internal bool ShareVotes(Replica keeper, NodeId with = default, NodeId without = default) =>
        _runner is not null && Map.Placements is { } table && _runner.ShareVotes(keeper, table, with, without);

    /// <summary>Bytes of copies went to a member that has none.</summary>
    internal void CountMoved(int bytes) => _movedBytes += bytes;

    /// <summary>True if a piece of a copy that goes where it was placed may be sent now. What all members hold is not held up.</summary>
    internal bool MaySend(ShardId shard, int bytes) => _runner is null || Map.Placements?.Find(shard) is not { Copies: > 0 } || _runner.TryTake(bytes);

    /// <summary>
    /// True if other members go on with commands for a replica that has left. Not with those for the cluster's own group: doors complete their answers from this node's map, which a
    /// removed member does not hear of any more.
    /// </summary>
    internal bool GoesOnElsewhere(ShardId shard) => shard != ShardId.Cluster && !Keyspaces.IsDeleted(shard);

    // Who asks may not know yet that the shard has left this node a moment ago.
    private bool TryGoOn(ProposeRequest request)
    {
        UsedNumbers used = FindAny(request.Shard)?.Used ?? _keeper.UsedOf(request.Shard);
        if (used.Requests is not { } numbers || !GoesOnElsewhere(request.Shard)) { return false; }
        ulong sequence = numbers.Skip();
        request.Order?.Last = sequence; // If the replica returns meanwhile, it must not let a later command overtake.
        return request.TryGoOn(new(Session, sequence, used.Applied), wasSent: false);
    }
}
