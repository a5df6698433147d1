namespace Quorate.Kafka.Schemas.Json;

/// <summary>One condition on a value. A schema with several conditions becomes an allOf of them.</summary>
internal sealed class JsonRule(string kind, JsonKeywords keywords, params JsonRule[] parts)
{
    public static readonly JsonRule True = new("true", new("#"));

    /// <summary>A name from <c>type</c>, true, false, or the keyword that states the condition.</summary>
    public string Kind => kind;

    public JsonKeywords Keywords => keywords;

    /// <summary>The operands of allOf, anyOf and oneOf.</summary>
    public JsonRule[] Parts => parts;

    /// <summary>What a <c>$ref</c> leads to. After linking, that is never another <c>$ref</c>.</summary>
    public JsonRule? Target { get; set; }

    public JsonRule Resolved => Target ?? this;

    public bool IsChoice => kind is "anyOf" or "oneOf";

    public bool IsCombined => IsChoice || kind == "allOf";
}

/// <summary>The validated keywords of one schema object, under the names that they have in draft 2020-12.</summary>
internal sealed class JsonKeywords(string place)
{
    private readonly Dictionary<string, object> _values = [];

    public string Place => place;

    /// <summary>The steps that one pass over the values costs.</summary>
    public int Steps { get; set; }

    /// <summary>The rules of <c>$ref</c> and of its dynamic variants.</summary>
    public JsonRule[] References { get; set; } = [];

    /// <summary>All rules that the schema object states. A value must satisfy each of them.</summary>
    public JsonRule[] Conditions { get; set; } = [];

    public object? this[string keyword]
    {
        get => _values.GetValueOrDefault(keyword);
        set
        {
            if (value is null) { _values.Remove(keyword); }
            else { _values[keyword] = value; }
        }
    }

    /// <summary>Returns a copy in which one keyword has another value.</summary>
    public JsonKeywords With(string keyword, object value)
    {
        var copy = new JsonKeywords(place) { Steps = Steps, References = References };
        foreach ((string name, object old) in _values) { copy[name] = old; }
        copy[keyword] = value;
        return copy;
    }

    /// <summary>Returns a rule that a property must satisfy. Patterns may restrict it further.</summary>
    public JsonRule Property(string name) => Map("properties").GetValueOrDefault(name)?.Resolved
        ?? (Has("patternProperties") ? null : Rule("additionalProperties")) ?? JsonRule.True;

    public bool Has(params string[] keywords) => keywords.Any(_values.ContainsKey);

    public JsonRule? Rule(string keyword) => (this[keyword] as JsonRule)?.Resolved;

    public JsonRule[] List(string keyword) => this[keyword] as JsonRule[] ?? [];

    public Dictionary<string, JsonRule> Map(string keyword) => this[keyword] as Dictionary<string, JsonRule> ?? [];

    public HashSet<string> Set(string keyword) => this[keyword] as HashSet<string> ?? [];
}
