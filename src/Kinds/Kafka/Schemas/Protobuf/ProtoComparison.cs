namespace Quorate.Kafka.Schemas.Protobuf;

/// <summary>Applies Confluent's rules, which match messages by name and fields by number.</summary>
internal sealed class ProtoComparison(ProtoFile readerFile, ProtoFile writerFile, SchemaMemory memory)
    : PairComparison<ProtoMessage>(memory)
{
    public string[] Run() => (readerFile.Proto.Package, writerFile.Proto.Package) is var (name, old) && name != old
        ? [Problem("PACKAGE_CHANGED", "the package", $"the reader has '{name}', but the writer has '{old}'")]
        : Problems(readerFile.Root, writerFile.Root);

    protected override IEnumerable<string> Compare(ProtoMessage reader, ProtoMessage writer)
    {
        Budget.Spend(reader.Fields.Count + writer.Fields.Count + writer.Nested.Count);
        IEnumerable<string> fields = reader.Fields.Keys.Union(writer.Fields.Keys).SelectMany(number =>
            (reader.Fields.GetValueOrDefault(number), writer.Fields.GetValueOrDefault(number)) switch
            {
                ({ } read, { } written) => CompareFields(read, written),
                ({ Proto.Label: FieldLabel.Required } read, null) =>
                    [Problem("REQUIRED_FIELD_ADDED", read.FullName, "the writer lacks this required field")],
                (null, { Proto.Label: FieldLabel.Required } written) =>
                    [Problem("REQUIRED_FIELD_REMOVED", written.FullName, "the reader lacks this required field")],
                _ => [],
            });
        return fields.Concat(CompareOneofs(reader, writer)).Concat(
            writer.Nested.Values.Where(static one => !one.IsMapEntry).SelectMany(written =>
                reader.Nested.TryGetValue(written.Proto.Name, out ProtoMessage? read)
                    ? Problems(read, written)
                    : [Problem("MESSAGE_REMOVED", written.FullName, "the reader lacks this message")]));
    }

    // The types of one family can read each other.
    private static FieldKind Family(ProtoField field) => field.Proto.Type switch
    {
        FieldKind.Int64 or FieldKind.Uint32 or FieldKind.Uint64 or FieldKind.Bool or FieldKind.Enum => FieldKind.Int32,
        FieldKind.Sint64 => FieldKind.Sint32,
        FieldKind.Sfixed32 => FieldKind.Fixed32,
        FieldKind.Sfixed64 => FieldKind.Fixed64,
        FieldKind.Bytes => FieldKind.String,
        var other => other,
    };

    private static IEnumerable<IGrouping<string, ProtoField>> Oneofs(ProtoMessage message) => message.Fields.Values
        .Where(static one => one.Oneof is not null).GroupBy(one => message.Proto.OneofDecl[one.Proto.OneofIndex].Name);

    private string[] CompareFields(ProtoField reader, ProtoField writer)
    {
        if (Family(reader) != Family(writer) || reader.IsMap != writer.IsMap)
        {
            bool areScalars = reader.Message is null && writer.Message is null;
            return TypeChanged(areScalars ? "FIELD_SCALAR_KIND_CHANGED" : "FIELD_KIND_CHANGED");
        }

        if ((reader.Message, writer.Message) is ({ } read, { } written))
        {
            if (reader.IsMap) { return Problems(read, written); }
            if (read.LocalName != written.LocalName) { return TypeChanged("FIELD_NAMED_TYPE_CHANGED"); }

            // The messages of the two files are compared where they are declared.
            return read.File == readerFile && written.File == writerFile ? [] : Problems(read, written);
        }

        return reader.IsNumeric && reader.HasLabel && writer.HasLabel && reader.Proto.Label != writer.Proto.Label
            ? [Problem("FIELD_NUMERIC_LABEL_CHANGED", reader.FullName, "the reader and the writer differ in the label")]
            : [];

        string[] TypeChanged(string code) =>
            [Problem(code, reader.FullName, $"the reader's {reader.TypeName} cannot read {writer.TypeName}")];
    }

    private IEnumerable<string> CompareOneofs(ProtoMessage reader, ProtoMessage writer)
    {
        HashSet<string> kept = [];
        foreach (IGrouping<string, ProtoField> oneof in Oneofs(reader))
        {
            kept.Add(oneof.Key);
            ProtoField[] old =
                [.. oneof.Select(one => writer.Fields.GetValueOrDefault(one.Proto.Number)).OfType<ProtoField>()];
            if (old.Length > 1 && old.Any(one => one.Oneof is null || one.Oneof != old[0].Oneof))
            {
                yield return Problem(
                    old.Count(static one => one.Oneof is null) > 1
                        ? "MULTIPLE_FIELDS_MOVED_TO_ONEOF"
                        : "FIELD_MOVED_TO_EXISTING_ONEOF",
                    $"{reader.FullName}.{oneof.Key}",
                    "the writer can set several fields of this oneof");
            }
        }

        // A oneof may be removed only as a whole.
        foreach (ProtoField field in Oneofs(writer).Where(oneof => kept.Contains(oneof.Key) || !oneof.All(IsRemoved))
            .SelectMany(oneof => oneof.Where(IsRemoved)))
        {
            yield return Problem("ONEOF_FIELD_REMOVED", field.FullName, "the reader lacks this field of a oneof");
        }

        bool IsRemoved(ProtoField field) => !reader.Fields.ContainsKey(field.Proto.Number);
    }
}
