using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>The request of an operation, in the words of its model.</summary>
internal sealed record CallLine(string Function, string? Key, JsonNode? Value = null)
{
    public (string Name, JsonNode? Value)[] Fields { get; init; } = [];

    /// <summary>The time of the request, if that has passed.</summary>
    public long? Since { get; init; }

    /// <summary>The process, if the model follows one through several operations. Otherwise each has its own.</summary>
    public int? Process { get; init; }
}

/// <summary>One operation in a history. Its outcome is unknown until it is recorded.</summary>
internal sealed class Call
{
    private readonly Recorder _history;
    private readonly CallLine _request;
    private readonly int _process;

    public Call(Journal journal, Recorder history, CallLine request)
    {
        (_history, _request, _process) = (history, request, request.Process ?? journal.NewProcess());
        Since = request.Since ?? journal.Clock.Micros;
        history.Write(HistoryEvent.Create(
            _process, HistoryEventType.Invoke, request.Function, Since, request.Key, request.Value, true,
            request.Fields));
    }

    /// <summary>The time of the request.</summary>
    public long Since { get; }

    /// <summary>Records that the operation took effect. The value is that of the request, unless it is given.</summary>
    public void Succeed(JsonNode? value = null, params (string Name, JsonNode? Value)[] fields) => _history.Write(
        _process, HistoryEventType.Ok, _request.Function, _request.Key, value ?? _request.Value, more: fields);

    /// <summary>Records that the operation ran, and that its comparison failed.</summary>
    public void Mismatch() =>
        _history.Write(_process, HistoryEventType.Ok, _request.Function, _request.Key, _request.Value, applied: false);

    /// <summary>Records that the operation had no effect, or that its outcome is unknown.</summary>
    public void Fail(HistoryEventType outcome, string why) =>
        _history.Write(_process, outcome, _request.Function, _request.Key, more: ("error", why));

    /// <inheritdoc cref="Fail(HistoryEventType, string)"/>
    public void Fail(HistoryEventType outcome, Exception why) => Fail(outcome, $"{why.GetType().Name}: {why.Message}");
}
