namespace Quorate.Replication;

/// <summary>A node's settings for replica placement.</summary>
public sealed record PlacementConfig
{
    /// <summary>The node's <see cref="Core.MemberTraits.Zone"/>. Default: none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>The node's labels. Default: none.</summary>
    public Core.MemberLabels Labels { get; init; }

    /// <summary>
    /// True if the node, while it is a learner, registers as a standby member for disaster recovery. Default: false.
    /// </summary>
    public bool IsStandby { get; init; }

    /// <summary>
    /// True if a standby region distributes shards among its members, instead of keeping every shard on each member.
    /// The setting is false only in simulations of release 4. Default: true.
    /// </summary>
    public bool DistributesStandby { get; init; } = true;

    /// <summary>True if the node encrypts its data directory.</summary>
    public bool Encrypts { get; init; }

    /// <summary>
    /// The node's capacity relative to the other nodes. Default: 0, which means the size of its disk in GiB.
    /// </summary>
    public long Weight { get; init; }

    /// <summary>
    /// The milliseconds for which a member may be unreachable before its replicas are rebuilt elsewhere; 0 disables the
    /// rebuilding. Default: ten minutes, which covers most restarts and repairs.
    /// </summary>
    public long ReplaceAfterMilliseconds { get; init; } = 600_000;

    /// <summary>
    /// The milliseconds for which a member may be unreachable before its vote in the cluster group moves. Default: 30
    /// seconds, because moving a vote copies no data.
    /// </summary>
    public long MoveVoteAfterMilliseconds { get; init; } = 30_000;

    /// <summary>
    /// The rate at which this node sends replicas to other members. Default: 32 MiB per second, a fraction of the
    /// bandwidth of a disk or a 1 Gbit/s link.
    /// </summary>
    public long MoveBytesPerSecond { get; init; } = 32L * 1024 * 1024;

    /// <summary>
    /// Returns the disk's size and free space, as last measured. The function must return quickly. Default: null, which
    /// means that the size is unknown.
    /// </summary>
    public Func<(long Total, long Free)>? DiskSpace { get; init; }

    /// <summary>The ticks between two plans. Default: 100 (one second).</summary>
    public int PlanTicks { get; init; } = 100;

    /// <summary>The ticks between two load reports. Default: 500 (five seconds).</summary>
    public int LoadReportTicks { get; init; } = 500;

    /// <summary>
    /// The cooldown after a planned leadership transfer, in ticks. The same interval is used for the retries and
    /// timeouts of splits. Default: 6,000 (one minute).
    /// </summary>
    /// <remarks>
    /// With <see cref="PlacementLimits.BalancesLeaders"/>, the cooldown of transfers is a third of this value, because
    /// each round of transfers already waits for new load reports.
    /// </remarks>
    public int CooldownTicks { get; init; } = 6_000;

    /// <summary>The planner's limits.</summary>
    public PlacementLimits Limits { get; init; } = new();

    internal bool BalancesLeadersAt(int level) => Limits.BalancesLeaders && level >= Core.FeatureLevel.LeaderBalancing;
}
