using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation;

/// <summary>
/// An operator converts unsharded keyspaces, and sometimes asks for another number of shards meanwhile. It needs
/// <see cref="SimOptions.ClusterGroup"/>. The cluster settles only once they have their shards.
/// </summary>
public sealed record Conversions : SimFault
{
    private const int MaxAttempts = 10;

    /// <summary>The mean time between two requests.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(2);

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => [];

    /// <summary>True until a keyspace's growth has ended, unless it lacks shards and may wait for more quota.</summary>
    internal static bool MustGrow(Keyspace keyspace) => keyspace.TargetShardCount > 0
        && (keyspace.QuotaBytes != QuotaReached.Bytes || keyspace.Shards.Count() >= keyspace.TargetShardCount);

    /// <summary>Removes the quota of each keyspace that still grows, and waits until all growth has ended.</summary>
    internal static void Finish(SimCluster cluster, TimeSpan within)
    {
        for (int attempt = 0; Growing(cluster) is { } keyspace; attempt++)
        {
            cluster.Demand(attempt < MaxAttempts, SimCheck.Liveness, $"the growth of {keyspace.Name} does not end");
            var update = new KvCommand.KeyspaceUpdate(keyspace.Name, QuotaBytes: 0);
            bool hasEnded = false;
            cluster.Do(_ => cluster.LeaderOf(cluster.Keeper)!.Do(
                core => SimCluster.Propose(core, update, _ => hasEnded = true)));
            cluster.RunUntil(_ => hasEnded && cluster.ReplicasAgree(), within);
        }
    }

    internal override void Start(SimCluster cluster, Prng random, long end) =>
        Every(cluster, random, Interval, end, () =>
        {
            Keyspace[] unsharded =
            [
                .. cluster.LeaderOf(ShardId.Cluster)?.Core?.Keyspaces.All.Where(
                    one => one.DataRole.IsOnlyDataShard && cluster.Options.Kinds.Find(one.Machine)?.Slots is not null)
                    ?? [],
            ];
            if (unsharded.Length == 0) { return; }
            string name = unsharded[random.Below(unsharded.Length)].Name;
            var grow = new KvCommand.KeyspaceGrow(name, Shards: 2 + random.Below(3));
            AnyNode(cluster, random).Do(core => SimCluster.Propose(core, grow, static _ => { }));
        });

    private static Keyspace? Growing(SimCluster cluster) =>
        cluster.LeaderOf(cluster.Keeper)?.Core?.Keyspaces.All.FirstOrDefault(static one => one.TargetShardCount > 0);
}
