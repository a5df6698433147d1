using System.Collections.Immutable;
using System.Runtime.CompilerServices;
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

    internal bool Accepts(AttributeValue value) => value.Type == Type && value.Size > 0;
}

/// <summary>The key of a table or an index. Only a global index has several attributes in one of its parts.</summary>
/// <param name="Partitions">The attributes of the partition key (HASH), which are hashed together.</param>
/// <param name="Sorts">The attributes of the sort key (RANGE), the most significant first.</param>
public sealed record KeySchema(ImmutableArray<KeyElement> Partitions, ImmutableArray<KeyElement> Sorts)
{
    /// <summary>The maximum number of attributes in a partition key, and also in a sort key.</summary>
    public const int MaxAttributes = 4;

    // It follows the first attribute, where other keys have their number of sort attributes.
    private const byte CompositeFormat = 2;

    /// <summary>Makes a key with one partition attribute and at most one sort attribute.</summary>
    [OverloadResolutionPriority(1)]
    public KeySchema(KeyElement partition, KeyElement? sort = null)
        : this([partition], sort is null ? [] : [sort])
    {
    }

    /// <summary>The first attribute of the partition key.</summary>
    public KeyElement Partition => Partitions[0];

    /// <summary>The first attribute of the sort key, if there is one.</summary>
    public KeyElement? Sort => Sorts.IsEmpty ? null : Sorts[0];

    /// <summary>True if a part has several attributes, which needs <see cref="FeatureLevel.CompositeKeys"/>.</summary>
    public bool IsComposite => Partitions.Length > 1 || Sorts.Length > 1;

    /// <summary>Its attributes in order.</summary>
    public IEnumerable<KeyElement> Elements => Partitions.Concat(Sorts);

    /// <summary>The names of its attributes.</summary>
    public IEnumerable<string> Names => Elements.Select(static element => element.Name);

    /// <summary>True if an attribute is part of the key.</summary>
    public bool Contains(string name) => Contains(Partitions, name) || Contains(Sorts, name);

    /// <summary>True if an item has valid values for all attributes of the key.</summary>
    public bool Accepts(Item item) => Accepts(Partitions, item, TableLimits.MaxPartitionKeyBytes)
        && Accepts(Sorts, item, TableLimits.MaxSortKeyBytes);

    /// <inheritdoc/>
    public bool Equals(KeySchema? other) =>
        other is not null && Partitions.SequenceEqual(other.Partitions) && Sorts.SequenceEqual(other.Sorts);

    /// <inheritdoc/>
    public override int GetHashCode() => Partition.Name.Length;

    internal static KeySchema Read(ref ByteReader from)
    {
        var first = KeyElement.Read(ref from);
        int format = from.ReadCount(CompositeFormat);
        if (format != CompositeFormat) { return new(first, format == 0 ? null : KeyElement.Read(ref from)); }
        var key = new KeySchema(
            [first, .. from.List(MaxAttributes - 1, KeyElement.Read)], from.List(MaxAttributes, KeyElement.Read));
        from.Require(key.IsComposite);
        return key;
    }

    internal void Write(ByteWriter to)
    {
        Partition.Write(to);
        if (!IsComposite)
        {
            to.Optional(Sort, static (sort, writer) => sort.Write(writer));
            return;
        }

        to.U8(CompositeFormat);
        to.List(Partitions[1..], static (element, writer) => element.Write(writer));
        to.List(Sorts, static (element, writer) => element.Write(writer));
    }

    private static bool Contains(ImmutableArray<KeyElement> part, string name)
    {
        foreach (KeyElement element in part)
        {
            if (element.Name == name) { return true; }
        }

        return false;
    }

    // The limit applies to the attributes of a part together.
    private static bool Accepts(ImmutableArray<KeyElement> part, Item item, int maxBytes)
    {
        foreach (KeyElement element in part)
        {
            if (item[element.Name] is not { } value || !element.Accepts(value)) { return false; }
            maxBytes -= value.Size;
        }

        return maxBytes >= 0;
    }
}
