using Quorate.Core;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>Decides when a committed offset expires. The numbers are stored.</summary>
public enum OffsetUse : byte
{
    /// <summary>
    /// The offset was stored before <see cref="FeatureLevel.RetainedOffsets"/>, so its use is unknown.
    /// </summary>
    Unknown = 0,

    /// <summary>No transaction has used the offset. It expires as in Kafka.</summary>
    Plain = 1,

    /// <summary>A transaction has committed or read the offset. It never expires.</summary>
    Transactional = 2,
}

/// <summary>Who has moved a committed offset. The numbers are stored.</summary>
public enum OffsetWriter : byte
{
    /// <summary>An operator's reset, a transaction of Kafka's own, or an earlier release.</summary>
    Other = 0,

    /// <summary>A consumer's ordinary commit, which may have been automatic.</summary>
    Consumer = 1,

    /// <summary>A transaction across keyspaces. Consumers cannot move the offset until it is deleted.</summary>
    Transaction = 2,
}

/// <summary>How far a group has come in a partition. Times are the shard's clock, in milliseconds.</summary>
/// <param name="Topic">The topic's id, since another of the same name begins anew; 0 for the changes of a keyspace.</param>
/// <param name="Offset">The next that it wants; -1 if it has told none yet.</param>
/// <param name="Epoch">What the client has told with it; -1 if nothing.</param>
/// <param name="Metadata">The same, in words.</param>
/// <param name="ToldAt">When it was told.</param>
/// <param name="KeptFor">How long it is kept from then on, if the client has said so; 0: as long as all are.</param>
/// <param name="Pending">How many open transactions are about to change it.</param>
public sealed record GroupOffset(uint Topic, long Offset, int Epoch, string Metadata, long ToldAt, long KeptFor, int Pending)
{
    /// <summary>Whether transactions rely on it. The row may end before it.</summary>
    public OffsetUse Use { get; init; }

    /// <summary>Who has moved it. The row may end before it.</summary>
    public OffsetWriter Writer { get; init; }

    /// <summary>The number of the member that has moved it; -1 for a consumer outside the group.</summary>
    public long Member { get; init; }

    /// <summary>The consumer's commit from which the first transaction has continued; 0 if there was none.</summary>
    public long Inherited { get; init; }

    /// <summary>When the first transaction continued from <see cref="Inherited"/>.</summary>
    public long InheritedAt { get; init; }

    /// <summary>True if a consumer has committed soon after, so <see cref="Inherited"/> cannot be trusted.</summary>
    public bool IsDisputed { get; init; }

    /// <summary>How many consumers have announced an attempt to apply the record at this offset.</summary>
    public long Attempts { get; init; }

    /// <summary>Reads the row.</summary>
    public static GroupOffset Read(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return new(
            (uint)reader.VarUInt(), reader.VarInt(), (int)reader.VarInt(), reader.Text(), (long)reader.VarUInt(),
            (long)reader.VarUInt(), (int)reader.VarUInt())
        {
            Use = reader.Remaining > 0 ? (OffsetUse)reader.U8() : OffsetUse.Unknown,
            Writer = reader.Remaining > 0 ? (OffsetWriter)reader.U8() : OffsetWriter.Other,
            Member = reader.Remaining > 0 ? reader.VarInt() : 0,
            Inherited = reader.Remaining > 0 ? reader.VarInt() : 0,
            InheritedAt = reader.Remaining > 0 ? reader.VarInt() : 0,
            IsDisputed = reader.Remaining > 0 && reader.Bool(),
            Attempts = reader.Remaining > 0 ? reader.VarInt() : 0,
        };
    }

    /// <summary>Writes the row.</summary>
    public void Write(ByteWriter to)
    {
        to.VarUInt(Topic);
        to.VarInt(Offset);
        to.VarInt(Epoch);
        to.Text(Metadata);
        to.VarUInt((ulong)ToldAt);
        to.VarUInt((ulong)KeptFor);
        to.VarUInt((ulong)Pending);
        bool hasDetails = Writer != OffsetWriter.Other || Attempts > 0;
        if (Use != OffsetUse.Unknown || hasDetails) { to.U8((byte)Use); }
        if (!hasDetails) { return; }
        to.U8((byte)Writer);
        to.VarInt(Member);
        to.VarInt(Inherited);
        to.VarInt(InheritedAt);
        to.Bool(IsDisputed);
        to.VarInt(Attempts);
    }
}

/// <summary>An offset that is told.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="Partition">The partition's place in it, from 0.</param>
/// <param name="Offset">The next that the group wants.</param>
/// <param name="Epoch">Given back as it came.</param>
/// <param name="Metadata">Given back as it came.</param>
public readonly record struct ToldOffset(string Topic, int Partition, long Offset, int Epoch, string Metadata)
{
    /// <summary>Reads it from a command.</summary>
    public static ToldOffset Read(ref ByteReader reader) =>
        new(reader.Text(), reader.VarInt32(), reader.VarInt(), reader.VarInt32(), reader.Text());

    /// <summary>Writes it to a command.</summary>
    public void Write(ByteWriter to)
    {
        to.Text(Topic);
        to.VarInt(Partition);
        to.VarInt(Offset);
        to.VarInt(Epoch);
        to.Text(Metadata);
    }
}
