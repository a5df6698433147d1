namespace Quorate.Kafka.Schemas.Protobuf;

/// <summary>Matches messages by name and fields by number, and refuses what changes or loses a value.</summary>
internal sealed class ProtoComparison(ProtoFile readerFile, ProtoFile writerFile, SchemaMemory memory)
    : PairComparison<ProtoMessage>(memory)
{
    private readonly Dictionary<(ProtoEnum, ProtoEnum), string?> _enums = [];

    public string[] Run() => (readerFile.Proto.Package, writerFile.Proto.Package) is var (name, old) && name != old
        ? [Problem("PACKAGE_CHANGED", "the package", $"the reader has '{name}', but the writer has '{old}'")]
        : Problems(readerFile.Root, writerFile.Root);

    protected override IEnumerable<string> Compare(ProtoMessage reader, ProtoMessage writer)
    {
        Budget.Spend(reader.Fields.Count + writer.Fields.Count + writer.Nested.Count + writer.Extensions.Count);
        IEnumerable<string> fields = reader.Fields.Keys.Union(writer.Fields.Keys).SelectMany(number =>
            (Find(readerFile, reader, number), Find(writerFile, writer, number)) switch
            {
                ({ } read, { } written) => CompareFields(read, written),
                ({ Proto.Label: FieldLabel.Required } read, null) =>
                    [Problem("REQUIRED_FIELD_ADDED", read.FullName, "the writer lacks this required field")],
                (null, { Proto.Label: FieldLabel.Required } written) =>
                    [Problem("REQUIRED_FIELD_REMOVED", written.FullName, "the reader lacks this required field")],
                _ => [],
            });
        IEnumerable<string> extensions =
            reader.Extensions.Join(writer.Extensions, Slot, Slot, CompareFields).SelectMany(static found => found);
        fields = fields.Concat(extensions).Concat(Renumbered(reader, writer));
        return fields.Concat(CompareOneofs(reader, writer)).Concat(
            writer.Nested.Values.Where(static one => !one.IsMapEntry && !one.IsPlaceholder).SelectMany(written =>
                reader.Nested.TryGetValue(written.Proto.Name, out ProtoMessage? read)
                    ? Problems(read, written)
                    : [Problem("MESSAGE_REMOVED", written.FullName, "the reader lacks this message")]));
    }

    private static (string, int) Slot(ProtoField extension) => (extension.Proto.Extendee, extension.Proto.Number);

    // A field can become an extension with the same number, and the reverse.
    private static ProtoField? Find(ProtoFile file, ProtoMessage message, int number) =>
        message.Fields.GetValueOrDefault(number) ?? file.Extensions.GetValueOrDefault((message.FullName, number));

    // An enum of proto2 drops the numbers that it does not declare.
    private static bool HoldsAllValues(ProtoField reader, ProtoField writer) =>
        (reader.Proto.Type, writer.Proto.Type) switch
        {
            var (read, written) when read == written => true,
            (FieldKind.Enum, FieldKind.Int32 or FieldKind.Bool) => reader.Enum!.File.IsProto3,
            (_, FieldKind.Bool) or (FieldKind.Int32, FieldKind.Enum) or (FieldKind.Uint64, FieldKind.Uint32) => true,
            (FieldKind.Int64, not FieldKind.Uint64) or (FieldKind.Sint64 or FieldKind.Bytes, _) => true,
            _ => false,
        };

    // Returns what a reader gets for an absent field. Zero, false and the empty string are all "".
    private static string DefaultOf(ProtoField field)
    {
        string text = field.Proto.DefaultValue;
        if (field.Enum is { } type)
        {
            text = $"{type.NumberOf.GetValueOrDefault(text, type.Proto.Value.FirstOrDefault()?.Number ?? 0)}";
        }

        return !field.IsNumeric ? text : text switch { "0" or "false" => "", "true" => "1", _ => text };
    }

    // The types of one family have the same encoding.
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

        if (writer.IsRepeated && !reader.IsRepeated)
        {
            string code = reader.IsNumeric ? "FIELD_NUMERIC_LABEL_CHANGED" : "FIELD_LABEL_CHANGED";
            return [Problem(code, reader.FullName, "the reader keeps only one of the writer's values")];
        }

        if (reader.Proto.Label == FieldLabel.Required && writer.Proto.Label != FieldLabel.Required)
        {
            return [Problem("REQUIRED_FIELD_ADDED", reader.FullName, "the writer may omit this required field")];
        }

        if ((reader.Message, writer.Message) is ({ } read, { } written))
        {
            if (reader.IsMap) { return Problems(read, written); }
            if (read.LocalName != written.LocalName) { return TypeChanged("FIELD_NAMED_TYPE_CHANGED"); }

            // The messages of the two files are compared where they are declared.
            return read.File == readerFile && written.File == writerFile ? [] : Problems(read, written);
        }

        if (!HoldsAllValues(reader, writer))
        {
            string text = $"the reader's {reader.TypeName} cannot hold every {writer.TypeName} value";
            return [Problem("FIELD_TYPE_NARROWED", reader.FullName, text)];
        }

        if (!reader.IsRepeated && writer.Proto.Label == FieldLabel.Optional && DefaultOf(reader) != DefaultOf(writer))
        {
            return [Problem("FIELD_DEFAULT_CHANGED", reader.FullName, "an omitted value means another to the reader")];
        }

        if (reader.Enum is { } readEnum && writer.Enum is { } writtenEnum
            && CompareEnums(readEnum, writtenEnum) is { } problem)
        {
            return [problem];
        }

        return reader.IsNumeric && reader.HasLabel && writer.HasLabel && reader.Proto.Label != writer.Proto.Label
            ? [Problem("FIELD_NUMERIC_LABEL_CHANGED", reader.FullName, "the reader and the writer differ in the label")]
            : [];

        string[] TypeChanged(string code) =>
            [Problem(code, reader.FullName, $"the reader's {reader.TypeName} cannot read {writer.TypeName}")];
    }

    private string? CompareEnums(ProtoEnum reader, ProtoEnum writer)
    {
        if (_enums.TryGetValue((reader, writer), out string? known)) { return known; }
        Budget.Spend(Budget.ObjectSteps + writer.NumberOf.Count);
        return _enums[(reader, writer)] = writer.NumberOf.Select(value =>
            reader.NumberOf.GetValueOrDefault(value.Key, value.Value) != value.Value
                ? Problem("ENUM_CONST_CHANGED", reader.FullName, $"the reader has another number for {value.Key}")
            : !reader.File.IsProto3 && !reader.NameOf.ContainsKey(value.Value)
                ? Problem("ENUM_CONST_REMOVED", reader.FullName, $"the reader lacks {value.Key}, and would drop it")
            : null).FirstOrDefault(static problem => problem is not null);
    }

    // A name may move to another number if the old number is reserved, or stays under a new name.
    private IEnumerable<string> Renumbered(ProtoMessage reader, ProtoMessage writer)
    {
        ILookup<string, ProtoField> read = ByName(reader), written = ByName(writer);
        return from old in writer.Fields.Values
               from field in read[old.Proto.Name].Take(1)
               where field.Proto.Number != old.Proto.Number && written[old.Proto.Name].Count() == 1
                   && !IsRetired(reader, old.Proto.Number, written) && !IsRetired(writer, field.Proto.Number, read)
               select Problem(
                   "FIELD_NUMBER_CHANGED", field.FullName, $"the writer has this field as number {old.Proto.Number}");

        static ILookup<string, ProtoField> ByName(ProtoMessage message) =>
            message.Fields.Values.ToLookup(static one => one.Proto.Name);

        bool IsRetired(ProtoMessage message, int number, ILookup<string, ProtoField> others)
        {
            Budget.Spend(message.Proto.ReservedRange.Count);
            return message.Fields.TryGetValue(number, out ProtoField? kept)
                ? !others.Contains(kept.Proto.Name)
                : message.Proto.ReservedRange.Any(range => range.Start <= number && number < range.End);
        }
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
