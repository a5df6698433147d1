using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// Runs the <see cref="IdempotencyKey"/> of a part, and passes the rest of the part on. The key is locked and written
/// like any other, so it is used exactly if its transaction commits. Its row is a client's outcome, and expires as one.
/// </summary>
/// <param name="rest">Runs the conditions and operations.</param>
/// <param name="book">Frees the expired rows.</param>
internal sealed class IdempotentParts(KvPartRunner rest, TransactionBook book) : ITransactionParts
{
    private static readonly byte[] Prefix = TransactionRows.Outcomes.ToArray();

    /// <inheritdoc/>
    public long Revision => rest.Revision;

    /// <inheritdoc/>
    public byte[]? LockOfCondition(ReadOnlyMemory<byte> part, int position)
    {
        IdempotencyKey.Unwrap(ref part);
        return rest.LockOfCondition(part, position);
    }

    /// <inheritdoc/>
    public TransactionStatus Admit(
        in CommittedCommand command, ReadOnlyMemory<byte> part, IStoreWriter store, LockSet locks, ByteWriter results)
    {
        if (IdempotencyKey.Unwrap(ref part) is { } key)
        {
            locks.Add(key.LockName(), isExclusive: true);
            if (part.IsEmpty) { return TransactionStatus.Done; }
        }

        return rest.Admit(command, part, store, locks, results);
    }

    /// <inheritdoc/>
    public TransactionStatus Run(
        in CommittedCommand command, ReadOnlyMemory<byte> part, in PartRun run, IStoreWriter store, ByteWriter results)
    {
        if (IdempotencyKey.Unwrap(ref part) is not { } key) { return rest.Run(command, part, run, store, results); }
        var id = new ClientId(key.Hash, Content: 0);
        var row = new TransactionReply(TransactionStatus.Done);
        if (run.Mode != PartMode.Settle)
        {
            TransactionReply? known =
                ClientOutcomes.Find(store, Prefix, id, since: command.Clock - TransactionLimits.ClientIdMilliseconds);
            if (known is { Status: TransactionStatus.Done })
            {
                results.Raw(IdempotencyKey.Used);
                return TransactionStatus.Invalid;
            }

            // The row of an unused key has its epoch in place of a revision.
            long epoch = known is { Results: [var stored] } ? stored.Revision : 0;
            if (key.Epoch is null)
            {
                row = new(TransactionStatus.Aborted) { Results = [new(default, default, epoch + 1)] };
            }
            else if (key.Epoch != epoch)
            {
                results.Raw(IdempotencyKey.OtherEpoch);
                results.Raw(Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{epoch}.")));
                return TransactionStatus.Invalid;
            }
        }

        TransactionStatus status = part.IsEmpty ? TransactionStatus.Done : rest.Run(command, part, run, store, results);
        if (status == TransactionStatus.Done && run.Mode != PartMode.Trial)
        {
            ClientOutcomes.Add(store, Prefix, id, command.Clock, row);
            book.NoteOutcome(command.Clock);
        }

        return status;
    }
}
