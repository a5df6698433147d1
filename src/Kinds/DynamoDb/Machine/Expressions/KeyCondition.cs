using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Expressions;

/// <summary>The items of a Query: one partition key, and optionally a range of sort keys.</summary>
public sealed record KeyCondition(AttributeValue Partition, SortCondition? Sort)
{
    /// <summary>Reads a key condition. Malformed bytes make the reader fail.</summary>
    public static KeyCondition Read(ref ByteReader from) =>
        new(AttributeValue.Read(ref from), from.Bool() ? SortCondition.Read(ref from) : null);

    /// <summary>Writes the condition.</summary>
    public void Write(ByteWriter to)
    {
        Partition.Write(to);
        to.Bool(Sort is not null);
        Sort?.Write(to);
    }
}
