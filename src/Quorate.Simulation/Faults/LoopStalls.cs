using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>One loop of a member is slow or stands still, while its other loops continue.</summary>
public sealed record LoopStalls : SimFault
{
    /// <summary>The mean time between two stalls.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The longest stall.</summary>
    public TimeSpan For { get; init; } = TimeSpan.FromSeconds(2);

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => ["P6"];

    internal override void Start(SimCluster cluster, Prng random, long end) =>
        Every(cluster, random, Interval, end, () => Strike(cluster, random));

    private void Strike(SimCluster cluster, Prng random)
    {
        SimNode node = LeaderOrAny(cluster, random);
        if (node.Core is null) { return; }
        SimLoop loop = node.Loops[random.Below(node.Loops.Length)];
        long span = AnySpan(random, 5_000, For);
        cluster.Strike("P6", "loop-stalls", node.Index, span);

        // A slow loop has several long turns, and a stalled one has a single turn.
        int turns = random.Chance(1, 2) ? 1 : 20;
        for (int turn = 0; turn < turns; turn++)
        {
            cluster.After(turn * span / turns, () =>
            {
                if (!cluster.IsHealed) { loop.Stall(cluster.Now + (span * 9 / 10 / turns)); }
            });
        }
    }
}
