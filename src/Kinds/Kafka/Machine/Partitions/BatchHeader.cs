using System.Buffers.Binary;
using Quorate.Core;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Machine.Partitions;

/// <summary>The first 61 bytes of a batch of records, format 2: https://kafka.apache.org/documentation/#recordbatch. Big-endian.</summary>
/// <param name="FirstOffset">Of its first record; the server's.</param>
/// <param name="Length">Bytes of the whole batch.</param>
/// <param name="Magic">The format.</param>
/// <param name="Checksum">CRC-32C of what follows it.</param>
/// <param name="Attributes">Bits 0 to 2: how it is compressed; see <see cref="BatchAttributes"/>.</param>
/// <param name="LastDelta">The last record's offset, from the first.</param>
/// <param name="FirstTime">Of its first record, in milliseconds since 1970.</param>
/// <param name="GreatestTime">Of any of its records.</param>
/// <param name="Producer">Whose it is; -1 if it does not number its batches.</param>
/// <param name="Epoch">The producer's.</param>
/// <param name="FirstSequence">The producer's number of its first record.</param>
/// <param name="Count">How many records it has.</param>
public readonly record struct BatchHeader(
    long FirstOffset, int Length, byte Magic, uint Checksum, BatchAttributes Attributes, int LastDelta, long FirstTime, long GreatestTime, long Producer, short Epoch, int FirstSequence, int Count)
{
    /// <summary>Bytes of it, so the least of a batch.</summary>
    public const int Bytes = 61;

    /// <summary>Where what the checksum covers begins.</summary>
    public const int CheckedFrom = 21;

    private const int LengthEnd = 12; // The length is that of what follows it.

    /// <summary>How its records are compressed.</summary>
    public CompressionCodec Codec => (CompressionCodec)(Attributes & BatchAttributes.Codec);

    /// <summary>The producer's number of its last record.</summary>
    public int LastSequence => unchecked((int)(((uint)FirstSequence + (uint)LastDelta) & int.MaxValue));

    /// <summary>After the largest number comes 0.</summary>
    public static int SequenceAfter(int sequence) => unchecked((int)(((uint)sequence + 1) & int.MaxValue));

    /// <summary>Reads it. False if there are too few bytes for a batch, or for this one.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out BatchHeader header)
    {
        header = default;
        if (bytes.Length < Bytes) { return false; }
        int length = BinaryPrimitives.ReadInt32BigEndian(bytes[8..]);
        if (length < Bytes - LengthEnd || length > bytes.Length - LengthEnd) { return false; }
        header = new BatchHeader(
            BinaryPrimitives.ReadInt64BigEndian(bytes), length + LengthEnd, bytes[16], BinaryPrimitives.ReadUInt32BigEndian(bytes[17..]),
            (BatchAttributes)BinaryPrimitives.ReadInt16BigEndian(bytes[21..]), BinaryPrimitives.ReadInt32BigEndian(bytes[23..]),
            BinaryPrimitives.ReadInt64BigEndian(bytes[27..]), BinaryPrimitives.ReadInt64BigEndian(bytes[35..]),
            BinaryPrimitives.ReadInt64BigEndian(bytes[43..]), BinaryPrimitives.ReadInt16BigEndian(bytes[51..]), BinaryPrimitives.ReadInt32BigEndian(bytes[53..]),
            BinaryPrimitives.ReadInt32BigEndian(bytes[57..]));
        return true;
    }

    /// <summary>Writes it in front of a batch's records, with the checksum of what is there.</summary>
    /// <param name="batch">The whole batch.</param>
    /// <param name="header">What to write; its checksum is ignored.</param>
    public static void Write(Span<byte> batch, in BatchHeader header)
    {
        BinaryPrimitives.WriteInt64BigEndian(batch, header.FirstOffset);
        BinaryPrimitives.WriteInt32BigEndian(batch[8..], batch.Length - LengthEnd);
        BinaryPrimitives.WriteInt32BigEndian(batch[LengthEnd..], 0);
        batch[16] = header.Magic;
        BinaryPrimitives.WriteInt16BigEndian(batch[CheckedFrom..], (short)header.Attributes);
        BinaryPrimitives.WriteInt32BigEndian(batch[23..], header.LastDelta);
        BinaryPrimitives.WriteInt64BigEndian(batch[27..], header.FirstTime);
        BinaryPrimitives.WriteInt64BigEndian(batch[35..], header.GreatestTime);
        BinaryPrimitives.WriteInt64BigEndian(batch[43..], header.Producer);
        BinaryPrimitives.WriteInt16BigEndian(batch[51..], header.Epoch);
        BinaryPrimitives.WriteInt32BigEndian(batch[53..], header.FirstSequence);
        BinaryPrimitives.WriteInt32BigEndian(batch[57..], header.Count);
        BinaryPrimitives.WriteUInt32BigEndian(batch[17..], Crc32C.Compute(batch[CheckedFrom..]));
    }

    /// <summary>Returns the offset behind the last of these batches.</summary>
    public static long EndOf(ReadOnlySpan<byte> batches)
    {
        long end = 0;
        for (; TryRead(batches, out BatchHeader batch); batches = batches[batch.Length..])
        {
            end = batch.FirstOffset + batch.LastDelta + 1;
        }

        return end;
    }

    /// <summary>What is wrong with the header or the checksum of a batch that a client has sent.</summary>
    public static StreamError Check(ReadOnlySpan<byte> batch, out BatchHeader header)
    {
        if (!TryRead(batch, out header)) { return StreamError.CorruptMessage; }
        if (header.Magic != 2 || header.Length != batch.Length) { return StreamError.InvalidRecord; }
        if (Crc32C.Compute(batch[CheckedFrom..]) != header.Checksum) { return StreamError.CorruptMessage; }
        bool isNumbered = header.Producer < 0 || (header.FirstSequence >= 0 && header.Epoch >= 0);
        return header.Count > 0 && header.Count - 1 == header.LastDelta && (header.Attributes & BatchAttributes.Control) == 0 && isNumbered ? StreamError.None : StreamError.InvalidRecord;
    }

    /// <summary>Writes the offset and the leader epoch of a batch, which its checksum does not cover.</summary>
    public static void Place(Span<byte> batch, long firstOffset, int leaderEpoch = 0)
    {
        BinaryPrimitives.WriteInt64BigEndian(batch, firstOffset);
        BinaryPrimitives.WriteInt32BigEndian(batch[LengthEnd..], leaderEpoch);
    }

    /// <summary>Returns the leader epoch of a batch.</summary>
    public static int LeaderEpochOf(ReadOnlySpan<byte> batch) =>
        BinaryPrimitives.ReadInt32BigEndian(batch[LengthEnd..]);

    /// <summary>Stores a batch with this leader epoch, or unchanged if the epoch is not positive.</summary>
    internal static void PutInEpoch(
        IStoreWriter store, ReadOnlySpan<byte> row, ReadOnlySpan<byte> batch, int leaderEpoch)
    {
        Span<byte> head = stackalloc byte[Bytes];
        batch[..Bytes].CopyTo(head);
        if (leaderEpoch > 0) { BinaryPrimitives.WriteInt32BigEndian(head[LengthEnd..], leaderEpoch); }
        store.Put(row, head, batch[Bytes..]);
    }

    /// <summary>Gives all records of a batch the time of the append. The checksum covers that.</summary>
    public static void Stamp(Span<byte> head, ReadOnlySpan<byte> records, long time)
    {
        head[CheckedFrom + 1] |= (byte)BatchAttributes.LogAppendTime; // The attributes' lower byte.
        BinaryPrimitives.WriteInt64BigEndian(head[35..], time);
        BinaryPrimitives.WriteUInt32BigEndian(head[17..], Crc32C.Append(Crc32C.Compute(head[CheckedFrom..]), records));
    }
}

/// <summary>Bits of a batch's attributes.</summary>
[Flags]
public enum BatchAttributes : short
{
    /// <summary>None.</summary>
    None = 0,

    /// <summary>Where the codec is: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.</summary>
    Codec = 7,

    /// <summary>Its time is the server's.</summary>
    LogAppendTime = 8,

    /// <summary>It belongs to a transaction.</summary>
    Transactional = 16,

    /// <summary>It ends a transaction; no client sends one.</summary>
    Control = 32,
}
