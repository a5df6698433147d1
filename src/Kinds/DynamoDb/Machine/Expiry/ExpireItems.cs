using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Expiry;

/// <summary>Deletes those of the listed items that have expired.</summary>
/// <remarks>It stops early after large items. The reply has a result for each entry that it has visited.</remarks>
/// <param name="TableId">Their table.</param>
/// <param name="Now">A time in Unix seconds that the clocks of a majority of the voters have reached.</param>
/// <param name="Entries">What the leader found in the index. The items may have changed since.</param>
public sealed record ExpireItems(long TableId, long Now, ImmutableArray<ExpiryEntry> Entries) : TableCommand
{
    /// <summary>The maximum number of entries.</summary>
    public const int MaxEntries = 128;

    private const int MaxReadBytes = 2 * 1024 * 1024;

    internal override CommandCode Code => CommandCode.ExpireItems;

    internal static ExpireItems Read(ref ByteReader from)
    {
        var command = new ExpireItems(from.Natural(), from.Natural(), from.List(MaxEntries, ReadEntry));
        from.Require(command.Entries.All(entry =>
            ItemKeys.IsItemRow(entry.ItemRow) && TableRows.OwnerOf(entry.ItemRow) == command.TableId));
        return command;
    }

    internal override void WriteFields(ByteWriter to)
    {
        to.Natural(TableId);
        to.Natural(Now);
        to.List(Entries, static (entry, writer) =>
        {
            writer.Natural(entry.Time);
            writer.Bytes(entry.ItemRow);
        });
    }

    internal override TableReply Apply(TableState state)
    {
        if (state.Catalogue.Find(TableId) is not { Expiry: { } expiry } table) { return new(ReplyStatus.Stale); }
        int visited = 0;
        for (int bytes = 0; visited < Entries.Length && bytes < MaxReadBytes; visited++)
        {
            bytes += Visit(state, table, expiry, Entries[visited]);
        }

        return new(ReplyStatus.Ok) { Results = [.. Enumerable.Repeat(TableReply.Ok, visited)] };
    }

    private static ExpiryEntry ReadEntry(ref ByteReader from) =>
        new(from.Natural(), from.Raw(from.ReadCount(TableRows.MaxBytes)).ToArray());

    // Returns the bytes that it has read. A locked item keeps its entry, so a later sweep finds it again.
    private int Visit(TableState state, TableDefinition table, ExpiryDefinition expiry, ExpiryEntry entry)
    {
        byte[] row = entry.ItemRow;
        Item? item = state.Head.Holds(TableRows.SlotIn(row)) ? ItemKeys.Find(state.Store, row) : null;
        if (ExpiryIndex.TimeOf(expiry, item) != entry.Time)
        {
            state.Store.Delete(ExpiryIndex.Row(expiry.Id, entry.Time, row));
        }
        else if (ExpiryIndex.IsDue(entry.Time, Now) && !state.Items.IsLocked(row))
        {
            state.Items.Change(new(table, row, item, New: null, ChangeCause.Expiry));
        }

        return item?.Encoded.Length ?? 0;
    }
}
