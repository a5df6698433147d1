using Quorate.Core;

namespace Quorate.StateMachines.KeyValue;

/// <summary>A record as it lies in a store or a reply; see <see cref="KeyValueRecord"/>.</summary>
public readonly ref struct KvRecordFields
{
    /// <summary>See <see cref="KeyValueRecord"/>.</summary>
    public ReadOnlySpan<byte> Key { get; init; }

    /// <summary>See <see cref="KeyValueRecord"/>.</summary>
    public ReadOnlySpan<byte> Value { get; init; }

    /// <summary>See <see cref="KeyValueRecord"/>.</summary>
    public long CreateRevision { get; init; }

    /// <summary>See <see cref="KeyValueRecord"/>.</summary>
    public long ModRevision { get; init; }

    /// <summary>See <see cref="KeyValueRecord"/>.</summary>
    public long Version { get; init; }

    /// <summary>See <see cref="KeyValueRecord"/>.</summary>
    public long Lease { get; init; }
}

/// <summary>
/// A reply with at most one record, read where it lies: of a put, of a range over one key, or of a transaction that did one of them or nothing. The hot
/// path of a door; all other replies are a <see cref="KvReply"/>.
/// </summary>
public readonly ref struct KvShortReply
{
    /// <summary>The store's revision, as <see cref="KvReply.Revision"/>; within a transaction that of the operation.</summary>
    public long Revision { get; init; }

    /// <summary>True if it answers a range, false if a put.</summary>
    public bool IsRange { get; init; }

    /// <summary>True if there is <see cref="Record"/>.</summary>
    public bool HasRecord { get; init; }

    /// <summary>What was found, or was there before.</summary>
    public KvRecordFields Record { get; init; }

    /// <summary>Of a range: whether the key exists.</summary>
    public long Count { get; init; }

    /// <summary>Of a get from a view: true if a transaction across shards may be about to change the key.</summary>
    public bool IsLocked { get; init; }

    /// <summary>True if a transaction did it.</summary>
    public bool IsTxn { get; init; }

    /// <summary>Of a transaction: which list ran.</summary>
    public bool Succeeded { get; init; }

    /// <summary>Of a transaction: true if that list had an operation. Else only the revision of the transaction means anything.</summary>
    public bool HasResponse { get; init; }

    /// <summary>Of a transaction: its revision.</summary>
    public long TxnRevision { get; init; }

    /// <summary>Reads a reply.</summary>
    /// <returns>False if it is a longer one, a refusal, or none.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out KvShortReply reply)
    {
        reply = default;
        var reader = new ByteReader(bytes);
        if (reader.U8() != KvReply.Format) { return false; }
        var kind = (KvReply.Kind)reader.U8();
        if (kind != KvReply.Kind.Txn) { return TryReadOne(ref reader, kind, out reply) && reader.AtEnd; }
        bool succeeded = reader.Bool();
        ulong responses = reader.VarUInt();
        if (responses > 1 || (responses == 1 && !TryReadOne(ref reader, (KvReply.Kind)reader.U8(), out reply))) { return false; }
        reply = new KvShortReply
        {
            Revision = reply.Revision,
            IsRange = reply.IsRange,
            HasRecord = reply.HasRecord,
            Record = reply.Record,
            Count = reply.Count,
            IsTxn = true,
            Succeeded = succeeded,
            HasResponse = responses == 1,
            TxnRevision = reader.VarInt(),
        };
        return reader.AtEnd;
    }

    private static bool TryReadOne(scoped ref ByteReader reader, KvReply.Kind kind, out KvShortReply reply)
    {
        reply = default;
        if (kind is not (KvReply.Kind.Put or KvReply.Kind.Range)) { return false; }
        bool hasRecord = reader.Bool();
        KvRecordFields record = hasRecord ? ReadRecord(ref reader) : default;
        if (hasRecord && reader.U8() != 0) { return false; } // There is another one.
        bool isRange = kind == KvReply.Kind.Range;
        if (isRange && reader.Bool()) { return false; } // There are more.
        reply = new KvShortReply
        {
            IsRange = isRange,
            HasRecord = hasRecord,
            Record = record,
            Count = isRange ? reader.VarInt() : 0,
            Revision = reader.VarInt(),
        };
        return !reader.Failed;
    }

    private static KvRecordFields ReadRecord(scoped ref ByteReader reader) => new()
    {
        Key = reader.Bytes(),
        CreateRevision = reader.VarInt(),
        ModRevision = reader.VarInt(),
        Version = reader.VarInt(),
        Lease = reader.VarInt(),
        Value = reader.Bytes(),
    };
}
