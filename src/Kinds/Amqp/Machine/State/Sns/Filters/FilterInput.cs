using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Quorate.Amqp.Machine;

/// <summary>A string, a number, a Boolean or null, in a filter policy or in a message.</summary>
internal readonly record struct FilterValue(JsonTokenType Type, string? Text = null, double? Number = null)
{
    /// <summary>Reads a number. SNS compares five digits after the decimal point.</summary>
    public static FilterValue OfNumber(ReadOnlySpan<byte> text) => new(
        JsonTokenType.Number, Text: null,
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double number)
            ? Math.Round(number * 1e5) / 1e5
            : null);
}

/// <summary>Bounds the work of filter policies in one request, because it holds up the whole keyspace.</summary>
internal sealed class FilterBudget
{
    private long _left = 10_000_000;

    public bool IsSpent => _left < 0;

    /// <summary>Returns the cost of reading a text once.</summary>
    public static int StepsOf(ReadOnlySpan<char> text) => 1 + (text.Length / 32);

    public bool TrySpend(long steps) => !IsSpent && (_left -= steps) >= 0;
}

/// <summary>The values of a message at the paths that filter policies read. Arrays add no step to a path.</summary>
internal sealed class FilterInput
{
    private const int MaxDepth = 1000;
    private const int StepsPerValue = 100; // It bounds their memory.

    private readonly Dictionary<string, List<FilterValue>> _values = new(StringComparer.Ordinal);

    public FilterInput(IEnumerable<string> paths, FilterBudget budget)
    {
        Budget = budget;
        foreach (string path in paths)
        {
            budget.TrySpend(10 * FilterBudget.StepsOf(path));
            _values.TryAdd(path, []);
        }
    }

    public FilterBudget Budget { get; }

    /// <summary>True without any attribute or property. As in SNS, no policy matches then.</summary>
    public bool IsEmpty { get; private set; } = true;

    public List<FilterValue> this[string path] => _values[path];

    /// <summary>Adds a message attribute. Policies do not see a binary one.</summary>
    public void AddAttribute(string name, string type, ReadOnlySpan<byte> value)
    {
        IsEmpty = false;
        if (!_values.TryGetValue(name, out List<FilterValue>? values) || type is ['B', ..]) { return; }
        if (type is ['N', ..]) { values.Add(FilterValue.OfNumber(value)); }
        else if (type != "String.Array") { values.Add(new(JsonTokenType.String, Encoding.UTF8.GetString(value))); }
        else if (!TryAdd(value, JsonTokenType.StartArray, name + '.')) { values.Clear(); }
    }

    /// <summary>Adds a body. It counts as empty unless it is a JSON object.</summary>
    public void AddBody(ReadOnlySpan<byte> body) =>
        IsEmpty = _values.Count == 0 || !TryAdd(body, JsonTokenType.StartObject, prefix: "");

    // The path in the buffer ends with a period.
    private bool TryAdd(ReadOnlySpan<byte> json, JsonTokenType first, string prefix)
    {
        Span<char> path = stackalloc char[FilterPolicy.MaxPathLength + 1];
        prefix.CopyTo(path);
        (int length, int tokens, var parents) = (prefix.Length, 0, new Stack<int>());
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = MaxDepth });
        try
        {
            while (reader.Read() && Budget.TrySpend(FilterBudget.StepsOf(path[..length])))
            {
                if (tokens++ == 0 && reader.TokenType != first) { return false; }
                switch (reader.TokenType)
                {
                    case JsonTokenType.StartObject: parents.Push(length); break;
                    case JsonTokenType.EndObject: length = parents.Pop(); break;
                    case JsonTokenType.StartArray or JsonTokenType.EndArray: break;
                    case JsonTokenType.PropertyName:
                        string step = reader.GetString() + '.';
                        if (step.TryCopyTo(path[parents.Peek()..])) { length = parents.Peek() + step.Length; }
                        else { reader.Skip(); }
                        break;
                    default: Add(path[..(length - 1)], ref reader); break;
                }
            }

            return tokens > 2;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    private void Add(scoped ReadOnlySpan<char> path, ref Utf8JsonReader reader)
    {
        if (!_values.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(path, out List<FilterValue>? values))
        {
            return;
        }

        Budget.TrySpend(StepsPerValue);
        values.Add(reader.TokenType == JsonTokenType.Number
            ? FilterValue.OfNumber(reader.ValueSpan)
            : new(reader.TokenType, reader.TokenType == JsonTokenType.String ? reader.GetString() : null));
    }
}
