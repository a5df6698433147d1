using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>What a standby member knows about one shard in its region, whether it holds the shard or not.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Replicas">See <see cref="StandbyLayout.ReplicasOf"/>.</param>
internal sealed record RegionShard(ShardId Shard, int Replicas)
{
    /// <summary>The applied index of this member's replica; zero if it has no replica with data.</summary>
    public LogIndex Applied { get; init; }

    /// <summary>
    /// True if the replica is known to be consistent with the other shards: all of them have caught up since its last
    /// snapshot.
    /// </summary>
    public bool IsVerified { get; init; }

    /// <summary>
    /// The last index that was applied without the dependency check of <see cref="StandbyGate"/>, as in a snapshot. It
    /// is zero if there is none, or if the replica is verified. A replica that is halted, or whose shard has voters in
    /// the standby region, reports its last log index.
    /// </summary>
    public LogIndex LastUnchecked { get; init; }

    /// <summary>The learners of the shard as of <see cref="Applied"/>.</summary>
    public ImmutableArray<ReplicaPlace> Learners { get; init; } = [];

    /// <summary>
    /// The shard that the next entry depends on, and the last index at which that shard had not applied the awaited
    /// transaction step.
    /// </summary>
    public (ShardId Shard, LogIndex DeniedAt) Awaited { get; init; }
}

/// <summary>
/// A standby member's recovery status, reported only if the region distributes shards among its members.
/// </summary>
/// <param name="Shards">All shards that its map lists, or that it holds.</param>
/// <param name="FullMembers">The members outside the standby region, according to its map.</param>
/// <param name="IsDivided">True if some standby member is assigned only some of the shards.</param>
/// <param name="QuiescentStateHash">
/// A checksum of its replicas' applied indexes. It is 0 before a takeover asks the member to drop its unapplied
/// entries, and while a replica can still apply more.
/// </param>
internal sealed record RegionSurvey(
    ImmutableArray<RegionShard> Shards, ImmutableArray<NodeId> FullMembers, bool IsDivided, ulong QuiescentStateHash);

/// <summary>
/// Decides whether standby members (the non-voting region for disaster recovery) that hold different shards can take
/// over without breaking transaction atomicity. See Standby.md.
/// </summary>
internal sealed class TakeoverRules(RecoverySurvey[] surveys, RegionSurvey newest)
{
    private readonly ILookup<ShardId, (NodeId Member, RegionShard Known)> _shards = surveys
        .SelectMany(static survey => (survey.Region?.Shards ?? []).Select(known => (survey.Member, Known: known)))
        .ToLookup(static one => one.Known.Shard);

    /// <inheritdoc cref="RegionSurvey.IsDivided"/>
    public bool IsDivided => surveys.Any(static survey => survey.Region is { IsDivided: true });

    /// <summary>True if no replica on any survivor can apply another entry.</summary>
    public bool IsAtRest => surveys.All(survey => survey.Region is { } region
        ? region.QuiescentStateHash != 0 && region.Shards.All(one => IsFinal(one.Awaited))
        : survey.Standby == StandbyState.Sealed);

    /// <summary>Returns why the shard could break transaction atomicity after a takeover; null if it cannot.</summary>
    public string? AtomicityRisk(SurvivingShard shard)
    {
        if (shard.Mapped.KeepsFiles || shard.Mapped.IsRedundant || shard.Best is null) { return null; }
        NodeId[] holders = [.. shard.Live.Where(static one => one.HasLog).Select(static one => one.Place.Node)];
        RegionShard[] copies =
        [
            .. _shards[shard.Shard].Where(one => holders.Contains(one.Member) && one.Known.Applied > LogIndex.Zero)
                .Select(static one => one.Known),
        ];

        // A snapshot is harmless once another replica has applied the same entries in dependency order.
        LogIndex checkedThrough = copies.Where(static one => one.LastUnchecked == LogIndex.Zero)
            .Select(static one => one.Applied).DefaultIfEmpty().Max();
        bool isUnknown = surveys.Any(
            one => one is { Region: null, Standby: StandbyState.CatchingUp } && holders.Contains(one.Member));
        if (copies.Length == 0 || isUnknown || copies.Any(one => one.LastUnchecked > checkedThrough))
        {
            return "was catching up";
        }

        // A member that holds the shard checks dependencies only against its own replica. If all survivors do, lost
        // replicas do not matter.
        bool isEverywhere = copies.Count(static one => one.IsVerified) == surveys.Length;
        return isEverywhere || shard.Shard == ShardId.Cluster ? null : RiskFromLostReplicas(shard, copies);
    }

    private bool IsFinal((ShardId Shard, LogIndex DeniedAt) wait) =>
        _shards[wait.Shard].All(other => other.Known.Applied <= wait.DeniedAt);

    private string? RiskFromLostReplicas(SurvivingShard shard, RegionShard[] copies)
    {
        // Other shards may have relied on a replica that is now lost. A replica whose removal the most up-to-date
        // survivor has applied does not count, because it cannot have been ahead of that survivor.
        ReplicaPlace[] possible =
        [
            .. copies.MaxBy(static one => one.Applied)!.Learners
                .Union(shard.Mapped.Wanted.Select(static one => new ReplicaPlace(one.Replica, one.Node)))
                .Where(one => !newest.FullMembers.Contains(one.Node)),
        ];
        NodeId[] missing =
            [.. possible.Select(static one => one.Node).Except(surveys.Select(static survey => survey.Member))];
        int replicas = _shards[shard.Shard].Min(static one => one.Known.Replicas);

        // A new replica may start from an old snapshot, so only replicas without unchecked entries count.
        int counted = copies.Count(static one => one.LastUnchecked == LogIndex.Zero);
        if (missing.Length > 0 && (2 * missing.Length >= replicas || 2 * counted <= replicas))
        {
            return $"lacks its replicas on {string.Join(", ", missing)}";
        }

        return copies.MaxBy(static one => one.Applied)!.Learners.Intersect(possible)
            .Where(one => !missing.Contains(one.Node) && IsGone(one))
            .Select(static one => $"has just lost its replica on {one.Node}").FirstOrDefault();

        bool IsGone(ReplicaPlace place) => shard.All.FirstOrDefault(one => one.Id == place.Replica) is { } found
            ? found.Is(ReplicaStates.Removed | ReplicaStates.Wiped)
            : surveys.Any(survey => place.Replica < survey.NextReplica)
                && shard.Mapped.Wanted.All(one => one.Replica != place.Replica);
    }
}
