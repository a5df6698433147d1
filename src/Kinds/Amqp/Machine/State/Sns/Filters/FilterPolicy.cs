using System.Text;
using System.Text.Json;

namespace Quorate.Amqp.Machine;

/// <summary>The filter policy of an SNS subscription. A nested key and a key with periods are the same path.</summary>
internal sealed class FilterPolicy
{
    public const int MaxPathLength = 1024;
    public const int MaxCombinations = 150;

    private const int MaxBytes = 256 * 1024;
    private const int MaxKeys = 5;

    private readonly Predicate<FilterInput> _matches;

    private FilterPolicy(JsonElement json, bool isOfBody)
    {
        IsOfBody = isOfBody;
        _matches = ReadObject(json, prefix: "", depth: 1).Matches;
    }

    /// <summary>True if it reads the body of a message, and false if it reads the attributes.</summary>
    public bool IsOfBody { get; }

    /// <summary>The paths that it reads.</summary>
    public List<string> Paths { get; } = [];

    /// <summary>Parses a policy. Returns null and the reason if it is invalid.</summary>
    public static FilterPolicy? Parse(string text, bool isOfBody, out string problem)
    {
        problem = "";
        try
        {
            if (Encoding.UTF8.GetByteCount(text) > MaxBytes) { throw new FormatException("It exceeds 256 KiB."); }
            using var document = JsonDocument.Parse(text);
            return new(document.RootElement, isOfBody);
        }
        catch (Exception e) when (e is FormatException or JsonException or InvalidOperationException)
        {
            problem = e is FormatException ? e.Message : "failed to parse JSON.";
            return null;
        }
    }

    /// <summary>True if a message passes. The result is meaningless if the input's budget has run out.</summary>
    public bool Matches(FilterInput input) => !input.IsEmpty && _matches(input);

    private static int Limited(int combinations) => combinations <= MaxCombinations
        ? combinations
        : throw new FormatException("Filter policy is too complex");

    // Otherwise "$or" is an ordinary key.
    private static bool IsChoice(JsonProperty key) =>
        key is { Name: "$or", Value.ValueKind: JsonValueKind.Array } && key.Value.GetArrayLength() > 1
        && key.Value.EnumerateArray().All(static one => one.ValueKind == JsonValueKind.Object
            && !one.EnumerateObject().Any(static inner => FilterTerms.IsOperator(inner.Name)));

    private Clause ReadObject(JsonElement json, string prefix, int depth)
    {
        if (json.ValueKind != JsonValueKind.Object || json.GetPropertyCount() == 0)
        {
            throw new FormatException("It needs an object with at least one key.");
        }

        if (depth == 1 && json.GetPropertyCount() > MaxKeys)
        {
            throw new FormatException($"Filter policy can not have more than {MaxKeys} keys");
        }

        (List<Clause> all, int combinations) = ([], 1);

        // As in Amazon's parser, the last of two equal keys counts.
        foreach (JsonProperty key in json.EnumerateObject().Reverse().DistinctBy(static one => one.Name))
        {
            all.Add(IsChoice(key) ? ReadChoice(key.Value, prefix, depth) : ReadKey(key, prefix + key.Name, depth));
            combinations = Limited(combinations * all[^1].Combinations);
        }

        return new(input => all.TrueForAll(one => one.Matches(input)), combinations);
    }

    private Clause ReadChoice(JsonElement json, string prefix, int depth)
    {
        (List<Clause> all, int combinations) = ([], 0);
        foreach (JsonElement branch in json.EnumerateArray())
        {
            all.Add(ReadObject(branch, prefix, depth));
            combinations = Limited(combinations + all[^1].Combinations);
        }

        return new(input => all.Exists(one => one.Matches(input)), combinations);
    }

    private Clause ReadKey(JsonProperty key, string path, int depth)
    {
        if (path.Length > MaxPathLength)
        {
            throw new FormatException($"A key and its parents can have at most {MaxPathLength} characters.");
        }

        if (key.Value.ValueKind == JsonValueKind.Object)
        {
            return IsOfBody ? ReadObject(key.Value, path + '.', depth + 1) : throw new FormatException(
                "Filter policy scope MessageAttributes does not support nested filter policy.");
        }

        if (key.Value.ValueKind != JsonValueKind.Array || key.Value.GetArrayLength() == 0)
        {
            throw new FormatException(key.Value.ValueKind == JsonValueKind.Array
                ? "Empty arrays are not allowed"
                : $"\"{key.Name}\" must be an object or an array");
        }

        int combinations = Limited(depth * key.Value.GetArrayLength());
        Paths.Add(path);
        return new(new FilterTerms(path, key.Value).Matches, combinations);
    }

    private readonly record struct Clause(Predicate<FilterInput> Matches, int Combinations);
}
