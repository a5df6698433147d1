using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Expressions;

/// <summary>The items of a Query: one partition key, and optionally a range of sort keys.</summary>
/// <param name="Partition">The value of the key's first attribute.</param>
/// <param name="Sort">The range of the attribute that follows all those with a value.</param>
public sealed record KeyCondition(AttributeValue Partition, SortCondition? Sort)
{
    private const int HasSort = 1;
    private const int HasFurther = 2;

    /// <summary>The values of the next attributes of a composite key: partition attributes, then sort ones.</summary>
    public ImmutableArray<AttributeValue> Further { get; init; } = [];

    /// <summary>Reads a key condition. Malformed bytes make the reader fail.</summary>
    public static KeyCondition Read(ref ByteReader from)
    {
        var partition = AttributeValue.Read(ref from);
        int flags = from.ReadCount(HasSort | HasFurther);
        var key = new KeyCondition(partition, (flags & HasSort) == 0 ? null : SortCondition.Read(ref from));
        if ((flags & HasFurther) == 0) { return key; }
        key = key with { Further = from.List(2 * KeySchema.MaxAttributes, AttributeValue.Read) };
        from.Require(!key.Further.IsEmpty);
        return key;
    }

    /// <summary>Writes the condition.</summary>
    public void Write(ByteWriter to)
    {
        Partition.Write(to);
        to.Natural((Sort is null ? 0 : HasSort) | (Further.IsEmpty ? 0 : HasFurther));
        Sort?.Write(to);
        if (!Further.IsEmpty) { to.List(Further, static (value, writer) => value.Write(writer)); }
    }
}
