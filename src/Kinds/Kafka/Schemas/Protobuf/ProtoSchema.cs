using System.Buffers.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Quorate.Kafka.Schemas.Protobuf;

internal sealed class ProtoSchema : IParsedSchema
{
    private readonly ProtoFile _file;

    public ProtoSchema(string text, OrderedDictionary<string, ProtoSchema> references, SchemaMemory memory)
    {
        // No .proto text is valid base64, because each declaration has a semicolon or a brace.
        // A descriptor becomes text first, so that only what can be stored and parsed again is accepted.
        if (Base64.IsValid(text))
        {
            text = memory.Borrow(() => ProtoPrinter.Print(
                ProtoLinker.Link(ReadDescriptor(text, memory), [], Import, memory), sorts: false, memory));
        }

        _file = ProtoParser.Parse(text, Import, memory);
        Canonical = ProtoPrinter.Print(_file, sorts: false, memory);
        Normalized = ProtoPrinter.Print(_file, sorts: true, memory);

        ProtoFile? Import(string path) => references.GetValueOrDefault(path)?._file ?? WellKnownFiles.Find(path);
    }

    public string Canonical { get; }

    public string Normalized { get; }

    public string Serialize() => _file.Proto.ToByteString().ToBase64();

    public IReadOnlyList<string> ProblemsReading(IParsedSchema writer, SchemaMemory memory) =>
        new ProtoComparison(_file, ((ProtoSchema)writer)._file, memory).Run();

    public string Decode(ReadOnlyMemory<byte> data) => ProtoDecoder.Decode(_file, data);

    private static FileDescriptorProto ReadDescriptor(string text, SchemaMemory memory)
    {
        try
        {
            byte[] bytes = Convert.FromBase64String(text);

            // Two bytes can become a large object, so the reader that has a budget goes first.
            var budget = new Budget("descriptor", memory);
            ProtoValues values = ProtoValues.Read(
                WellKnownFiles.Descriptors, WellKnownFiles.Message("FileDescriptorProto"), new(bytes), budget);
            return values.Fields.Count > 0
                ? FileDescriptorProto.Parser.ParseFrom(bytes)
                : throw new SchemaException("It declares nothing.");
        }
        catch (Exception error) when (error is InvalidProtocolBufferException or SchemaException)
        {
            throw new SchemaException(
                $"The schema is neither .proto text nor a valid FileDescriptorProto in base64. {error.Message}");
        }
    }
}
