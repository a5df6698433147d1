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

    private static readonly TimeSpan MaxTime = TimeSpan.FromSeconds(5); // Longer than a search.

    private readonly Dictionary<string, Task<Schema?>> _schemas = [];
    private readonly SchemaMemory _memory = new();
    private long _charged;
    private TimeSpan _spent;

    /// <summary>True if <see cref="TextOf"/> has failed for a field that may have a schema.</summary>
    public bool HasFailed { get; private set; }

    private bool IsExhausted => _charged > SchemaMemory.MaxBytes / 2 || _spent > MaxTime;

    /// <summary>Returns the schema id with which a key or a value begins, or null.</summary>
    public static int? IdOf(ReadOnlySpan<byte> field) =>
        field is [0, _, _, _, _, ..] && BinaryPrimitives.ReadInt32BigEndian(field[1..]) is > 0 and var id ? id : null;

    /// <summary>Loads schemas for <see cref="TextOf"/>.</summary>
    public async Task PrepareAsync(IEnumerable<int> ids)
    {
        foreach (int id in ids.TakeWhile(_ => !IsExhausted))
        {
            long begun = call.Node.Time.GetTimestamp();
            try { await FindAsync(PathOf(id)).ConfigureAwait(false); }
            catch (Exception e) when (e is SchemaException or HttpRequestException) { HasFailed = true; }
            finally { _spent += call.Node.Time.GetElapsedTime(begun); }
        }
    }

    /// <summary>Returns the JSON text of a key or a value, or null.</summary>
    public string? TextOf(ReadOnlySpan<byte> field)
    {
        if (IdOf(field) is not { } id) { return null; }
        long begun = call.Node.Time.GetTimestamp();
        try
        {
            if (_spent <= MaxTime
                && _schemas.GetValueOrDefault(PathOf(id)) is { IsCompletedSuccessfully: true, Result: var schema })
            {
                return schema?.Decode(field[PrefixBytes..].ToArray());
            }
        }
        catch (SchemaException)
        {
            // The page warns that the search was incomplete.
        }
        finally
        {
            _spent += call.Node.Time.GetElapsedTime(begun);
        }

        HasFailed = true;
        return null;
    }

    /// <summary>Adds the JSON text of a field to a message, or the reason why the field has none.</summary>
    public async Task DecodeAsync(JsonObject message, string field)
    {
        byte[] bytes = Convert.FromBase64String((string?)message[field + "64"] ?? "");
        if (IdOf(bytes) is not { } id) { return; }

        // The page reads such a message again by itself when the user opens it.
        if (IsExhausted)
        {
            message["isUndecoded"] = true;
            return;
        }

        long begun = call.Node.Time.GetTimestamp();
        try
        {
            if (await FindAsync(PathOf(id)).ConfigureAwait(false) is not { } schema) { return; }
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
        finally
        {
            _spent += call.Node.Time.GetElapsedTime(begun);
        }
    }

    /// <summary>Returns the memory of the schemas.</summary>
    public void Dispose() => call.Memory.Add(-_charged);

    private static string PathOf(int id) => $"schemas/ids/{id}";

    private void Charge(long bytes)
    {
        _charged += bytes;
        call.Memory.Add(bytes);
    }

    private Task<Schema?> FindAsync(string path) =>
        _schemas.TryGetValue(path, out Task<Schema?>? known) ? known : _schemas[path] = LoadAsync(path, "");

    private async Task<Schema?> LoadAsync(string path, string format)
    {
        var address = new Uri($"http://registry/{path}?deleted=true&format={format}");
        using HttpResponseMessage response = await registry.GetAsync(address, call.Stop).ConfigureAwait(false);
        if (response.StatusCode == HttpStatusCode.NotFound) { return null; }
        JsonNode found = JsonNode.Parse(await response.Content.ReadAsByteArrayAsync(call.Stop).ConfigureAwait(false))!;
        string text = (string?)found["schema"] ?? throw new HttpRequestException((string?)found["message"]);
        Charge(SchemaLoader.Expansion * text.Length);
        var references = new List<SchemaReference>();
        foreach (JsonNode? one in found["references"]?.AsArray() ?? [])
        {
            string version = $"subjects/{Uri.EscapeDataString((string)one!["subject"]!)}/versions/{one["version"]}";
            if (await FindAsync(version).WaitAsync(call.Stop).ConfigureAwait(false) is not { } other) { return null; }
            references.Add(new((string)one["name"]!, other));
        }

        long before = _memory.Bytes;
        Schema schema = Schema.Parse(SchemaLoader.TypeOf((string)found["schemaType"]!), text, references, _memory);
        Charge(_memory.Bytes - before);

        // The registry's descriptor has the indexes that the records of this id have.
        return format.Length == 0 && schema.HasAmbiguousIndexes && !schema.HasFlaws(_memory)
            ? await LoadAsync(path, "serialized").ConfigureAwait(false)
            : schema;
    }
}
