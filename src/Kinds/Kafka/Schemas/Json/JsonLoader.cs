using System.Globalization;
using System.Text.Json;

namespace Quorate.Kafka.Schemas.Json;

/// <summary>A place in a document, with the base URI that applies there.</summary>
internal sealed record JsonPlace(JsonElement Value, string Path, Uri Base);

/// <summary>Validates the keywords of one document and turns them into rules.</summary>
internal sealed class JsonLoader(JsonSchema schema, Budget budget, Action<JsonLoader, JsonRule, Uri> foundReference)
{
    private readonly Dictionary<string, JsonRule> _rules = [];

    // As in Confluent's registry, a document that names no known draft follows draft 7.
    private readonly bool _isModern = IsDraft(schema, "/2019-09/") || IsDraft(schema, "/2020-12/");
    private readonly string _idKeyword = IsDraft(schema, "/draft-04/") ? "id" : "$id";

    public JsonSchema Document => schema;

    /// <summary>An invalid keyword is a flaw, and restricts nothing.</summary>
    public Flaws Flaws { get; } = new(budget);

    /// <summary>The places that have an id or an anchor, by absolute URI.</summary>
    public Dictionary<string, JsonPlace> Named { get; } = [];

    public void Tolerate(string path, string reason, string? key = null) =>
        Flaws.Add(SchemaException.Shorten($"The JSON schema is invalid at {path}: {reason}."), key);

    public JsonRule? Loaded(string path) => _rules.GetValueOrDefault(path);

    public Uri Combine(Uri origin, string relative)
    {
        budget.Pay(origin.AbsoluteUri);
        if (relative.Length == 0) { return origin; }

        // The name of a reference need not be a valid URI.
        return Uri.TryCreate(origin, budget.Pay(relative), out Uri? uri)
            ? uri
            : new($"name:{Uri.EscapeDataString(relative)}");
    }

    public JsonRule Load(JsonPlace at)
    {
        using Budget.Level level = budget.Enter();
        if (Loaded(at.Path) is { } known) { return known; }
        budget.Spend(Budget.ObjectSteps);
        var keywords = new JsonKeywords(at.Path);
        if (at.Value.ValueKind is JsonValueKind.True or JsonValueKind.False)
        {
            return new(at.Value.GetRawText(), keywords);
        }

        if (at.Value.ValueKind != JsonValueKind.Object)
        {
            Tolerate(at.Path, "a schema must be an object or a Boolean");
            return new("true", keywords);
        }

        at = Register(at);
        foreach (JsonProperty one in at.Value.EnumerateObject())
        {
            object? value = keywords[one.Name] = Read(one.Name, Child(at, one.Name, one.Value));
            keywords.Steps += value switch
            {
                HashSet<string> set => set.Sum(Steps),
                Dictionary<string, JsonRule> map => map.Keys.Sum(Steps),
                JsonRule[] list => list.Length,
                string text => Steps(text),
                _ => 0,
            };
        }

        Modernize(keywords);
        keywords["unit"] = TimeUnits.Of(at.Value.Find("title")?.ToString())
            ?? at.Value.Find("connect.parameters")?.Find("scale")?.ToString();
        keywords.Conditions = [.. Conditions(keywords, at)];
        return _rules[at.Path] = keywords.Conditions switch
        {
            [] => new("true", keywords),
            [var only] => only,
            var several => new("allOf", keywords, several),
        };
    }

    private static int Steps(string text) => 1 + (text.Length / 32);

    private static bool IsDraft(JsonSchema schema, string draft) =>
        schema.Source.Find("$schema")?.ToString().Contains(draft, StringComparison.Ordinal) == true;

