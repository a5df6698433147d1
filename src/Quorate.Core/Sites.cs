using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>
/// A site: one of several shards that each have all the data of a keyspace, accept writes independently, and replicate
/// them to each other asynchronously. Such a keyspace is called an available keyspace.
/// </summary>
/// <param name="Shard">
/// The site's shard, whose id is also the site's id. A site that is rebuilt gets a new, higher id.
/// </param>
/// <param name="Region">
/// The region of the site's members, which is the first component of their zones. Empty if the site has a single
/// replica, which may be on any member.
/// </param>
/// <param name="Voters">The site's initial voters.</param>
public sealed record KeyspaceSite(ShardId Shard, string Region, ImmutableArray<ReplicaLocation> Voters)
{
    /// <summary>The minimum number of sites of a new keyspace. An operator can later remove all but one site.</summary>
    public const int MinCount = 2;

    /// <summary>The maximum number of sites of a keyspace.</summary>
    public const int MaxCount = 7;

    /// <summary>
    /// True if the site was added to an existing keyspace, and therefore lacks data until it has caught up.
    /// </summary>
    public bool IsAddedLater { get; init; }

    /// <summary>True until the leader of an added site has reported <see cref="ISiteMachine.IsCaughtUp"/>.</summary>
    public bool IsCatchingUp { get; init; }

    internal ShardRole Role =>
        ShardRole.Site with { IsRestoredFromDump = !IsAddedLater, IsCatchingUp = IsCatchingUp, Region = Region };
}

/// <summary>The default number of sites that take part in a request. A request may override these defaults.</summary>
/// <param name="Write">W: the number of sites that must commit a write before the write is acknowledged.</param>
/// <param name="Read">R: the number of sites that a read queries.</param>
public readonly record struct SiteQuorums(int Write, int Read)
{
    /// <summary>True if both quorums are valid for this number of sites.</summary>
    public bool AreValidFor(int sites) => Write >= 1 && Write <= sites && Read >= 1 && Read <= sites;
}

/// <summary>The initial placement of a new site.</summary>
/// <param name="Region">See <see cref="KeyspaceSite.Region"/>.</param>
/// <param name="Members">The members that host the site's initial voters.</param>
public sealed record SitePlacement(string Region, ImmutableArray<NodeId> Members)
{
    /// <summary>
    /// See <see cref="KeyspaceSite.IsAddedLater"/>. A restore sets this property for the sites that copy their data
    /// from other sites instead of from the backup.
    /// </summary>
    public bool IsAddedLater { get; init; }
}

/// <summary>
/// The state machine of a <see cref="KeyspaceSite"/>. It is accessed only on its replica's event loop.
/// </summary>
public interface ISiteMachine : IStateMachine
{
    /// <summary>False until a site that was added to an existing keyspace has caught up with the other sites.</summary>
    bool IsCaughtUp { get; }
}
