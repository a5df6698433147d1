using System.Globalization;
using System.Text.Json;
using static Quorate.Kafka.Schemas.Avro.AvroType;

namespace Quorate.Kafka.Schemas.Avro;

/// <summary>Builds and validates the types that the JSON of an Avro schema declares.</summary>
internal sealed class AvroParser(SchemaMemory memory)
{
    private readonly Budget _budget = new("schema", memory);
    private readonly Dictionary<string, AvroType> _named = [];
    private readonly List<AvroType> _defined = [];

    private Flaws Flaws => field ??= new(_budget);

    public static (AvroType Root, List<AvroType> Defined, Flaws Flaws) Parse(
        JsonElement source, IEnumerable<AvroType> imported, SchemaMemory memory)
    {
        var parser = new AvroParser(memory);
        foreach (AvroType type in imported) { parser._named.TryAdd(parser._budget.Pay(type.FullName), type); }
        AvroType root = parser.Read(source, "", "the root");

        // A default may contain the record that declares it, so the records must be complete first.
        foreach (AvroType type in parser._defined)
        {
            foreach (AvroField field in type.Fields.Values)
            {
                if (field.Default is { } value && !parser.Fits(field.Type, value))
                {
                    field.Default = null;
                    parser.Flaws.Add(Invalid(
                        $"{type.FullName}.{field.Name}", $"the default is no valid {field.Type.FullName}").Message);
                }
            }
        }

        return (root, parser._defined, parser.Flaws);
    }

    private static SchemaException Invalid(string place, string reason) =>
        new($"The Avro schema is invalid at {place}: {reason}.");

    private static JsonElement Required(JsonElement owner, string key, string place) =>
        owner.Find(key) ?? throw Invalid(place, $"'{key}' is missing");

    private static string? Text(JsonElement owner, string key, string place) => owner.Find(key) switch
    {
        null or { ValueKind: JsonValueKind.Null } => null,
        { ValueKind: JsonValueKind.String } value => value.GetString(),
        _ => throw Invalid(place, $"'{key}' must be a string"),
    };

    private static string[]? Texts(JsonElement owner, string key, string place) => owner.Find(key) switch
    {
        null => null,
        { ValueKind: JsonValueKind.Array } list
            when list.EnumerateArray().All(static item => item.ValueKind == JsonValueKind.String) =>
            [.. list.EnumerateArray().Select(static item => item.GetString()!)],
        _ => throw Invalid(place, $"'{key}' must be an array of strings"),
    };

    private static int? Scale(JsonElement source) =>
        source.Find("logicalType")?.ToString() == "decimal" ? Count(source, "scale") ?? 0 : null;

    private static void CheckDistinct(IEnumerable<string> names, string place, string owner)
    {
        HashSet<string> seen = [];
        if (names.FirstOrDefault(name => !seen.Add(name)) is { } twice)
        {
            throw Invalid(place, $"the {owner} contains '{twice}' twice");
        }
    }

    private string Checked(string name)
    {
        if (Names.Flaw(name) is { } flaw) { Flaws.Add(flaw); }
        return name;
    }

    private string Qualify(string name, string space) =>
        _budget.Pay(name.Contains('.', StringComparison.Ordinal) ? name.TrimStart('.') : Names.Join(space, name));

    private AvroType Read(JsonElement source, string space, string place)
    {
        using Budget.Level level = _budget.Enter();
        _budget.Spend(Budget.ObjectSteps);
        if (source.ValueKind == JsonValueKind.Array)
        {
            AvroType[] branches = [.. source.EnumerateArray().Select(branch => Read(branch, space, place))];
            if (branches.Any(static one => one.Kind == "union")) { throw Invalid(place, "a union contains a union"); }
            CheckDistinct(branches.Select(static one => one.FullName), place, "union");
            return new("union", place, source) { Parts = branches };
        }

        bool isName = source.ValueKind == JsonValueKind.String;
        string kind = (isName ? source.GetString() : Text(source, "type", place))
            ?? throw Invalid(place, "a type must be a name, an array, or an object with 'type'");
        return kind switch
        {
            _ when IsPrimitive(kind) => new(kind, place, source) { Scale = Scale(source) },
            "array" or "map" when !isName => new(kind, place, source)
            {
                Parts = [Read(Required(source, kind == "map" ? "values" : "items", place), space, place)],
            },
            "record" or "error" when !isName => Define("record", source, space, place),
            "enum" or "fixed" when !isName => Define(kind, source, space, place),
            _ => (kind.StartsWith('.') ? null : _named.GetValueOrDefault(Qualify(kind, space)))
                ?? _named.GetValueOrDefault(kind)
                ?? throw Invalid(place, $"the type '{kind}' is defined neither before its use nor in a reference"),
        };
    }

