using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>Wall clocks that jump by up to an hour, once, to and fro, or while the node is down.</summary>
public sealed record ClockJumps : SimFault
{
    private const long Hour = 3_600_000;

    private bool _isOver;

    /// <summary>Mean time between two.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>True if only the clock of the first leader ever jumps, so that most clocks stay right.</summary>
    public bool HitsOneNode { get; init; }

    /// <summary>True if no member is stopped to start with a wrong clock.</summary>
    public bool KeepsMembersRunning { get; init; }

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => ["C1", "C4"];

    /// <summary>Sets all clocks as far ahead as any jump does, so that every date they have shown is past.</summary>
    internal static void SetAllAhead(SimCluster cluster)
    {
        foreach (SimNode node in cluster.Nodes) { node.Clock.OffsetMillis = Hour; }
    }

    /// <summary>
    /// Corrects the one clock that has jumped, as the manual asks before a recovery. Among the survivors of a quorum
    /// loss it might be the majority.
    /// </summary>
    internal void KeepMostClocksRight(SimCluster cluster)
    {
        _isOver = HitsOneNode;
        foreach (SimNode node in HitsOneNode ? cluster.Nodes : []) { node.Clock.OffsetMillis = 0; }
    }

    internal override void Start(SimCluster cluster, Prng random, long end)
    {
        cluster.MostClocksMayJump |= !HitsOneNode;
        SimNode? only = HitsOneNode ? LeaderOrAny(cluster, random) : null;
        Every(cluster, random, Interval, end, () =>
        {
            SimNode node = only ?? LeaderOrAny(cluster, random);
            long to = random.Between(-Hour, Hour);
            if (random.Chance(1, 3)) { Strobe(cluster, node, node.Clock.OffsetMillis, to, 2 * random.Below(15), end); }
            else if (random.Chance(1, 3) && !KeepsMembersRunning) { StartWrong(cluster, random, node, to); }
            else { Jump(cluster, node, to); }
        });
    }

    private static void Jump(SimCluster cluster, SimNode node, long to)
    {
        node.Clock.OffsetMillis = to;
        if (node.Core is not null) { cluster.Strike("C1", "clock-jumps", node.Index); }
    }

    private void Strobe(SimCluster cluster, SimNode node, long from, long to, int left, long end)
    {
        if (_isOver) { return; }
        Jump(cluster, node, to);
        if (left > 0 && cluster.Now < end) { cluster.After(200_000, () => Strobe(cluster, node, to, from, left - 1, end)); }
    }

    private static void StartWrong(SimCluster cluster, Prng random, SimNode node, long to) => node.Stop(() =>
    {
        node.Clock.OffsetMillis = to;
        cluster.After(random.Between(1_000, 1_000_000), () =>
        {
            node.Start();
            if (node.Core is not null) { cluster.Strike("C4", "started-with-a-wrong-clock", node.Index); }
        });
    });
}

/// <summary>Clocks that go up to a tenth too fast or too slow, and now and then one that goes three times as fast, or a third.</summary>
public sealed record ClockDrift : SimFault
{
    /// <summary>The fastest rate, in percent of simulated time.</summary>
    internal const int FastestPercent = 300;

    /// <summary>Mean time between two.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(5);

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => ["C2"];

    internal override void Start(SimCluster cluster, Prng random, long end) => Every(cluster, random, Interval, end, () =>
    {
        SimNode node = AnyNode(cluster, random);
        if (node.Core is not null) { cluster.Strike("C2", "clock-drifts", node.Index, end - cluster.Now); }
        node.Clock.RatePercent = random.Below(8) switch { 0 => FastestPercent, 1 => 33, _ => 90 + random.Below(21) };
    });
}
