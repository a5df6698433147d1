using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Management;

/// <summary>Converts between the properties of a message and JSON, with RabbitMQ's names.</summary>
internal static class PropertyJson
{
    private static readonly string[] Names =
        [.. Enum.GetNames<MessageProperty>().Select(JsonNamingPolicy.SnakeCaseLower.ConvertName)];

    /// <summary>Returns the properties other than the headers.</summary>
    public static JsonObject Of(MessageProperties properties)
    {
        var json = new JsonObject();
        foreach (MessageProperty property in Enum.GetValues<MessageProperty>())
        {
            if (property == MessageProperty.Headers || !properties.Has(property)) { continue; }
            ReadOnlySpan<byte> value = properties[property];
            json[Names[(int)property]] = property switch
            {
                MessageProperty.DeliveryMode or MessageProperty.Priority => value[0],
                MessageProperty.Timestamp => BinaryPrimitives.ReadUInt64BigEndian(value),
                _ => Encoding.UTF8.GetString(value),
            };
        }

        return json;
    }

    /// <summary>Returns the properties that the fields of a request name.</summary>
    public static MessageProperties From(FieldTable fields)
    {
        MessageProperties properties = default;
        foreach ((string name, FieldValue value) in fields.Fields().Where(static one => one.Value.Type != 'V'))
        {
            var property = (MessageProperty)Array.IndexOf(Names, name);
            properties = properties.With(property, Encode(property, value)
                ?? throw ManagementException.Invalid($"The property '{name}' is unknown, or its value is invalid."));
        }

        return properties;
    }

    private static byte[]? Encode(MessageProperty property, FieldValue value) => property switch
    {
        < 0 => null,
        MessageProperty.Headers => value.Table?.Bytes.ToArray(),
        _ when value.Text is null && value.Number is null => null,
        MessageProperty.DeliveryMode or MessageProperty.Priority =>
            byte.TryParse(value.ToString(), CultureInfo.InvariantCulture, out byte number) ? [number] : null,
        MessageProperty.Timestamp => value.Number >= 0 ? value.Data.ToArray() : null,
        _ => value.Data.Length <= QueueLimits.NameBytes ? Encoding.UTF8.GetBytes(value.ToString()) : null,
    };
}
