using System.Text;
using System.Text.Json.Nodes;
using Quorate.Core;

namespace Quorate.Kafka.Door.Dashboard;

/// <summary>Filters encoded records and turns them into JSON of a bounded size.</summary>
/// <param name="filter">Text that the key, the value or a header must contain, in any case. Null matches all.</param>
/// <param name="maxValueBytes">Longer values are cut. Keys and headers get a part of this size.</param>
internal sealed class MessageFormat(string? filter, int maxValueBytes)
{
    private const int MaxHeaders = 32;

    /// <summary>True if the record passes the filter.</summary>
    public bool Matches(ReadOnlySpan<byte> record)
    {
        if (filter is null) { return true; }
        ByteReader reader = OpenAtKey(record);
        if (Contains(ref reader, filter) || Contains(ref reader, filter)) { return true; }
        reader.VarInt(); // The number of headers. Their names and values fill the rest.
        while (reader.Remaining > 0)
        {
            if (Contains(ref reader, filter)) { return true; }
        }

        return false;
    }

    /// <summary>Adds the key, the value and the headers to a message. A null field is left out.</summary>
    public void AddFields(JsonObject message, ReadOnlySpan<byte> record)
    {
        ByteReader reader = OpenAtKey(record);
        Add(message, "key", ref reader, maxValueBytes / 4);
        Add(message, "value", ref reader, maxValueBytes);
        long count = reader.VarInt();
        var headers = new JsonArray();
        while (headers.Count < Math.Min(count, MaxHeaders))
        {
            var header = new JsonObject();
            Add(header, "name", ref reader, maxValueBytes / MaxHeaders);
            Add(header, "value", ref reader, maxValueBytes / MaxHeaders);
            headers.Add((JsonNode)header);
        }

        message["headers"] = headers;
        if (count > MaxHeaders) { message["moreHeaders"] = count - MaxHeaders; }
    }

    private static ByteReader OpenAtKey(ReadOnlySpan<byte> record)
    {
        var reader = new ByteReader(record);
        reader.VarInt(); // The length.
        reader.U8(); // The attributes.
        reader.VarInt(); // The timestamp.
        reader.VarInt(); // The offset.
        return reader;
    }

    private static bool TryRead(scoped ref ByteReader reader, out ReadOnlySpan<byte> field)
    {
        long length = reader.VarInt();
        field = reader.Raw((int)Math.Clamp(length, 0, int.MaxValue));
        return length >= 0;
    }

    private static bool Contains(ref ByteReader reader, string text) =>
        TryRead(ref reader, out ReadOnlySpan<byte> field)
        && Encoding.UTF8.GetString(field).Contains(text, StringComparison.OrdinalIgnoreCase);

    private static void Add(JsonObject to, string name, ref ByteReader reader, int maxBytes)
    {
        if (!TryRead(ref reader, out ReadOnlySpan<byte> field)) { return; }
        to[name + "64"] = Convert.ToBase64String(field[..Math.Min(field.Length, maxBytes)]);
        to[name + "Bytes"] = field.Length;
    }
}
