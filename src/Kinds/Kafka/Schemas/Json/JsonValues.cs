using System.Globalization;
using System.Text.Json;

namespace Quorate.Kafka.Schemas.Json;

/// <summary>Decides what a rule allows from its types and from the values that it lists.</summary>
internal sealed class JsonValues(Budget budget)
{
    public static readonly string[] Types = ["null", "boolean", "integer", "number", "string", "array", "object"];

    private readonly Dictionary<JsonRule, string[]?> _listed = [];
    private readonly Dictionary<(JsonRule, JsonRule), bool> _overlaps = [];

    /// <summary>Returns the texts of all values that a rule may allow, or null if it does not list them.</summary>
    public string[]? Listed(JsonRule rule)
    {
        rule = rule.Resolved;
        if (_listed.TryGetValue(rule, out string[]? known)) { return known; }
        using Budget.Level level = budget.Enter();
        _listed[rule] = null;
        IEnumerable<string>? values = rule.Kind switch
        {
            "enum" or "const" => rule.Keywords.Set(rule.Kind),
            "null" => ["null"],
            "boolean" => ["true", "false"],
            "allOf" => rule.Parts.Select(Listed).FirstOrDefault(static part => part is not null),
            _ => null,
        };
        return _listed[rule] = values?.Select(budget.Pay).Where(value => Allows(rule, value) != false).ToArray();
    }

    /// <summary>Says whether a rule allows a value, or returns null if that is unknown.</summary>
    public bool? Allows(JsonRule rule, string value, int depth = 0)
    {
        rule = rule.Resolved;
        if (rule.IsCombined)
        {
            // Combinations can refer to themselves.
            if (depth > 8) { return null; }
            budget.Spend(rule.Parts.Length);
            bool?[] parts = [.. rule.Parts.Select(part => Allows(part, value, depth + 1))];
            int passed = parts.Count(static part => part == true);
            return rule.Kind switch
            {
                "allOf" when parts.Contains(false) => false,
                "anyOf" when passed > 0 => true,
                _ when parts.Contains(null) => null,
                _ => rule.Kind == "allOf" || passed == 1,
            };
        }

        string type = value[0] switch
        {
            'n' => "null",
            't' or 'f' => "boolean",
            '"' => "string",
            '[' => "array",
            '{' => "object",
            _ => "number",
        };
        return rule.Kind switch
        {
            "true" or "false" => rule.Kind == "true",
            "enum" or "const" => rule.Keywords.Set(rule.Kind).Contains(value),
            "number" or "integer" when type == "number" => AllowsNumber(rule, value),
            _ when !Types.Contains(rule.Kind) => null,
            _ when rule.Kind != type => rule.Keywords.Has("type") ? false : null,
            "string" => AllowsString(rule.Keywords, budget.Pay(value)),
            _ => type is "null" or "boolean" ? true : null,
        };
    }

    /// <summary>False if two rules share no value. For two objects, the caller decides.</summary>
    public bool MayOverlap(JsonRule one, JsonRule other, Func<JsonRule, JsonRule, bool> objectsOverlap)
    {
        (one, other) = (one.Resolved, other.Resolved);
        if (Listed(other) is not null || (other.IsCombined && Listed(one) is null)) { (one, other) = (other, one); }
        if (Listed(one) is { } values)
        {
            budget.Spend(values.Length / 8);
            return values.Any(value => Allows(other, value) != false);
        }

        if (one.IsCombined)
        {
            using Budget.Level level = budget.Enter();
            budget.Spend(one.Parts.Length);
            if (!_overlaps.TryAdd((one, other), true)) { return _overlaps[(one, other)]; }
            return _overlaps[(one, other)] = one.IsChoice
                ? one.Parts.Any(part => MayOverlap(part, other, objectsOverlap))
                : one.Parts.All(part => MayOverlap(part, other, objectsOverlap));
        }

        return (one.Kind, other.Kind) switch
        {
            ("false", _) or (_, "false") => false,
            ("number" or "integer", "number" or "integer") =>
                Math.Max(Lowest(one), Lowest(other)) <= Math.Min(Highest(one), Highest(other)),
            ("string", "string") => Fits(one, other, "Length") && Fits(other, one, "Length"),
            ("array", "array") => Fits(one, other, "Items") && Fits(other, one, "Items"),
            ("object", "object") => objectsOverlap(one, other),
            _ => !Types.Contains(one.Kind) || !Types.Contains(other.Kind),
        };

        static bool Fits(JsonRule low, JsonRule high, string size) =>
            !((double?)low.Keywords[$"min{size}"] > (double?)high.Keywords[$"max{size}"]);
    }

    private static bool? AllowsString(JsonKeywords keywords, string value)
    {
        int length = JsonElement.Parse(value).GetString()!.EnumerateRunes().Count();
        return length < (double?)keywords["minLength"] || length > (double?)keywords["maxLength"] ? false
            : keywords.Has("pattern", "format", "contentEncoding") ? null
            : true;
    }

    private static double Lowest(JsonRule rule) => Math.Max(
        rule.Keywords["minimum"] as double? ?? double.MinValue,
        Math.BitIncrement(rule.Keywords["exclusiveMinimum"] as double? ?? double.NegativeInfinity));

    private static double Highest(JsonRule rule) => Math.Min(
        rule.Keywords["maximum"] as double? ?? double.MaxValue,
        Math.BitDecrement(rule.Keywords["exclusiveMaximum"] as double? ?? double.PositiveInfinity));

    private static bool? AllowsNumber(JsonRule rule, string value)
    {
        double number = double.Parse(value, CultureInfo.InvariantCulture);
        return (rule.Kind == "integer" && number % 1 != 0) || number < Lowest(rule) || number > Highest(rule) ? false
            : rule.Keywords.Has("multipleOf") ? null
            : true;
    }
}
