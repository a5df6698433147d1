using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>
/// The end of a rolling upgrade. One member learns that all support the newest feature level, and may crash while its
/// first entries of that level are in flight. The polls of the other members succeed seconds later.
/// </summary>
public sealed record Upgrade : CrashFault
{
    /// <summary>Draws a released level that has a feature, and from which the newest level is an upgrade.</summary>
    internal static int DrawLevel(Prng random, int feature)
    {
        int[] levels = [.. FeatureLevel.Released.Where(level => level >= feature && level < FeatureLevel.Newest)];
        return levels[random.Below(levels.Length)];
    }

    internal override void Start(SimCluster cluster, Prng random, long end)
    {
        long span = end - cluster.Now;
        cluster.After(random.Between(span / 4, span * 3 / 4), () =>
        {
            SimNode first = LeaderOrAny(cluster, random);
            Poll(first);
            if (random.Chance(2, 3)) { CrashAfterNextEntry(cluster, random, first, end); }
            Every(cluster, random, TimeSpan.FromSeconds(2), end, () => Poll(AnyNode(cluster, random)));
        });
    }

    private static void Poll(SimNode node) => node.Do(static core => core.Level = FeatureLevel.Newest);

    private void CrashAfterNextEntry(SimCluster cluster, Prng random, SimNode node, long end)
    {
        long logged = node.LoggedBytes;
        Watch();

        void Watch()
        {
            if (cluster.Now >= end) { return; }
            if (node.LoggedBytes == logged) { node.Later(random.Between(200, 2_000), Watch); }
            else if (Fell(cluster, random, node)) { cluster.Strike("P1", "crash-in-upgrade", node.Index); }
        }
    }
}
