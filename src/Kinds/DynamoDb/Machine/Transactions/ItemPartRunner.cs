using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.StateMachines.Transactions;

namespace Quorate.DynamoDb.Machine.Transactions;

/// <summary>Runs an <see cref="ItemPart"/>. Its results are a reply like that of <see cref="TransactItems"/>.</summary>
/// <param name="state">The machine's state.</param>
/// <param name="refusesWrites">True while an alarm forbids writes.</param>
/// <param name="countBytes">Gets the memory that a part holds until its entry is published.</param>
internal sealed class ItemPartRunner(TableState state, Func<bool> refusesWrites, Action<long> countBytes)
    : ITransactionParts
{
    /// <inheritdoc/>
    public bool ExpiresOutcomes => true;

    /// <inheritdoc/>
    public byte[] OutcomePrefix(int slot) =>
        TableRows.InSlot(state.Head.Holds(slot) ? slot : state.Head.Slots.First, RowKind.Outcome);

    /// <inheritdoc/>
    public bool NeedsQuota(ReadOnlyMemory<byte> part) =>
        !Fields.TryWhole(part.Span, ItemPart.Read, out ItemPart own) || own.Writes.Any(static one => one.NeedsQuota);

    /// <inheritdoc/>
    public byte[]? LockOfCondition(ReadOnlyMemory<byte> part, int position) =>
        Fields.Whole(part.Span, ItemPart.Read) is { FirstCondition: { } first } own
        && position < own.Writes.Length - first
        && state.Items.Locate(own.Writes[first + position], out _, out byte[] row) is null
            ? row
            : null;

    /// <inheritdoc/>
    public TransactionStatus Admit(
        in CommittedCommand command, ReadOnlyMemory<byte> part, IStoreWriter store, LockSet locks, ByteWriter results)
    {
        state.Begin(store, command);
        if (!Fields.TryWhole(part.Span, ItemPart.Read, out ItemPart own))
        {
            return Refuse(TableReply.Invalid("The part is malformed."), results);
        }

        if (WriteSet.Locate(state, own.Writes, out WriteSet set) is { } refusal) { return Refuse(refusal, results); }
        foreach ((ItemWrite write, TableDefinition table, byte[] row) in set.Writes)
        {
            bool changes = write.Action != WriteAction.Check;
            if (write.TakesSpace && refusesWrites()) { return TransactionStatus.NoSpace; }
            if (changes && state.Outbox.Throttles(table)) { return TransactionStatus.Conflict; }
            locks.Add(row, isExclusive: changes);
        }

        return TransactionStatus.Done;
    }

    /// <inheritdoc/>
    public TransactionStatus Run(
        in CommittedCommand command, ReadOnlyMemory<byte> part, in PartRun run, IStoreWriter store, ByteWriter results)
    {
        state.Begin(store, command);
        ItemPart own = Fields.Whole(part.Span, ItemPart.Read);
        TableReply reply = run.Mode == PartMode.Settle
            ? Settle(own.Writes, TableReply.Decode(run.TrialResults.Span))
            : WriteSet.Locate(state, own.Writes, out WriteSet set) ?? set.Run(run.Mode == PartMode.Decide);
        if (reply.Status is not (ReplyStatus.Ok or ReplyStatus.ConditionFailed)) { return Refuse(reply, results); }
        if (reply.Status != ReplyStatus.Ok && own.FirstCondition is { } first) { return Fail(reply, first, results); }
        reply.Write(results);
        countBytes(results.Length + state.WrittenBytes);
        return reply.Status == ReplyStatus.Ok ? TransactionStatus.Done : TransactionStatus.ConditionFailed;
    }

    // A condition may guard an update that is invalid without it, so false conditions come first.
    private static TransactionStatus Fail(TableReply reply, int firstCondition, ByteWriter results)
    {
        foreach ((int position, TableReply result) in reply.Results.Skip(firstCondition).Index())
        {
            if (result.Status == ReplyStatus.ConditionFailed) { FailedConditions.Add(results, position); }
        }

        return results.Length > 0
            ? TransactionStatus.ConditionFailed
            : Refuse(reply.Results.First(static result => result.Status != ReplyStatus.Ok), results);
    }

    // Invalid would be stored under the client's token, but a new table may have the name of a deleted one.
    private static TransactionStatus Refuse(TableReply refusal, ByteWriter results)
    {
        if (refusal.Status is ReplyStatus.Moved or ReplyStatus.CatalogueBehind) { return TransactionStatus.Moved; }
        bool isDeleted = refusal.Status == ReplyStatus.NoSuchTable;
        results.Raw(Encoding.UTF8.GetBytes(isDeleted ? "The table has been deleted." : refusal.Message));
        return isDeleted ? TransactionStatus.Denied : TransactionStatus.Invalid;
    }

    // A write to a table that was deleted since the trial counts as having happened just before the deletion.
    private TableReply Settle(ImmutableArray<ItemWrite> writes, TableReply trial)
    {
        var plans = new List<ItemPlan>();
        foreach ((ItemWrite write, TableReply tried) in writes.Zip(trial.Results))
        {
            ItemPlan plan = state.Items.Locate(write, out TableDefinition table, out byte[] row) is { } refusal
                ? new(refusal.Status == ReplyStatus.NoSuchTable ? tried : refusal)
                : state.Items.Plan(table, row, write, isDecided: true);
            plans.Add(plan);
        }

        foreach (ItemPlan plan in plans) { state.Items.Commit(plan); }
        return new(ReplyStatus.Ok) { Results = [.. plans.Select(static plan => plan.Reply)] };
    }
}
