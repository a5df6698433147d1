using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>Marks the special batches.</summary>
[Flags]
internal enum BatchFlags : ushort
{
    None = 0,

    /// <summary>The first batch of a segment, which has the state of all shards.</summary>
    Checkpoint = 1,

    /// <summary>The empty last batch of a clean stop.</summary>
    CleanStop = 2,
}

/// <summary>
/// The 76 bytes before the records of a write-ahead log batch; DESIGN.md has the layout. The header records the batch's
/// own position, which exposes a stale or misdirected batch, the end of the previous batch, and how far the log was
/// synced.
/// </summary>
internal readonly record struct BatchHeader
{
    public const int Bytes = 76;

    /// <summary>Batches begin at multiples of this, so that a torn write never touches a synced sector.</summary>
    public const int SectorBytes = 512;

    public const ushort CurrentVersion = 1;

    /// <summary>The version of encrypted batches. Their header has the same layout.</summary>
    public const ushort EncryptedVersion = 2;

    private const uint Magic = 0x4C415751; // "QWAL"

    public ushort Version { get; init; }

    public BatchFlags Flags { get; init; }

    /// <summary>See <see cref="WalOptions.LogId"/>.</summary>
    public ulong LogId { get; init; }

    /// <summary>Where the batch begins.</summary>
    public WalPosition Position { get; init; }

    /// <summary>
    /// The end of the previous batch. It equals <see cref="Position"/>, except in the first batch of a segment.
    /// </summary>
    public WalPosition Previous { get; init; }

    /// <summary>Everything before this was durable when the batch was written.</summary>
    public WalPosition Synced { get; init; }

    /// <summary>The earliest segment still needed once this batch is durable.</summary>
    public ulong FirstLive { get; init; }

    /// <summary>Length of the segment's file.</summary>
    public uint SegmentBytes { get; init; }

    public uint BodyBytes { get; init; }

    public uint BodyCrc { get; init; }

    /// <summary>Where the next batch of the segment begins.</summary>
    public long End => Position.Offset + Padded(BodyBytes);

    /// <summary>The size of a batch, including its header and its padding to whole sectors.</summary>
    public static long Padded(long bodyBytes) =>
        (Bytes + bodyBytes + SectorBytes - 1) / SectorBytes * SectorBytes;

    /// <summary>True if the bytes begin with a header that has a valid checksum. It does not check the body.</summary>
    public static bool TryRead(ReadOnlySpan<byte> from, out BatchHeader header)
    {
        header = default;
        if (from.Length < Bytes || BinaryPrimitives.ReadUInt32LittleEndian(from) != Magic) { return false; }
        if (Crc32C.Compute(from[..72]) != BinaryPrimitives.ReadUInt32LittleEndian(from[72..])) { return false; }
        ulong sequence = BinaryPrimitives.ReadUInt64LittleEndian(from[16..]);
        header = new BatchHeader
        {
            Version = BinaryPrimitives.ReadUInt16LittleEndian(from[4..]),
            Flags = (BatchFlags)BinaryPrimitives.ReadUInt16LittleEndian(from[6..]),
            LogId = BinaryPrimitives.ReadUInt64LittleEndian(from[8..]),
            Position = new(sequence, BinaryPrimitives.ReadUInt32LittleEndian(from[52..])),
            Previous = new(BinaryPrimitives.ReadUInt64LittleEndian(from[24..]), BinaryPrimitives.ReadUInt32LittleEndian(from[56..])),
            Synced = new(BinaryPrimitives.ReadUInt64LittleEndian(from[32..]), BinaryPrimitives.ReadUInt32LittleEndian(from[60..])),
            FirstLive = BinaryPrimitives.ReadUInt64LittleEndian(from[40..]),
            SegmentBytes = BinaryPrimitives.ReadUInt32LittleEndian(from[48..]),
            BodyBytes = BinaryPrimitives.ReadUInt32LittleEndian(from[64..]),
            BodyCrc = BinaryPrimitives.ReadUInt32LittleEndian(from[68..]),
        };
        return true;
    }

    public void WriteTo(Span<byte> to)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(to, Magic);
        BinaryPrimitives.WriteUInt16LittleEndian(to[4..], Version);
        BinaryPrimitives.WriteUInt16LittleEndian(to[6..], (ushort)Flags);
        BinaryPrimitives.WriteUInt64LittleEndian(to[8..], LogId);
        BinaryPrimitives.WriteUInt64LittleEndian(to[16..], Position.Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(to[24..], Previous.Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(to[32..], Synced.Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(to[40..], FirstLive);
        BinaryPrimitives.WriteUInt32LittleEndian(to[48..], SegmentBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(to[52..], Position.Offset);
        BinaryPrimitives.WriteUInt32LittleEndian(to[56..], Previous.Offset);
        BinaryPrimitives.WriteUInt32LittleEndian(to[60..], Synced.Offset);
        BinaryPrimitives.WriteUInt32LittleEndian(to[64..], BodyBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(to[68..], BodyCrc);
        BinaryPrimitives.WriteUInt32LittleEndian(to[72..], Crc32C.Compute(to[..72]));
    }
}
