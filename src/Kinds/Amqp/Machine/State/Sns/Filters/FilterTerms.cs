using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace Quorate.Amqp.Machine;

/// <summary>The array of one key in a filter policy. One of its terms must match one of the key's values.</summary>
internal sealed class FilterTerms
{
    private const double MaxNumber = 1e9;
    private const int MaxWildcards = 3;
    private const int AddressSteps = 50;

    private readonly string _path;
    private readonly HashSet<FilterValue> _exact = [];
    private readonly List<Predicate<FilterValue>> _tests = [];
    private readonly bool _matchesAbsence;
    private long _steps = 1; // The cost of all tests for a short value.

    /// <exception cref="FormatException">A term is invalid.</exception>
    public FilterTerms(string path, JsonElement terms)
    {
        _path = path;
        foreach (JsonElement term in terms.EnumerateArray())
        {
            if (term.ValueKind != JsonValueKind.Object) { _exact.Add(ValueOf(term)); }
            else if (Only(term) is { Name: "exists", Value.ValueKind: JsonValueKind.False }) { _matchesAbsence = true; }
            else { _tests.Add(TestOf(Only(term).Name, Only(term).Value)); }
        }
    }

    public static bool IsOperator(string name) => IsOfText(name) || name is "exists" or "numeric" or "cidr"
        or "anything-but";

    public bool Matches(FilterInput input)
    {
        List<FilterValue> values = input[_path];
        foreach (FilterValue value in values)
        {
            if (!input.Budget.TrySpend(_steps * FilterBudget.StepsOf(value.Text))) { return false; }
            if (_exact.Contains(value) || Passes(_tests, value)) { return true; }
        }

        return values.Count == 0 && _matchesAbsence;
    }

    private static bool Passes(List<Predicate<FilterValue>> tests, FilterValue value)
    {
        foreach (Predicate<FilterValue> test in tests)
        {
            if (test(value)) { return true; }
        }

        return false;
    }

    private static bool IsOfText(string name) => name is "prefix" or "suffix" or "equals-ignore-case" or "wildcard";

    private static JsonProperty Only(JsonElement term) => term.GetPropertyCount() == 1
        ? term.EnumerateObject().First()
        : throw new FormatException("Only one key allowed in match expression");

    private static JsonElement[] Listed(JsonElement operand) =>
        operand.ValueKind == JsonValueKind.Array ? [.. operand.EnumerateArray()] : [operand];

    private static FilterValue ValueOf(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.String => new(JsonTokenType.String, json.GetString()),
        JsonValueKind.Number =>
            FilterValue.OfNumber(JsonMarshal.GetRawUtf8Value(json)) is { Number: >= -MaxNumber and <= MaxNumber } value
                ? value
                : throw new FormatException("A number must be between -1000000000 and 1000000000."),
        JsonValueKind.True => new(JsonTokenType.True),
        JsonValueKind.False => new(JsonTokenType.False),
        JsonValueKind.Null => new(JsonTokenType.Null),
        _ => throw new FormatException("Match value must be String, number, true, false, or null"),
    };

    private static Predicate<FilterValue> Numeric(JsonElement operand)
    {
        (double min, double max) = Array.ConvertAll(Listed(operand), ValueOf) switch
        {
            [{ Text: "=" }, { Number: double only }] => (only, only),
            [{ Text: ">" or ">=" } sign, { Number: double low }] => (Bound(sign, low), double.PositiveInfinity),
            [{ Text: "<" or "<=" } sign, { Number: double high }] => (double.NegativeInfinity, Bound(sign, high)),
            [{ Text: ">" or ">=" } above, { Number: double low }, { Text: "<" or "<=" } below, { Number: double high }]
                when low < high => (Bound(above, low), Bound(below, high)),
            _ => throw new FormatException(NumericProblem(Listed(operand))),
        };
        return value => value.Number >= min && value.Number <= max;

        static double Bound(FilterValue sign, double number) =>
            sign.Text == ">" ? Math.BitIncrement(number) : sign.Text == "<" ? Math.BitDecrement(number) : number;
    }

    // Amazon names the first token that does not fit.
    private static string NumericProblem(JsonElement[] tokens) => Array.ConvertAll(tokens, ValueOf) switch
    {
        [] => "Invalid member in numeric match: ]",
        [{ Text: null }, ..] => $"Invalid member in numeric match: {tokens[0]}",
        [{ Text: not ("=" or "<" or "<=" or ">" or ">=") }, ..] => $"Unrecognized numeric range operator: {tokens[0]}",
        [_] or [_, { Number: null }, ..] =>
            $"Value of {(tokens[0].ValueEquals("=") ? "equals" : tokens[0])} must be numeric",
        [{ Text: "=" or "<" or "<=" }, ..] => "Too many elements in numeric expression",
        [_, _, { Text: null }, ..] => $"Bad value in numeric range: {tokens[2]}",
        [_, _, { Text: not ("<" or "<=") }, ..] => $"Bad numeric range operator: {tokens[2]}",
        [_, _, _] or [_, _, _, { Number: null }, ..] => $"Value of {tokens[2]} must be numeric",
        [_, _, _, _] => "Bottom must be less than top",
        _ => "Too many terms in numeric range expression",
    };

