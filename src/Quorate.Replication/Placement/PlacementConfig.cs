namespace Quorate.Replication;

/// <summary>A node's settings for replica placement.</summary>
public sealed record PlacementConfig
{
    /// <summary>The node's <see cref="Core.MemberTraits.Zone"/>. Default: none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>Its labels. Default: none.</summary>
    public Core.MemberLabels Labels { get; init; }

    /// <summary>True if it becomes a standby member while it is a learner. Default: false.</summary>
    public bool StandsBy { get; init; }

    /// <summary>False only in simulations of a standby region of release 4. Default: true.</summary>
    public bool SpreadsStandby { get; init; } = true;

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
    public long VoteAfter { get; init; } = 30_000;

    /// <summary>
    /// The rate at which this node sends replicas to other members. Default: 32 MiB per second, a fraction of the
    /// bandwidth of a disk or a 1 Gbit/s link.
    /// </summary>
    public long MoveBytesPerSecond { get; init; } = 32L * 1024 * 1024;

    /// <summary>
    /// Returns the disk's size and free space, as last measured. It must be fast. Default: null, unknown.
    /// </summary>
    public Func<(long Total, long Free)>? Space { get; init; }

    /// <summary>Ticks from one plan to the next. Default: 100, a second.</summary>
    public int PlanTicks { get; init; } = 100;

    /// <summary>The ticks between two load reports. Default: 500, five seconds.</summary>
    public int LoadTicks { get; init; } = 500;

    /// <summary>Ticks for which a shard keeps a leader that a plan has given it. Default: 6,000, a minute.</summary>
    /// <remarks>A third of it is enough if leaders spread, because each round then waits for new reports.</remarks>
    public int RestTicks { get; init; } = 6_000;

    /// <summary>The planner's limits.</summary>
    public PlacementLimits Limits { get; init; } = new();

    internal bool SpreadsLeadersAt(int level) => Limits.SpreadsLeaders && level >= Core.FeatureLevel.LeaderBalancing;
}