    private static void Modernize(JsonKeywords keywords)
    {
        if (keywords["items"] is JsonRule[] tuple)
        {
            (keywords["prefixItems"], keywords["items"]) = (tuple, keywords["additionalItems"]);
        }

        if (keywords.Has("contains")) { keywords["minContains"] ??= 1.0; }
        if (keywords["exclusiveMaximum"] is true) { keywords["exclusiveMaximum"] = keywords["maximum"]; }
        if (keywords["exclusiveMinimum"] is true) { keywords["exclusiveMinimum"] = keywords["minimum"]; }
    }

    // Equal values get equal texts: 1.0 is 1, and the order of properties does not count.
    private static string ValueText(JsonElement value) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetDecimal(out decimal number)
        && (number != 0 || value.GetDouble() == 0)
            ? number.ToString("G29", CultureInfo.InvariantCulture)
            : JsonText.Write(json => json.WriteSorted(value));

    private object? Wrong(JsonPlace at, string expected)
    {
        Tolerate(at.Path, $"the value must be {expected}");
        return null;
    }

    private HashSet<string>? Strings(JsonPlace at) =>
        at.Value.ValueKind == JsonValueKind.Array
        && at.Value.EnumerateArray().All(static item => item.ValueKind == JsonValueKind.String)
            ? [.. at.Value.EnumerateArray().Select(static item => item.GetString()!)]
            : (HashSet<string>?)Wrong(at, "an array of strings");

    private JsonPlace Child(JsonPlace at, string key, JsonElement value)
    {
        key = key.Replace("~", "~0", StringComparison.Ordinal).Replace("/", "~1", StringComparison.Ordinal);
        return new(value, budget.Pay($"{at.Path}/{key}"), at.Base);
    }

    private JsonPlace Register(JsonPlace at)
    {
        string? anchor = (at.Value.Find("$anchor") ?? at.Value.Find("$dynamicAnchor"))?.ToString();
        if (at.Value.Find(_idKeyword) is { ValueKind: JsonValueKind.String } id)
        {
            string[] parts = id.GetString()!.Split('#', 2);
            at = at with { Base = Combine(at.Base, parts[0]) };
            anchor ??= parts.ElementAtOrDefault(1);
        }

        Named.TryAdd(budget.Pay(at.Base.AbsoluteUri), at);
        if (anchor is not null) { Named.TryAdd($"{at.Base.AbsoluteUri}#{anchor}", at); }
        return at;
    }

    // Returns null for a keyword that does not affect compatibility.
    private object? Read(string keyword, JsonPlace at)
    {
        JsonElement value = at.Value;
        bool isArray = value.ValueKind == JsonValueKind.Array, isText = value.ValueKind == JsonValueKind.String;
        bool? flag = value.ValueKind is JsonValueKind.True or JsonValueKind.False ? value.GetBoolean() : null;
        double? number = value.ValueKind == JsonValueKind.Number ? value.GetDouble() : null;
        return keyword switch
        {
            "prefixItems" or "unevaluatedItems" or "unevaluatedProperties" or "dependentRequired" or "dependentSchemas"
                or "minContains" or "maxContains" or "$dynamicRef" or "$recursiveRef" when !_isModern => null,
            "type" => isText ? [value.GetString()!] : Strings(at),
            "required" => Strings(at),
            "const" => new HashSet<string> { ValueText(value) },
            "enum" => isArray ? value.EnumerateArray().Select(ValueText).ToHashSet() : Wrong(at, "an array"),
            "items" when isArray => List(),
            "allOf" or "anyOf" when isArray => List().Zip(value.EnumerateArray())
                .DistinctBy(one => budget.Pay(ValueText(one.Second))).Select(static one => one.First).ToArray(),
            "allOf" or "anyOf" or "oneOf" or "prefixItems" => isArray ? List() : Wrong(at, "an array of schemas"),
            "items" or "additionalItems" or "unevaluatedItems" or "contains" or "additionalProperties"
                or "unevaluatedProperties" or "propertyNames" or "not" or "if" or "then" or "else" => Load(at),
            "properties" or "patternProperties" or "definitions" or "$defs" or "dependentSchemas" => Map(Load),
            "dependencies" => Map(one => one.Value.ValueKind == JsonValueKind.Array ? Requires(one) : Load(one)),
            "dependentRequired" => Map(Requires),
            "exclusiveMaximum" or "exclusiveMinimum" when flag is not null && !_isModern => flag,
            "maximum" or "minimum" or "exclusiveMaximum" or "exclusiveMinimum" => number ?? Wrong(at, "a number"),
            "multipleOf" => number > 0 ? ValueText(value) : Wrong(at, "a positive number"),
            "maxLength" or "minLength" or "maxItems" or "minItems" or "maxProperties" or "minProperties"
                or "maxContains" or "minContains" =>
                number >= 0 && number % 1 == 0 ? number : Wrong(at, "a non-negative integer"),
            "uniqueItems" => flag ?? Wrong(at, "a Boolean"),
            "$ref" or "$dynamicRef" or "$recursiveRef" or "pattern" or "format" =>
                isText ? value.GetString() : Wrong(at, "a string"),
            "$id" or "$schema" or "title" or "description" when !isText => Wrong(at, "a string"),
            "connect.type" or "contentEncoding" => value.ToString(),
            _ => null,
        };

