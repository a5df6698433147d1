using Quorate.Core;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Streams;

namespace Quorate.DynamoDb.Machine.Reads;

/// <summary>The first byte of a read. Members exchange these numbers, so they are never reused.</summary>
internal enum ReadCode : byte
{
    GetItems = 0x10,
    QueryPage = 0x11,
    ScanPage = 0x12,
    MeasureTable = 0x13,
    CountRows = 0x1F,

    ReadProgress = 0x20,
    ReadCatalogue = 0x21,

    ReadStream = 0x30,
    MeasureStreams = 0x31,

    GetVersions = 0x40,
    ListVersions = 0x41,
    ProbeStream = 0x42,
}

/// <summary>A function of one shard's view. It can be sent to a member that has the shard.</summary>
public abstract record TableRead
{
    internal abstract ReadCode Code { get; }

    /// <summary>Decodes a read. Returns null if it is malformed.</summary>
    public static TableRead? Decode(ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        TableRead? read = (ReadCode)from.U8() switch
        {
            ReadCode.GetItems => GetItems.Read(ref from),
            ReadCode.QueryPage => QueryPage.Read(ref from),
            ReadCode.ReadStream => ReadStream.Read(ref from),
            ReadCode.MeasureStreams => new MeasureStreams(),
            ReadCode.ScanPage => ScanPage.Read(ref from),
            ReadCode.ReadProgress => new ReadProgress(),
            ReadCode.ReadCatalogue => new ReadCatalogue(from.Natural()),
            ReadCode.MeasureTable => new MeasureTable(from.Natural(), from.Natural()),
            ReadCode.CountRows => new CountRows(from.Natural(), from.Natural(), from.Bytes().ToArray()),
            ReadCode.GetVersions => GetVersions.Read(ref from),
            ReadCode.ListVersions => ListVersions.Read(ref from),
            ReadCode.ProbeStream => new ProbeStream(from.Natural(), from.Natural()),
            _ => null,
        };
        return from.AtEnd ? read : null;
    }

    /// <summary>Runs the read.</summary>
    /// <param name="view">The shard's state.</param>
    /// <param name="respectsLocks">True for a linearizable read, which is Locked while a transaction writes.</param>
    public abstract ReadResult Run(IStoreReader view, bool respectsLocks = true);

    /// <summary>Appends the encoded read.</summary>
    public void Write(ByteWriter to)
    {
        to.U8((byte)Code);
        WriteFields(to);
    }

    /// <summary>Returns the encoded read.</summary>
    public byte[] ToBytes() => Fields.Encode(Write);

    internal abstract void WriteFields(ByteWriter to);
}
