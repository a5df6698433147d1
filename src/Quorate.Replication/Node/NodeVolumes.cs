using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The node's state for volumes, the shards that store object data in files outside the log. The state is kept in
/// immutable dictionaries that only the system loop replaces, so any thread can read them. See Volumes.md.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="placement">
/// Supplies the other members' load reports; null if the node does not take part in placement.
/// </param>
internal sealed class NodeVolumes(NodeCore node, PlacementRunner? placement) : INodeVolumes
{
    private ImmutableSortedDictionary<NodeId, MemberDisk> _disks = ImmutableSortedDictionary<NodeId, MemberDisk>.Empty;
    private ImmutableSortedDictionary<ShardId, VolumeSize> _reportedSizes =
        ImmutableSortedDictionary<ShardId, VolumeSize>.Empty;

    public IFileSystem Files { get; } = node.Config.VolumeFiles(node.Files);

    /// <summary>See <see cref="KeepReplicasWhile"/>.</summary>
    public Func<ShardId, bool> HasUnrecordedFiles { get; private set; } = static _ => false;

    /// <summary>See <see cref="SetStandbyLagProvider"/>.</summary>
    public Func<ShardId, double?> StandbyLagOf { get; private set; } = static _ => null;

    public long MoveBytesPerSecond => (node.Config.Placement ?? new()).MoveBytesPerSecond;

    public long ScrubBytesPerSecond => node.Config.ScrubBytesPerSecond;

    public TimeSpan ScrubPause => TimeSpan.FromMilliseconds(node.Config.ScrubTicks * node.Config.TickMilliseconds);

    public bool IsDiskFull => node.DiskNearlyFull;

    public bool IsOverQuota(ShardId shard) =>
        node.OverQuota is { IsEmpty: false } names && node.Keyspaces.Find(shard) is { } keyspace
        && names.Contains(keyspace.Name);

    public VolumeReplica? ReplicaOf(ShardId volume) => VolumeOf(volume)?.Identity;

    public ShardPlacements? PlacementsOf(ShardId volume) => node.Map.Placements?.Find(volume);

    public VolumeSize SizeOf(ShardId volume) =>
        VolumeOf(volume)?.Size ?? _reportedSizes.GetValueOrDefault(volume, VolumeSize.Empty);

    public MemberDisk DiskOf(NodeId member) => _disks.GetValueOrDefault(member);

    public string ZoneOf(NodeId member) => node.Map.Placements?.Traits.GetValueOrDefault(member)?.Zone ?? "";

    public ChunkGate? ChunkGateOf(ShardId index) =>
        node.Peek(index) is { IsTombstoned: false, Gate: { AwaitsChunks: true } gate } ? gate.Chunks : null;

    public void SetStandbyLagProvider(Func<ShardId, double?> lagOf) => StandbyLagOf = lagOf;

    public void KeepReplicasWhile(Func<ShardId, bool> hasUnrecordedFiles) => HasUnrecordedFiles = hasUnrecordedFiles;

    /// <summary>Records the load report of a member, which may be this member.</summary>
    public void OnLoadReport(NodeId member, NodeLoad load)
    {
        _disks = _disks.SetItem(
            member, new(load.TotalBytes, load.FreeBytes, load.Pressure >= PlacementPlan.RefusalPressure));
        foreach (ReplicaLoad shardLoad in load.Shards)
        {
            // A follower may lag, so its report counts only if no earlier report exists for the shard.
            if (shardLoad.Volume is { } size && (shardLoad.IsLeader || !_reportedSizes.ContainsKey(shardLoad.Shard)))
            {
                _reportedSizes = _reportedSizes.SetItem(shardLoad.Shard, size);
            }
        }

        if (member != node.Config.Node || _reportedSizes.IsEmpty) { return; }
        _reportedSizes = _reportedSizes.RemoveRange(_reportedSizes.Keys.Where(node.Keyspaces.IsDeleted));
    }

    /// <summary>
    /// True if this node has recently received a frame from the member. The timeout is longer than Raft's election
    /// timeout, because a new leader has not heard from its followers yet, and because a short restart must not end a
    /// move early.
    /// </summary>
    public bool IsAlive(NodeId member) => node.IsLive(member) || placement?.HasRecentContact(member) == true;

    /// <summary>See <see cref="NodeCore.AddVolume"/>.</summary>
    public void Add(Keyspace keyspace, bool isCoded, Func<NodeId, bool> isConnected, Action<RequestOutcome> completed)
    {
        if (OutcomeIfDecided(keyspace) is { } decided)
        {
            completed(decided);
            return;
        }

        if (node.Map.Placements is not { } table || node.Find(node.Map.MapShard) is not { } mapReplica)
        {
            completed(RequestOutcome.NoLeader);
            return;
        }

        RequestOutcome choice = VolumePlacer.Choose(
            BuildPlacementReport(table, isConnected), keyspace, node.Keyspaces.Next,
            isCoded ? keyspace.Erasure : default,
            out ImmutableArray<NodeId> nodes);
        if (choice != RequestOutcome.Done)
        {
            completed(choice);
            return;
        }

        mapReplica.Propose(new HostRequest(OnCompleted)
        {
            Shard = mapReplica.Shard,
            Command = HostCommand.AddVolume(new(keyspace.Shard, keyspace.Volumes.Length, isCoded, nodes)),
        });

        // The command has no effect if the members have changed, or if the cluster has reached the maximum number of
        // shards.
        void OnCompleted(RequestOutcome outcome) =>
            completed(
                OutcomeIfDecided(keyspace) ?? (outcome == RequestOutcome.Done ? RequestOutcome.TooBusy : outcome));
    }

    private ReplicaVolume? VolumeOf(ShardId shard) =>
        node.Peek(shard) is { IsTombstoned: false } replica ? replica.Volume : null;

    private RequestOutcome? OutcomeIfDecided(Keyspace keyspace) =>
        node.Keyspaces.Find(keyspace.Shard) is not { } current ? RequestOutcome.NoShard
        : current.Volumes.Length > keyspace.Volumes.Length ? RequestOutcome.Done
        : node.IsStopping ? RequestOutcome.Stopping
        : null;

    private PlacementReport BuildPlacementReport(PlacementTable table, Func<NodeId, bool> isConnected)
    {
        IEnumerable<NodeFacts> members = placement?.Facts(table) ?? node.Map.Members.Select(member =>
            new NodeFacts(table.TraitsOf(member.Node))
            {
                IsVoter = member.Role == ReplicaRole.Voter,
                Mode = table.TraitsOf(member.Node).Mode,
            });
        return new(table,
            [.. members.Select(facts => isConnected(facts.Node) ? facts : facts with { UnreachableMilliseconds = 1 })])
        {
            Limits = node.Config.Placement?.Limits ?? new(),
        };
    }
}
