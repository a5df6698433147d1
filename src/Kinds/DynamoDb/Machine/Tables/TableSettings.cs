using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Tables;

/// <summary>Says whether all shards have a table's definition.</summary>
public enum TableStatus : byte
{
    /// <summary>All shards have it.</summary>
    Active,

    /// <summary>Some shards may not know the table.</summary>
    Creating,

    /// <summary>Some shards may have an earlier definition.</summary>
    Updating,
}

/// <summary>The images that a stream's records have.</summary>
public enum StreamViewType : byte
{
    /// <summary>Neither image.</summary>
    KeysOnly,

    /// <summary>The item after the change.</summary>
    NewImage,

    /// <summary>The item before the change.</summary>
    OldImage,

    /// <summary>Both images.</summary>
    NewAndOldImages,
}

/// <summary>Provisioned throughput, which is stored and ignored. The default value means PAY_PER_REQUEST.</summary>
/// <param name="Read">The read capacity units.</param>
/// <param name="Write">The write capacity units.</param>
public readonly record struct Throughput(long Read, long Write)
{
    internal static Throughput ReadFields(ref ByteReader from) => new(from.VarInt(), from.VarInt());

    internal void WriteFields(ByteWriter to)
    {
        to.VarInt(Read);
        to.VarInt(Write);
    }
}

/// <summary>A tag, or a setting that only the door interprets.</summary>
/// <param name="Key">Its name.</param>
/// <param name="Value">Its value.</param>
public readonly record struct Tag(string Key, string Value)
{
    internal static Tag Read(ref ByteReader from) => new(from.Name(), from.Name());

    internal static void Write(Tag tag, ByteWriter to)
    {
        to.Text(tag.Key);
        to.Text(tag.Value);
    }
}

/// <summary>The latest stream of a table.</summary>
/// <param name="ViewType">The images that its records have.</param>
/// <param name="IsEnabled">False if it can still be read, but gets no new records.</param>
/// <param name="Id">The machine assigns it to a stream that comes with 0.</param>
/// <param name="Created">Its label, in Unix milliseconds. The machine sets it.</param>
public sealed record StreamDefinition(StreamViewType ViewType, bool IsEnabled = true, long Id = 0, long Created = 0)
{
    private const int DatedFlag = 4;

    /// <summary>True if the ids of its first shards have a date too. The machine sets it for a new stream.</summary>
    public bool IsDated { get; init; }

    internal static StreamDefinition Read(ref ByteReader from)
    {
        int type = from.ReadCount((int)StreamViewType.NewAndOldImages | DatedFlag);
        return new((StreamViewType)(type & ~DatedFlag), from.Bool(), from.Natural(), from.Natural(TableState.MaxWall))
        {
            IsDated = (type & DatedFlag) != 0,
        };
    }

    internal static void Write(StreamDefinition stream, ByteWriter to)
    {
        to.U8((byte)((int)stream.ViewType | (stream.IsDated ? DatedFlag : 0)));
        to.Bool(stream.IsEnabled);
        to.Natural(stream.Id);
        to.Natural(stream.Created);
    }
}

/// <summary>Marks a definition that only keeps a stream readable after it was disabled or lost its table.</summary>
/// <param name="TableId">The table that had the stream.</param>
/// <param name="Time">When the stream ended, in Unix milliseconds.</param>
public sealed record Retirement(long TableId, long Time)
{
    /// <summary>The maximum number of retired streams in a keyspace. A further one displaces the oldest.</summary>
    public const int MaxStreams = TableDefinition.MaxTables;

    /// <summary>When the stream may be deleted, in Unix milliseconds.</summary>
    public long Due => Time + (24 * TimeSpan.MillisecondsPerHour);

    internal static Retirement Read(ref ByteReader from) => new(from.Natural(), from.Natural(TableState.MaxWall));

    internal void Write(ByteWriter to)
    {
        to.Natural(TableId);
        to.Natural(Time);
    }
}

/// <summary>The TTL setting of a table.</summary>
/// <param name="Attribute">The attribute that says when an item expires.</param>
/// <param name="Id">The machine assigns it to a setting that comes with 0.</param>
public sealed record ExpiryDefinition(string Attribute, long Id = 0)
{
    internal static ExpiryDefinition Read(ref ByteReader from) => new(from.Name(), from.Natural());

    internal static void Write(ExpiryDefinition expiry, ByteWriter to)
    {
        to.Text(expiry.Attribute);
        to.Natural(expiry.Id);
    }
}
