using System.Text.Json;

namespace Quorate.Kafka.Schemas.Avro;

internal sealed record AvroField(string Name, AvroType Type, string[] Aliases, JsonElement Source)
{
    /// <summary>The default, unless the parser has found it invalid.</summary>
    public JsonElement? Default { get; set; } = Source.Find("default");
}

/// <summary>One type of an Avro schema. Only the parser changes it.</summary>
internal sealed class AvroType(string kind, string place, JsonElement source)
{
    /// <summary>The name of a primitive type, or record, enum, fixed, array, map or union.</summary>
    public string Kind { get; } = kind;

    /// <summary>The field in which the type is written, for messages.</summary>
    public string Place => place;

    public JsonElement Source => source;

    public bool IsNamed => Kind is "record" or "enum" or "fixed";

    /// <summary>The name with its namespace, or the kind of an unnamed type.</summary>
    public string FullName { get; init; } = kind;

    public string Name { get; init; } = kind;

    public string[] Aliases { get; init; } = [];

    /// <summary>The branches of a union, or the one element type of an array or a map.</summary>
    public AvroType[] Parts { get; init; } = [];

    public OrderedDictionary<string, AvroField> Fields { get; } = [];

    public string[] Symbols { get; set; } = [];

    public string? DefaultSymbol { get; set; }

    public int Size { get; set; }

    /// <summary>The scale of a decimal, or null for any other type.</summary>
    public int? Scale { get; init; }

    /// <summary>The maximum digits of a decimal.</summary>
    public int Precision => Count(source, "precision") ?? int.MaxValue;

    /// <summary>The type to which Kafka Connect converts the value, or null.</summary>
    public string? ConnectType => source.Find("connect.type")?.ToString();

    /// <summary>The annotation that gives the stored value another meaning. Readers ignore unknown ones.</summary>
    public string? Meaning => (source.Find("logicalType")?.ToString(), Kind) switch
    {
        ("decimal", "bytes" or "fixed") => $"decimal with the scale {Scale}",
        (null, "bytes") when source.Find("connect.name")?.ToString() == "org.apache.kafka.connect.data.Decimal" =>
            $"decimal with the scale {source.Find("connect.parameters")?.Find("scale")}",
        ("big-decimal", "bytes") => "big-decimal",
        ("uuid", "string" or "fixed") => "uuid",
        ("duration", "fixed") => "duration",
        var (name, _) => TimeUnits.Of(name) ?? TimeUnits.Of(source.Find("connect.name")?.ToString()),
    };

    public static bool IsPrimitive(string name) =>
        name is "null" or "boolean" or "int" or "long" or "float" or "double" or "bytes" or "string";

    public static int? Count(JsonElement owner, string key) =>
        owner.Find(key) is { ValueKind: JsonValueKind.Number } value && value.TryGetInt32(out int count) && count >= 0
            ? count
            : null;
}
