using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>Flags that identify special kinds of batches.</summary>
[Flags]
internal enum BatchFlags : ushort
{
    None = 0,

    /// <summary>The first batch of a segment, which contains the state of all shards except their entries.</summary>
    Checkpoint = 1,

    /// <summary>The empty batch that a clean shutdown writes at the end of the log.</summary>
    CleanStop = 2,
}

/// <summary>
/// The 76 bytes that precede the records of a write-ahead log batch; DESIGN.md describes the layout. The header records
/// three positions: the batch's own position (which reveals a stale or misdirected batch), the end of the previous
/// batch, and the position up to which the log was synced.
/// </summary>
internal readonly record struct BatchHeader
{
    public const int Bytes = 76;

    /// <summary>Batches begin at multiples of this size, so that a torn write never touches a synced sector.</summary>
    public const int SectorBytes = 512;

    public const ushort CurrentVersion = 1;

    /// <summary>The version of encrypted batches. Their header has the same layout.</summary>
    public const ushort EncryptedVersion = 2;

    private const uint Magic = 0x4C415751; // "QWAL"

    public ushort Version { get; init; }

    public BatchFlags Flags { get; init; }

    /// <summary>See <see cref="WalOptions.LogId"/>.</summary>
    public ulong LogId { get; init; }

    /// <summary>The position at which the batch begins.</summary>
    public WalPosition Position { get; init; }

    /// <summary>
    /// The end of the previous batch. It equals <see cref="Position"/>, except in the first batch of a segment.
    /// </summary>
    public WalPosition PreviousEnd { get; init; }

    /// <summary>Everything before this position was durable when the batch was written.</summary>
    public WalPosition Synced { get; init; }

    /// <summary>The earliest segment still needed once this batch is durable.</summary>
    public ulong FirstLiveSegment { get; init; }

    /// <summary>The length of the segment file in bytes.</summary>
    public uint SegmentBytes { get; init; }

    public uint BodyBytes { get; init; }

    public uint BodyCrc { get; init; }

    /// <summary>The offset at which the next batch of the segment begins.</summary>
    public long End => Position.Offset + PaddedSize(BodyBytes);

    /// <summary>The size of a batch, including its header and its padding to whole sectors.</summary>
    public static long PaddedSize(long bodyBytes) =>
        (Bytes + bodyBytes + SectorBytes - 1) / SectorBytes * SectorBytes;

    /// <summary>
    /// Returns true if the bytes begin with a header that has a valid checksum. The batch's body is not checked.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> source, out BatchHeader header)
    {
        header = default;
        if (source.Length < Bytes || BinaryPrimitives.ReadUInt32LittleEndian(source) != Magic) { return false; }
        if (Crc32C.Compute(source[..72]) != BinaryPrimitives.ReadUInt32LittleEndian(source[72..])) { return false; }
        ulong sequence = BinaryPrimitives.ReadUInt64LittleEndian(source[16..]);
        header = new BatchHeader
        {
            Version = BinaryPrimitives.ReadUInt16LittleEndian(source[4..]),
            Flags = (BatchFlags)BinaryPrimitives.ReadUInt16LittleEndian(source[6..]),
            LogId = BinaryPrimitives.ReadUInt64LittleEndian(source[8..]),
            Position = new(sequence, BinaryPrimitives.ReadUInt32LittleEndian(source[52..])),
            PreviousEnd = new(BinaryPrimitives.ReadUInt64LittleEndian(source[24..]), BinaryPrimitives.ReadUInt32LittleEndian(source[56..])),
            Synced = new(BinaryPrimitives.ReadUInt64LittleEndian(source[32..]), BinaryPrimitives.ReadUInt32LittleEndian(source[60..])),
            FirstLiveSegment = BinaryPrimitives.ReadUInt64LittleEndian(source[40..]),
            SegmentBytes = BinaryPrimitives.ReadUInt32LittleEndian(source[48..]),
            BodyBytes = BinaryPrimitives.ReadUInt32LittleEndian(source[64..]),
            BodyCrc = BinaryPrimitives.ReadUInt32LittleEndian(source[68..]),
        };
        return true;
    }

    public void WriteTo(Span<byte> destination)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(destination, Magic);
        BinaryPrimitives.WriteUInt16LittleEndian(destination[4..], Version);
        BinaryPrimitives.WriteUInt16LittleEndian(destination[6..], (ushort)Flags);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[8..], LogId);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[16..], Position.Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[24..], PreviousEnd.Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[32..], Synced.Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[40..], FirstLiveSegment);
        BinaryPrimitives.WriteUInt32LittleEndian(destination[48..], SegmentBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(destination[52..], Position.Offset);
        BinaryPrimitives.WriteUInt32LittleEndian(destination[56..], PreviousEnd.Offset);
        BinaryPrimitives.WriteUInt32LittleEndian(destination[60..], Synced.Offset);
        BinaryPrimitives.WriteUInt32LittleEndian(destination[64..], BodyBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(destination[68..], BodyCrc);
        BinaryPrimitives.WriteUInt32LittleEndian(destination[72..], Crc32C.Compute(destination[..72]));
    }
}
