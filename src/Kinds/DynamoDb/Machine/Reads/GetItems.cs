using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.StateMachines.Transactions;

namespace Quorate.DynamoDb.Machine.Reads;

/// <summary>Reads whole items of any tables at one moment.</summary>
/// <param name="Rows">Their rows, from <see cref="ItemKeys"/>.</param>
/// <param name="MaxBytes">The result ends before the item that would exceed this size, but has at least one.</param>
public sealed record GetItems(ImmutableArray<byte[]> Rows, int MaxBytes = GetItems.MaxBatchBytes) : TableRead
{
    /// <summary>The maximum number of rows.</summary>
    public const int MaxRows = 100;

    /// <summary>The maximum size of a batch.</summary>
    public const int MaxBatchBytes = 16 * 1024 * 1024;

    internal override ReadCode Code => ReadCode.GetItems;

    /// <inheritdoc/>
    public override ReadResult Run(IStoreReader view, bool respectsLocks = true)
    {
        TableHead head = TableHead.Read(view);
        ImmutableArray<Item?>.Builder items = ImmutableArray.CreateBuilder<Item?>(Rows.Length);
        long bytes = 0;
        foreach (byte[] row in Rows)
        {
            if (!ItemKeys.IsItemRow(row)) { return new(ReplyStatus.Malformed); }
            long table = TableRows.OwnerOf(row);
            if (!TableQueries.Exists(view, table)) { return new(head.WhyMissing(table)); }
            if (!head.Holds(TableRows.SlotIn(row))) { return new(ReplyStatus.Moved); }
            if (respectsLocks && LockTable.Blocks(view, row, isWrite: false)) { return new(ReplyStatus.Locked); }
            Item? item = ItemKeys.Find(view, row);
            if (items.Count > 0 && bytes + item?.Size > MaxBytes) { break; }
            bytes += item?.Size ?? 0;
            items.Add(item);
        }

        return new(ReplyStatus.Ok) { Items = items.DrainToImmutable(), Bytes = bytes };
    }

    internal static GetItems Read(ref ByteReader from) =>
        new(from.List(MaxRows, static (ref one) => one.Bytes().ToArray()), from.ReadCount(MaxBatchBytes));

    internal override void WriteFields(ByteWriter to)
    {
        to.List(Rows, static (row, writer) => writer.Bytes(row));
        to.Natural(MaxBytes);
    }
}
