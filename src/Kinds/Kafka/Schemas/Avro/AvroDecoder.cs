using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;

namespace Quorate.Kafka.Schemas.Avro;

/// <summary>Converts a record to plain JSON: a union is its value, a decimal a number, and bytes are base64.</summary>
internal sealed class AvroDecoder(ByteCursor input, Utf8JsonWriter json)
{
    private readonly Budget _budget = new("record");

    public static string Decode(AvroType type, ReadOnlyMemory<byte> data) => JsonText.Write(json =>
    {
        var input = new ByteCursor(data);
        var decoder = new AvroDecoder(input, json);

        // Confluent's serializers write no length if the whole schema is "bytes".
        if (type.Kind == "bytes") { decoder.ReadBytes(type, data.Length); }
        else { decoder.Read(type); }

        if (!input.IsAtEnd) { throw ByteCursor.Mismatch("bytes remain after the value"); }
    });

    private void Read(AvroType type)
    {
        using Budget.Level level = _budget.Enter();
        json.CheckSize();
        switch (type.Kind)
        {
            case "null": json.WriteNullValue(); break;
            case "boolean": json.WriteBooleanValue(input.Take(1).Span[0] != 0); break;
            case "int" or "long": json.WriteNumberValue(input.ZigZag()); break;
            case "float": json.WriteReal(BinaryPrimitives.ReadSingleLittleEndian(input.Take(4).Span)); break;
            case "double": json.WriteReal(BinaryPrimitives.ReadDoubleLittleEndian(input.Take(8).Span)); break;
            case "string": json.WriteStringValue(ReadString()); break;
            case "bytes": ReadBytes(type, input.ZigZag()); break;
            case "fixed": ReadBytes(type, type.Size); break;
            case "enum": json.WriteStringValue(Choose(type.Symbols)); break;
            case "union": Read(Choose(type.Parts)); break;
            case "array":
                json.WriteStartArray();
                ReadBlocks(type);
                json.WriteEndArray();
                break;
            case "map":
                json.WriteStartObject();
                ReadBlocks(type);
                json.WriteEndObject();
                break;
            default:
                json.WriteStartObject();
                foreach (AvroField field in type.Fields.Values)
                {
                    json.WritePropertyName(field.Name);
                    Read(field.Type);
                }

                json.WriteEndObject();
                break;
        }
    }

    private string ReadString() => Encoding.UTF8.GetString(input.Take(input.ZigZag()).Span);

    private T Choose<T>(T[] choices) => input.ZigZag() is >= 0 and var index && index < choices.Length
        ? choices[index]
        : throw ByteCursor.Mismatch("the index of a union branch or an enum symbol is out of range");

    private void ReadBlocks(AvroType type)
    {
        while (input.ZigZag() is not 0 and var count)
        {
            // A negative count is followed by the size of the block.
            if (count < 0) { _ = input.ZigZag(); }
            for (; count != 0; count -= Math.Sign(count))
            {
                if (type.Kind == "map") { json.WritePropertyName(ReadString()); }
                Read(type.Parts[0]);
            }
        }
    }

    private void ReadBytes(AvroType type, long count)
    {
        ReadOnlySpan<byte> bytes = input.Take(count).Span;

        // Printing a number takes more than linear time, so a huge decimal stays in base64.
        if (type.Scale is int scale and <= 200 && count <= 100)
        {
            string digits = new BigInteger(bytes, isBigEndian: true)
                .ToString($"D{scale + 1}", CultureInfo.InvariantCulture);
            json.WriteRawValue(scale == 0 ? digits : digits.Insert(digits.Length - scale, "."));
        }
        else { json.WriteBase64StringValue(bytes); }
    }
}
