using System.Collections.Immutable;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Transactions;

/// <summary>The writes of a transaction in one shard. No two of them change the same item.</summary>
internal sealed class WriteSet(TableState state)
{
    public List<(ItemWrite Write, TableDefinition Table, byte[] Row)> Writes { get; } = [];

    /// <summary>Finds the tables and rows. Returns a refusal, or null if the set is complete.</summary>
    public static TableReply? Locate(TableState state, ImmutableArray<ItemWrite> writes, out WriteSet set)
    {
        set = new(state);
        foreach (ItemWrite write in writes)
        {
            if (state.Items.Locate(write, out TableDefinition table, out byte[] row) is { } refusal) { return refusal; }
            if (write.Action != WriteAction.Check
                && set.Writes.Exists(one => one.Write.Action != WriteAction.Check && one.Row.SequenceEqual(row)))
            {
                return TableReply.Invalid("Transaction request cannot include multiple operations on one item");
            }

            set.Writes.Add((write, table, row));
        }

        return null;
    }

    /// <summary>Evaluates all writes, and applies them if none fails. Returns Ok, ConditionFailed or Invalid.</summary>
    /// <param name="commits">False for a trial, which changes nothing.</param>
    public TableReply Run(bool commits)
    {
        var plans = new List<ItemPlan>(Writes.Count);
        long bytes = 0;
        foreach ((ItemWrite write, TableDefinition table, byte[] row) in Writes)
        {
            ItemPlan plan = state.Items.Plan(table, row, write);
            bytes += (plan.Change?.New?.Size ?? 0) + (plan.Reply.Item?.Size ?? 0);
            if (bytes > TransactItems.MaxBytes) { return TableReply.Invalid(TransactItems.TooLarge); }
            plans.Add(plan);
        }

        bool holds = plans.TrueForAll(static plan => plan.Reply.Status == ReplyStatus.Ok);
        return new(holds ? ReplyStatus.Ok : ReplyStatus.ConditionFailed)
        {
            Results = [.. plans.Select(plan => holds && commits ? state.Items.Commit(plan) : plan.Reply)],
        };
    }
}
