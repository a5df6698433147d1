using System.Text;
using System.Text.Json;

namespace Quorate.Kafka.Schemas.Json;

/// <summary>Keeps no rules, because those of each reference would repeat those of its own references.</summary>
internal sealed class JsonSchema : IParsedSchema
{
    public JsonSchema(string text, OrderedDictionary<string, JsonSchema> references)
    {
        Source = JsonText.Parse(Encoding.UTF8.GetBytes(text), "schema");
        References = references;
        Canonical = JsonText.Write(Source.WriteTo);
        Normalized = JsonText.Write(json => json.WriteSorted(Source));
    }

    public JsonElement Source { get; }

    public OrderedDictionary<string, JsonSchema> References { get; }

    public string Canonical { get; }

    public string Normalized { get; }

    public Flaws FindFlaws(SchemaMemory memory) => JsonLinker.Link(this, memory).Flaws;

    public IReadOnlyList<string> ProblemsReading(IParsedSchema writer, SchemaMemory memory) =>
        new JsonComparison(memory)
            .Problems(JsonLinker.Link(this, memory).Root, JsonLinker.Link((JsonSchema)writer, memory).Root);

    public string Decode(ReadOnlyMemory<byte> data) => JsonText.Write(JsonText.Parse(data.Span, "record").WriteTo);
}
