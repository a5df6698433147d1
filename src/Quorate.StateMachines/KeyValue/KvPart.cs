using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.StateMachines.KeyValue;

/// <summary>The result of one operation of a transaction's part in an etcd keyspace.</summary>
/// <param name="Existed">For a get or a delete: true if the key existed. False for a put.</param>
/// <param name="Record">For a get that found its key: the record, without the key.</param>
public readonly record struct KvPartResult(bool Existed, KeyValueRecord? Record);

/// <summary>
/// The part of an etcd keyspace in a transaction across shards: a <see cref="KvCommand.Txn"/> with its sender. It has
/// no second branch, names only single keys, and does not use a key again after writing it.
/// </summary>
public static class KvPart
{
    /// <summary>Writes a part.</summary>
    /// <param name="conditions">All must hold.</param>
    /// <param name="operations">Plain puts, with or without a lease, and gets and deletes of single keys.</param>
    /// <param name="caller">The sender; null if the keyspace requires no login.</param>
    public static ReadOnlyMemory<byte> Encode(
        ImmutableArray<KvCompare> conditions, ImmutableArray<KvCommand.Op> operations, KvCaller? caller)
    {
        var txn = new ByteWriter();
        new KvCommand.Txn(conditions, operations, []).Encode(txn);
        if (caller is not { } sender) { return txn.WrittenMemory; }
        var signed = new ByteWriter(txn.Length + 64);
        KvCommand.EncodeFrom(signed, sender, txn.Written);
        return signed.WrittenMemory;
    }

    /// <summary>Reads the results of a part, one for each operation.</summary>
    public static List<KvPartResult> ReadResults(ReadOnlySpan<byte> results)
    {
        var all = new List<KvPartResult>();
        for (var reader = new ByteReader(results); reader.Remaining > 0;)
        {
            all.Add(new(reader.Bool(), !reader.Bool() ? null : new KeyValueRecord(
                Key: default, reader.Bytes().ToArray(), reader.VarInt(), reader.VarInt(), reader.VarInt(),
                reader.VarInt())));
        }

        return all;
    }

    /// <summary>Says why conditions and operations cannot be a part; null if they can.</summary>
    public static string? ProblemOf(KvCommand.Txn txn)
    {
        const string Unsupported = "An etcd part can only compare, get, put and delete single keys that are not empty.";
        if (!txn.Failure.IsEmpty || txn.Compares.Any(static one => one.Key.IsEmpty || !one.RangeEnd.IsEmpty))
        {
            return Unsupported;
        }

        var written = new HashSet<string>(StringComparer.Ordinal);
        foreach (KvCommand.Op operation in txn.Success)
        {
            if (KeyOf(operation) is not { IsEmpty: false } key) { return Unsupported; }
            string name = Convert.ToBase64String(key.Span);
            if (written.Contains(name)) { return "An etcd part cannot use a key again after it has written the key."; }
            if (operation is not KvCommand.Range) { written.Add(name); }
        }

        return null;
    }

    /// <summary>The key of an operation; empty if a part cannot have the operation.</summary>
    internal static ReadOnlyMemory<byte> KeyOf(KvCommand.Op operation) => operation switch
    {
        KvCommand.Put { IgnoreValue: false, IgnoreLease: false, PrevKv: false } put => put.Key,
        KvCommand.DeleteRange { RangeEnd.IsEmpty: true, PrevKv: false } delete => delete.Key,
        KvCommand.Range { Query: { RangeEnd.IsEmpty: true, Revision: 0 } } get => get.Query.Key,
        _ => default,
    };

    internal static void WriteResult(ByteWriter results, bool existed)
    {
        results.Bool(existed);
        results.Bool(false);
    }

    internal static void WriteResult(ByteWriter results, long modRevision, scoped in VersionValue version)
    {
        results.Bool(true);
        results.Bool(true);
        results.Bytes(version.Value);
        results.VarInt(version.CreateRevision);
        results.VarInt(modRevision);
        results.VarInt(version.Version);
        results.VarInt(version.Lease);
    }
}
