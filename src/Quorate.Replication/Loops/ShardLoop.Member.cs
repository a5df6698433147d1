using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// The interface between an event loop's replicas and their member (the node). Replicas read an immutable view of the
/// node's state and a few thread-safe values. To change that state, they post actions to the system loop (loop 0).
/// </summary>
public sealed partial class ShardLoop
{
    private int _learnedLevel; // A level that this loop has learned, and that the view may not show yet.

    internal MemberView View { get; private set; }

    internal ShardMap Map => View.Map;

    internal KeyspaceList Keyspaces => View.Map.Keyspaces;

    /// <summary>
    /// The keyspaces that client requests currently see, which may be newer than the keyspaces in this loop's view.
    /// Thread-safe.
    /// </summary>
    internal KeyspaceList LatestKeyspaces => _member.Keyspaces;

    /// <inheritdoc cref="NodeCore.Level"/>
    internal int Level => Math.Max(View.Level, _learnedLevel);

    internal IFileSystem Files => _member.Files;

    internal BlockCache Cache => _member.Cache;

    internal ulong Session => _member.Session;

    internal NodeVolumes Volumes => _member.VolumeHost;

    /// <summary>The wall-clock time on which the voters agree, as of the last tick; 0 before the first tick.</summary>
    internal long UnixMilliseconds => Now > 0 && View.Clock.UnixOffset is { } offset ? Milliseconds + offset : 0;

    /// <summary>
    /// The agreed time with which a new entry is timestamped. Unlike <see cref="UnixMilliseconds"/>, this time includes
    /// any suspension of the machine since the last tick.
    /// </summary>
    internal long StampMilliseconds =>
        UnixMilliseconds != 0 && TurnMilliseconds - Milliseconds > 2 * Config.TickMilliseconds
            ? UnixMilliseconds + (TurnMilliseconds - Milliseconds)
            : UnixMilliseconds;

    /// <summary>
    /// True while a leader must not timestamp an entry, because the member is still polling the other voters' clocks.
    /// </summary>
    internal bool AwaitsAgreedTime => Level >= FeatureLevel.AgreedTime && (View.Clock.IsStarting || Now == 0);

    /// <summary>The total size of the in-memory Raft logs of all loops.</summary>
    internal long LogBytes => _member.Replicas.Sum(static replica => replica.LogBytes);

    /// <summary>
    /// The snapshot bytes that this loop has sent to members that had no replica. Safe to read from any thread.
    /// </summary>
    internal long MovedBytes { get; set; }

    /// <summary>Switches to a newer view, and acts on what has changed.</summary>
    internal void UpdateView(MemberView view)
    {
        MemberView old = View;
        if (ReferenceEquals(old, view)) { return; }
        View = view;
        if (!IsSystem) { Liveness.CopyFrom(view.LivePeers); }
        if (old.ReportedSizes != view.ReportedSizes) { Quota.InvalidateTotals(); }
        bool movesDeadlines = (old.Level, old.Standby, old.DiskNearlyFull, old.Space)
            != (view.Level, view.Standby, view.DiskNearlyFull, view.Space);
        if (movesDeadlines) { Sleep.ForceFullTick(); }
        if (old.IsCampaignBlocked && !view.IsCampaignBlocked)
        {
            foreach (Replica replica in Replicas) { replica.AllowCampaigns(); }
        }

        // A nearly full disk triggers the leadership transfers only once here, so that leadership does not rotate
        // endlessly if the other members' disks are nearly full too.
        if ((view.IsStopping && !old.IsStopping) || (view.DiskNearlyFull && !old.DiskNearlyFull))
        {
            TransferAllLeaderships();
        }
    }

    /// <summary>
    /// Runs an action on this loop, after all actions that were posted earlier. Must be called on the system loop.
    /// </summary>
    internal void RunOnLoop(Action action)
    {
        if (IsSystem) { action(); }
        else { Host.Post(action); }
    }

    /// <summary>
    /// Runs an action on the system loop: immediately if the caller is already on that loop, and otherwise
    /// asynchronously.
    /// </summary>
    internal void RunOnSystemLoop(Action action)
    {
        if (IsSystem || _member.ControlTurns.AreDataLoopsPaused) { action(); }
        else { _member.SystemLoop.Host.Post(action); }
    }

    /// <summary>
    /// Raises the feature level, because an entry or a proposer has shown that all members support that level.
    /// </summary>
    internal void RaiseLevel(int level)
    {
        if (level <= Level) { return; }
        if (!IsSystem) { _learnedLevel = level; }
        Sleep.ForceFullTick();
        RunOnSystemLoop(() => _member.Level = Math.Max(_member.Level, level));
    }

    /// <summary>
    /// Notifies the member that the replica has become the leader, or that its membership has changed.
    /// </summary>
    internal void MembersChanged(Replica replica) => RunOnSystemLoop(() => _member.MembersChanged(replica.Shard));

    /// <summary>Notifies the member that the replica has applied its own removal.</summary>
    internal void OnReplicaRemoved(Replica replica)
    {
        RequestReconcile(replica.Shard);
        Host.Published(replica.Shard); // Tells the watchers that no more changes will follow.
    }

