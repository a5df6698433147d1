using System.Globalization;
using System.Text;
using System.Text.Json;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Dashboard;

/// <summary>Reads the fields of the page's request. A wrong field throws a <see cref="StreamException"/>.</summary>
/// <param name="body">A JSON object. A field that is null counts as missing.</param>
internal sealed class StreamQuestion(JsonElement body)
{
    /// <summary>The exception for a request that the page should not have sent.</summary>
    public static StreamException Invalid(string message) => new(StreamError.InvalidRequest, message);

    /// <summary>Returns a string that fits into a Kafka request, or null if it is missing or empty.</summary>
    public string? Text(string name) => Field(name) is not { } value ? null
        : TextOf(value, name) is { Length: > 0 } text ? text : null;

    /// <summary>Returns a string that must be there.</summary>
    public string Required(string name) => Text(name) ?? throw Missing(name);

    /// <summary>Returns an integer from a number or from a string, which keeps all digits of a large offset.</summary>
    public long? Number(string name, long min = 0, long max = long.MaxValue) =>
        Field(name) is not { } value ? null
        : long.TryParse(value.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out long number)
            && number >= min && number <= max ? number
        : throw Invalid($"'{name}' must be an integer from {min} to {max}.");

    /// <summary>Returns a Boolean; false if it is missing.</summary>
    public bool Flag(string name) => Field(name)?.ValueKind switch
    {
        null or JsonValueKind.False => false,
        JsonValueKind.True => true,
        _ => throw Invalid($"'{name}' must be true or false."),
    };

    /// <summary>Returns the partition's number, or null if it is missing.</summary>
    public int? Partition() => (int?)Number("partition", max: int.MaxValue);

    /// <summary>Returns the bytes of a string in base64, or null if it is missing.</summary>
    public ReadOnlyMemory<byte>? Bytes(string name)
    {
        if (Field(name) is not { } value) { return null; }
        return value.ValueKind == JsonValueKind.String && value.TryGetBytesFromBase64(out byte[]? bytes)
            ? bytes
            : throw Invalid($"'{name}' must be a string in base64.");
    }

    /// <summary>Returns the objects of an array; none if it is missing.</summary>
    public IEnumerable<StreamQuestion> List(string name) =>
        Field(name) is not { } value ? []
        : value.ValueKind == JsonValueKind.Array
            && value.EnumerateArray().All(static item => item.ValueKind == JsonValueKind.Object)
            ? value.EnumerateArray().Select(static item => new StreamQuestion(item))
        : throw Invalid($"'{name}' must be an array of objects.");

    /// <summary>Returns the position that <c>position</c> names, or null if it is missing.</summary>
    public StreamPosition? Position() => Text("position") switch
    {
        null => null,
        "earliest" => StreamPosition.Earliest,
        "latest" => StreamPosition.Latest,
        "offset" => StreamPosition.AtOffset(Number("offset") ?? throw Missing("offset")),
        "time" => StreamPosition.AtTime(Number("time") ?? throw Missing("time")),
        _ => throw Invalid("'position' must be earliest, latest, offset or time."),
    };

    private static StreamException Missing(string name) => Invalid($"'{name}' is missing.");

    private static string TextOf(JsonElement value, string name)
    {
        try
        {
            if (value.GetString() is { } text && Encoding.UTF8.GetByteCount(text) <= short.MaxValue) { return text; }
        }
        catch (InvalidOperationException)
        {
            // The value has another type, or contains half of a surrogate pair.
        }

        throw Invalid($"'{name}' must be a string of at most {short.MaxValue} bytes.");
    }

    private JsonElement? Field(string name) =>
        body.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null ? value : null;
}
