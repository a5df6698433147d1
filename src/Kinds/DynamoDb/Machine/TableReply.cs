using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine;

/// <summary>The write capacity that a write consumed in one index.</summary>
/// <param name="IndexId">The index.</param>
/// <param name="Units">One unit for each started KB of each row that was written or deleted.</param>
public readonly record struct IndexUnits(long IndexId, int Units);

/// <summary>The reply to any <see cref="TableCommand"/>.</summary>
/// <param name="Status">How it ended.</param>
public sealed record TableReply(ReplyStatus Status)
{
    private const int MaxResults = 128;

    /// <summary>Success without further information.</summary>
    public static TableReply Ok { get; } = new(ReplyStatus.Ok);

    /// <summary>Why the request is invalid.</summary>
    public string Message { get; init; } = "";

    /// <summary>The attributes that a write asked for, or the item that failed its condition.</summary>
    public Item? Item { get; init; }

    /// <summary>The larger of the item's sizes before and after a write.</summary>
    public int Bytes { get; init; }

    /// <summary>The indexes that a write changed.</summary>
    public ImmutableArray<IndexUnits> Indexes { get; init; } = [];

    /// <summary>The table that was created, changed or deleted, or its current state after a refusal.</summary>
    public TableDefinition? Table { get; init; }

    /// <summary>One reply for each write of a batch. These have no results of their own.</summary>
    public ImmutableArray<TableReply> Results { get; init; } = [];

    /// <summary>Further results, in a format that the command defines.</summary>
    public ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>True if this is the stored reply to an earlier attempt.</summary>
    public bool IsRepeated { get; init; }

    /// <summary>Refuses a request with the message of a ValidationException.</summary>
    public static TableReply Invalid(string message) => new(ReplyStatus.Invalid) { Message = message };

    /// <summary>Decodes a reply. Bytes that are not one leave the outcome unknown.</summary>
    public static TableReply Decode(ReadOnlySpan<byte> bytes) =>
        Fields.TryWhole(bytes, Read, out TableReply reply) ? reply : new(ReplyStatus.ReplyLost);

    /// <summary>Reads a reply.</summary>
    public static TableReply Read(ref ByteReader from) => Read(ref from, MaxResults);

    /// <summary>Appends the encoded reply.</summary>
    public void Write(ByteWriter to)
    {
        to.U8((byte)Status);
        to.Text(Message);
        Item.WriteOptional(to, Item);
        to.Natural(Bytes);
        to.List(Indexes, static (index, writer) =>
        {
            writer.Natural(index.IndexId);
            writer.Natural(index.Units);
        });
        to.Optional(Table, static (table, writer) => table.Write(writer));
        to.List(Results, static (result, writer) => result.Write(writer));
        to.Bytes(Payload.Span);
        to.Bool(IsRepeated);
    }

    private static TableReply Read(ref ByteReader from, int maxResults) => new((ReplyStatus)from.U8())
    {
        Message = from.Text(),
        Item = Item.ReadOptional(ref from),
        Bytes = from.ReadCount(int.MaxValue),
        Indexes = from.List(
            TableDefinition.MaxIndexes, static (ref one) => new IndexUnits(one.Natural(), one.ReadCount(int.MaxValue))),
        Table = from.Optional(TableDefinition.Read),
        Results = from.List(maxResults, static (ref one) => Read(ref one, maxResults: 0)),
        Payload = from.Bytes().ToArray(),
        IsRepeated = from.Bool(),
    };
}
