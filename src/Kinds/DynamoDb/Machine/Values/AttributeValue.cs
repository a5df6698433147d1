using System.Collections.Immutable;
using System.Text;
using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Values;

/// <summary>An immutable value of any of DynamoDB's types. Equal values have equal bytes.</summary>
public sealed class AttributeValue : IEquatable<AttributeValue>, IComparable<AttributeValue>
{
    private static readonly AttributeValue True = new(AttributeType.BOOL, new byte[] { 1 });
    private static readonly AttributeValue False = new(AttributeType.BOOL, new byte[] { 0 });

    // These are computed on first use. Threads that race compute the same.
    private int _size;
    private ImmutableArray<AttributeValue> _elements;
    private Item? _map;

    private AttributeValue(AttributeType type, ReadOnlyMemory<byte> bytes, int size = -1) =>
        (Type, Bytes, _size) = (type, bytes, size);

    /// <summary>The value of the type NULL.</summary>
    public static AttributeValue Null { get; } = new(AttributeType.NULL, default);

    /// <summary>The type of the value.</summary>
    public AttributeType Type { get; }

    /// <summary>The UTF-8 of a string, the content of a binary, or the encoded payload of another type.</summary>
    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>The size in bytes, as DynamoDB counts it.</summary>
    public int Size => _size >= 0 ? _size : _size = ValueFormat.Measure(Type, Bytes.Span, int.MaxValue);

    /// <summary>Whether this is a string, a number or a binary. Only these have an order.</summary>
    public bool IsKeyType => Type is AttributeType.S or AttributeType.N or AttributeType.B;

    /// <summary>Whether this is a set.</summary>
    public bool IsSet => Type is AttributeType.SS or AttributeType.NS or AttributeType.BS;

    /// <summary>Whether this is an empty string, binary, list or map.</summary>
    public bool IsEmpty => Bytes.IsEmpty && Type != AttributeType.NULL;

    /// <summary>The elements of a list, or those of a set in ascending order. Other types have none.</summary>
    public ImmutableArray<AttributeValue> Elements => _elements.IsDefault ? _elements = DecodeElements() : _elements;

    /// <summary>Makes a string.</summary>
    public static AttributeValue String(string text) => new(AttributeType.S, Encoding.UTF8.GetBytes(text));

    /// <summary>Makes a binary. The bytes are not copied and must not change.</summary>
    public static AttributeValue Binary(ReadOnlyMemory<byte> bytes) => new(AttributeType.B, bytes);

    /// <summary>Makes a number.</summary>
    public static AttributeValue From(Number number) => new(AttributeType.N, number.Encode());

    /// <summary>Makes a Boolean.</summary>
    public static AttributeValue From(bool value) => value ? True : False;

    /// <summary>Makes a list.</summary>
    public static AttributeValue List(params IEnumerable<AttributeValue> elements) => Join(AttributeType.L, elements);

    /// <summary>Makes a map.</summary>
    public static AttributeValue Map(Item attributes) =>
        new(AttributeType.M, attributes.Encoded, ValueFormat.ContainerBytes + attributes.Count + attributes.Size);

    /// <summary>Makes a set of the type SS, NS or BS from at least one element. Duplicates count once.</summary>
    public static AttributeValue Set(AttributeType type, params IEnumerable<AttributeValue> elements)
    {
        AttributeValue set = Join(type, new SortedSet<AttributeValue>(elements));
        Invariant.Holds(set.IsSet && set.Size >= 0, $"the elements do not form a set of the type {type}");
        return set;
    }

    /// <summary>Returns the type of the elements of a set.</summary>
    public static AttributeType ElementTypeOf(AttributeType setType) => setType switch
    {
        AttributeType.SS => AttributeType.S,
        AttributeType.NS => AttributeType.N,
        AttributeType.BS => AttributeType.B,
        _ => throw Invariant.Unreachable(setType),
    };

