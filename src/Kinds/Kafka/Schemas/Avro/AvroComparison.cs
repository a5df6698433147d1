namespace Quorate.Kafka.Schemas.Avro;

/// <summary>Applies the rules of schema resolution from Avro's specification.</summary>
internal sealed class AvroComparison(SchemaMemory memory) : PairComparison<AvroType>(memory)
{
    protected override IEnumerable<string> Compare(AvroType reader, AvroType writer)
    {
        if (writer.Kind == "union") { return writer.Parts.SelectMany(branch => Problems(reader, branch)); }
        if (reader.Kind == "union")
        {
            AvroType[] branches = [.. reader.Parts.Where(branch => Matches(branch, writer))];
            return branches.Any(branch => Reads(branch, writer)) ? [] :
            [
                Problem("MISSING_UNION_BRANCH", reader.Place, $"the reader's union cannot read {writer.FullName}"),
                .. branches.Take(1).SelectMany(branch => Problems(branch, writer)),
            ];
        }

        if (!Matches(reader, writer))
        {
            string code = reader.Kind == writer.Kind ? "NAME_MISMATCH" : "TYPE_MISMATCH";
            return [Problem(code, reader.Place, $"the reader's {reader.FullName} cannot read {writer.FullName}")];
        }

        return reader.Kind switch
        {
            "array" or "map" => Problems(reader.Parts[0], writer.Parts[0]),
            "record" => reader.Fields.Values.SelectMany(field => CompareField(reader, field, writer)),
            "fixed" when reader.Size != writer.Size =>
                [Problem("FIXED_SIZE_MISMATCH", reader.FullName, $"{reader.Size} bytes cannot read {writer.Size}")],
            "enum" when reader.DefaultSymbol is null =>
                writer.Symbols.Select(Budget.Pay).Except(reader.Symbols.Select(Budget.Pay)).Select(symbol => Problem(
                    "MISSING_ENUM_SYMBOLS", reader.FullName, $"the reader has neither '{symbol}' nor a default")),
            _ => [],
        };
    }

    private bool Matches(AvroType reader, AvroType writer)
    {
        Budget.Spend(1 + reader.Aliases.Length);
        return reader.Kind == writer.Kind
            ? reader.Name == writer.Name || reader.Aliases.Contains(writer.FullName)
            : (reader.Kind, writer.Kind) is ("long", "int") or ("float" or "double", "int" or "long" or "float")
                or ("string", "bytes") or ("bytes", "string");
    }

    private string[] CompareField(AvroType reader, AvroField field, AvroType writer) =>
        field.Aliases.Prepend(field.Name).Select(Budget.Pay).Where(writer.Fields.ContainsKey).Distinct().ToArray()
        switch
        {
            [var name] => Problems(field.Type, writer.Fields[name].Type),
            [] when field.Default is not null => [],
            [] =>
            [
                Problem("READER_FIELD_MISSING_DEFAULT_VALUE", $"{reader.FullName}.{field.Name}",
                    "the writer lacks this field, and the reader has no default for it"),
            ],
            _ => throw new SchemaException(
                $"The name and the aliases of {reader.FullName}.{field.Name} match several fields of the writer."),
        };
}
