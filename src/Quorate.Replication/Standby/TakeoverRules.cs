using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>What a standby member knows about one shard in its region, whether it holds the shard or not.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Replicas">See <see cref="StandbyLayout.ReplicasOf"/>.</param>
internal sealed record RegionShard(ShardId Shard, int Replicas)
{
    /// <summary>The last entry that its replica has applied; zero if it has none with data.</summary>
    public LogIndex Applied { get; init; }

    /// <summary>True if the whole region has caught up since the replica got its files.</summary>
    public bool IsVerified { get; init; }

    /// <summary>The last entry that has skipped the gate; zero if the replica is verified.</summary>
    public LogIndex Ungated { get; init; }

    /// <summary>The learners of the shard as of <see cref="Applied"/>.</summary>
    public ImmutableArray<ReplicaPlace> Learners { get; init; } = [];

    /// <summary>The shard that the next entry waits for, and an entry as of which that one lacked the step.</summary>
    public (ShardId Shard, LogIndex DeniedAt) Awaited { get; init; }
}

/// <summary>The part of a survey that only a member of a region that spreads its shards has.</summary>
/// <param name="Shards">All shards of its map.</param>
/// <param name="FullMembers">The full members by its map.</param>
/// <param name="IsDivided">True if some standby member is not to hold some shard.</param>
/// <param name="RestsAt">Identifies what its replicas have applied; 0 while they can apply more by themselves.</param>
internal sealed record RegionSurvey(
    ImmutableArray<RegionShard> Shards, ImmutableArray<NodeId> FullMembers, bool IsDivided, ulong RestsAt);

/// <summary>Decides whether standby members that hold different shards can take over. See Standby.md.</summary>
internal sealed class TakeoverRules(RecoverySurvey[] surveys, RegionSurvey newest)
{
    private readonly ILookup<ShardId, (NodeId Member, RegionShard Known)> _shards = surveys
        .SelectMany(static survey => (survey.Region?.Shards ?? []).Select(known => (survey.Member, Known: known)))
        .ToLookup(static one => one.Known.Shard);

    /// <inheritdoc cref="RegionSurvey.IsDivided"/>
    public bool IsDivided => surveys.Any(static survey => survey.Region is { IsDivided: true });

    /// <summary>True if no replica on any survivor can apply another entry.</summary>
    public bool IsAtRest => surveys.All(survey => survey.Region is { } region
        ? region.RestsAt != 0 && region.Shards.All(one => IsFinal(one.Awaited))
        : survey.Standby == StandbyState.Sealed);

    /// <summary>Why the shard could continue with a part of a transaction, or without one; null if it cannot.</summary>
    public string? DoubtAbout(SurvivingShard shard)
    {
        if (shard.Mapped.KeepsFiles || shard.Mapped.IsRedundant || shard.Best is null) { return null; }
        NodeId[] holders = [.. shard.Live.Where(static one => one.HasLog).Select(static one => one.Place.Node)];
        RegionShard[] copies =
        [
            .. _shards[shard.Shard].Where(one => holders.Contains(one.Member) && one.Known.Applied > LogIndex.Zero)
                .Select(static one => one.Known),
        ];

        // A snapshot is harmless once another replica has passed the same entries through its gate.
        LogIndex gated = copies.Where(static one => one.Ungated == LogIndex.Zero).Select(static one => one.Applied)
            .DefaultIfEmpty().Max();
        bool isUnknown = surveys.Any(
            one => one is { Region: null, Standby: StandbyState.CatchingUp } && holders.Contains(one.Member));
        if (copies.Length == 0 || isUnknown || copies.Any(one => one.Ungated > gated)) { return "was catching up"; }

        // A member that holds the shard relies only on its own replica.
        bool isEverywhere = copies.Count(static one => one.IsVerified) == surveys.Length;
        return isEverywhere || shard.Shard == ShardId.Cluster ? null : DoubtAboutWitnesses(shard, copies);
    }

    private bool IsFinal((ShardId Shard, LogIndex DeniedAt) wait) =>
        _shards[wait.Shard].All(other => other.Known.Applied <= wait.DeniedAt);

    private string? DoubtAboutWitnesses(SurvivingShard shard, RegionShard[] copies)
    {
        // A replica whose removal the best one has applied cannot have been ahead of it.
        ReplicaPlace[] possible =
        [
            .. copies.MaxBy(static one => one.Applied)!.Learners
                .Union(shard.Mapped.Wanted.Select(static one => new ReplicaPlace(one.Replica, one.Node)))
                .Where(one => !newest.FullMembers.Contains(one.Node)),
        ];
        NodeId[] missing =
            [.. possible.Select(static one => one.Node).Except(surveys.Select(static survey => survey.Member))];
        int replicas = _shards[shard.Shard].Min(static one => one.Known.Replicas);

        // A new replica may begin with an old snapshot, so it counts only once it is verified.
        int counted = copies.Count(static one => one.Ungated == LogIndex.Zero);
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
