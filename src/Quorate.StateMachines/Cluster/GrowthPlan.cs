using Quorate.Core;

namespace Quorate.StateMachines.Cluster;

/// <summary>Chooses the splits that give a keyspace its wanted number of shards, with about equal slots.</summary>
public static class GrowthPlan
{
    /// <summary>The highest <see cref="Keyspace.TargetShardCount"/>.</summary>
    public const int MaxShards = 1024;

    /// <summary>Returns the shard to split and the new shard's first slot; null if no split remains.</summary>
    public static (ShardId Shard, int Slot)? NextSplit(Keyspace keyspace, ISlotLayout layout)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        ArgumentNullException.ThrowIfNull(layout);
        int missing = keyspace.TargetShardCount - keyspace.Shards.Count();
        if (missing <= 0) { return null; }

        // All members will get the first shard, so its first split leaves it only its final share.
        if (keyspace.DataRole.IsOnlyDataShard)
        {
            int share = SlotRange.Count / keyspace.TargetShardCount;
            return (keyspace.Shard, layout.FirstShardHasData ? share : SlotRange.MinSplitSlot);
        }

        // Each missing shard goes to the shard whose parts would be widest with it.
        KeyspaceGroup[] shards = [.. keyspace.Groups.Skip(layout.FirstShardHasData ? 0 : 1)];
        int[] parts = [.. shards.Select(static _ => 1)];
        for (; missing > 0; missing--)
        {
            parts[Enumerable.Range(0, parts.Length).MaxBy(i => WidthOf(i) * MaxShards / (parts[i] + 1))]++;
        }

        int chosen = Array.IndexOf(parts, parts.Max());
        int kept = WidthOf(chosen) * (parts[chosen] / 2) / parts[chosen];
        return (shards[chosen].Shard, shards[chosen].Slots.First + kept);

        int WidthOf(int i) => shards[i].Slots.Last - shards[i].Slots.First + 1;
    }
}
