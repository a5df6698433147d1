namespace Quorate.Amqp.Machine;

/// <summary>The arguments of a binding of a headers exchange.</summary>
internal sealed class HeaderPattern
{
    private readonly (string Name, FieldValue Value)[] _fields;
    private readonly bool _needsAll;

    public HeaderPattern(FieldTable arguments)
    {
        string mode = arguments["x-match"]?.Text ?? "all";
        bool includesX = mode.EndsWith("-with-x", StringComparison.Ordinal);
        _needsAll = mode.StartsWith("all", StringComparison.Ordinal);
        _fields =
        [
            .. arguments.Fields().Where(field => field.Name != "x-match"
                && (includesX || !field.Name.StartsWith("x-", StringComparison.Ordinal))),
        ];
    }

    public static bool IsValid(FieldTable arguments) =>
        arguments["x-match"] is null or { Text: "all" or "any" or "all-with-x" or "any-with-x" };

    public bool Matches(Dictionary<string, FieldValue> headers, bool matchesBytes)
    {
        foreach ((string name, FieldValue wanted) in _fields)
        {
            // A field without a value only asks for the header to be present.
            bool matches = headers.TryGetValue(name, out FieldValue value)
                && (wanted.Type == 'V' || wanted.IsEquivalent(value) || (matchesBytes && AreSameBytes(wanted, value)));
            if (matches != _needsAll) { return matches; }
        }

        return _needsAll;
    }

    // Some clients read a string header as a byte array, and publish it again as one.
    private static bool AreSameBytes(FieldValue one, FieldValue other) =>
        one.Type is 'S' or 'x' && other.Type is 'S' or 'x' && one.Data.Span.SequenceEqual(other.Data.Span);
}
