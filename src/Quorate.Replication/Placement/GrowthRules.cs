using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Decides whether a keyspace may be split into more shards now, and explains any refusal. See Splits.md.
/// </summary>
public static class GrowthRules
{
    private const string QuotaMessage =
        "the keyspace needs as much room below its quota as its largest shard takes; raise --quota-bytes";

    /// <summary>Returns the reason why adding shards must not begin; null if it may begin.</summary>
    /// <param name="report">The placement map and the members' load.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="rewritesRows">True if all of the keyspace's rows will be rewritten.</param>
    /// <param name="nameOf">Formats a member's name for the message. By default, the member's ID is used.</param>
    public static string? ReasonNotToStart(
        PlacementReport report, Keyspace keyspace, bool rewritesRows, Func<NodeId, string>? nameOf = null)
    {
        ArgumentNullException.ThrowIfNull(report);
        ArgumentNullException.ThrowIfNull(keyspace);
        long[] sizes = SizesOf(report.LeadersAndSizes(), keyspace);
        return LacksQuota(keyspace, sizes)
            ? QuotaMessage
            : DiskShortage(report, keyspace, rewritesRows ? sizes[0] : 0, nameOf ?? IdOf);
    }

    /// <summary>
    /// Returns the reason why the next step of adding shards is blocked; null if the step is not blocked.
    /// </summary>
    public static string? BlockingReason(PlacementReport report, Keyspace keyspace, Func<NodeId, string>? nameOf = null)
    {
        ArgumentNullException.ThrowIfNull(report);
        ArgumentNullException.ThrowIfNull(keyspace);
        nameOf ??= IdOf;
        if (DiskShortage(report, keyspace, bytes: 0, nameOf) is { } shortage) { return shortage; }
        Dictionary<ShardId, (NodeId Leader, long Bytes)> usage = report.WithoutStaleLoad().LeadersAndSizes();
        long[] sizes = SizesOf(usage, keyspace);
        if (keyspace is { DataRole.IsOnlyDataShard: true, ConvertedPercent: < 100 })
        {
            return IsNearQuota(keyspace, sizes[0]) ? QuotaMessage : null;
        }

        // A split completes only when every voter has created its replica of the new shard.
        if (VotersOf(report, keyspace).FirstOrDefault(static member => !member.IsReachable) is { } unreachable)
        {
            return $"member {nameOf(unreachable.Node)} is unreachable; start or remove it";
        }

        return keyspace.ActiveSplit is not null ? null
            : LacksQuota(keyspace, sizes) ? QuotaMessage
            : keyspace.QuotaBytes > 0 && !keyspace.Shards.All(usage.ContainsKey) ? "a new shard has yet to be measured"
            : !HasNoMoves(report.Table, keyspace) ? "replicas are moving"
            : usage.Keys.Any(shard => shard.Value >= report.Keyspaces.Next.Value)
                ? "a member has a shard that a recovery has lost from the map; see 'quorate shard split'"
            : null;
    }

    /// <summary>
    /// True if the keyspace is so close to its quota that rewriting more rows could cause clients' writes to be
    /// refused.
    /// </summary>
    internal static bool IsNearQuota(Keyspace keyspace, long bytes) =>
        keyspace.QuotaBytes > 0 && bytes >= keyspace.QuotaBytes - (keyspace.QuotaBytes / 16);

    /// <summary>True if no replica of the keyspace is being added or removed.</summary>
    internal static bool HasNoMoves(PlacementTable table, Keyspace keyspace) =>
        keyspace.Shards.All(shard => table.Find(shard) is { } placed && placed.Desired.SequenceEqual(placed.Members));

    // After a split, both shards count the full size of the shared files until compaction has rewritten those files.
    private static bool LacksQuota(Keyspace keyspace, long[] sizes) => IsNearQuota(keyspace, sizes.Sum() + sizes.Max());

    private static string IdOf(NodeId member) => $"{member.Value:x}";

    private static string? DiskShortage(
        PlacementReport report, Keyspace keyspace, long bytes, Func<NodeId, string> nameOf) =>
        VotersOf(report, keyspace)
            .FirstOrDefault(member => member is { IsReachable: true, Load: { TotalBytes: > 0 } load }
            && new MemberDisk(load.TotalBytes, load.FreeBytes - bytes, member.RefusesWrites).Level == SpaceLevel.Scarce)
            is { } full
            ? $"member {nameOf(full.Node)} has too little free disk space"
                + (bytes > 0 ? " for a second copy of the keyspace" : "") + "; free some, or move its replica"
            : null;

    private static long[] SizesOf(Dictionary<ShardId, (NodeId Leader, long Bytes)> usage, Keyspace keyspace) =>
        [.. keyspace.Shards.Select(shard => usage.GetValueOrDefault(shard).Bytes)];

    private static IEnumerable<NodeFacts> VotersOf(PlacementReport report, Keyspace keyspace) => report.Nodes.Where(
        member =>
            keyspace.Shards.Any(shard => report.Table.Find(shard)?.DesiredOn(member.Node)?.Role == ReplicaRole.Voter));
}
