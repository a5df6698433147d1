using System.Globalization;
using System.Text.Json;

namespace Quorate.Kafka.Schemas.Json;

/// <summary>Decides what a rule allows from its types and from the values that it lists.</summary>
internal sealed class JsonValues(Budget budget)
{
    public static readonly string[] Types = ["null", "boolean", "integer", "number", "string", "array", "object"];

    private const int MaxOverlapDepth = 20;

    private readonly Dictionary<JsonRule, string[]?> _listed = [];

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
            _ when rule.Kind != type => !rule.Keywords.Has("type"),
            "string" => AllowsString(rule.Keywords, budget.Pay(value)),
            _ => type is "null" or "boolean" ? true : null,
        };
    }

    /// <summary>False if it is certain that no value satisfies all of the rules.</summary>
    public bool MayOverlap(JsonRule[] all, int depth = 0)
    {
        // Rules can refer to themselves.
        if (depth > MaxOverlapDepth) { return true; }
        budget.Spend(all.Length);
        JsonRule[] rules = [.. all.Select(static one => one.Resolved).Distinct()];
        if (rules.Select(Listed).OfType<string[]>().MinBy(static one => one.Length) is { } values)
        {
            budget.Spend(values.Length / 8);
            return values.Any(value => rules.All(rule => Allows(rule, value) != false));
        }

        if (rules.Where(static one => one.IsCombined).MinBy(static one => one.IsChoice) is { } combined)
        {
            JsonRule[] rest = Array.FindAll(rules, one => one != combined);
            return combined.IsChoice
                ? combined.Parts.Any(part => MayOverlap([.. rest, part], depth + 1))
                : MayOverlap([.. rest, .. combined.Parts], depth + 1);
        }

        string[] types =
        [
            .. rules.Where(static one => Types.Contains(one.Kind) && one.Keywords.Has("type"))
                .Select(Family).Distinct(),
        ];
        if (types.Length > 1 || rules.Any(static one => one.Kind == "false")) { return false; }
        rules = Array.FindAll(rules, one => types.Contains(Family(one)));
        return types switch
        {
            ["number"] => rules.Max(Lowest) <= rules.Min(Highest),
            ["string"] => Fits("minLength", "maxLength"),
            ["array"] => Fits("minItems", "maxItems"),
            ["object"] => rules.SelectMany(static one => one.Keywords.Set("required")).Distinct()
                .All(name => MayOverlap([.. rules.Select(one => one.Keywords.Property(name))], depth + 1)),
            _ => true,
        };

        static string Family(JsonRule rule) => rule.Kind == "integer" ? "number" : rule.Kind;

        bool Fits(string min, string max) =>
            !(rules.Max(one => (double?)one.Keywords[min]) > rules.Min(one => (double?)one.Keywords[max]));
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
