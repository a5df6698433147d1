using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// Runs the <see cref="KvPart"/> of an etcd keyspace. No operation sees the write of another, so the results follow
/// from the state before the part, and a trial writes nothing.
/// </summary>
/// <param name="revision">Returns the current revision.</param>
/// <param name="write">Executes the operations as one revision.</param>
/// <param name="users">The keyspace's users.</param>
/// <param name="alarms">Its alarms.</param>
internal sealed class KvPartRunner(
    Func<long> revision, Action<ImmutableArray<KvCommand.Op>, IStoreWriter> write, AuthBook users, AlarmBook alarms)
    : ITransactionParts
{
    /// <inheritdoc/>
    public long Revision => revision();

    /// <inheritdoc/>
    public TransactionStatus Admit(
        in CommittedCommand command, ReadOnlyMemory<byte> part, IStoreWriter store, LockSet locks, ByteWriter results)
    {
        if (Decode(part, out KvCaller caller) is not { } txn) { return Invalid(results, "The part is malformed."); }
        if (KvPart.ProblemOf(txn) is { } problem) { return Invalid(results, problem); }
        if (users.IsEnabled && users.Check(store, caller, txn) is not KvRefusal.None and var denial)
        {
            results.Raw(denial == KvRefusal.PermissionDenied
                ? "The user lacks the permission for a key of the part."u8
                : "The keyspace requires a valid login."u8);
            return TransactionStatus.Denied;
        }

        if (alarms.RefusalOf(txn) != KvRefusal.None) { return TransactionStatus.NoSpace; }
        var leases = new List<long>();
        foreach (KvCompare condition in txn.Compares) { Lock(condition.Key.Span, isExclusive: false); }
        foreach (KvCommand.Op operation in txn.Success)
        {
            Lock(KvPart.KeyOf(operation).Span, isExclusive: operation is not KvCommand.Range);
            if (operation is KvCommand.Put { Lease: not 0 } put) { leases.Add(put.Lease); }
        }

        foreach (long id in leases)
        {
            // Overlapping transactions must not keep an expired lease alive. Its timer is about to end it.
            if (LeaseStore.TryRead(store, id, out LeaseRecord lease) && lease.Deadline <= command.Clock)
            {
                return TransactionStatus.Conflict;
            }

            locks.Add(KvLocks.OfLease(id), isExclusive: false);
        }

        return TransactionStatus.Done;

        void Lock(ReadOnlySpan<byte> key, bool isExclusive)
        {
            locks.Add(KvLocks.OfKey(key), isExclusive);
            if (TryFind(store, key, out _, out VersionValue old) && old.Lease != 0) { leases.Add(old.Lease); }
        }
    }

    /// <inheritdoc/>
    public TransactionStatus Run(
        in CommittedCommand command, ReadOnlyMemory<byte> part, in PartRun run, IStoreWriter store, ByteWriter results)
    {
        KvCommand.Txn txn = Decode(part, out _)!;
        TransactionStatus status = run.Mode == PartMode.Settle ? TransactionStatus.Done : Check(txn, store, results);
        if (status != TransactionStatus.Done) { return status; }
        foreach (KvCommand.Op operation in txn.Success)
        {
            ReadOnlySpan<byte> key = KvPart.KeyOf(operation).Span;
            if (operation is KvCommand.Put || !TryFind(store, key, out long mod, out VersionValue old))
            {
                KvPart.WriteResult(results, existed: false);
            }
            else if (operation is KvCommand.DeleteRange)
            {
                KvPart.WriteResult(results, existed: true);
            }
            else if (results.Length + old.Value.Length <= TransactionLimits.MaxBytes || run.Mode == PartMode.Settle)
            {
                KvPart.WriteResult(results, mod, old);
            }
            else
            {
                results.Clear();
                return Invalid(results, $"The part reads more than {TransactionLimits.MaxBytes >> 20} MiB.");
            }
        }

        if (run.Mode != PartMode.Trial) { write(txn.Success, store); }
        return TransactionStatus.Done;
    }

    /// <inheritdoc/>
    public byte[]? LockOfCondition(ReadOnlyMemory<byte> part, int position) =>
        Decode(part, out _) is { } txn && position < txn.Compares.Length
            ? KvLocks.OfKey(txn.Compares[position].Key.Span)
            : null;

    private static KvCommand.Txn? Decode(ReadOnlyMemory<byte> part, out KvCaller caller) =>
        KvCommand.TryDecode(part[^KvCommand.Unwrap(part.Span, out caller).Length..], out KvCommand? command)
            ? command as KvCommand.Txn
            : null;

    private static TransactionStatus Invalid(ByteWriter results, string problem)
    {
        results.Raw(Encoding.UTF8.GetBytes(problem));
        return TransactionStatus.Invalid;
    }

    // A view can have the first steps of a large deletion, whose revision is not current yet.
    private bool TryFind(IStoreReader store, ReadOnlySpan<byte> key, out long mod, out VersionValue version) =>
        RangeReader.TryFind(store, VersionKeys.PrefixOf(key, VersionKeys.SuffixBytes), Revision, out mod, out version);

    private TransactionStatus Check(KvCommand.Txn txn, IStoreReader store, ByteWriter results)
    {
        for (int i = 0; i < txn.Compares.Length; i++)
        {
            if (!TxnConditions.Holds(store, Revision, txn.Compares[i])) { FailedConditions.Add(results, i); }
        }

        if (results.Length > 0) { return TransactionStatus.ConditionFailed; }
        return txn.Success.OfType<KvCommand.Put>()
            .FirstOrDefault(put => put.Lease != 0 && !LeaseStore.IsAlive(store, put.Lease)) is { } leased
            ? Invalid(results, $"The lease {leased.Lease} does not exist, or has expired.")
            : TransactionStatus.Done;
    }
}
