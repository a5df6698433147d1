using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>What a standby member knows about one shard in its region, whether it holds the shard or not.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Replicas">See <see cref="StandbyLayout.ReplicaCountOf"/>.</param>
internal sealed record RegionShard(ShardId Shard, int Replicas)
{
    /// <summary>The applied index of this member's replica; zero if it has no replica with data.</summary>
    public LogIndex Applied { get; init; }

    /// <summary>
    /// True if the replica is known to be consistent with the other shards: all shards have caught up since this
    /// replica's last snapshot.
    /// </summary>
    public bool IsVerified { get; init; }

    /// <summary>
    /// The last index that was applied without the dependency check of <see cref="StandbyGate"/>, for example as part
    /// of a snapshot. It is zero if there is no such index, or if the replica is verified. A replica that is halted, or
    /// whose shard has voters in the standby region, reports its last log index.
    /// </summary>
    public LogIndex LastUnchecked { get; init; }

    /// <summary>The learners of the shard as of <see cref="Applied"/>.</summary>
    public ImmutableArray<ReplicaLocation> Learners { get; init; } = [];

    /// <summary>
    /// The shard that the next entry depends on, and the last index at which that shard had not applied the awaited
    /// transaction step.
    /// </summary>
    public (ShardId Shard, LogIndex DeniedAt) Awaited { get; init; }
}

/// <summary>
/// A standby member's recovery status, reported only if the region distributes shards among its members.
/// </summary>
/// <param name="Shards">All shards that the member's map lists, or that the member holds.</param>
/// <param name="FullMembers">The members outside the standby region, according to the member's map.</param>
/// <param name="HasPartialMembers">True if some standby member is assigned only some of the shards.</param>
/// <param name="QuiescentStateHash">
/// A checksum of the applied indexes of the member's replicas. It is 0 before a takeover asks the member to drop its
/// unapplied entries, and while a replica can still apply more entries.
/// </param>
internal sealed record RegionReport(
    ImmutableArray<RegionShard> Shards, ImmutableArray<NodeId> FullMembers, bool HasPartialMembers,
    ulong QuiescentStateHash);

/// <summary>
/// Decides whether standby members (the non-voting region for disaster recovery) that hold different shards can take
/// over without breaking transaction atomicity. See Standby.md.
/// </summary>
internal sealed class TakeoverRules(RecoveryReport[] reports, RegionReport newest)
{
    private readonly ILookup<ShardId, (NodeId Member, RegionShard Known)> _shards = reports
        .SelectMany(static report => (report.Region?.Shards ?? []).Select(known => (report.Member, Known: known)))
        .ToLookup(static one => one.Known.Shard);

    /// <inheritdoc cref="RegionReport.HasPartialMembers"/>
    public bool HasPartialMembers => reports.Any(static report => report.Region is { HasPartialMembers: true });

    /// <summary>True if no replica on any survivor can apply another entry.</summary>
    public bool IsQuiescent => reports.All(report => report.Region is { } region
        ? region.QuiescentStateHash != 0 && region.Shards.All(shard => IsFinal(shard.Awaited))
        : report.Standby == StandbyState.Sealed);

    /// <summary>
    /// Returns why the shard could break transaction atomicity after a takeover; null if there is no such risk.
    /// </summary>
    public string? AtomicityRisk(SurvivingShard shard)
    {
        if (shard.Mapped.KeepsFiles || shard.Mapped.IsRedundant || shard.MostUpToDate is null) { return null; }
        NodeId[] hosts = [.. shard.Live.Where(static item => item.HasLog).Select(static item => item.Place.Node)];
        RegionShard[] states =
        [
            .. _shards[shard.Shard].Where(item => hosts.Contains(item.Member) && item.Known.Applied > LogIndex.Zero)
                .Select(static item => item.Known),
        ];

        // A snapshot is harmless once another replica has applied the same entries in dependency order.
        LogIndex checkedThrough = states.Where(static item => item.LastUnchecked == LogIndex.Zero)
            .Select(static item => item.Applied).DefaultIfEmpty().Max();
        bool isUnknown = reports.Any(
            item => item is { Region: null, Standby: StandbyState.CatchingUp } && hosts.Contains(item.Member));
        if (states.Length == 0 || isUnknown || states.Any(item => item.LastUnchecked > checkedThrough))
        {
            return "was catching up";
        }

        // A member that holds the shard checks dependencies only against its own replica. If all survivors hold the
        // shard, lost replicas do not matter.
        bool isEverywhere = states.Count(static item => item.IsVerified) == reports.Length;
        return isEverywhere || shard.Shard == ShardId.Cluster ? null : RiskFromLostReplicas(shard, states);
    }

    private bool IsFinal((ShardId Shard, LogIndex DeniedAt) wait) =>
        _shards[wait.Shard].All(other => other.Known.Applied <= wait.DeniedAt);

    private string? RiskFromLostReplicas(SurvivingShard shard, RegionShard[] states)
    {
        // Other shards may have relied on a replica that is now lost. A replica whose removal the most up-to-date
        // survivor has applied does not count, because it cannot have been ahead of that survivor.
        ReplicaLocation[] possible =
        [
            .. states.MaxBy(static replica => replica.Applied)!.Learners
                .Union(
                    shard.Mapped.Desired.Select(static replica => new ReplicaLocation(replica.Replica, replica.Node)))
                .Where(replica => !newest.FullMembers.Contains(replica.Node)),
        ];
        NodeId[] missing =
            [.. possible.Select(static replica => replica.Node).Except(reports.Select(static report => report.Member))];
        int replicas = _shards[shard.Shard].Min(static replica => replica.Known.Replicas);

        // A new replica may start from an old snapshot, so only replicas without unchecked entries count.
        int counted = states.Count(static replica => replica.LastUnchecked == LogIndex.Zero);
        if (missing.Length > 0 && (2 * missing.Length >= replicas || 2 * counted <= replicas))
        {
            return $"lacks its replicas on {string.Join(", ", missing)}";
        }

        return states.MaxBy(static replica => replica.Applied)!.Learners.Intersect(possible)
            .Where(replica => !missing.Contains(replica.Node) && IsGone(replica))
            .Select(static replica => $"has just lost its replica on {replica.Node}").FirstOrDefault();

        bool IsGone(
            ReplicaLocation place) => shard.All.FirstOrDefault(replica => replica.Id == place.Replica) is { } found
            ? found.Is(ReplicaStates.Removed | ReplicaStates.Wiped)
            : reports.Any(report => place.Replica < report.NextReplica)
                && shard.Mapped.Desired.All(replica => replica.Replica != place.Replica);
    }
}
