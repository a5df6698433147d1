using System.Text;
using System.Text.Json;

namespace Quorate.Kafka.Schemas.Json;

internal sealed class JsonSchema : IParsedSchema
{
    private readonly JsonRule _root;

    public JsonSchema(string text, OrderedDictionary<string, JsonSchema> references)
    {
        Source = JsonText.Parse(Encoding.UTF8.GetBytes(text), "schema");
        References = references;
        Canonical = JsonText.Write(Source.WriteTo);
        Normalized = JsonText.Write(json => json.WriteSorted(Source));
        _root = JsonLinker.Link(this);
    }

    public JsonElement Source { get; }

    public OrderedDictionary<string, JsonSchema> References { get; }

    public string Canonical { get; }

    public string Normalized { get; }

    public IReadOnlyList<string> ProblemsReading(IParsedSchema writer) =>
        new JsonComparison().Problems(_root, ((JsonSchema)writer)._root);

    public string Decode(ReadOnlyMemory<byte> data) => JsonText.Write(JsonText.Parse(data.Span, "record").WriteTo);
}
