using System.Text.Json;

namespace Quorate.Redis.Machine;

/// <summary>A comparison in the filter of a path.</summary>
/// <param name="relation">The operator.</param>
/// <param name="budget">Counts the work.</param>
internal sealed class JsonComparison(string relation, WorkBudget budget)
{
    private (JsonItem? Source, CountedRegex? Regex) _pattern;

    /// <summary>Returns true if the relation holds for any pair of values. != is the opposite of ==.</summary>
    public bool Holds(List<JsonItem> left, List<JsonItem> right) =>
        left.Exists(one => right.Exists(other => Holds(one, other))) != (relation == "!=");

    private static int? Order(JsonItem left, JsonItem right) => left.Kind switch
    {
        JsonValueKind.Number when left.Integer is { } one && right.Integer is { } other => one.CompareTo(other),
        JsonValueKind.Number => left.Number.CompareTo(right.Number),
        JsonValueKind.String => left.Unquote().SequenceCompareTo(right.Unquote()),
        _ => left.IsContainer ? null : left.ToText().Span.SequenceCompareTo(right.ToText().Span),
    };

    private bool Holds(JsonItem left, JsonItem right)
    {
        budget.Step();
        return left.Kind == right.Kind && relation switch
        {
            "<" => Order(left, right) < 0,
            "<=" => Order(left, right) <= 0,
            ">" => Order(left, right) > 0,
            ">=" => Order(left, right) >= 0,
            "=~" => left.Kind == JsonValueKind.String && Matches(left, right),
            _ => left.IsContainer ? left.IsSameAs(right) : Order(left, right) == 0,
        };
    }

    private bool Matches(JsonItem text, JsonItem pattern)
    {
        if (_pattern.Source != pattern) { _pattern = (pattern, CountedRegex.Parse(pattern.Unquote(), budget)); }
        return _pattern.Regex?.IsMatch(text.Unquote()) == true;
    }
}
