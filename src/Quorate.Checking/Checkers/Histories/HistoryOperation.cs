namespace Quorate.Checking.Checkers;

/// <summary>How an operation ended, as far as its client can know.</summary>
public enum HistoryOutcome
{
    /// <summary>The operation took effect between its request and its response.</summary>
    Ok,

    /// <summary>The operation was rejected, and never takes effect.</summary>
    Failed,

    /// <summary>The operation may take effect at any time after its request, or never.</summary>
    Unknown,
}

/// <summary>One operation in a recorded client history: a request event, paired with its completion event.</summary>
public sealed class HistoryOperation
{
    /// <summary>Creates an operation that has not completed.</summary>
    /// <param name="index">
    /// The operation's index in the history, where operations are in the file order of their requests.
    /// </param>
    /// <param name="invoke">The request event.</param>
    public HistoryOperation(int index, HistoryEvent invoke)
    {
        Index = index;
        Invoke = invoke;
    }

    /// <summary>The operation's index in <see cref="History.Operations"/>.</summary>
    public int Index { get; }

    /// <summary>The request event.</summary>
    public HistoryEvent Invoke { get; }

    /// <summary>
    /// The completion event. It is null if the history has no completion. The outcome is then unknown, as with
    /// <see cref="HistoryEventType.Info"/>.
    /// </summary>
    public HistoryEvent? Completion { get; internal set; }

    /// <summary>The operation's outcome.</summary>
    public HistoryOutcome Outcome => Completion?.Type switch
    {
        HistoryEventType.Ok => HistoryOutcome.Ok,
        HistoryEventType.Fail => HistoryOutcome.Failed,
        _ => HistoryOutcome.Unknown,
    };

    /// <summary>True if the outcome is unknown.</summary>
    public bool IsUnknown => Outcome == HistoryOutcome.Unknown;

    /// <summary>The client.</summary>
    public int Process => Invoke.Process;

    /// <summary>The operation's name.</summary>
    public string Function => Invoke.Function;

    /// <summary>The target object, if any.</summary>
    public string? Key => Invoke.Key;

    /// <summary>The time of the request, in microseconds.</summary>
    public long Invoked => Invoke.Time;

    /// <summary>The time of the response, or <see cref="long.MaxValue"/> if the outcome is unknown.</summary>
    public long Returned => IsUnknown ? long.MaxValue : Completion!.Time;
}
