using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Reads;

/// <summary>The result of any <see cref="TableRead"/>.</summary>
/// <param name="Status">How it ended.</param>
public sealed record ReadResult(ReplyStatus Status)
{
    /// <summary>Why the request is invalid.</summary>
    public string Message { get; init; } = "";

    /// <summary>The items. Only <see cref="GetItems"/> returns nulls, for missing items.</summary>
    public ImmutableArray<Item?> Items { get; init; } = [];

    /// <summary>The number of items that passed the filter.</summary>
    public long Count { get; init; }

    /// <summary>The number of items before the filter.</summary>
    public int Scanned { get; init; }

    /// <summary>The size of the items before the filter and the projection.</summary>
    public long Bytes { get; init; }

    /// <summary>The LastEvaluatedKey, if the page is full.</summary>
    public Item? LastKey { get; init; }

    /// <summary>The slot at which a scan or count continues in another shard, if the page is not full; or 0.</summary>
    public int NextSlot { get; init; }

    /// <summary>Further results, in a format that the read defines.</summary>
    public ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>Decodes a result. Its status is Malformed if the bytes are not one.</summary>
    public static ReadResult Decode(ReadOnlySpan<byte> bytes) =>
        Fields.TryWhole(bytes, Read, out ReadResult result) ? result : new(ReplyStatus.Malformed);

    /// <summary>Reads a result.</summary>
    public static ReadResult Read(ref ByteReader from) => new((ReplyStatus)from.U8())
    {
        Message = from.Text(),
        Items = from.List(TableLimits.MaxPageBytes, Item.ReadOptional),
        Count = from.Natural(),
        Scanned = from.ReadCount(int.MaxValue),
        Bytes = from.Natural(),
        LastKey = Item.ReadOptional(ref from),
        NextSlot = from.ReadCount(SlotRange.Count - 1),
        Payload = from.Bytes().ToArray(),
    };

    /// <summary>Appends the next shard's part of a page to this one.</summary>
    public ReadResult Concat(ReadResult next) => next with
    {
        Items = Items.AddRange(next.Items),
        Count = Count + next.Count,
        Scanned = Scanned + next.Scanned,
        Bytes = Bytes + next.Bytes,
    };

    /// <summary>Appends the encoded result.</summary>
    public void Write(ByteWriter to)
    {
        to.U8((byte)Status);
        to.Text(Message);
        to.List(Items, static (item, writer) => Item.WriteOptional(writer, item));
        to.Natural(Count);
        to.Natural(Scanned);
        to.Natural(Bytes);
        Item.WriteOptional(to, LastKey);
        to.Natural(NextSlot);
        to.Bytes(Payload.Span);
    }
}
