using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Doors.Seeding;
using Quorate.Settings;

namespace Quorate.Seeding;

/// <summary>
/// Checks the shape of a seed file against the JSON schema that editors use, so that the two cannot drift apart. It
/// knows only that schema's keywords. Unlike an editor, it does not care whether a scalar is in quotes.
/// </summary>
internal sealed class SeedSchema
{
    private readonly JsonNode _root = JsonNode.Parse(ReadText())!;
    private readonly List<string> _problems = [];

    /// <summary>Returns the schema.</summary>
    public static string ReadText()
    {
        using var reader = new StreamReader(typeof(SeedSchema).Assembly.GetManifestResourceStream("seed.schema.json")!);
        return reader.ReadToEnd();
    }

    /// <summary>Throws a <see cref="SeedException"/> with all violations, if there are any.</summary>
    public static void Check(SeedNode file)
    {
        var schema = new SeedSchema();
        schema.Check(file, schema._root, "the file");
        SeedException.ThrowIfAny(schema._problems);
    }

    private static string[] Texts(JsonNode? value) =>
        value is JsonArray list ? [.. list.Select(static one => $"{one}")] : value is null ? [] : [$"{value}"];

    private static bool Is(SeedNode value, string type) => type switch
    {
        "object" => value.Kind == JsonValueKind.Object,
        "array" => value.Kind == JsonValueKind.Array,

        // Programs write 3.0 for 3, but 1.000 may mean a thousand.
        "integer" => int.TryParse(
            value.NumberText is [.. var whole, '.', '0'] ? whole : value.NumberText, NumberStyles.AllowLeadingSign,
            CultureInfo.InvariantCulture, out _),
        "number" => double.TryParse(value.NumberText, NumberStyles.Float, CultureInfo.InvariantCulture, out double real)
            && double.IsFinite(real),
        "boolean" => bool.TryParse(value.Text, out _),
        _ => value.IsScalar,
    };

    private static string Describe(string type) => type switch
    {
        "object" => "a mapping",
        "array" => "a list",
        "integer" => "a whole number",
        "boolean" => "true or false",
        _ => $"a {type}",
    };

    private void Check(SeedNode value, JsonNode rule, string subject)
    {
        if (rule["$ref"] is { } reference) { rule = _root["definitions"]![$"{reference}".Split('/')[^1]]!; }
        (string[] types, string[] choices) = (Texts(rule["type"]), Texts(rule["enum"]));
        (int? min, int? max) = ((int?)rule["minimum"], (int?)rule["maximum"]);
        string? expected =
            types.Length > 0 && !types.Any(type => Is(value, type)) ? string.Join(" or ", types.Select(Describe))
            : choices.Length > 0 && !choices.Contains(value.Text) ? $"one of {string.Join(", ", choices)}"
            : min is not null && value.Number < min ? $"at least {min}"
            : max is not null && value.Number > max ? $"at most {max}"
            : null;
        if (expected is not null) { _problems.Add(value.Locate($"{subject} must be {expected}")); }
        else if (value.Kind == JsonValueKind.Object) { CheckFields(value, rule, subject); }
        else if (rule["items"] is { } ofItems)
        {
            foreach (SeedNode item in value.Items) { Check(item, ofItems, $"an entry of {subject}"); }
        }
    }

    private void CheckFields(SeedNode mapping, JsonNode rule, string subject)
    {
        (JsonObject known, JsonNode? others) = (rule["properties"]?.AsObject() ?? [], rule["additionalProperties"]);
        foreach ((string name, SeedNode value) in mapping.Fields)
        {
            // The schema's only pattern is that of the blocks in which a file keeps its anchors.
            if (rule["patternProperties"] is not null && name.StartsWith("x-", StringComparison.Ordinal)) { continue; }
            if (known[name] is { } own)
            {
                if (value.Kind != JsonValueKind.Null) { Check(value, own, $"'{name}'"); }
            }
            else if (others is JsonObject) { Check(value, others, $"'{name}'"); }
            else if (others is not null)
            {
                // In {password: a,b}, the second half of the password becomes a name without a value.
                string shown = value.Kind == JsonValueKind.Null ? "without a value" : $"'{name}'";
                string[] names = [.. known.Select(static one => one.Key).Where(static one => one[0] != '$')];
                string hint = Spelling.Hint(name, names) is [_, ..] near ? near : $" Use {string.Join(", ", names)}.";
                _problems.Add(value.Locate($"{subject} has an unknown field {shown}.{hint}"));
            }
        }

        _problems.AddRange(Texts(rule["required"]).Where(name => mapping[name] is null)
            .Select(name => mapping.Locate($"{subject} needs '{name}'")));
    }
}
