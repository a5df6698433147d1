using System.Buffers.Binary;
using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Chunks;

/// <summary>What one member asks of another. The numbers are sent and never change.</summary>
public enum ChunkOperation : byte
{
    /// <summary>Store the bytes that follow the request.</summary>
    Write = 1,

    /// <summary>Send some blocks.</summary>
    Read = 2,

    /// <summary>Delete a file that the sender has written and will never add to the ledger.</summary>
    Discard = 3,
}

/// <summary>The result of an operation on a chunk file. The numbers are sent and never change.</summary>
public enum ChunkStatus : byte
{
    /// <summary>A disk or a connection failed. This says nothing about the file.</summary>
    Failed = 0,

    /// <summary>The operation succeeded.</summary>
    Ok = 1,

    /// <summary>The replica has no such file.</summary>
    Missing = 2,

    /// <summary>The file does not match its checksums.</summary>
    Damaged = 3,

    /// <summary>Another operation is using the file.</summary>
    Busy = 4,

    /// <summary>The member has no usable replica of the volume.</summary>
    NoReplica = 5,

    /// <summary>The disk is full.</summary>
    Full = 6,
}

/// <summary>A request on a chunk connection.</summary>
/// <param name="Operation">What to do.</param>
/// <param name="Volume">The volume.</param>
/// <param name="Id">The chunk.</param>
/// <param name="Offset">The start of the first block to read.</param>
/// <param name="Count">The maximum number of bytes to read.</param>
/// <param name="Header">The header of the bytes to write.</param>
public sealed record ChunkRequest(
    ChunkOperation Operation, ShardId Volume, ChunkId Id, int Offset = 0, int Count = 0, ChunkHeader? Header = null);

/// <summary>A replica's report about a file. After a successful write, it is the receipt.</summary>
/// <param name="Status">The result.</param>
/// <param name="Replica">The replica whose directory was used.</param>
/// <param name="Header">The header of the file, if it is intact.</param>
/// <param name="Count">The number of bytes that were read. They follow the report on a connection.</param>
public readonly record struct ChunkReport(
    ChunkStatus Status, ReplicaId Replica = default, ChunkHeader? Header = null, int Count = 0);

/// <summary>Encodes requests and reports. All frames have one size, so one read receives a frame.</summary>
public static class ChunkFrames
{
    /// <summary>The size of a frame: the fields, an optional header, zeros, and a CRC-32C.</summary>
    public const int Bytes = 384;

    private const int CrcOffset = Bytes - sizeof(uint);

    /// <summary>Encodes a request.</summary>
    public static byte[] Write(ChunkRequest request)
    {
        var writer = new ByteWriter(Bytes);
        writer.U8((byte)request.Operation);
        writer.U64(request.Volume.Value);
        request.Id.Write(writer);
        writer.VarUInt((ulong)request.Offset);
        writer.VarUInt((ulong)request.Count);
        return Seal(writer, request.Header);
    }

    /// <summary>Encodes a report.</summary>
    public static byte[] Write(ChunkReport report)
    {
        var writer = new ByteWriter(Bytes);
        writer.U8((byte)report.Status);
        writer.U64(report.Replica.Value);
        writer.VarUInt((ulong)report.Count);
        return Seal(writer, report.Header);
    }

    /// <summary>Decodes a request. Returns null if it is malformed.</summary>
    public static ChunkRequest? ReadRequest(ReadOnlySpan<byte> frame)
    {
        if (!IsSealed(frame)) { return null; }
        var reader = new ByteReader(frame);
        var request = new ChunkRequest(
            (ChunkOperation)reader.U8(), new(reader.U64()), ChunkId.Read(ref reader),
            reader.ReadCount(ChunkHeader.MaxLength), reader.ReadCount(ChunkHeader.MaxLength),
            ChunkHeader.Read(reader.Raw(reader.Remaining)));
        bool isValid = request.Operation switch
        {
            ChunkOperation.Write => request.Header?.Id == request.Id,
            ChunkOperation.Read => request.Count > 0 && (request.Offset | request.Count) % ChunkHeader.BlockBytes == 0,
            _ => request.Operation == ChunkOperation.Discard,
        };
        return isValid && reader.AtEnd ? request : null;
    }

    /// <summary>Decodes a report. Returns null if it is malformed.</summary>
    public static ChunkReport? ReadReport(ReadOnlySpan<byte> frame)
    {
        if (!IsSealed(frame)) { return null; }
        var reader = new ByteReader(frame);
        var report = new ChunkReport(
            (ChunkStatus)reader.U8(), new(reader.U64()), Count: reader.ReadCount(ChunkHeader.MaxLength),
            Header: ChunkHeader.Read(reader.Raw(reader.Remaining)));
        bool isValid = report.Status <= ChunkStatus.Full && report.Count <= (report.Header?.Length ?? 0);
        return isValid && reader.AtEnd ? report : null;
    }

    private static byte[] Seal(ByteWriter writer, ChunkHeader? header)
    {
        header?.Write(writer);
        writer.Reserve(CrcOffset - writer.Length).Clear();
        writer.U32(Crc32C.Compute(writer.Written));
        return writer.ToArray();
    }

    private static bool IsSealed(ReadOnlySpan<byte> frame) => frame.Length == Bytes
        && Crc32C.Compute(frame[..CrcOffset]) == BinaryPrimitives.ReadUInt32LittleEndian(frame[CrcOffset..]);
}
