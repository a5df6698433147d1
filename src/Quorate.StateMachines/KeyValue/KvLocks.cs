using System.Buffers.Binary;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// The locks that transactions hold in an etcd keyspace. A key's lock is named 'k' and the key. A part also takes a
/// shared lock, named 'l' and the id, on each lease whose end would change one of its keys.
/// </summary>
public static class KvLocks
{
    /// <summary>True if a linearizable read must wait for a transaction, and then take a new view.</summary>
    public static bool BlocksRead(IStoreReader view, in KvNeeds read) =>
        read.What is KvNeeds.Kind.Range or KvNeeds.Kind.Txn or KvNeeds.Kind.LeaseKeys && KvMeta.Read(view).HasLocks
        && (read.Transaction is { } txn ? Blocks(view, txn)
            : read.What == KvNeeds.Kind.LeaseKeys ? HoldsLease(view, read.Lease)
            : Blocks(view, read.Key.Span, read.RangeEnd.Span, isWrite: false));

    /// <summary>True if a command would read or change what is locked. Both branches of a Txn count.</summary>
    internal static bool Blocks(IStoreReader store, KvCommand command) => command switch
    {
        KvCommand.Put put => Blocks(store, put.Key.Span, end: default, isWrite: true),
        KvCommand.DeleteRange delete => Blocks(store, delete.Key.Span, delete.RangeEnd.Span, isWrite: true),
        KvCommand.Range range => Blocks(store, range.Query.Key.Span, range.Query.RangeEnd.Span, isWrite: false),
        KvCommand.LeaseRevoke revoke => HoldsLease(store, revoke.Id),
        KvCommand.Txn txn => txn.Compares.Any(one => Blocks(store, one.Key.Span, one.RangeEnd.Span, isWrite: false))
            || txn.Success.Concat(txn.Failure).Any(operation => Blocks(store, operation)),
        _ => false,
    };

    internal static bool Blocks(IStoreReader store, ReadOnlySpan<byte> key, ReadOnlySpan<byte> end, bool isWrite) =>
        end.IsEmpty
            ? LockTable.Blocks(store, OfKey(key), isWrite)
            : LockTable.Blocks(store, OfKey(key), end is [0] ? "l"u8 : OfKey(end), isWrite);

    /// <summary>True if a lease must not end yet.</summary>
    internal static bool HoldsLease(IStoreReader store, long id) => LockTable.Blocks(store, OfLease(id), isWrite: true);

    internal static byte[] OfKey(ReadOnlySpan<byte> key) => [(byte)'k', .. key];

    internal static byte[] OfLease(long id)
    {
        byte[] name = new byte[1 + sizeof(long)];
        name[0] = (byte)'l';
        BinaryPrimitives.WriteInt64BigEndian(name.AsSpan(1), id);
        return name;
    }
}
