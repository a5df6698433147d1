using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quorate.Doors.Transactions;

/// <summary>Writes JSON in small pieces, because its escapes can make a text six times as large.</summary>
internal static class JsonPieces
{
    private const int PieceBytes = 32 * 1024;
    private const int SegmentLength = 2048;

    /// <summary>Returns the pieces of a line of JSON. Each one is valid until the caller takes the next.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Of(JsonNode root, JsonWriterOptions options)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer, options);
        foreach (int pending in Write(json, root))
        {
            if (buffer.WrittenCount + pending < PieceBytes) { continue; }
            json.Flush();
            yield return buffer.WrittenMemory;
            buffer.ResetWrittenCount();
        }

        json.Flush();
        buffer.Write("\n"u8);
        yield return buffer.WrittenMemory;
    }

    // Pauses after each value and each segment of a string, and returns the writer's pending bytes.
    private static IEnumerable<int> Write(Utf8JsonWriter json, JsonNode? node)
    {
        switch (node)
        {
            case JsonObject fields:
                json.WriteStartObject();
                foreach ((string name, JsonNode? value) in fields)
                {
                    json.WritePropertyName(name);
                    foreach (int pending in Write(json, value)) { yield return pending; }
                }

                json.WriteEndObject();
                break;
            case JsonArray items:
                json.WriteStartArray();
                foreach (int pending in items.SelectMany(item => Write(json, item))) { yield return pending; }
                json.WriteEndArray();
                break;
            case JsonValue value when value.TryGetValue(out string? text) && text.Length > SegmentLength:
                for (int start = 0; start < text.Length; start += SegmentLength)
                {
                    int length = Math.Min(SegmentLength, text.Length - start);
                    json.WriteStringValueSegment(text.AsSpan(start, length), start + length == text.Length);
                    yield return json.BytesPending;
                }

                break;
            case null:
                json.WriteNullValue();
                break;
            default:
                node.WriteTo(json);
                break;
        }

        yield return json.BytesPending;
    }
}
