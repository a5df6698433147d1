using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Streams;

/// <summary>What happened to an item. The numbers are stored.</summary>
public enum StreamEvent : byte
{
    /// <summary>It was created.</summary>
    Insert = 0,

    /// <summary>It was changed.</summary>
    Modify = 1,

    /// <summary>It was deleted.</summary>
    Remove = 2,

    /// <summary>It was deleted by its TTL.</summary>
    Expire = 3,
}

/// <summary>One change of an item.</summary>
/// <param name="Clock">The shard's clock at the change, by which the record is trimmed.</param>
/// <param name="Wall">The time of the change in Unix milliseconds, for clients.</param>
/// <param name="Event">What happened.</param>
/// <param name="Key">The item's primary key.</param>
/// <param name="Old">The item before the change, if it existed and the stream keeps old images.</param>
/// <param name="New">The item after the change, if it exists and the stream keeps new images.</param>
public sealed record StreamRecord(long Clock, long Wall, StreamEvent Event, Item Key, Item? Old, Item? New)
{
    /// <summary>The size of the key and the images, as DynamoDB counts it.</summary>
    public int Size => Key.Size + (Old?.Size ?? 0) + (New?.Size ?? 0);

    internal static byte[] Row(long streamId, long number) =>
        TableRows.Numbered(RowKind.StreamRecord, streamId, number);

    internal static long ClockOf(ReadOnlySpan<byte> value) => (long)new ByteReader(value).VarUInt();

    internal static StreamRecord Read(ref ByteReader from) => new(
        from.Natural(), from.Natural(), (StreamEvent)from.ReadCount((int)StreamEvent.Expire),
        Item.Read(ref from), Item.ReadOptional(ref from), Item.ReadOptional(ref from));

    internal void Write(ByteWriter to)
    {
        to.Natural(Clock);
        to.Natural(Wall);
        to.U8((byte)Event);
        Key.Write(to);
        Item.WriteOptional(to, Old);
        Item.WriteOptional(to, New);
    }
}
