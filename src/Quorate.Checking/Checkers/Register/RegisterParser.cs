using System.Text.Json;

namespace Quorate.Checking.Checkers;

/// <summary>Parses the operations of one register from a history.</summary>
internal sealed class RegisterParser
{
    private readonly Dictionary<string, int> _valueIds = [];
    private readonly List<HistoryOperation> _rawOperations = [];
    private readonly List<RegisterOperation> _operations = [];

    public RegisterParser(string key) => Key = key;

    public string Key { get; }

    /// <summary>All operations on the register.</summary>
    public IReadOnlyList<HistoryOperation> RawOperations => _rawOperations;

    /// <summary>
    /// The operations that constrain the register. Failed operations and unanswered reads are excluded.
    /// </summary>
    public IReadOnlyList<RegisterOperation> Operations => _operations;

    /// <exception cref="HistoryException">The operation is not a register operation.</exception>
    public void Parse(HistoryOperation operation)
    {
        _rawOperations.Add(operation);
        RegisterOperation parsed = new()
        {
            Source = operation,
            Kind = RegisterKind.Read,
            Invoked = operation.Invoked,
            Returned = operation.Returned,
        };
        switch (operation.Function)
        {
            case "read":
                if (operation.Outcome == HistoryOutcome.Ok) { _operations.Add(parsed with { Observed = IdOf(operation.Completion!.Value) }); }
                break;
            case "write":
                parsed = parsed with { Kind = RegisterKind.Write, Value = IdOf(operation.Invoke.Value) };
                if (operation.Outcome != HistoryOutcome.Failed) { _operations.Add(parsed); }
                break;
            case "cas":
                (JsonElement expected, JsonElement value) = CasArguments(operation.Invoke);
                parsed = parsed with
                {
                    Kind = operation.IsUnknown ? RegisterKind.UnknownSwap : operation.Completion!.Applied ? RegisterKind.Swap : RegisterKind.Mismatch,
                    Observed = IdOf(expected),
                    Value = IdOf(value),
                };
                if (operation.Outcome != HistoryOutcome.Failed) { _operations.Add(parsed); }
                break;
            default:
                throw new HistoryException(
                    operation.Invoke.Line, $"the register model knows read, write and cas, and this is \"{operation.Function}\".");
        }
    }

    /// <summary>Returns the expected and the new value of a compare-and-set.</summary>
    /// <exception cref="HistoryException">The value of the event is not an array of exactly two elements.</exception>
    public static (JsonElement Expected, JsonElement Value) CasArguments(HistoryEvent cas) =>
        cas.Value is { ValueKind: JsonValueKind.Array } pair && pair.GetArrayLength() == 2
            ? (pair[0], pair[1])
            : throw new HistoryException(cas.Line, "the \"value\" of cas must be [expected, new]; null stands for no value.");

    private int IdOf(JsonElement value)
    {
        if (Values.CanonicalText(value) is not { } text) { return RegisterOperation.NoValue; }
        if (!_valueIds.TryGetValue(text, out int number)) { _valueIds.Add(text, number = _valueIds.Count + 1); }
        return number;
    }
}
