using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// An immutable snapshot of the node-wide state that replicas need. The system loop (event loop 0) publishes a new view
/// for each change, and each other loop keeps one view for a whole iteration.
/// </summary>
/// <param name="LostMembers">The members that a forced recovery declared permanently lost.</param>
/// <param name="Directories">The data directory ID that this member has recorded for each peer.</param>
internal sealed record MemberView(LostMembersFile LostMembers, ImmutableSortedDictionary<NodeId, ulong> Directories)
{
    /// <inheritdoc cref="NodeCore.Map"/>
    public ShardMap Map { get; init; } = ShardMap.Empty;

    /// <inheritdoc cref="NodeCore.Level"/>
    public int Level { get; init; }

    /// <summary>True once a graceful shutdown has begun.</summary>
    public bool IsStopping { get; init; }

    /// <inheritdoc cref="NodeCore.IsCampaignBlocked"/>
    public bool IsCampaignBlocked { get; init; }

    /// <inheritdoc cref="NodeCore.AwaitsTakeoverCheck"/>
    public bool AwaitsTakeoverCheck { get; init; }

    /// <summary>The state in the member's <see cref="StandbyFile"/>.</summary>
    public StandbyState Standby { get; init; }

    /// <summary>
    /// True once this member of a standby region must drop its unapplied entries, because the region is taking over
    /// from the primary region.
    /// </summary>
    public bool IsSealing { get; init; }

    /// <inheritdoc cref="NodeCore.DiskNearlyFull"/>
    public bool DiskNearlyFull { get; init; }

    /// <inheritdoc cref="NodeCore.Space"/>
    public SpaceLevel Space { get; init; }

    /// <summary>The state of the agreed clock.</summary>
    public ClockState Clock { get; init; } = new(UnixOffset: null, IsConfirmed: false, IsStarting: true);

    /// <inheritdoc cref="PeerLiveness.LivePeers"/>
    public ImmutableSortedDictionary<NodeId, long> LivePeers { get; init; } =
        ImmutableSortedDictionary<NodeId, long>.Empty;

    /// <summary>The sizes that other members have reported for shards.</summary>
    public ImmutableSortedDictionary<ShardId, long> ReportedSizes { get; init; } =
        ImmutableSortedDictionary<ShardId, long>.Empty;

    /// <summary>
    /// True if a peer has ever connected to this member, and so may be able to repair this member's replicas.
    /// </summary>
    public bool HasPeers => !Directories.IsEmpty;

    /// <summary>
    /// True if no frame may pass between this member and the peer, because a forced recovery declared either this
    /// member or the peer lost.
    /// </summary>
    public bool IsFenced(NodeId peer) => LostMembers.ReportedBy != NodeId.None || LostMembers.Members.Contains(peer);

    /// <summary>
    /// True if the peer is not fenced, and this data directory ID matches the ID recorded for the peer.
    /// </summary>
    public bool Admits(NodeId peer, ulong directory) =>
        !IsFenced(peer) && Directories.TryGetValue(peer, out ulong known) && known == directory;
}

/// <summary>The state of the <see cref="AgreedClock"/> that a leader needs to timestamp an entry.</summary>
/// <param name="UnixOffset">The agreed Unix time minus the monotonic time; null before the first tick.</param>
/// <param name="IsConfirmed">See <see cref="AgreedClock.IsConfirmed"/>.</param>
/// <param name="IsStarting">See <see cref="AgreedClock.IsStarting"/>.</param>
internal readonly record struct ClockState(long? UnixOffset, bool IsConfirmed, bool IsStarting);
