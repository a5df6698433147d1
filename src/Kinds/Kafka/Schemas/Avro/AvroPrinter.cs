using System.Text.Json;

namespace Quorate.Kafka.Schemas.Avro;

/// <summary>
/// Writes a schema as Avro's Java library does. Unlike Avro's Parsing Canonical Form, this keeps defaults,
/// documentation and custom properties. A named type is written out where <c>defines</c> says so.
/// </summary>
internal sealed class AvroPrinter(Utf8JsonWriter json, Func<AvroType, bool> defines, bool sorts, bool hasHints)
{
    public void Write(AvroType type, string space)
    {
        if (json.CurrentDepth > Budget.MaxDepth) { throw new SchemaException("The schema is nested too deeply."); }
        if (type.IsNamed)
        {
            bool isShort = Names.Parent(type.FullName) == space && !AvroType.IsPrimitive(type.Name);
            if (defines(type)) { WriteDefinition(type, space); }
            else { json.WriteStringValue(isShort ? type.Name : type.FullName); }
        }
        else if (type.Kind == "union")
        {
            json.WriteStartArray();
            foreach (AvroType branch in type.Parts) { Write(branch, space); }
            json.WriteEndArray();
        }
        else if (type.Parts is [var element])
        {
            string key = type.Kind == "map" ? "values" : "items";
            json.WriteStartObject();
            json.WriteString("type", type.Kind);
            json.WritePropertyName(key);
            Write(element, space);
            WriteProperties(Custom(type));
            json.WriteEndObject();
        }
        else if (type.Source.ValueKind == JsonValueKind.Object && Custom(type).Any())
        {
            json.WriteStartObject();
            json.WriteString("type", type.Kind);
            WriteProperties(Custom(type));
            json.WriteEndObject();
        }
        else { json.WriteStringValue(type.Kind); }
    }

    private IEnumerable<JsonProperty> Custom(AvroType type) => type.Source.EnumerateObject().Where(one =>
        one.Name is not ("type" or "name" or "namespace" or "doc" or "aliases")
            and not ("fields" or "items" or "values" or "size" or "symbols")
        && (type.Kind, one.Name) is not ("enum", "default") && (hasHints || one.Name != "avro.java.string"));

    private void WriteDefinition(AvroType type, string outer)
    {
        string space = Names.Parent(type.FullName);
        json.WriteStartObject();
        CopyText(type.Source, "type");
        json.WriteString("name", type.Name);
        if (space != outer) { json.WriteString("namespace", space); }
        CopyText(type.Source, "doc");
        if (type.Kind == "fixed") { json.WriteNumber("size", type.Size); }
        else if (type.Kind == "enum")
        {
            WriteList("symbols", type.Symbols);
            CopyText(type.Source, "default");
        }
        else
        {
            json.WriteStartArray("fields");
            foreach (AvroField field in type.Fields.Values) { WriteField(field, space); }
            json.WriteEndArray();
        }

        WriteProperties(Custom(type));
        WriteAliases([.. type.Aliases.Select(alias =>
            Names.Parent(alias) == space ? Names.Last(alias) : $"{Names.Parent(alias)}.{Names.Last(alias)}")]);
        json.WriteEndObject();
    }

    private void WriteField(AvroField field, string space)
    {
        json.WriteStartObject();
        json.WriteString("name", field.Name);
        json.WritePropertyName("type");
        Write(field.Type, space);
        CopyText(field.Source, "doc");
        WriteProperties(field.Source.EnumerateObject().Where(static one => one.Name == "default"));
        if (field.Source.Find("order")?.GetString()?.ToLowerInvariant() is { } order and not "ascending")
        {
            json.WriteString("order", order);
        }

        WriteAliases(field.Aliases);
        WriteProperties(field.Source.EnumerateObject()
            .Where(static one => one.Name is not ("name" or "type" or "doc" or "default" or "order" or "aliases")));
        json.WriteEndObject();
    }

    private void CopyText(JsonElement source, string key)
    {
        if (source.Find(key) is { ValueKind: JsonValueKind.String } value && !(sorts && value.ValueEquals("")))
        {
            json.WriteString(key, value.GetString());
        }
    }

    private void WriteAliases(string[] aliases)
    {
        if (aliases.Length > 0) { WriteList("aliases", sorts ? aliases.Order(StringComparer.Ordinal) : aliases); }
    }

    private void WriteList(string key, IEnumerable<string> items)
    {
        json.WriteStartArray(key);
        foreach (string item in items) { json.WriteStringValue(item); }
        json.WriteEndArray();
    }

    private void WriteProperties(IEnumerable<JsonProperty> all)
    {
        foreach (JsonProperty one in sorts ? all.OrderBy(static one => one.Name, StringComparer.Ordinal) : all)
        {
            json.WritePropertyName(one.Name);
            if (sorts) { json.WriteSorted(one.Value); }
            else { one.Value.WriteTo(json); }
        }
    }
}