    private AvroType Define(string kind, JsonElement source, string space, string place)
    {
        string name = Text(source, "name", place) ?? throw Invalid(place, $"the {kind} has no name");
        name = Qualify(name, Text(source, "namespace", place) ?? space);
        if (name.Length > Names.MaxLength || name.Split('.').Select(Checked).ToArray()[^1].Length == 0)
        {
            throw Invalid(place, $"the name '{name}' is too long, or ends with an empty part");
        }

        space = Names.Parent(name);
        var type = new AvroType(kind, place, source)
        {
            FullName = name,
            Name = Names.Last(name),
            Aliases = [.. (Texts(source, "aliases", name) ?? []).Select(alias => Qualify(alias, space)).Distinct()],
            Scale = Scale(source),
        };
        if (IsPrimitive(type.Name)) { Flaws.Add(Invalid(name, "a primitive type has this name").Message); }
        if (IsPrimitive(name) || !_named.TryAdd(name, type))
        {
            throw Invalid(place, $"the type '{name}' is already defined");
        }

        _defined.Add(type);
        if (kind == "fixed")
        {
            type.Size = Count(source, "size") ?? throw Invalid(name, "'size' must be a non-negative integer");
        }
        else if (kind == "enum")
        {
            type.Symbols = Texts(source, "symbols", name) ?? throw Invalid(name, "'symbols' is missing");
            CheckDistinct(type.Symbols.Select(Checked), name, "enum");
            type.DefaultSymbol = Text(source, "default", name);
            if (type.DefaultSymbol is { } symbol && !type.Symbols.Contains(symbol))
            {
                type.DefaultSymbol = null;
                Flaws.Add(Invalid(name, $"the default '{symbol}' is not one of the symbols").Message);
            }
        }
        else if (source.Find("fields") is { ValueKind: JsonValueKind.Array } fields)
        {
            foreach (JsonElement field in fields.EnumerateArray()) { AddField(type, field, space); }
        }
        else { throw Invalid(name, "'fields' must be an array"); }

        return type;
    }

    private void AddField(AvroType owner, JsonElement source, string space)
    {
        string name = Text(source, "name", owner.FullName) ?? throw Invalid(owner.FullName, "a field has no name");
        string place = _budget.Pay($"{owner.FullName}.{Checked(name)}");
        if (Text(source, "order", place)?.ToLowerInvariant() is not (null or "ascending" or "descending" or "ignore"))
        {
            throw Invalid(place, "'order' must be ascending, descending or ignore");
        }

        AvroType type = Read(Required(source, "type", place), space, place);
        string[] aliases = [.. (Texts(source, "aliases", place) ?? []).Distinct()];
        if (!owner.Fields.TryAdd(name, new(name, type, aliases, source)))
        {
            throw Invalid(place, "the field is already defined");
        }
    }

    private bool Fits(AvroType type, JsonElement value)
    {
        using Budget.Level level = _budget.Enter();
        return (type.Kind, value.ValueKind) switch
        {
            ("null", JsonValueKind.Null) or ("boolean", JsonValueKind.True or JsonValueKind.False) => true,
            ("string" or "bytes" or "fixed" or "enum", JsonValueKind.String) => true,
            ("int", JsonValueKind.Number) => value.TryGetInt32(out _),
            ("long", JsonValueKind.Number) => value.TryGetInt64(out _),
            ("float" or "double", JsonValueKind.Number or JsonValueKind.String) =>
                double.TryParse(_budget.Pay(value.ToString()), CultureInfo.InvariantCulture, out _),
            ("array", JsonValueKind.Array) => value.EnumerateArray().All(item => Fits(type.Parts[0], item)),
            ("map", JsonValueKind.Object) => value.EnumerateObject().All(item => Fits(type.Parts[0], item.Value)),
            ("union", _) => type.Parts.Any(branch => Fits(branch, value)),
            ("record", JsonValueKind.Object) => type.Fields.Values.All(field =>
            {
                _budget.Spend(1 + value.GetPropertyCount());
                return value.Find(field.Name) is { } given ? Fits(field.Type, given) : field.Default is not null;
            }),
            _ => false,
        };
    }
}