    /// <summary>
    /// Asks the node to compare its replica of a shard with the shard map again, because the replica has changed.
    /// </summary>
    internal void RequestReconcile(ShardId shard) =>
        RunOnSystemLoop(() => _member.Reconciler.ScheduleComparison(shard));

    /// <summary>Asks for <see cref="NodeCore.Reclaim"/> of a shard that may be on another loop.</summary>
    internal void Reclaim(ShardId shard) => RunOnSystemLoop(() => _member.Reclaim(shard, ValueErasure.Large));

    /// <summary>
    /// Registers a standby replica (a non-voting replica in another region) whose <see cref="StandbyGate"/> holds back
    /// an entry until another shard has applied more entries.
    /// </summary>
    internal void AwaitOtherShards(ShardId shard) => RunOnSystemLoop(() => _member.Standby.RecordBlocked(shard));

    /// <summary>
    /// Queries other standby members for the progress of the shards that a <see cref="StandbyGate"/> waits for.
    /// </summary>
    internal void QueryStandbyMembers(ShardId shard, DependencyQuery[] questions) =>
        RunOnSystemLoop(() => Array.ForEach(questions, question => _member.Standby.Queries.SendQuery(shard, question)));

    /// <summary>
    /// Reevaluates the <see cref="StandbyGate"/> of each blocked standby replica, because another replica has applied
    /// more entries.
    /// </summary>
    internal void RetryStandbyGates()
    {
        if (View.Standby != StandbyState.None) { RunOnSystemLoop(_member.Standby.RetryBlockedGates); }
    }

    /// <inheritdoc cref="NodeCore.Peek"/>
    internal Replica? Peek(ShardId shard) => _member.Peek(shard);

    /// <inheritdoc cref="PlacementRunner.ReportLoadNow"/>
    internal void ReportLoadNow() => RunOnSystemLoop(() => _member.Runner?.ReportLoadNow());

    /// <summary>Records that a command was refused because the disk is nearly full.</summary>
    internal void RecordNoSpaceRejection() => _member.HasRefusedForSpace = true;

    /// <summary>Publishes a changed shard map. Called by the replica that stores the map.</summary>
    internal void MapPublished(ShardMap map) => _member.MapPublished(map);

    /// <summary>
    /// Moves votes between the members of the cluster group; see <see cref="PlacementRunner.RebalanceVotes"/>.
    /// </summary>
    internal bool RebalanceVotes(Replica mapReplica, NodeId with = default, NodeId without = default) =>
        _member.Runner is { } runner && Map.Placements is { } table
            && runner.RebalanceVotes(mapReplica, table, with, without);

    /// <summary>True if a snapshot chunk may be sent now. Shards that all members hold are not rate-limited.</summary>
    internal bool MaySendSnapshotChunk(ShardId shard, int bytes) =>
        Config.Placement is null || Map.Placements?.Find(shard) is not { ReplicationFactor: > 0 }
        || _member.Moves.TryConsume(Index, bytes);

    /// <summary>
    /// True if the pending commands of a removed replica may be forwarded to other members. Commands for the cluster
    /// group fail instead, because the protocol servers build their replies from this node's shard map, and a removed
    /// member no longer receives updates of that map.
    /// </summary>
    internal bool CanHandOffCommands(ShardId shard) => shard != ShardId.Cluster && !Keyspaces.IsDeleted(shard);

    /// <summary>
    /// Returns the size of this member's replica of a shard. Without a local replica, returns the size that another
    /// member has reported.
    /// </summary>
    internal long SizeOf(ShardId shard) => _member.Peek(shard) is { IsBlank: false } replica
        ? (replica.Loop == this ? replica.MeasureSize() : replica.LastSize)
        : View.ReportedSizes.GetValueOrDefault(shard);

    // No election will happen while the member waits to rule out a takeover by the standby region, so a request for a
    // leaderless shard fails immediately.
    private bool AwaitsTakeoverCheck(ShardId shard) =>
        View.AwaitsTakeoverCheck && Find(shard) is { Leader.IsNone: true };

    // The client's session has seen a shard that this node does not know yet, so the requested shard may have moved or
    // been deleted. Read the shard map linearizably first, and then retry the request.
    private void ReadMapFirst(ReadRequest request)
    {
        request.Level = ReadLevel.Linearizable;
        RunOnSystemLoop(() => _member.SystemLoop.Read(new MapRead(this, request) { Shard = _member.Map.MapShard }));
    }

    private sealed class MapRead(ShardLoop loop, ReadRequest request) : ReadRequest
    {
        public override void Complete(RequestOutcome outcome, IReadView? view)
        {
            view?.Dispose();
            loop.RunOnLoop(() =>
            {
                if (outcome != RequestOutcome.Done) { request.Complete(outcome, null); }
                else if (loop.Keyspaces.IsDeleted(request.Shard)) { request.Complete(RequestOutcome.NoShard, null); }
                else { loop.Read(request); }
            });
        }
    }
}
