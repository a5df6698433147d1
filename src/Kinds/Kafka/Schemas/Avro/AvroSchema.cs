using System.Text;

namespace Quorate.Kafka.Schemas.Avro;

internal sealed class AvroSchema : IParsedSchema
{
    private readonly AvroType _root;
    private readonly List<AvroType> _defined;
    private readonly Flaws _flaws;

    public AvroSchema(string text, IEnumerable<AvroSchema> references, SchemaMemory memory)
    {
        (_root, _defined, _flaws) = AvroParser.Parse(
            JsonText.Parse(Encoding.UTF8.GetBytes(text), "schema", allowsComments: true),
            references.SelectMany(static one => one._defined), memory);
        Canonical = Print(_defined.ToHashSet().Remove, sorts: false, hasHints: true);
        Normalized = Print(_defined.ToHashSet().Remove, sorts: true, hasHints: true);
    }

    public string Canonical { get; }

    public string Normalized { get; }

    public Flaws FindFlaws(SchemaMemory memory) => _flaws;

    /// <summary>Returns the text with the types of all references written out, as generated classes have it.</summary>
    public string Resolved(bool sorts = false, bool hasHints = true)
    {
        HashSet<string> written = [];
        return Print(type => written.Add(type.FullName), sorts, hasHints);
    }

    public string Outline(bool hasHints, SchemaMemory memory)
    {
        try { return Resolved(sorts: true, hasHints); }
        catch (SchemaException)
        {
            // No client can send a text that is too deep or too long to be written out.
            return Normalized;
        }
    }

    public IReadOnlyList<string> ProblemsReading(IParsedSchema writer, SchemaMemory memory) =>
        new AvroComparison(memory).Problems(_root, ((AvroSchema)writer)._root);

    public string Decode(ReadOnlyMemory<byte> data) => AvroDecoder.Decode(_root, data);

    private string Print(Func<AvroType, bool> defines, bool sorts, bool hasHints) =>
        JsonText.Write(json => new AvroPrinter(json, defines, sorts, hasHints).Write(_root, ""));
}
