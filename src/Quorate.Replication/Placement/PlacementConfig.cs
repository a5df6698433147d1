namespace Quorate.Replication;

/// <summary>A node's settings for replica placement.</summary>
public sealed record PlacementConfig
{
    /// <summary>The node's <see cref="Core.MemberTraits.Zone"/>. Default: none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>Its labels. Default: none.</summary>
    public Core.MemberLabels Labels { get; init; }

    /// <summary>
    /// True if the node, while it is a learner, registers as a standby member for disaster recovery. Default: false.
    /// </summary>
    public bool IsStandby { get; init; }

    /// <summary>
    /// True if a standby region distributes shards among its members, instead of keeping every shard on each. It is
    /// false only in simulations of release 4. Default: true.
    /// </summary>
    public bool DistributesStandby { get; init; } = true;

    /// <summary>True if it encrypts its data directory.</summary>
    public bool Encrypts { get; init; }

    /// <summary>
    /// The node's capacity relative to the others. Default: 0, which means the size of its disk in GiB.
    /// </summary>
    public long Weight { get; init; }

    /// <summary>
    /// The milliseconds for which a member may be unreachable before its replicas are rebuilt elsewhere; 0 for never.
    /// Default: ten minutes, which covers most restarts and repairs.
    /// </summary>
    public long ReplaceAfter { get; init; } = 600_000;

    /// <summary>
    /// The milliseconds for which a member may be unreachable before its vote in the cluster group moves. Default: 30
    /// seconds, because moving a vote copies no data.
    /// </summary>
    public long MoveVoteAfter { get; init; } = 30_000;

    /// <summary>
    /// The rate at which this node sends replicas to other members. Default: 32 MiB per second, a fraction of the
    /// bandwidth of a disk or a 1 Gbit/s link.
    /// </summary>
    public long MoveBytesPerSecond { get; init; } = 32L * 1024 * 1024;

    /// <summary>
    /// Returns the disk's size and free space, as last measured. It must be fast. Default: null, unknown.
    /// </summary>
    public Func<(long Total, long Free)>? DiskSpace { get; init; }

    /// <summary>Ticks from one plan to the next. Default: 100, a second.</summary>
    public int PlanTicks { get; init; } = 100;

    /// <summary>The ticks between two load reports. Default: 500, five seconds.</summary>
    public int LoadReportTicks { get; init; } = 500;

    /// <summary>
    /// The cooldown after a planned leadership transfer, in ticks. It also paces the retries and timeouts of splits.
    /// Default: 6,000, a minute.
    /// </summary>
    /// <remarks>
    /// With <see cref="PlacementLimits.BalancesLeaders"/>, the cooldown of transfers is a third of this, because each
    /// round waits for new load reports.
    /// </remarks>
    public int CooldownTicks { get; init; } = 6_000;

    /// <summary>The planner's limits.</summary>
    public PlacementLimits Limits { get; init; } = new();

    internal bool BalancesLeadersAt(int level) => Limits.BalancesLeaders && level >= Core.FeatureLevel.LeaderBalancing;
}
