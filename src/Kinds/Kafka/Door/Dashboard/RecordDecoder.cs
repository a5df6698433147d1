using System.Buffers.Binary;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Kafka.Door.Registry;
using Quorate.Kafka.Schemas;

namespace Quorate.Kafka.Door.Dashboard;

/// <summary>Decodes the keys and values of one page that begin with a schema id, as a client of the registry.</summary>
/// <param name="call">The request.</param>
/// <param name="registry">Reaches the registry as the page's user.</param>
/// <param name="maxBytes">A longer text is cut.</param>
internal sealed class RecordDecoder(StreamCall call, HttpClient registry, int maxBytes) : IDisposable
{
    private const int PrefixBytes = 5; // A zero, and the id.

    private static readonly TimeSpan MaxTime = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, Task<Schema?>> _schemas = [];
    private readonly long _begun = call.Node.Time.GetTimestamp();
    private long _length;

    /// <summary>Adds the JSON text of a field to a message, or the reason why the field has none.</summary>
    public async Task DecodeAsync(JsonObject message, string field)
    {
        byte[] bytes = Convert.FromBase64String((string?)message[field + "64"] ?? "");
        if (bytes is not [0, _, _, _, _, ..]
            || BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(1)) is not (> 0 and var id))
        {
            return;
        }

        // The page reads such a message again by itself when the user opens it.
        if (_length > SchemaLoader.MaxLength || call.Node.Time.GetElapsedTime(_begun) > MaxTime)
        {
            message["isUndecoded"] = true;
            return;
        }

        try
        {
            if (await FindAsync($"schemas/ids/{id}").ConfigureAwait(false) is not { } schema) { return; }
            message[field + "Schema"] = $"{(schema.Type == SchemaType.Json ? "JSON" : schema.Type)} schema {id}";
            if (bytes.Length < (int)message[field + "Bytes"]!)
            {
                message[field + "Problem"] = "The record is too large.";
                return;
            }

            byte[] text = Encoding.UTF8.GetBytes(schema.Decode(bytes.AsMemory(PrefixBytes)));
            message[field + "Decoded64"] = Convert.ToBase64String(text.AsSpan(0, Math.Min(text.Length, maxBytes)));
            message[field + "DecodedBytes"] = text.Length;
        }
        catch (Exception e) when (e is SchemaException or HttpRequestException)
        {
            message[field + "Problem"] = e.Message;
        }
    }

    /// <summary>Returns the memory of the schemas.</summary>
    public void Dispose() => call.Memory.Add(-SchemaLoader.Expansion * _length);

    private Task<Schema?> FindAsync(string path) =>
        _schemas.TryGetValue(path, out Task<Schema?>? known) ? known : _schemas[path] = LoadAsync(path);

    private async Task<Schema?> LoadAsync(string path)
    {
        using HttpResponseMessage response =
            await registry.GetAsync(new Uri($"http://registry/{path}?deleted=true"), call.Stop).ConfigureAwait(false);
        if (response.StatusCode == HttpStatusCode.NotFound) { return null; }
        JsonNode found = JsonNode.Parse(await response.Content.ReadAsByteArrayAsync(call.Stop).ConfigureAwait(false))!;
        string text = (string?)found["schema"] ?? throw new HttpRequestException((string?)found["message"]);
        _length += text.Length;
        call.Memory.Add(SchemaLoader.Expansion * text.Length);
        var references = new List<SchemaReference>();
        foreach (JsonNode? one in found["references"]?.AsArray() ?? [])
        {
            string version = $"subjects/{Uri.EscapeDataString((string)one!["subject"]!)}/versions/{one["version"]}";
            if (await FindAsync(version).WaitAsync(call.Stop).ConfigureAwait(false) is not { } other) { return null; }
            references.Add(new((string)one["name"]!, other));
        }

        return Schema.Parse(SchemaLoader.TypeOf((string)found["schemaType"]!), text, references);
    }
}
