using System.Text;

namespace Quorate.Kafka.Schemas.Avro;

internal sealed class AvroSchema : IParsedSchema
{
    private readonly AvroType _root;
    private readonly List<AvroType> _defined;
    private readonly string? _flaw;

    public AvroSchema(string text, IEnumerable<AvroSchema> references, SchemaMemory memory)
    {
        (_root, _defined, _flaw) = AvroParser.Parse(
            JsonText.Parse(Encoding.UTF8.GetBytes(text), "schema", allowsComments: true),
            references.SelectMany(static one => one._defined), memory);
        Canonical = JsonText.Write(json => new AvroPrinter(json, [.. _defined], sorts: false).Write(_root, ""));
        Normalized = JsonText.Write(json => new AvroPrinter(json, [.. _defined], sorts: true).Write(_root, ""));
    }

    public string Canonical { get; }

    public string Normalized { get; }

    public void Validate(SchemaMemory memory)
    {
        if (_flaw is not null) { throw new SchemaException(_flaw); }
    }

    public IReadOnlyList<string> ProblemsReading(IParsedSchema writer, SchemaMemory memory) =>
        new AvroComparison(memory).Problems(_root, ((AvroSchema)writer)._root);

    public string Decode(ReadOnlyMemory<byte> data) => AvroDecoder.Decode(_root, data);
}
