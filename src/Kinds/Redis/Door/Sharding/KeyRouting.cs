using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Finds the shard that has a command's keys, as far as this member knows.</summary>
internal static class KeyRouting
{
    /// <summary>True if requests may name a shard's slots. Older members do not understand that.</summary>
    public static bool SendsSlots(RedisKeyspace keyspace) => keyspace.Node.Level >= FeatureLevel.Splits;

    /// <summary>The value of <see cref="CommandBatch.LastSlot"/> for a shard.</summary>
    public static int? LastSlotOf(RedisKeyspace keyspace, in KeyspaceGroup shard) =>
        SendsSlots(keyspace) ? shard.Slots.Last : null;

    /// <summary>Finds the shard that has the keys of a command, by the keyspace as it is believed to be.</summary>
    public static bool TryFindShard(
        RedisKeyspace keyspace, Arguments words, out KeyspaceGroup shard, out Keyspace? believed, out string objection)
    {
        (shard, believed) = (default, null);
        if (!keyspace.TryFind(out ShardId first, out objection)) { return false; }
        believed = keyspace.Sharded;
        int slot = believed is null ? 0 : CommandSlot.Of(CommandTable.Resolve(words)!, words);
        if (slot == CommandSlot.Several) { objection = CommandSlot.Crossed; }
        shard = believed?.GroupOf(Math.Max(0, slot)) ?? new(first, default);
        return slot != CommandSlot.Several;
    }

    /// <summary>The keyspace with only the shards that have these slots; null if one shard has them all.</summary>
    public static Keyspace? PartOf(RedisKeyspace keyspace, SlotRange slots)
    {
        if (!keyspace.TryFind(out _, out _) || keyspace.Sharded is not { } sharded) { return null; }
        KeyspaceGroup[] shards =
            [.. sharded.Groups.Where(shard => shard.Slots.First >= slots.First && shard.Slots.Last <= slots.Last)];
        return shards.Length > 1 ? sharded with { Groups = [.. shards] } : null;
    }
}
