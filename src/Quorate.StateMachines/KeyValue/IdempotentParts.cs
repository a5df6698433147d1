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
        (ClientId id, TransactionReply? known) = Find(store, key, command.Clock);
        TransactionReply row = RowOf(key, TransactionStatus.Done, epoch: 0);
        if (run.Mode != PartMode.Settle)
        {
            if (known is { Status: TransactionStatus.Done })
            {
                results.Raw(IdempotencyKey.Used);
                return TransactionStatus.Invalid;
            }

            long epoch = known is { Results: [var stored] } ? stored.Revision : 0;
            if (key.Epoch is null)
            {
                row = RowOf(key, TransactionStatus.Aborted, epoch + 1);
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

    // A row has its owner in place of a label, and the epoch of an unused key in place of a revision.
    private static TransactionReply RowOf(IdempotencyKey key, TransactionStatus status, long epoch)
    {
        var owner = new ByteWriter(sizeof(ulong));
        owner.U64(key.Owner);
        return new(status) { Results = [new(owner.WrittenMemory, default, epoch)] };
    }

    // Requests have no owner while authentication is off. The first user of a key therefore shares its row with them,
    // so that a retry finds its commit after authentication was turned on or off. Further users have their own rows.
    private static (ClientId Id, TransactionReply? Row) Find(IStoreReader store, IdempotencyKey key, long clock)
    {
        long since = clock - TransactionLimits.ClientIdMilliseconds;
        (ClientId shared, ClientId own) = (new(key.Hash, Content: 0), new(key.Hash ^ key.Owner, Content: 0));
        TransactionReply? row = ClientOutcomes.Find(store, Prefix, own, since);
        if (row is not null || key.Owner == 0) { return (own, row); }
        row = ClientOutcomes.Find(store, Prefix, shared, since);
        ulong first = row is { Results: [var stored] } ? new ByteReader(stored.Label.Span).U64() : 0;
        return first == 0 || first == key.Owner ? (shared, row) : (own, null);
    }
}
