using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation;

/// <summary>An operator splits groups of spread keyspaces. In the end each split is done, or refused, and the groups have all slots among them.</summary>
public sealed record GroupSplits : SimFault
{
    private const int MostGroups = 12;

    /// <summary>Mean time between two.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => [];

    internal override void Start(SimCluster cluster, Prng random, long end) => Every(cluster, random, Interval, end, () =>
    {
        Keyspace[] spread = [.. cluster.LeaderOf(ShardId.Cluster)?.Core?.Keyspaces.All.Where(static keyspace => keyspace.IsSharded && keyspace.Groups.Length < MostGroups) ?? []];
        if (spread.Length == 0) { return; }
        Keyspace keyspace = spread[random.Below(spread.Length)];
        KeyspaceGroup group = keyspace.Groups[random.Below(keyspace.Groups.Length)];
        int slot = random.Chance(1, 2) ? 0 : random.Below(SlotRange.Count);
        AnyNode(cluster, random).Do(core =>
        {
            cluster.AskedToSplit.Add(core);
            SimCluster.Propose(
                core, new KvCommand.ShardSplit(group.Shard.Value, slot), _ => cluster.AskedToSplit.Remove(core));
        });
    });

    internal override void Finish(SimCluster cluster)
    {
        foreach (Keyspace keyspace in cluster.LeaderOf(ShardId.Cluster)!.Core!.Keyspaces.All.Where(static keyspace => keyspace.IsSharded))
        {
            int next = 0;
            foreach ((ShardId shard, SlotRange slots) in keyspace.Groups)
            {
                cluster.Demand(slots.First == next && slots.Last >= slots.First, SimCheck.Protocol, $"{shard} has slots {slots.First} to {slots.Last}, and those before end with {next - 1}");
                next = slots.Last + 1;
            }

            cluster.Demand(next == SlotRange.Count, SimCheck.Protocol, $"the slots of {keyspace.Name} end with {next - 1}");
        }
    }
}
