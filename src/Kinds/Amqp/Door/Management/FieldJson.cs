using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Management;

/// <summary>Converts between AMQP's tables and JSON.</summary>
internal static class FieldJson
{
    private const int MaxDepth = 10; // JSON parsers limit the depth, so deeper values are shown as hex.

    /// <summary>Returns the fields in the order of their names. A byte array becomes base64.</summary>
    public static JsonObject Of(FieldTable table, int depth = 0)
    {
        var json = new JsonObject();
        foreach ((string name, FieldValue value) in
            table.Fields().OrderBy(static one => one.Name, StringComparer.Ordinal))
        {
            json.TryAdd(name, Of(value, depth));
        }

        return json;
    }

    /// <summary>Returns a table with the fields in the order of their names.</summary>
    /// <exception cref="OverflowException">A name has more than 255 bytes.</exception>
    public static FieldTable ToTable(IEnumerable<KeyValuePair<string, JsonElement>> fields) => FieldTable.Of(
        fields.OrderBy(static one => one.Key, StringComparer.Ordinal)
            .Select(static one => (one.Key, ToValue(one.Value))));

    /// <summary>Returns a field of a request as a table. Some tools write an empty one as <c>[]</c>.</summary>
    public static FieldTable ToTable(string name, JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Array && value.GetArrayLength() == 0) { return default; }
        try
        {
            return JsonMarshal.GetRawUtf8Value(value).Length <= QueueLimits.PropertyBytes
                && ToValue(value).Table is { Bytes.Length: <= QueueLimits.PropertyBytes } table
                    ? table
                    : throw ManagementException.Invalid($"'{name}' must be an object of at most 128 KiB.");
        }
        catch (OverflowException)
        {
            throw ManagementException.Invalid($"A name in '{name}' exceeds {QueueLimits.NameBytes} bytes.");
        }
    }

    private static JsonNode? Of(FieldValue value, int depth) => value switch
    {
        { Type: 'V' } => null,
        { Type: 'x' } => Convert.ToBase64String(value.Data.Span),
        { Type: 'A' } when depth < MaxDepth => new JsonArray([.. value.Items().Select(item => Of(item, depth + 1))]),
        { Table: { } table } when depth < MaxDepth => Of(table, depth + 1),
        { Flag: { } flag } => flag,
        { Real: { } real } when double.IsFinite(real) => real,
        _ => (value.Number ?? value.Seconds) is { } number ? number : value.ToString(),
    };

    private static FieldValue ToValue(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.String => FieldValue.Of(value.GetString()!),
        JsonValueKind.True or JsonValueKind.False => FieldValue.Of(value.GetBoolean()),
        JsonValueKind.Number when value.TryGetInt64(out long number) => FieldValue.Of(number),

        // Some tools write every number as 60000.0 or 6e4.
        JsonValueKind.Number when value.TryGetDouble(out double real) =>
            double.IsInteger(real) && Math.Abs(real) < 1e15 ? FieldValue.Of((long)real) : FieldValue.Of(real),
        JsonValueKind.Array => FieldValue.Of(value.EnumerateArray().Select(ToValue)),
        JsonValueKind.Object => FieldValue.Of(
            ToTable(value.EnumerateObject().Select(static one => KeyValuePair.Create(one.Name, one.Value)))),
        _ => FieldValue.Void,
    };
}
