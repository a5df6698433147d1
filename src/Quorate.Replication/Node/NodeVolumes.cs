using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The node's state for volumes, the shards that store object data in files outside the log. The system loop replaces
/// its immutable tables, so any thread can read them. See Volumes.md.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="placement">Knows the other members; null if the node takes no part in placement.</param>
internal sealed class NodeVolumes(NodeCore node, PlacementRunner? placement) : INodeVolumes
{
    private ImmutableSortedDictionary<NodeId, MemberDisk> _disks = ImmutableSortedDictionary<NodeId, MemberDisk>.Empty;
    private ImmutableSortedDictionary<ShardId, VolumeSize> _reported =
        ImmutableSortedDictionary<ShardId, VolumeSize>.Empty;

    public IFileSystem Files { get; } = node.Config.VolumeFiles(node.Files);

    /// <summary>See <see cref="KeepReplicasWhile"/>.</summary>
    public Func<ShardId, bool> HasUnrecordedFiles { get; private set; } = static _ => false;

    /// <summary>See <see cref="MeasureCopiesWith"/>.</summary>
    public Func<ShardId, double?> CopyLagOf { get; private set; } = static _ => null;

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
        VolumeOf(volume)?.Size ?? _reported.GetValueOrDefault(volume, VolumeSize.Empty);

    public MemberDisk DiskOf(NodeId member) => _disks.GetValueOrDefault(member);

    public string ZoneOf(NodeId member) => node.Map.Placements?.Traits.GetValueOrDefault(member)?.Zone ?? "";

    public ChunkGate? GateOf(ShardId index) =>
        node.Peek(index) is { IsTombstoned: false, Gate: { AwaitsChunks: true } gate } ? gate.Chunks : null;

    public void MeasureCopiesWith(Func<ShardId, double?> lagOf) => CopyLagOf = lagOf;

    public void KeepReplicasWhile(Func<ShardId, bool> hasUnrecordedFiles) => HasUnrecordedFiles = hasUnrecordedFiles;

    /// <summary>Records the load report of a member, which may be this one.</summary>
    public void Heard(NodeId member, NodeLoad load)
    {
        _disks = _disks.SetItem(member, new(load.TotalBytes, load.FreeBytes, load.Pressure >= PlacementPlan.Refuses));
        foreach (HeldShard held in load.Shards)
        {
            // A follower may lag, so its report counts only if there is no earlier one.
            if (held.Volume is { } size && (held.IsLeader || !_reported.ContainsKey(held.Shard)))
            {
                _reported = _reported.SetItem(held.Shard, size);
            }
        }

        if (member != node.Config.Node || _reported.IsEmpty) { return; }
        _reported = _reported.RemoveRange(_reported.Keys.Where(node.Keyspaces.IsDeleted));
    }

    /// <summary>
    /// True if a member was heard recently. The timeout is longer than Raft's, because a new leader has yet to hear its
    /// followers, and a short restart must not end a move early.
    /// </summary>
    public bool IsAlive(NodeId member) => node.Hears(member) || placement?.HasHeardLately(member) == true;

    /// <summary>See <see cref="NodeCore.AddVolume"/>.</summary>
    public void Add(Keyspace seen, bool isCoded, Func<NodeId, bool> isConnected, Action<RequestOutcome> completed)
    {
        if (Settled(seen) is { } known)
        {
            completed(known);
            return;
        }

        if (node.Map.Placements is not { } table || node.Find(node.Map.Keeper) is not { } keeper)
        {
            completed(RequestOutcome.NoLeader);
            return;
        }

        RequestOutcome choice = VolumePlaces.Choose(
            Report(table, isConnected), seen, node.Keyspaces.Next, isCoded ? seen.Erasure : default,
            out ImmutableArray<NodeId> places);
        if (choice != RequestOutcome.Done)
        {
            completed(choice);
            return;
        }

        keeper.Propose(new HostRequest(Answered)
        {
            Shard = keeper.Shard,
            Command = HostCommand.AddVolume(new(seen.Shard, seen.Volumes.Length, isCoded, places)),
        });

        // The command has no effect if the members have changed, or the cluster has the maximum of shards.
        void Answered(RequestOutcome outcome) =>
            completed(Settled(seen) ?? (outcome == RequestOutcome.Done ? RequestOutcome.TooBusy : outcome));
    }

    private ReplicaVolume? VolumeOf(ShardId shard) =>
        node.Peek(shard) is { IsTombstoned: false } one ? one.Volume : null;

    private RequestOutcome? Settled(Keyspace seen) =>
        node.Keyspaces.Find(seen.Shard) is not { } now ? RequestOutcome.NoShard
        : now.Volumes.Length > seen.Volumes.Length ? RequestOutcome.Done
        : node.IsStopping ? RequestOutcome.Stopping
        : null;

    private PlacementReport Report(PlacementTable table, Func<NodeId, bool> isConnected)
    {
        IEnumerable<NodeFacts> members = placement?.Facts(table) ?? node.Map.Members.Select(member =>
            new NodeFacts(table.TraitsOf(member.Node))
            {
                IsVoter = member.Part == ReplicaPart.Voter,
                Mode = table.TraitsOf(member.Node).Mode,
            });
        return new(table, [.. members.Select(one => isConnected(one.Node) ? one : one with { Silence = 1 })])
        {
            Limits = node.Config.Placement?.Limits ?? new(),
        };
    }
}