        JsonRule[] List() => [.. value.EnumerateArray().Select((item, index) => Load(Child(at, $"{index}", item)))];

        object? Map(Func<JsonPlace, JsonRule> read) => value.ValueKind == JsonValueKind.Object
            ? value.EnumerateObject().ToDictionary(one => one.Name, one => read(Child(at, one.Name, one.Value)))
            : Wrong(at, "an object");

        JsonRule Requires(JsonPlace list) =>
            new("object", new(list.Path) { ["required"] = Strings(list), Steps = Strings(list)?.Sum(Steps) ?? 0 });
    }

    private IEnumerable<JsonRule> Conditions(JsonKeywords keywords, JsonPlace at)
    {
        // Up to draft 7, the keywords beside $ref have no effect.
        string[] links = ["$ref", "$dynamicRef", "$recursiveRef"];
        keywords.References = [.. links.Where(kind => keywords.Has(kind)).Select(kind => new JsonRule(kind, keywords))];
        foreach (JsonRule reference in keywords.References)
        {
            foundReference(this, reference, at.Base);
            yield return reference;
            if (!_isModern) { yield break; }
        }

        string[] kinds = ["enum", "const", "allOf", "anyOf", "oneOf", "not", "if"];
        foreach (string kind in kinds.Where(kind => keywords.Has(kind)))
        {
            yield return new(kind, keywords, keywords.List(kind));
        }

        if (keywords.Has("type"))
        {
            // An unknown type becomes a kind of its own, which is compatible only with itself.
            foreach (string type in keywords.Set("type").Except(JsonValues.Types))
            {
                Tolerate(at.Path, $"'{type}' is not a type", key: $"type {type}");
            }

            JsonRule[] types =
            [
                .. keywords.Set("type").Select(type =>
                    new JsonRule(JsonValues.Types.Contains(type) ? type : $"type {type}", keywords)),
            ];
            yield return types is [var only] ? only : new("anyOf", keywords, types);
            yield break;
        }

        // Without a type, each group of keywords restricts the values of its own type, and allows all others.
        if (keywords.Has("minLength", "maxLength", "pattern", "format")) { yield return new("string", keywords); }
        if (keywords.Has("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"))
        {
            yield return new("number", keywords);
        }

        if (keywords.Has(
            "items", "prefixItems", "additionalItems", "unevaluatedItems", "minItems", "maxItems", "uniqueItems",
            "contains"))
        {
            yield return new("array", keywords);
        }

        if (keywords.Has(
            "properties", "patternProperties", "additionalProperties", "unevaluatedProperties", "propertyNames",
            "required", "minProperties", "maxProperties", "dependencies", "dependentRequired", "dependentSchemas"))
        {
            yield return new("object", keywords);
        }
    }
}
