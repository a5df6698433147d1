using System.Text.Json;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Json;

// Writing walks the encoded bytes, so a page of items needs no object for each value.
internal static partial class ValueJson
{
    /// <summary>Writes an item as a property of the current object.</summary>
    public static void WriteItem(Utf8JsonWriter json, string property, Item item)
    {
        json.WritePropertyName(property);
        WriteItem(json, item);
    }

    /// <summary>Writes an item.</summary>
    public static void WriteItem(Utf8JsonWriter json, Item item) =>
        WriteContent(json, AttributeType.M, item.Encoded.Span);

    private static void WriteTyped(Utf8JsonWriter json, AttributeType type, ReadOnlySpan<byte> payload)
    {
        json.WriteStartObject();
        json.WritePropertyName(TypeNames[type - AttributeType.S]);
        WriteContent(json, type, payload);
        json.WriteEndObject();
    }

    private static void WriteContent(Utf8JsonWriter json, AttributeType type, ReadOnlySpan<byte> payload)
    {
        var from = new ByteReader(payload);
        switch (type)
        {
            case AttributeType.S: json.WriteStringValue(payload); break;
            case AttributeType.N: json.WriteStringValue(Number.Read(ref from).ToString()); break;
            case AttributeType.B: json.WriteBase64StringValue(payload); break;
            case AttributeType.BOOL: json.WriteBooleanValue(from.Bool()); break;
            case AttributeType.NULL: json.WriteBooleanValue(true); break;
            case AttributeType.M:
                json.WriteStartObject();
                while (from.Remaining > 0)
                {
                    json.WritePropertyName(from.Bytes());
                    WriteTyped(json, (AttributeType)from.U8(), from.Bytes());
                }

                json.WriteEndObject();
                break;
            default:
                json.WriteStartArray();
                while (from.Remaining > 0)
                {
                    if (type == AttributeType.L) { WriteTyped(json, (AttributeType)from.U8(), from.Bytes()); }
                    else { WriteContent(json, (AttributeType)from.U8(), from.Bytes()); }
                }

                json.WriteEndArray();
                break;
        }
    }
}
