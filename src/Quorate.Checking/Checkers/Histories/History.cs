using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quorate.Checking.Checkers;

/// <summary>
/// The requests and responses of all clients in one test run, and the injected faults. All timestamps come from one
/// clock. Not thread-safe.
/// </summary>
public sealed class History
{
    private readonly List<HistoryEvent> _events = [];
    private readonly List<HistoryOperation> _operations = [];
    private readonly OperationPairing _pairing = new();

    /// <summary>The model that the file's header names, if any.</summary>
    public string? Model { get; set; }

    /// <summary>
    /// The header's metadata about the test run, such as the seed and the version. The element's kind is
    /// <see cref="JsonValueKind.Undefined"/> if the header has no metadata.
    /// </summary>
    public JsonElement Metadata { get; set; }

    /// <summary>All events, in file order.</summary>
    public IReadOnlyList<HistoryEvent> Events => _events;

    /// <summary>All operations, including failed ones, in the file order of their requests.</summary>
    public IReadOnlyList<HistoryOperation> Operations => _operations;

    /// <summary>The faults.</summary>
    public IEnumerable<HistoryEvent> Faults => _events.Where(e => e.IsFault);

    /// <summary>The number of operations with an unknown outcome.</summary>
    public int UnknownCount => _operations.Count(o => o.IsUnknown);

    /// <summary>Adds the next event.</summary>
    /// <exception cref="HistoryException">The event is inconsistent with the earlier events of its process.</exception>
    public void Add(HistoryEvent next)
    {
        if (!next.IsFault && _pairing.Add(next, _operations.Count) is { } started) { _operations.Add(started); }
        _events.Add(next);
    }

    /// <summary>Records a client's request.</summary>
    /// <param name="process">
    /// The client. It must have no operation in flight, and no earlier operation of unknown outcome.
    /// </param>
    /// <param name="function">The operation's name.</param>
    /// <param name="time">The time in microseconds.</param>
    /// <param name="key">The target object, if any.</param>
    /// <param name="value">The argument, if any.</param>
    public HistoryOperation Invoke(int process, string function, long time, string? key = null, JsonNode? value = null)
    {
        Add(HistoryEvent.Create(process, HistoryEventType.Invoke, function, time, key, value));
        return _operations[^1];
    }

    /// <summary>Records the outcome of an operation.</summary>
    /// <param name="operation">The result of <see cref="Invoke"/>.</param>
    /// <param name="type">The outcome. It must not be <see cref="HistoryEventType.Invoke"/>.</param>
    /// <param name="time">The time in microseconds.</param>
    /// <param name="value">The result, if any.</param>
    /// <param name="applied">False if a comparison failed.</param>
    public void Complete(HistoryOperation operation, HistoryEventType type, long time, JsonNode? value = null, bool applied = true) =>
        Add(HistoryEvent.Create(operation.Process, type, operation.Function, time, operation.Key, value, applied));
}
