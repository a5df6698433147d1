using System.Collections.Immutable;
using System.Text;
using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Values;

/// <summary>Immutable named values: an item, a key, or the content of a map. Equal items have equal bytes.</summary>
public sealed class Item : IEquatable<Item>
{
    // Up to this many attributes, a walk through the bytes is cheaper than decoding them for a binary search.
    private const int MaxWalkedAttributes = 32;
    private const int MaxWalkedNameBytes = 128;

    private static readonly Comparer<string> NameOrder = Comparer<string>.Create(CompareNames);

    private ImmutableArray<(string Name, AttributeValue Value)> _attributes;

    internal Item(ReadOnlyMemory<byte> encoded, int levels = int.MaxValue)
    {
        Encoded = encoded;
        Size = ValueFormat.MeasureAttributes(encoded.Span, levels, out int count);
        Count = count;
    }

    private Item(ReadOnlyMemory<byte> encoded, int size, int count) => (Encoded, Size, Count) = (encoded, size, count);

    /// <summary>The item without attributes.</summary>
    public static Item Empty { get; } = new(default);

    /// <summary>The canonical bytes. They can be about three times as long as <see cref="Size"/>.</summary>
    public ReadOnlyMemory<byte> Encoded { get; }

    /// <summary>The size of all names and values in bytes, as DynamoDB counts it.</summary>
    public int Size { get; }

    /// <summary>The number of attributes.</summary>
    public int Count { get; }

    /// <summary>The attributes, in the order of their names' UTF-8.</summary>
    public ImmutableArray<(string Name, AttributeValue Value)> Attributes =>
        _attributes.IsDefault ? _attributes = DecodeAttributes() : _attributes;

    /// <summary>Returns the value of an attribute, or null if there is none.</summary>
    public AttributeValue? this[string name]
    {
        get
        {
            Span<byte> utf8 = stackalloc byte[MaxWalkedNameBytes];
            if (Count > MaxWalkedAttributes || !Encoding.UTF8.TryGetBytes(name, utf8, out int length))
            {
                return Search(name);
            }

            for (var from = new ByteReader(Encoded.Span); from.Remaining > 0;)
            {
                if (from.Bytes().SequenceEqual(utf8[..length])) { return AttributeValue.Slice(Encoded, ref from); }
                from.U8();
                from.Bytes();
            }

            return null;
        }
    }

    /// <summary>Makes an item. Of attributes with the same name, the last one counts.</summary>
    public static Item Of(params IEnumerable<(string Name, AttributeValue Value)> attributes)
    {
        (string Name, AttributeValue Value)[] sorted = [.. attributes];
        int bytes = ValueFormat.HeaderBytes;
        bool isSorted = true;
        for (int i = 0; i < sorted.Length; i++)
        {
            bytes += sorted[i].Name.Length + sorted[i].Value.Bytes.Length + 4;
            isSorted = isSorted && (i == 0 || CompareNames(sorted[i - 1].Name, sorted[i].Name) <= 0);
        }

        if (!isSorted) { sorted = [.. sorted.OrderBy(static one => one.Name, NameOrder)]; }
        var to = new ByteWriter(bytes);
        int size = 0;
        int count = 0;
        for (int i = 0; i < sorted.Length; i++)
        {
            (string name, AttributeValue value) = sorted[i];
            if (i + 1 < sorted.Length && sorted[i + 1].Name == name) { continue; }
            to.Text(name);
            value.Write(to);
            size += Encoding.UTF8.GetByteCount(name) + value.Size;
            count++;
        }

        return new(to.WrittenMemory, size, count);
    }

    /// <summary>Returns the item that has these bytes, or null if they are malformed. They are not copied.</summary>
    public static Item? Decode(ReadOnlyMemory<byte> encoded) =>
        new Item(encoded, TableLimits.MaxDepth) is { Size: >= 0 } item ? item : null;

    /// <summary>Reads and checks an item. Malformed bytes make the reader fail.</summary>
    public static Item Read(ref ByteReader from) => Decode(from.Bytes().ToArray()) ?? ValueFormat.Fail(ref from, Empty);

    /// <summary>Reads what <see cref="WriteOptional"/> wrote.</summary>
    public static Item? ReadOptional(ref ByteReader from) => from.Bool() ? Read(ref from) : null;

    /// <summary>Writes an item that may be absent.</summary>
    public static void WriteOptional(ByteWriter to, Item? item)
    {
        to.Bool(item is not null);
        item?.Write(to);
    }

    /// <summary>Writes a length and the canonical bytes.</summary>
    public void Write(ByteWriter to) => to.Bytes(Encoded.Span);

    /// <summary>Returns a copy in which an attribute is added or replaced.</summary>
    public Item With(string name, AttributeValue value) => Of(Attributes.Append((name, value)));

    /// <summary>Returns a copy without an attribute.</summary>
    public Item Without(string name) => Of(Attributes.Where(one => one.Name != name));

    /// <summary>Returns a copy with those of the named attributes that exist.</summary>
    public Item Only(params IEnumerable<string> names)
    {
        List<(string, AttributeValue)> found = [];
        foreach (string name in names)
        {
            if (this[name] is { } value) { found.Add((name, value)); }
        }

        return Of(found);
    }

    /// <summary>Returns the attributes of both items, with the argument's value where both have one.</summary>
    public Item Merge(Item winner) => Of(Attributes.Concat(winner.Attributes));

    /// <inheritdoc/>
    public bool Equals(Item? other) => other is not null && Encoded.Span.SequenceEqual(other.Encoded.Span);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as Item);

    /// <inheritdoc/>
    public override int GetHashCode() => unchecked((int)Crc32C.Compute(Encoded.Span));

    /// <inheritdoc/>
    public override string ToString() =>
        $"{{{string.Join(", ", Attributes.Select(static one => $"{one.Name}={one.Value}"))}}}";

    /// <summary>Returns an item with the same bytes whose decoded parts are not retained by this one.</summary>
    /// <remarks>Those parts can be far larger than the bytes, and a page or a transaction holds many items.</remarks>
    internal Item WorkingCopy() => new(Encoded, Size, Count);

    /// <summary>Finds an attribute among the decoded ones, so that repeated searches share their work.</summary>
    internal AttributeValue? Search(string name)
    {
        ImmutableArray<(string Name, AttributeValue Value)> attributes = Attributes;
        for (int low = 0, high = attributes.Length; low < high;)
        {
            int middle = (low + high) / 2;
            int order = CompareNames(attributes[middle].Name, name);
            if (order == 0) { return attributes[middle].Value; }
            (low, high) = order < 0 ? (middle + 1, high) : (low, middle);
        }

        return null;
    }

    // UTF-8 sorts as UTF-16 does, except that surrogates come after all other characters.
    private static int CompareNames(string left, string right)
    {
        int same = left.AsSpan().CommonPrefixLength(right);
        if (same == left.Length || same == right.Length) { return left.Length - right.Length; }
        return Rank(left[same]) - Rank(right[same]);

        static int Rank(char unit) => char.IsSurrogate(unit) ? unit + char.MaxValue : unit;
    }

    private ImmutableArray<(string, AttributeValue)> DecodeAttributes()
    {
        var attributes = ImmutableArray.CreateBuilder<(string, AttributeValue)>(Count);
        for (var from = new ByteReader(Encoded.Span); from.Remaining > 0;)
        {
            attributes.Add((from.Text(), AttributeValue.Slice(Encoded, ref from)));
        }

        return attributes.MoveToImmutable();
    }
}
