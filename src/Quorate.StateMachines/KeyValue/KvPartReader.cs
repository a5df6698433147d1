using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.StateMachines.KeyValue;

/// <summary>Runs the parts of an etcd keyspace that have only conditions and gets.</summary>
internal sealed class KvPartReader : IPartReader
{
    /// <inheritdoc/>
    public ITransactionParts? Open(in CommittedCommand command, IStoreWriter store, SlotRange slots)
    {
        if (KvRestore.IsRunning(store)) { return null; }
        (var users, var alarms, long revision) = (new AuthBook(), new AlarmBook(), KvMeta.Read(store).Current);
        users.Open(store);
        alarms.Open(store);
        return new KvPartRunner(() => revision, RefuseWrites, users, alarms);
    }

    private static void RefuseWrites(ImmutableArray<KvCommand.Op> operations, IStoreWriter store)
    {
        if (operations.Any(static one => one is not KvCommand.Range))
        {
            throw new ReadStoppedException(ReadEnd.NeedsLog);
        }
    }
}
