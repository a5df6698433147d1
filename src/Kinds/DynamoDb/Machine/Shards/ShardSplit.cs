using System.Collections.Immutable;
using Quorate.DynamoDb.Machine.Expiry;
using Quorate.DynamoDb.Machine.Streams;

namespace Quorate.DynamoDb.Machine.Shards;

/// <summary>Divides the rows that belong to no slot between a shard and the new shard that it splits off.</summary>
internal static class ShardSplit
{
    private static readonly ImmutableArray<RowKind> Inherited =
        [RowKind.Table, RowKind.TableName, RowKind.Backfill, RowKind.InboxCursor];

    /// <summary>Gives away the slots from one on. Returns the rows that the new shard needs beside them.</summary>
    public static ImmutableArray<(byte[] Key, byte[] Value)> Split(TableState state, int slot)
    {
        TableHead head = state.Head;
        if (!head.IsSharded) { ResyncShards.ForgetRestore(state.Store); }
        TableHead child = head with { Slots = new(slot, head.LastSlot) };
        var live = new LiveRows(state.Store);
        List<(byte[] Key, byte[] Value)> rows =
        [
            (TableHead.Row.ToArray(), Fields.Encode(child.Write)),
            (OutboxHead.Row, Fields.Encode(state.Outbox.Head.OfChild(head.Slots.First).Write)),
            .. StreamJournal.Split(state),
            .. ExpiryIndex.Split(state.Store),
            .. SlotMarks.Split(state.Store),
            .. Inherited.SelectMany(kind => TableRows.All(state.Store, kind))
                .Where(row => live.Keep(row.Key, row.Value, isBottommost: true)),
        ];
        state.Head = head with { Slots = head.Slots with { Last = slot - 1 } };
        state.Finish(state.Store);

        // The backfill of the expiry index starts again, instead of continuing the inherited one.
        return [.. rows.DistinctBy(static row => Convert.ToHexString(row.Key))];
    }
}
