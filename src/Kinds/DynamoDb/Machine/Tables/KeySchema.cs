using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Tables;

/// <summary>An attribute of a key.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Type">S, N or B.</param>
public sealed record KeyElement(string Name, AttributeType Type)
{
    internal static KeyElement Read(ref ByteReader from)
    {
        var element = new KeyElement(from.Name(), (AttributeType)from.U8());
        from.Require(element.Type is AttributeType.S or AttributeType.N or AttributeType.B);
        return element;
    }

    internal void Write(ByteWriter to)
    {
        to.Text(Name);
        to.U8((byte)Type);
    }

    internal bool Accepts(AttributeValue? value, int maxBytes) =>
        value?.Type == Type && value.Size > 0 && value.Size <= maxBytes;
}

/// <summary>The key of a table or an index.</summary>
/// <param name="Partition">The partition key (HASH).</param>
/// <param name="Sort">The sort key (RANGE), if there is one.</param>
public sealed record KeySchema(KeyElement Partition, KeyElement? Sort = null)
{
    /// <summary>Its one or two attributes.</summary>
    public IEnumerable<KeyElement> Elements => Sort is null ? [Partition] : [Partition, Sort];

    /// <summary>The names of its attributes.</summary>
    public IEnumerable<string> Names => Elements.Select(static element => element.Name);

    /// <summary>True if an attribute is part of the key.</summary>
    public bool Contains(string name) => name == Partition.Name || name == Sort?.Name;

    /// <summary>True if an item has valid values for all attributes of the key.</summary>
    public bool Accepts(Item item) => Partition.Accepts(item[Partition.Name], TableLimits.MaxPartitionKeyBytes)
        && Sort?.Accepts(item[Sort.Name], TableLimits.MaxSortKeyBytes) != false;

    internal static KeySchema Read(ref ByteReader from) =>
        new(KeyElement.Read(ref from), from.Optional(KeyElement.Read));

    internal void Write(ByteWriter to)
    {
        Partition.Write(to);
        to.Optional(Sort, static (sort, writer) => sort.Write(writer));
    }
}
