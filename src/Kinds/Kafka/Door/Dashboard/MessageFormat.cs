using System.Text;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Door.Dashboard;

/// <summary>Filters encoded records and turns them into JSON of a bounded size.</summary>
/// <param name="filter">Text that the key, the value or a header must contain, in any case. Null matches all.</param>
/// <param name="maxValueBytes">Longer values are cut. Keys and headers get a part of this size.</param>
/// <param name="decoder">Lets the filter also find the text that the page shows of a record with a schema.</param>
internal sealed class MessageFormat(string? filter, int maxValueBytes, RecordDecoder? decoder)
{
    private const int MaxHeaders = 32;

    /// <summary>Loads the schemas that <see cref="Matches"/> needs for the records of a batch.</summary>
    public Task PrepareAsync(BatchHeader header, ReadOnlySpan<byte> records)
    {
        if (filter is null || decoder is null) { return Task.CompletedTask; }
        HashSet<int> ids = [];
        for (var walk = new RecordWalk(header, records); walk.Next();)
        {
            ByteReader reader = OpenAtKey(walk.Record);
            for (int i = 0; i < 2; i++)
            {
                _ = TryRead(ref reader, out ReadOnlySpan<byte> field);
                if (RecordDecoder.IdOf(field) is { } id) { ids.Add(id); }
            }
        }

        return decoder.PrepareAsync(ids);
    }

    /// <summary>True if the record passes the filter.</summary>
    public bool Matches(ReadOnlySpan<byte> record)
    {
        if (filter is null) { return true; }
        ByteReader reader = OpenAtKey(record);
        if (Contains(ref reader, filter, decoder) || Contains(ref reader, filter, decoder)) { return true; }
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

    private static bool Contains(ref ByteReader reader, string text, RecordDecoder? decoder = null) =>
        TryRead(ref reader, out ReadOnlySpan<byte> field)
        && (Encoding.UTF8.GetString(field).Contains(text, StringComparison.OrdinalIgnoreCase)
            || decoder?.TextOf(field)?.Contains(text, StringComparison.OrdinalIgnoreCase) == true);

    private static void Add(JsonObject to, string name, ref ByteReader reader, int maxBytes)
    {
        if (!TryRead(ref reader, out ReadOnlySpan<byte> field)) { return; }
        to[name + "64"] = Convert.ToBase64String(field[..Math.Min(field.Length, maxBytes)]);
        to[name + "Bytes"] = field.Length;
    }
}
