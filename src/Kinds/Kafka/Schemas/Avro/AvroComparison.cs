namespace Quorate.Kafka.Schemas.Avro;

/// <summary>Applies the rules of schema resolution from Avro's specification, where they keep every value.</summary>
internal sealed class AvroComparison(SchemaMemory memory) : PairComparison<AvroType>(memory)
{
    protected override IEnumerable<string> Compare(AvroType reader, AvroType writer)
    {
        if (reader.Kind == "union")
        {
            AvroType[] written = writer.Kind == "union" ? writer.Parts : [writer];
            return written.SelectMany(branch => CompareBranch(reader, branch, written));
        }

        if (writer.Kind == "union") { return writer.Parts.SelectMany(branch => Problems(reader, branch)); }
        if (!Matches(reader, writer))
        {
            string code = reader.Kind == writer.Kind ? "NAME_MISMATCH" : "TYPE_MISMATCH";
            return [Problem(code, reader.Place, $"the reader's {reader.FullName} cannot read {writer.FullName}")];
        }

        if (ValueChange(reader, writer) is { } change) { return [change]; }
        return reader.Kind switch
        {
            "array" or "map" => Problems(reader.Parts[0], writer.Parts[0]),
            "record" => CompareRecords(reader, writer),
            "fixed" when reader.Size != writer.Size =>
                [Problem("FIXED_SIZE_MISMATCH", reader.FullName, $"{reader.Size} bytes cannot read {writer.Size}")],
            "enum" when reader.DefaultSymbol is null =>
                writer.Symbols.Select(Budget.Pay).Except(reader.Symbols.Select(Budget.Pay)).Select(symbol => Problem(
                    "MISSING_ENUM_SYMBOLS", reader.FullName, $"the reader has neither '{symbol}' nor a default")),
            _ => [],
        };
    }

    // Java takes the branch of the same type. The specification and other libraries take the first one that matches.
    private IEnumerable<string> CompareBranch(AvroType reader, AvroType writer, AvroType[] written)
    {
        AvroType[] branches = Array.FindAll(reader.Parts, branch => Matches(branch, writer));
        AvroType? chosen =
            Array.Find(branches, branch => branch.FullName == writer.FullName) ?? branches.FirstOrDefault();
        if (chosen is null || !Reads(chosen, writer))
        {
            return
            [
                Problem("MISSING_UNION_BRANCH", reader.Place, $"the reader's union cannot read {writer.FullName}"),
                .. chosen is null ? [] : Problems(chosen, writer),
            ];
        }

        // An order that the writer's own union has is no effect of the change.
        AvroType first = branches[0];
        return first == chosen || first.FullName == written.First(branch => Matches(branch, writer)).FullName
            || (!first.IsNamed && Reads(first, writer))
            ? []
            : [Problem("UNION_BRANCH_HIDDEN", reader.Place, $"{first.FullName} must come after {chosen.FullName}")];
    }

    private bool Matches(AvroType reader, AvroType writer)
    {
        Budget.Spend(1 + reader.Aliases.Length);
        return reader.Kind == writer.Kind
            ? reader.Name == writer.Name || reader.Aliases.Contains(writer.FullName)
            : (reader.Kind, writer.Kind) is ("long", "int") or ("float" or "double", "int" or "long" or "float")
                or ("string", "bytes") or ("bytes", "string");
    }

    private string? ValueChange(AvroType reader, AvroType writer)
    {
        // A time that gains or loses its annotation stays the same number, and a UUID stays the same text.
        (string? read, string? written) = (reader.Meaning, writer.Meaning);
        bool isHarmless = read == written
            || ((read is null || written is null) && reader.Kind is not ("bytes" or "fixed") && read != "uuid");
        if (!isHarmless)
        {
            return Problem(
                "LOGICAL_TYPE_MISMATCH", reader.Place,
                $"the reader would take the writer's {written ?? writer.Kind} for a {read ?? reader.Kind}");
        }

        if (reader.Scale is not null && reader.Precision < writer.Precision)
        {
            return Problem("LOGICAL_TYPE_MISMATCH", reader.Place, "the reader's decimal has a lower precision");
        }

        if (ConnectNumbers.Narrows(reader.ConnectType, writer.ConnectType ?? "int32") && reader.Kind == "int")
        {
            return Problem("TYPE_NARROWED", reader.Place, $"Kafka Connect would cut values to {reader.ConnectType}");
        }

        return (reader.Kind, writer.Kind) is ("float", "int" or "long") or ("double", "long") or ("string", "bytes")
            ? Problem("TYPE_NARROWED", reader.Place, $"a {reader.Kind} cannot hold every {writer.Kind} value")
            : null;
    }

    // An alias renames the writer's field, so a second field of the reader may not get its value.
    private IEnumerable<string> CompareRecords(AvroType reader, AvroType writer)
    {
        Budget.Spend(reader.Fields.Count);
        return reader.Fields.Values.SelectMany(field => CompareField(reader, field, writer)).Concat(
            from field in reader.Fields.Values
            from alias in field.Aliases
            where !writer.Fields.ContainsKey(field.Name) && writer.Fields.ContainsKey(alias)
                && reader.Fields.ContainsKey(alias)
            select Problem("ALIAS_HIDES_FIELD", $"{reader.FullName}.{alias}", $"'{field.Name}' takes its value"));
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
