using System.Globalization;
using System.Text.Json;
using Quorate.Kafka.Machine.Registry;

namespace Quorate.Kafka.Door.Registry;

/// <summary>The fields of a JSON object in a request. A null field counts as missing.</summary>
internal readonly struct RequestFields(JsonElement fields)
{
    /// <summary>The names of the fields that ask for something. Clients also send empty ones.</summary>
    public IEnumerable<string> Used =>
        fields.EnumerateObject().Where(static one => !IsEmpty(one.Value)).Select(static one => one.Name);

    /// <summary>Parses a whole number, or returns null.</summary>
    public static int? NumberOf(string? text) =>
        int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int number) ? number : null;

    public string? Text(string name) => Find(name) is not { } value ? null
        : value.ValueKind == JsonValueKind.String ? value.GetString() : throw Wrong(name, "a string");

    public int? Number(string name) =>
        Find(name) is { } value ? NumberOf(value.ToString()) ?? throw Wrong(name, "a 32-bit integer") : null;

    public bool? Flag(string name) => Find(name) is not { } value ? null
        : bool.TryParse(value.ToString(), out bool flag) ? flag : throw Wrong(name, "true or false");

    public IEnumerable<RequestFields> List(string name) => Find(name) is not { } value ? []
        : value.ValueKind == JsonValueKind.Array ? value.EnumerateArray().Select(static one => new RequestFields(one))
        : throw Wrong(name, "an array");

    private static bool IsEmpty(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => value.EnumerateObject().All(static one => IsEmpty(one.Value)),
        JsonValueKind.Array => value.GetArrayLength() == 0,
        JsonValueKind.String => value.ValueEquals(""),
        var kind => kind is JsonValueKind.Null or JsonValueKind.False,
    };

    private static RegistryException Wrong(string name, string type) =>
        new(RegistryError.BadRequest, $"The field '{name}' must be {type}.");

    private JsonElement? Find(string name) => fields.ValueKind == JsonValueKind.Object
        && fields.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null ? value : null;
}
