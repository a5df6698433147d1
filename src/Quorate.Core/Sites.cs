using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>A shard that has all the data of an available keyspace, and accepts writes without the others.</summary>
/// <param name="Shard">The shard, which is also the site's id. A site that is refilled gets a higher one.</param>
/// <param name="Region">The first level of its members' zones. Empty for a site of one replica on any member.</param>
/// <param name="Voters">Its initial voters.</param>
public sealed record KeyspaceSite(ShardId Shard, string Region, ImmutableArray<ReplicaPlace> Voters)
{
    /// <summary>The minimum number of sites of a new keyspace. An operator can remove all but one.</summary>
    public const int MinCount = 2;

    /// <summary>The maximum number of sites of a keyspace.</summary>
    public const int MaxCount = 7;

    /// <summary>True if it was added to an existing keyspace, so that it lacks data until it has caught up.</summary>
    public bool IsAdded { get; init; }

    /// <summary>True until the leader of an added site has reported <see cref="ISiteMachine.IsFilled"/>.</summary>
    public bool IsFilling { get; init; }

    internal ShardRole Role => ShardRole.Site with { TakesDump = !IsAdded, IsFilling = IsFilling, Region = Region };
}

/// <summary>How many sites take part in a request that does not ask for another number.</summary>
/// <param name="Write">W: the sites that commit a write before it is acknowledged.</param>
/// <param name="Read">R: the sites that a read asks.</param>
public readonly record struct SiteQuorums(int Write, int Read)
{
    /// <summary>True if both quorums are valid for this number of sites.</summary>
    public bool Fit(int sites) => Write >= 1 && Write <= sites && Read >= 1 && Read <= sites;
}

/// <summary>The initial placement of a new site.</summary>
/// <param name="Region">See <see cref="KeyspaceSite.Region"/>.</param>
/// <param name="Members">The members of its initial voters.</param>
public sealed record SitePlace(string Region, ImmutableArray<NodeId> Members)
{
    /// <summary>See <see cref="KeyspaceSite.IsAdded"/>. A restore sets it for the sites that get no dump.</summary>
    public bool IsAdded { get; init; }
}

/// <summary>The state machine of a <see cref="KeyspaceSite"/>. The host calls it on the node's loop.</summary>
public interface ISiteMachine : IStateMachine
{
    /// <summary>False until a site that was added has caught up with the others.</summary>
    bool IsFilled { get; }
}
