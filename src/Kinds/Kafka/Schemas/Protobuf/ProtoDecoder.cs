using System.Globalization;
using System.Text.Json;

namespace Quorate.Kafka.Schemas.Protobuf;

/// <summary>Converts a record by Protobuf's JSON mapping, but shows well-known types as plain messages.</summary>
internal static class ProtoDecoder
{
    public static string Decode(ProtoFile file, ReadOnlyMemory<byte> data)
    {
        var input = new ByteCursor(data);
        ProtoMessage type;
        try { type = ReadIndexes(file.Root, input); }
        catch (SchemaException)
        {
            // KafkaJS' registry client writes the first message without indexes.
            (type, input) = (Nested(file.Root, 0), new(data));
        }

        return JsonText.Write(json => WriteMessage(json, ProtoValues.Read(file, type, input, new("record"))));
    }

    private static ProtoMessage ReadIndexes(ProtoMessage type, ByteCursor input)
    {
        long count = input.ZigZag();
        if (count == 0) { return Nested(type, 0); }
        for (; count != 0; count--) { type = Nested(type, input.ZigZag()); }
        return type;
    }

    private static ProtoMessage Nested(ProtoMessage owner, long index) => index >= 0 && index < owner.Nested.Count
        ? owner.Nested.GetAt((int)index).Value
        : throw ByteCursor.Mismatch($"the schema has no message with the index {index}");

    private static void WriteMessage(Utf8JsonWriter json, ProtoValues message)
    {
        json.WriteStartObject();
        foreach ((ProtoField field, List<object> items) in message.Fields.Values)
        {
            json.WritePropertyName(field.Proto.HasExtendee ? $"[{field.FullName}]" : ProtoField.JsonName(field.Proto));
            if (field.IsMap) { WriteMap(json, field.Message!.Fields[1], field.Message.Fields[2], items); }
            else if (field.IsRepeated)
            {
                json.WriteStartArray();
                foreach (object item in items) { WriteValue(json, field, item); }
                json.WriteEndArray();
            }
            else { WriteValue(json, field, items[0]); }
        }

        json.WriteEndObject();
    }

    private static void WriteMap(Utf8JsonWriter json, ProtoField key, ProtoField value, List<object> items)
    {
        OrderedDictionary<string, object> map = [];
        foreach (ProtoValues entry in items.Cast<ProtoValues>())
        {
            object name = entry.ValueOf(key);
            map[name as string ?? $"{name}".ToLowerInvariant()] = entry.ValueOf(value);
        }

        json.WriteStartObject();
        foreach ((string name, object item) in map)
        {
            json.WritePropertyName(name);
            WriteValue(json, value, item);
        }

        json.WriteEndObject();
    }

    private static void WriteValue(Utf8JsonWriter json, ProtoField field, object value)
    {
        json.CheckSize();
        switch (value)
        {
            case ProtoValues message: WriteMessage(json, message); break;
            case string text: json.WriteStringValue(text); break;
            case byte[] bytes: json.WriteBase64StringValue(bytes); break;
            case bool flag: json.WriteBooleanValue(flag); break;
            case float real: json.WriteReal(real); break;
            case double real: json.WriteReal(real); break;
            case Int128 number when field.Enum?.NameOf.GetValueOrDefault((int)number) is { } name:
                json.WriteStringValue(name);
                break;
            case Int128 number when field.Wire == WireType.Fixed64
                || field.Proto.Type is FieldKind.Int64 or FieldKind.Uint64 or FieldKind.Sint64:
                json.WriteStringValue(number.ToString(CultureInfo.InvariantCulture));
                break;
            default: json.WriteNumberValue((long)(Int128)value); break;
        }
    }
}
