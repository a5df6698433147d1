using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.StateMachines.Transactions;

namespace Quorate.DynamoDb.Machine.Transactions;

/// <summary>
/// Runs one shard's part of a two-phase commit. A part is an encoded <see cref="TransactItems"/>, and its results are
/// that command's reply.
/// </summary>
/// <param name="state">The machine's state.</param>
/// <param name="refusesWrites">True while an alarm forbids writes.</param>
/// <param name="countBytes">Gets the memory that a part holds until its entry is published.</param>
internal sealed class ItemParts(TableState state, Func<bool> refusesWrites, Action<long> countBytes) : ITransactionParts
{
    /// <inheritdoc/>
    public bool ExpiresOutcomes => true;

    /// <inheritdoc/>
    public byte[] OutcomePrefix(int slot) =>
        TableRows.InSlot(state.Head.Holds(slot) ? slot : state.Head.Slots.First, RowKind.Outcome);

    /// <inheritdoc/>
    public TransactionStatus Admit(
        in CommittedCommand command, ReadOnlyMemory<byte> part, IStoreWriter store, LockSet locks, ByteWriter results)
    {
        state.Begin(store, command.Clock, command.StampedAt);
        ImmutableArray<ItemWrite> writes = WritesIn(part);
        if (writes.IsEmpty) { return Refuse(TableReply.Invalid("The part is malformed."), results); }
        if (WriteSet.Locate(state, writes, out WriteSet set) is { } refusal) { return Refuse(refusal, results); }
        foreach ((ItemWrite write, TableDefinition table, byte[] row) in set.Writes)
        {
            bool changes = write.Action != WriteAction.Check;
            if (changes && refusesWrites()) { return TransactionStatus.NoSpace; }
            if (changes && state.Outbox.Throttles(table)) { return TransactionStatus.Conflict; }
            locks.Add(row, isExclusive: changes);
        }

        return TransactionStatus.Done;
    }

    /// <inheritdoc/>
    public TransactionStatus Run(
        in CommittedCommand command, ReadOnlyMemory<byte> part, in PartRun run, IStoreWriter store, ByteWriter results)
    {
        state.Begin(store, command.Clock, command.StampedAt);
        TableReply reply = run.Mode == PartMode.Settle
            ? Settle(WritesIn(part), TableReply.Decode(run.TrialResults.Span))
            : WriteSet.Locate(state, WritesIn(part), out WriteSet set) ?? set.Run(run.Mode == PartMode.Decide);
        if (reply.Status is not (ReplyStatus.Ok or ReplyStatus.ConditionFailed)) { return Refuse(reply, results); }
        reply.Write(results);
        countBytes(results.Length + state.WrittenBytes);
        return reply.Status == ReplyStatus.Ok ? TransactionStatus.Done : TransactionStatus.ConditionFailed;
    }

    private static ImmutableArray<ItemWrite> WritesIn(ReadOnlyMemory<byte> part) =>
        TableCommand.Decode(part.Span) is TransactItems items ? items.Writes : [];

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
        var results = new List<TableReply>();
        foreach ((ItemWrite write, TableReply tried) in writes.Zip(trial.Results))
        {
            ItemPlan plan = state.Items.Locate(write, out TableDefinition table, out byte[] row) is { } refusal
                ? new(refusal.Status == ReplyStatus.NoSuchTable ? tried : refusal)
                : state.Items.Plan(table, row, write, isDecided: true);
            state.Items.Commit(plan);
            results.Add(plan.Reply);
        }

        return new(ReplyStatus.Ok) { Results = [.. results] };
    }
}
