using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Finds the group that has a command's keys, as far as this member knows, and asks it about them.</summary>
internal static class KeyRouting
{
    /// <summary>True if requests may name a group's slots. Older members do not understand that.</summary>
    public static bool SendsSlots(RedisKeyspace keyspace) => keyspace.Node.Level >= FeatureLevel.Splits;

    /// <summary>The value of <see cref="CommandBatch.LastSlot"/> for a group.</summary>
    public static int? LastSlotOf(RedisKeyspace keyspace, in KeyspaceGroup group) =>
        SendsSlots(keyspace) ? group.Slots.Last : null;

    /// <summary>Finds the group that has the keys of a command, by the keyspace as it is believed to be.</summary>
    public static bool TryFindGroup(
        RedisKeyspace keyspace, Arguments words, out KeyspaceGroup group, out Keyspace? believed, out string objection)
    {
        (group, believed) = (default, null);
        if (!keyspace.TryFind(out ShardId first, out objection)) { return false; }
        believed = keyspace.Spread;
        int slot = believed is null ? 0 : CommandSlot.Of(CommandTable.Resolve(words)!, words);
        if (slot == CommandSlot.Several) { objection = CommandSlot.Crossed; }
        group = believed?.GroupOf(Math.Max(0, slot)) ?? new(first, default);
        return slot != CommandSlot.Several;
    }

    /// <summary>Finds the group that can run a whole batch; null if there is none.</summary>
    public static KeyspaceGroup? FindOnlyGroup(Keyspace spread, CommandBatch batch)
    {
        KeyspaceGroup? only = null;
        bool isOne = true;
        batch.ForEach(words =>
        {
            if (!isOne) { return; }
            int slot = SpreadBatch.SlotOf(CommandTable.Resolve(words)!, words);
            KeyspaceGroup? group = slot < 0 ? null : spread.GroupOf(slot);
            isOne = group is not null && (only ?? group) == group;
            only = group;
        });
        return isOne ? only : null;
    }

    /// <summary>The keyspace with only the groups that have these slots; null if one group has them all.</summary>
    public static Keyspace? PartOf(RedisKeyspace keyspace, SlotRange slots)
    {
        if (!keyspace.TryFind(out _, out _) || keyspace.Spread is not { } spread) { return null; }
        KeyspaceGroup[] groups =
            [.. spread.Groups.Where(group => group.Slots.First >= slots.First && group.Slots.Last <= slots.Last)];
        return groups.Length > 1 ? spread with { Groups = [.. groups] } : null;
    }

    /// <summary>Asks a group, on any member, about a command's keys. An empty reply: it has other slots now.</summary>
    public static ValueTask<ProposeResult> AskAboutAsync(
        RedisSession session, GroupQuestion question, in KeyspaceGroup group, Arguments words)
    {
        var body = new ByteWriter();
        body.U8((byte)session.Database);
        words.Write(body);
        body.VarUInt((ulong)group.Slots.Last); // Behind all that members of the release before read.
        return session.Keyspace.AskAsync(question, group.Shard, body.WrittenMemory);
    }
}