    private static string RangeProblem(string range) => range.Split('/', 3) switch
    {
        not [_, _] => "Malformed CIDR, one '/' required",
        [_, var bits] when bits.Length == 0 || !bits.All(char.IsAsciiDigit) =>
            "Malformed CIDR, mask bits must be an integer",
        [var address, _] when AddressRange.Parse($"{address}/0") is null => $"Nonstandard IP address: {address}",
        _ => "Malformed CIDR, mask bits must not exceed the length of the address",
    };

    // Returns the texts around the asterisks.
    private static List<string> PiecesOf(string pattern)
    {
        (List<string> pieces, var piece) = ([], new StringBuilder());
        for (int i = 0; i < pattern.Length; i++)
        {
            if (pattern[i] != '*')
            {
                piece.Append(pattern[i] != '\\' || (++i < pattern.Length && pattern[i] is '*' or '\\')
                    ? pattern[i]
                    : throw new FormatException("In a wildcard, a backslash must precede an asterisk or a backslash."));
                continue;
            }

            if (pieces.Count == MaxWildcards || (pieces.Count > 0 && piece.Length == 0))
            {
                throw new FormatException($"A wildcard can have {MaxWildcards} asterisks, but not two in a row.");
            }

            pieces.Add(piece.ToString());
            piece.Clear();
        }

        return [.. pieces, piece.ToString()];
    }

    private static bool Fits(ReadOnlySpan<char> text, List<string> pieces)
    {
        if (!text.StartsWith(pieces[0], StringComparison.Ordinal)) { return false; }
        text = text[pieces[0].Length..];
        for (int i = 1; i < pieces.Count - 1; i++)
        {
            int found = text.IndexOf(pieces[i], StringComparison.Ordinal);
            if (found < 0) { return false; }
            text = text[(found + pieces[i].Length)..];
        }

        return pieces.Count == 1 ? text.IsEmpty : text.EndsWith(pieces[^1], StringComparison.Ordinal);
    }

    private Predicate<FilterValue> TestOf(string name, JsonElement operand)
    {
        _steps++;
        return (name, operand.ValueKind) switch
        {
            ("exists", JsonValueKind.True) => static value => value is { Type: not JsonTokenType.Null, Text: not "" },
            ("exists", _) => throw new FormatException("exists match pattern must be either true or false."),
            ("numeric", _) => Numeric(operand),
            ("anything-but", _) => AnythingBut(operand),
            _ when !IsOperator(name) =>
                throw new FormatException($"Unrecognized match type {name[..Math.Min(name.Length, 100)]}"),
            (_, JsonValueKind.String) => TestOf(name, operand.GetString()!),
            _ => throw new FormatException($"{(name == "cidr" ? "prefix" : name)} match pattern must be a string"),
        };
    }

    private Predicate<FilterValue> TestOf(string name, string operand)
    {
        if (name == "equals-ignore-case")
        {
            return value => operand.Equals(value.Text, StringComparison.OrdinalIgnoreCase);
        }

        if (name == "cidr")
        {
            _steps += AddressSteps;
            AddressRange range = AddressRange.Parse(operand) ?? throw new FormatException(RangeProblem(operand));
            return value => value.Text is { } text && range.Contains(text);
        }

        List<string> pieces = name == "prefix" ? [operand, ""] : name == "suffix" ? ["", operand] : PiecesOf(operand);
        if (pieces.Count > 2) { _steps += operand.Length; }
        return value => value.Text is { } text && Fits(text, pieces);
    }

    private Predicate<FilterValue> AnythingBut(JsonElement operand)
    {
        if (operand.ValueKind == JsonValueKind.Object && Only(operand) is var inner && IsOfText(inner.Name)
            && Listed(inner.Value) is { Length: > 0 and <= FilterPolicy.MaxCombinations } patterns)
        {
            List<Predicate<FilterValue>> tests = [];
            foreach (JsonElement pattern in patterns) { tests.Add(TestOf(inner.Name, pattern)); }
            return value => !Passes(tests, value);
        }

        if (operand.ValueKind == JsonValueKind.Object && !IsOfText(Only(operand).Name))
        {
            throw new FormatException($"Unsupported anything-but pattern: {Only(operand).Name}");
        }

        JsonElement[] listed = Listed(operand);
        if (listed.Length == 0
            || listed.Any(static one => one.ValueKind is not (JsonValueKind.String or JsonValueKind.Number)))
        {
            throw new FormatException(
                "The operator anything-but needs strings, numbers, prefix, suffix, wildcard or equals-ignore-case.");
        }

        HashSet<FilterValue> excluded = [.. listed.Select(ValueOf)];
        return value => !excluded.Contains(value);
    }
}
