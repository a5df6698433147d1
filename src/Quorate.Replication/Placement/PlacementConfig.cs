namespace Quorate.Replication;

/// <summary>How a node takes part in placing copies.</summary>
public sealed record PlacementConfig
{
    /// <summary>Where it stands: see <see cref="Core.MemberTraits.Zone"/>. Default: not said.</summary>
    public string Zone { get; init; } = "";

    /// <summary>Its labels. Default: none.</summary>
    public Core.MemberLabels Labels { get; init; }

    /// <summary>True if it becomes a standby member while it is a learner. Default: false.</summary>
    public bool StandsBy { get; init; }

    /// <summary>False only in simulations of a standby region of release 4. Default: true.</summary>
    public bool SpreadsStandby { get; init; } = true;

    /// <summary>True if it encrypts its data directory.</summary>
    public bool Encrypts { get; init; }

    /// <summary>How much it is to hold beside the others. Default: 0, the size of its disk in GiB.</summary>
    public long Weight { get; init; }

    /// <summary>Milliseconds of silence after which copies of a member are made anew elsewhere; 0: never. Default: ten minutes; most restarts and repairs are over by then.</summary>
    public long ReplaceAfter { get; init; } = 600_000;

    /// <summary>Milliseconds of silence after which a member's vote in the cluster's own group goes to another one. Default: 30 seconds; nothing is copied for it.</summary>
    public long VoteAfter { get; init; } = 30_000;

    /// <summary>Bytes a second of copies that this node sends to where they are to be. Default: 32 MiB, a part of what a disk and a network of 1 Gbit/s give.</summary>
    public long MoveBytesPerSecond { get; init; } = 32L * 1024 * 1024;

    /// <summary>Tells size and free bytes of the disk, as last measured. Must be quick. Default: null, they are not known.</summary>
    public Func<(long Total, long Free)>? Space { get; init; }

    /// <summary>Ticks from one plan to the next. Default: 100, a second.</summary>
    public int PlanTicks { get; init; } = 100;

    /// <summary>Ticks after which a node tells again what it holds. Default: 500, five seconds.</summary>
    public int LoadTicks { get; init; } = 500;

    /// <summary>Ticks for which a shard keeps a leader that a plan has given it. Default: 6,000, a minute.</summary>
    /// <remarks>A third of it is enough if leaders spread, because each round then waits for new reports.</remarks>
    public int RestTicks { get; init; } = 6_000;

    /// <summary>What plans keep to.</summary>
    public PlacementLimits Limits { get; init; } = new();

    internal bool SpreadsLeadersAt(int level) => Limits.SpreadsLeaders && level >= Core.FeatureLevel.FifthRelease;
}
