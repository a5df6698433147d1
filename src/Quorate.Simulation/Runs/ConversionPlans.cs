using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>Lets the keyspaces of some runs begin with one shard, and become sharded under the run's faults.</summary>
internal static class ConversionPlans
{
    /// <summary>The recorded seeds are smaller, and keep their runs.</summary>
    public const ulong FirstSeed = 100_000_000;

    /// <summary>Changes half of the plans. Each must have its run's seed, not one that a scenario has drawn.</summary>
    public static SimPlan Vary(SimPlan plan)
    {
        var random = new Prng(plan.Seed ^ 0xC0471E27);
        ImmutableArray<SimKeyspace> layout = plan.Options.Layout;
        if (plan.Seed < FirstSeed || random.Chance(1, 2) || !layout.Any(CanBeSharded)) { return plan; }
        var conversions = new Conversions { Interval = TimeSpan.FromMilliseconds(random.Between(800, 3_000)) };
        return plan with
        {
            Options = plan.Options with { Layout = [.. layout.Select(AtStart)] },
            Faults = plan.Faults is [QuorumLoss loss, ..]
                ? plan.Faults.SetItem(0, loss with { Before = loss.Before.Add(conversions) })
                : plan.Faults.Add(conversions),
        };

        // A layout with several shapes of a kind has an unsharded one already.
        SimKeyspace AtStart(SimKeyspace keyspace) =>
            CanBeSharded(keyspace) && layout.Count(other => other.Kind.Id == keyspace.Kind.Id) == 1
                ? keyspace with { Shards = 1 }
                : keyspace;
    }

    private static bool CanBeSharded(SimKeyspace keyspace) =>
        keyspace is { Kind.Slots: not null, Sites: 0, CacheBytes: 0 };
}