    /// <summary>Returns the value that has these <see cref="Bytes"/>, or null if they are malformed.</summary>
    public static AttributeValue? Decode(AttributeType type, ReadOnlyMemory<byte> bytes) =>
        ValueFormat.Measure(type, bytes.Span, TableLimits.MaxDepth) is >= 0 and int size
            ? new(type, bytes, size)
            : null;

    /// <summary>Reads and checks a value. Malformed bytes make the reader fail.</summary>
    public static AttributeValue Read(ref ByteReader from) =>
        Decode((AttributeType)from.U8(), from.Bytes().ToArray()) ?? ValueFormat.Fail(ref from, Null);

    /// <summary>Writes type | length | payload.</summary>
    public void Write(ByteWriter to)
    {
        to.U8((byte)Type);
        to.Bytes(Bytes.Span);
    }

    /// <summary>Returns the text of a string.</summary>
    public string AsString() => Encoding.UTF8.GetString(BytesOf(AttributeType.S).Span);

    /// <summary>Returns the value of a number.</summary>
    public Number AsNumber()
    {
        var from = new ByteReader(BytesOf(AttributeType.N).Span);
        return Number.Read(ref from);
    }

    /// <summary>Returns the value of a Boolean.</summary>
    public bool AsBool() => BytesOf(AttributeType.BOOL).Span[0] == 1;

    /// <summary>Returns the attributes of a map.</summary>
    public Item AsMap() => _map ??= new Item(BytesOf(AttributeType.M));

    /// <summary>Orders two values of the same key type as DynamoDB does.</summary>
    public int CompareTo(AttributeValue? other) => other is null ? 1 : Bytes.Span.SequenceCompareTo(other.Bytes.Span);

    /// <inheritdoc/>
    public bool Equals(AttributeValue? other) => Type == other?.Type && Bytes.Span.SequenceEqual(other.Bytes.Span);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as AttributeValue);

    /// <inheritdoc/>
    public override int GetHashCode() => unchecked((int)Crc32C.Compute(Bytes.Span));

    /// <summary>Returns the value as DynamoDB's error messages show it, such as {N:5}.</summary>
    public override string ToString() => $"{{{Type}:" + Type switch
    {
        AttributeType.S => AsString(),
        AttributeType.N => AsNumber().ToString(),
        AttributeType.B => Convert.ToBase64String(Bytes.Span),
        AttributeType.BOOL => AsBool() ? "true" : "false",
        AttributeType.NULL => "true",
        AttributeType.M => AsMap().ToString(),
        _ => $"[{string.Join(", ", Elements)}]",
    } + "}";

    /// <summary>Concatenates two lists without decoding them.</summary>
    internal AttributeValue Append(AttributeValue list) =>
        new(Type, (byte[])[.. Bytes.Span, .. list.Bytes.Span], Size + list.Size - ValueFormat.ContainerBytes);

    /// <summary>Reads the next value of a container that was checked before, and shares its memory.</summary>
    internal static AttributeValue Slice(ReadOnlyMemory<byte> container, ref ByteReader from)
    {
        var type = (AttributeType)from.U8();
        int length = from.Bytes().Length;
        return new(type, container.Slice(from.Offset - length, length));
    }

    private static AttributeValue Join(AttributeType type, IEnumerable<AttributeValue> elements)
    {
        var to = new ByteWriter(32);
        foreach (AttributeValue element in elements) { element.Write(to); }
        return new(type, to.WrittenMemory);
    }

    private ImmutableArray<AttributeValue> DecodeElements()
    {
        if (Type != AttributeType.L && !IsSet) { return []; }
        ImmutableArray<AttributeValue>.Builder elements = ImmutableArray.CreateBuilder<AttributeValue>();
        for (var from = new ByteReader(Bytes.Span); from.Remaining > 0;) { elements.Add(Slice(Bytes, ref from)); }
        return elements.DrainToImmutable();
    }

    private ReadOnlyMemory<byte> BytesOf(AttributeType expected)
    {
        Invariant.Holds(Type == expected, $"a value of the type {Type} is used as {expected}");
        return Bytes;
    }
}
