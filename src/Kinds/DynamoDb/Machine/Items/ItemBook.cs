using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Expiry;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.StateMachines.Transactions;

namespace Quorate.DynamoDb.Machine.Items;

/// <summary>Writes items in three steps: locate, plan and commit. Only the last one changes anything.</summary>
internal sealed class ItemBook(TableState state)
{
    /// <summary>Finds the table and the row of a write. Returns a refusal, or null if both are set.</summary>
    public TableReply? Locate(ItemWrite write, out TableDefinition table, out byte[] row)
    {
        (table, row) = (null!, []);
        if (state.Catalogue.Find(write.TableId) is not { } found) { return new(state.Head.WhyMissing(write.TableId)); }
        if (!found.Key.Accepts(write.Item)) { return TableReply.Invalid(ItemRules.CheckWrite(found, write)!); }
        (table, row) = (found, found.RowOf(write.Item));
        return state.Head.Holds(TableRows.SlotIn(row)) ? null : new(ReplyStatus.Moved);
    }

    /// <summary>Asks the disk for the item of a write, if a command has used its table recently.</summary>
    public void Prefetch(ItemWrite write, IStoreReader store)
    {
        if (state.Catalogue.FindCached(write.TableId) is not { } table || !table.Key.Accepts(write.Item)) { return; }
        byte[] row = table.RowOf(write.Item);
        store.PrefetchFor(row, row);
    }

    /// <summary>True if a transaction forbids a write of the item.</summary>
    public bool IsLocked(ReadOnlySpan<byte> row) =>
        state.Transactions.HasLocks && LockTable.Blocks(state.Store, row, isWrite: true);

    /// <summary>Evaluates a located write against the stored item. It ignores locks.</summary>
    /// <param name="table">The table.</param>
    /// <param name="row">The item's row.</param>
    /// <param name="write">The write.</param>
    /// <param name="isDecided">True if it passed a trial, so that an index created since must not refuse it.</param>
    public ItemPlan Plan(TableDefinition table, byte[] row, ItemWrite write, bool isDecided = false)
    {
        if (!isDecided && ItemRules.CheckWrite(table, write) is { } error) { return new(TableReply.Invalid(error)); }
        Item? old = ItemKeys.Find(state.Store, row);
        if (write.Condition?.Holds(old) == false)
        {
            return new(new TableReply(ReplyStatus.ConditionFailed) { Item = write.ReturnsOnFailure ? old : null });
        }

        switch (write.Action)
        {
            case WriteAction.Check: return new(Success(write, old, old));
            case WriteAction.Update: return state.Sites.Check(PlanUpdate(table, row, write, old, isDecided));
            default:
                Item? item = write.Action == WriteAction.Put ? write.Item : null;
                return new(Success(write, old, item), new(table, row, old, item, ChangeCause.Client));
        }
    }

    /// <summary>Carries a plan out. Its item must not have changed since it was made.</summary>
    public TableReply Commit(ItemPlan plan) => plan.Change is { } change
        ? state.Sites.Stamped(
            Change(change) is { IsEmpty: false } units ? plan.Reply with { Indexes = units } : plan.Reply)
        : plan.Reply;

    /// <summary>Changes an item and everything that is derived from it. No other code writes an item's row.</summary>
    public ImmutableArray<IndexUnits> Change(ItemChange change)
    {
        state.Sites.Follow(change);
        if (Equals(change.Old, change.New)) { return []; }
        if (change.New is { } item) { state.Store.Put(change.Row, item.Encoded.Span); }
        else { state.Store.Delete(change.Row); }
        state.WrittenBytes += change.New?.Encoded.Length ?? 0;
        state.Sites.Changes.Follow(change);
        StreamJournal.Follow(state, change);
        ExpiryIndex.Follow(state.Store, change.Table, change.Row, change.Old, change.New);
        return state.Indexes.Follow(change);
    }

    private static ItemPlan PlanUpdate(TableDefinition table, byte[] row, ItemWrite write, Item? old, bool isDecided)
    {
        try
        {
            Update update = write.Update ?? Update.Empty;
            if (old is null && !update.Creates) { return new(TableReply.Ok); }
            Item item = update.Apply(old ?? write.Item);
            return !isDecided && ItemRules.CheckIndexKeys(table, item, old) is { } problem
                ? new(TableReply.Invalid(problem))
                : new(Success(write, old, item), new(table, row, old, item, ChangeCause.Client, update));
        }
        catch (ValidationException invalid)
        {
            return new(TableReply.Invalid(invalid.Message));
        }
    }

    private static TableReply Success(ItemWrite write, Item? old, Item? item) => new(ReplyStatus.Ok)
    {
        Bytes = Math.Max(old?.Size ?? 0, item?.Size ?? 0),
        Item = write.Returns switch
        {
            ReturnValues.AllOld => old,
            ReturnValues.AllNew => item,
            ReturnValues.UpdatedOld when old is not null => write.Update?.Touched.Apply(old),
            ReturnValues.UpdatedNew when item is not null => write.Update?.Touched.Apply(item),
            _ => null,
        },
    };
}
