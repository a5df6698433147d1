using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Amqp.Simulation;

/// <summary>Isolates or pauses one member at a time, while its clients stay connected.</summary>
internal sealed record MemberOutages : SimFault
{
    /// <summary>The shard that the member holds. Default: that of the first keyspace that is created.</summary>
    public ShardId Shard { get; init; } = new(2);

    /// <summary>The mean time between two attempts. An attempt during an outage does nothing.</summary>
    public required TimeSpan Interval { get; init; }

    /// <summary>The longest outage. The shortest is half as long.</summary>
    public required TimeSpan For { get; init; }

    public override ImmutableArray<string> Rows => ["N1", "P4"];

    internal override void Start(SimCluster cluster, Prng random, long end)
    {
        long until = 0;
        Every(cluster, random, Interval, end, () =>
        {
            SimNode node = AnyNode(cluster, random);
            if (cluster.Now < until || node.Core?.CanServe(Shard) != true) { return; }
            long longest = (long)For.TotalMicroseconds;
            long span = Math.Min(random.Between(longest / 2, longest), end - cluster.Now);
            until = cluster.Now + span + 1_000_000;
            if (random.Chance(1, 4))
            {
                node.Pause();
                cluster.Strike("P4", "pause", node.Index, span);
                cluster.After(span, () => node.Resume());
                return;
            }

            bool IsCut(int from, int to) => (from == node.Index) != (to == node.Index);
            cluster.Network.Shape(IsCut);
            cluster.StrikeLinks("N1", "partition", node.Index, IsCut, span);
            cluster.After(span, cluster.Network.MendCuts);
        });
    }
}
