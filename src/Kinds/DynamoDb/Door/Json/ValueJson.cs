using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Json;

/// <summary>Converts items and values from and to DynamoDB's JSON, such as {"a":{"N":"1"}}.</summary>
internal static partial class ValueJson
{
    private const int MaxNameBytes = 65_535;
    private const int MaxQuotedElements = 100;

    // Each call has its own words for a large item. This limit only bounds the memory that reading takes.
    private const int MaxReadBytes = 2 * TableLimits.MaxItemBytes;

    private static readonly JsonEncodedText[] TypeNames =
        [.. Enum.GetNames<AttributeType>().Select(static name => JsonEncodedText.Encode(name))];

    /// <summary>Reads an item or a key. The caller checks its size.</summary>
    public static Item ReadItem(JsonElement json) => ReadAttributes(json, depth: 1);

    /// <summary>Reads one value.</summary>
    public static AttributeValue ReadValue(JsonElement json) => ReadValue(json, depth: 1);

    /// <summary>Returns the name of an attribute, or throws if it is empty or too long.</summary>
    public static string CheckName(string name) => Encoding.UTF8.GetByteCount(name) switch
    {
        0 => throw ValidationException.InvalidParameter("Empty attribute name"),
        > MaxNameBytes => throw ValidationException.InvalidParameter(
            $"Attribute name is too large, must be less than {MaxNameBytes + 1} bytes"),
        _ => name,
    };

    private static Item ReadAttributes(JsonElement json, int depth)
    {
        List<(string, AttributeValue)> attributes = [];
        int bytes = 0;
        foreach (JsonProperty property in Parameters.Expect(json, JsonValueKind.Object).EnumerateObject())
        {
            string name = CheckName(property.Name);
            AttributeValue value = ReadValue(property.Value, depth);
            bytes = Bounded(bytes + name.Length + value.Size);
            attributes.Add((name, value));
        }

        return Item.Of(attributes);
    }

    private static AttributeValue ReadValue(JsonElement json, int depth)
    {
        if (depth > TableLimits.MaxDepth)
        {
            throw new ValidationException("Nesting Levels have exceeded supported limits");
        }

        if (json.ValueKind == JsonValueKind.Null) { throw NotOneType("is empty"); }
        AttributeValue? value = null;
        foreach (JsonProperty property in Parameters.Expect(json, JsonValueKind.Object).EnumerateObject())
        {
            if (property.Value.ValueKind == JsonValueKind.Null || TypeOf(property) is not { } type) { continue; }
            if (value is not null) { throw NotOneType("has more than one datatypes set"); }
            value = ReadContent(type, property.Value, depth);
        }

        return value ?? throw NotOneType("is empty");
    }

    private static AttributeValue ReadContent(AttributeType type, JsonElement json, int depth) => type switch
    {
        AttributeType.S => AttributeValue.Decode(type, Utf8Of(json).ToArray())
            ?? throw DynamoDbException.Serialization("A string is not valid UTF-8"),
        AttributeType.N => AttributeValue.From(Number.Parse(Utf8Of(json))),
        AttributeType.B => Parameters.Expect(json, JsonValueKind.String).TryGetBytesFromBase64(out byte[]? bytes)
            ? AttributeValue.Binary(bytes)
            : throw DynamoDbException.Serialization("A binary value is not valid Base64"),
        AttributeType.BOOL => AttributeValue.From(BoolOf(json)),
        AttributeType.NULL => BoolOf(json)
            ? AttributeValue.Null
            : throw ValidationException.InvalidParameter("Null attribute value types must have the value of true"),
        AttributeType.L => AttributeValue.List(ReadElements(json, null, depth + 1)),
        AttributeType.M => AttributeValue.Map(ReadAttributes(json, depth + 1)),
        _ => ReadSet(type, json, depth),
    };

    // The elements of a list name their own types.
    private static IEnumerable<AttributeValue> ReadElements(JsonElement json, AttributeType? type, int depth)
    {
        int bytes = 0;
        foreach (JsonElement element in Parameters.Expect(json, JsonValueKind.Array).EnumerateArray())
        {
            AttributeValue value = type is null ? ReadValue(element, depth) : ReadContent(type.Value, element, depth);
            bytes = Bounded(bytes + 1 + value.Size);
            yield return value;
        }
    }

    private static AttributeValue ReadSet(AttributeType type, JsonElement json, int depth)
    {
        int count = Parameters.Expect(json, JsonValueKind.Array).GetArrayLength();
        if (count == 0)
        {
            throw ValidationException.InvalidParameter(type switch
            {
                AttributeType.SS => "An string set  may not be empty",
                AttributeType.NS => "An number set  may not be empty",
                _ => "Binary sets should not be empty",
            });
        }

        var distinct = new SortedSet<AttributeValue>(ReadElements(json, AttributeValue.ElementTypeOf(type), depth));
        if (distinct.Count == count) { return AttributeValue.Set(type, distinct); }
        string elements = Parameters.Echo(string.Join(", ", json.EnumerateArray().Take(MaxQuotedElements)));
        throw ValidationException.InvalidParameter($"Input collection [{elements}] contains duplicates.");
    }

    private static AttributeType? TypeOf(JsonProperty property)
    {
        for (int i = 0; i < TypeNames.Length; i++)
        {
            if (property.NameEquals(TypeNames[i].EncodedUtf8Bytes)) { return AttributeType.S + (byte)i; }
        }

        return null;
    }

    private static ReadOnlySpan<byte> Utf8Of(JsonElement json)
    {
        ReadOnlySpan<byte> text = JsonMarshal.GetRawUtf8Value(Parameters.Expect(json, JsonValueKind.String))[1..^1];
        return text.Contains((byte)'\\') ? Encoding.UTF8.GetBytes(json.GetString()!) : text;
    }

    private static bool BoolOf(JsonElement json) => json.ValueKind is JsonValueKind.True or JsonValueKind.False
        ? json.GetBoolean()
        : throw DynamoDbException.Serialization($"{json.ValueKind} value cannot be converted to Boolean");

    private static int Bounded(int bytes) => bytes <= MaxReadBytes
        ? bytes
        : throw new ValidationException("Item size has exceeded the maximum allowed size");

    private static ValidationException NotOneType(string defect) =>
        new($"Supplied AttributeValue {defect}, must contain exactly one of the supported datatypes");
}
