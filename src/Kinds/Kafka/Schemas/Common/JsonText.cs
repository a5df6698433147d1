using System.Buffers;
using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Quorate.Kafka.Schemas;

/// <summary>Reads and writes JSON within the limits.</summary>
internal static class JsonText
{
    public const int MaxBytes = 4 << 20;

    /// <summary>Parses JSON. Of a repeated property it keeps the last value, as Confluent's registry does.</summary>
    public static JsonElement Parse(ReadOnlySpan<byte> text, string subject, bool allowsComments = false)
    {
        try
        {
            JsonElement root = JsonElement.Parse(text, new()
            {
                MaxDepth = Budget.MaxDepth,
                CommentHandling = allowsComments ? JsonCommentHandling.Skip : JsonCommentHandling.Disallow,
            });

            // This also refuses half a surrogate pair, which the parser accepts.
            return JsonElement.Parse(
                Write(json => json.WriteDistinct(root, sorts: false)), new() { MaxDepth = Budget.MaxDepth });
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException or ArgumentException)
        {
            throw new SchemaException($"The {subject} is not valid JSON: {error.Message}");
        }
    }

    public static string Write(Action<Utf8JsonWriter> write)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
        write(json);
        json.CheckSize();
        json.Flush();
        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    public static JsonElement? Find(this JsonElement owner, string name) =>
        owner.ValueKind == JsonValueKind.Object && owner.TryGetProperty(name, out JsonElement value) ? value : null;

    public static void CheckSize(this Utf8JsonWriter json)
    {
        if (json.BytesCommitted + json.BytesPending > MaxBytes)
        {
            throw new SchemaException($"The JSON text is larger than {MaxBytes} bytes.");
        }
    }

    /// <summary>Writes NaN and the infinities as strings, because JSON has no such numbers.</summary>
    public static void WriteReal<T>(this Utf8JsonWriter json, T value)
        where T : INumberBase<T>
    {
        string text = value.ToString(null, CultureInfo.InvariantCulture);
        if (T.IsFinite(value)) { json.WriteRawValue(text); }
        else { json.WriteStringValue(text); }
    }

    /// <summary>Writes a value with the properties of all its objects in order.</summary>
    public static void WriteSorted(this Utf8JsonWriter json, JsonElement value) =>
        json.WriteDistinct(value, sorts: true);

    private static void WriteDistinct(this Utf8JsonWriter json, JsonElement value, bool sorts)
    {
        if (value.ValueKind == JsonValueKind.Object)
        {
            OrderedDictionary<string, JsonElement> last = new(value.GetPropertyCount());
            foreach (JsonProperty one in value.EnumerateObject()) { last[one.Name] = one.Value; }
            json.WriteStartObject();
            foreach (string name in sorts ? last.Keys.Order(StringComparer.Ordinal) : last.Keys.AsEnumerable())
            {
                json.WritePropertyName(name);
                json.WriteDistinct(last[name], sorts);
            }

            json.WriteEndObject();
        }
        else if (value.ValueKind == JsonValueKind.Array)
        {
            json.WriteStartArray();
            foreach (JsonElement item in value.EnumerateArray()) { json.WriteDistinct(item, sorts); }
            json.WriteEndArray();
        }
        else { value.WriteTo(json); }
    }
}
