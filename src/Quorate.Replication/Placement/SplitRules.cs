using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Decides which proposed split begins next, using only the placement map and the load reports. See Splits.md.
/// </summary>
public static class SplitRules
{
    /// <summary>
    /// The maximum number of shards that automatic splits give a keyspace. One transaction can still span all of those
    /// shards.
    /// </summary>
    public const int MaxShards = 128;

    /// <summary>
    /// Splits by load stop when a keyspace has this many shards per member. More shards would not add throughput,
    /// because no CPU would be idle.
    /// </summary>
    public const int MaxBusyShardsPerMember = 8;

    /// <summary>
    /// Automatic splits stop when a member has this many replicas, because each replica needs memory.
    /// </summary>
    public const int MaxReplicasPerMember = 1_000;

    /// <summary>
    /// Automatic splits stop when the cluster has this many shards. The other half of the cluster's shard limit is
    /// reserved for new keyspaces.
    /// </summary>
    public const int MaxClusterShards = 5_000;

    /// <summary>
    /// Returns the split to begin, or null. Splits by size take priority over splits by load. Within each kind, the
    /// largest or busiest shard is split first.
    /// </summary>
    /// <param name="report">The map and the members.</param>
    /// <param name="coolingDown">The shards whose split was requested recently.</param>
    public static SplitProposal? Next(PlacementReport report, IReadOnlySet<ShardId> coolingDown)
    {
        ArgumentNullException.ThrowIfNull(report);
        SplitProposal[] proposed =
        [
            .. report.Nodes.Where(static member => member.IsReachable)
                .SelectMany(static member => member.Load?.Splits ?? [])
                .Where(split => !coolingDown.Contains(split.Shard) && IsStillNeeded(split, report))
                .OrderBy(static split => split.Reason).ThenByDescending(static split => split.Amount),
        ];
        if (proposed.Length == 0 || report.Keyspaces.ShardCount >= MaxClusterShards) { return null; }
        Dictionary<ShardId, (NodeId Leader, long Bytes)> usage = report.LeadersAndSizes();

        // A member holds a shard whose id the map has not assigned, because a forced recovery lost the newest entries
        // of the map. A new shard would reuse that id and replace the data.
        if (usage.Any(shard => shard.Key.Value >= report.Keyspaces.Next.Value)) { return null; }
        Dictionary<NodeId, NodeFacts> members = report.Nodes.ToDictionary(static member => member.Node);
        HashSet<ShardId> unavailable =
            [.. report.Groups().Where(static group => group.IsUnavailable).Select(static group => group.Shard.Shard)];
        return proposed.FirstOrDefault(IsSafe);

        // After a split, both shards keep all of the parent's files until compaction has rewritten them.
        bool IsSafe(SplitProposal split)
        {
            Keyspace keyspace = report.Keyspaces.Find(split.Shard)!;
            long bytes = BytesOf(split.Shard);
            return report.Table.Find(split.Shard) is { } placed && placed.Desired.SequenceEqual(placed.Members)
                && placed.Desired.All(replica => CanSplit(members.GetValueOrDefault(replica.Node), bytes))
                && !keyspace.Shards.Any(unavailable.Contains)
                && (keyspace.QuotaBytes == 0 || keyspace.Shards.Sum(BytesOf) + bytes < keyspace.QuotaBytes);
        }

        long BytesOf(ShardId shard) => usage.GetValueOrDefault(shard).Bytes;
    }

    private static bool IsStillNeeded(SplitProposal split, PlacementReport report)
    {
        if (report.Keyspaces.Find(
            split.Shard) is not { IsRestoring: false, ActiveSplit: null, TargetShardCount: 0 } keyspace)
        {
            return false;
        }

        int members = report.Nodes.Count(static member => member.IsVoter);
        (long threshold, int maxShards) = split.Reason == SplitReason.Size
            ? (keyspace.AutoSplit.Bytes, MaxShards)
            : (keyspace.AutoSplit.BytesPerSecond, Math.Min(MaxShards, MaxBusyShardsPerMember * members));
        return threshold > 0 && split.Amount >= threshold && keyspace.Shards.Count() < maxShards
            && keyspace.SlotsOf(split.Shard).Last == split.LastSlot;
    }

    // A split completes only when every voter has created its replica of the new shard.
    private static bool CanSplit(NodeFacts? member, long bytes) =>
        member is { IsReachable: true, Mode: MemberMode.Full, Load: { Pressure: < PlacementPlan.RefusalPressure } load }
        && load.Shards.Length < MaxReplicasPerMember && (load.TotalBytes == 0 || load.FreeBytes / 2 >= bytes);
}
