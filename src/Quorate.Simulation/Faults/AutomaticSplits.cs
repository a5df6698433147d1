using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation;

/// <summary>
/// An operator lets sharded keyspaces split by themselves, at thresholds that a few clients reach. It needs
/// <see cref="SimOptions.PlacesCopies"/>.
/// </summary>
public sealed record AutomaticSplits : SimFault
{
    private const int MaxShards = 12;

    /// <summary>The thresholds.</summary>
    public required SplitPolicy Policy { get; init; }

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => [];

    internal override void Start(SimCluster cluster, Prng random, long end) =>
        Every(cluster, random, TimeSpan.FromMilliseconds(500), end, () =>
        {
            foreach (Keyspace keyspace in cluster.LeaderOf(ShardId.Cluster)?.Core?.Keyspaces.All ?? [])
            {
                if (keyspace.TargetShardCount > 0) { continue; }
                bool isWanted = keyspace.IsSharded && keyspace.Groups.Length < MaxShards;
                if (isWanted == keyspace.AutoSplit.IsEnabled && keyspace.AutoSplit != SplitPolicy.Standard)
                {
                    continue;
                }

                var change = new KvCommand.KeyspaceAutoSplit(keyspace.Name, isWanted)
                {
                    SizeBytes = Policy.Bytes,
                    BytesPerSecond = Policy.BytesPerSecond,
                };
                AnyNode(cluster, random).Do(core => SimCluster.Propose(core, change, static _ => { }));
            }
        });

    // The last checks need a map that stands still.
    internal override void Mend(SimCluster cluster, TimeSpan within) => cluster.AskUntil(
        static map => !map.Keyspaces.All.Any(static keyspace => keyspace.AutoSplit.IsEnabled), within, static core =>
        {
            foreach (Keyspace keyspace in core.Keyspaces.All.Where(static keyspace => keyspace.AutoSplit.IsEnabled))
            {
                SimCluster.Propose(core, new KvCommand.KeyspaceAutoSplit(keyspace.Name, IsOn: false), static _ => { });
            }
        });
}
