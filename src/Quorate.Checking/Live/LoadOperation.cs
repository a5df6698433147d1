using Quorate.Checking.Checkers;

namespace Quorate.Checking.Live;

/// <summary>The outcome of a request of the generated workload (the load; see <see cref="LoadPlan"/>).</summary>
public enum LoadOutcome
{
    /// <summary>The request is still in flight.</summary>
    Open,

    /// <summary>The request succeeded.</summary>
    Ok,

    /// <summary>The request was rejected, and never takes effect.</summary>
    Refused,

    /// <summary>The request may have taken effect, or still may.</summary>
    Unknown,
}

/// <summary>The response to a request of the workload.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Value">
/// The value that a read returned: 0 if the key has no value, or -1 for a value that the workload never wrote.
/// </param>
/// <param name="Revision">
/// The revision of the write or of the value that was read, or the offset of a new record. 0 if there is none.
/// </param>
public readonly record struct LoadResponse(LoadOutcome Outcome, int Value = 0, long Revision = 0)
{
    /// <summary>What a read of a log has returned.</summary>
    public IReadOnlyList<(long Offset, int Value)>? Records { get; init; }

    /// <summary>True if a queue has flagged the message as one that it may have delivered before.</summary>
    public bool IsRedelivered { get; init; }
}

/// <summary>
/// A request of the generated workload, with its times and outcome. Only <see cref="LiveChecker"/> creates and updates
/// it.
/// </summary>
public sealed class LoadOperation
{
    internal LoadOperation(KeySet set, in LoadRequest request, string node, int process, long now)
    {
        Set = set;
        Request = request;
        Node = node;
        Process = process;
        Invoked = now;
    }

    /// <summary>The request.</summary>
    public LoadRequest Request { get; }

    /// <summary>The target node.</summary>
    public string Node { get; }

    /// <summary>The time of the request, in microseconds since the start of the run.</summary>
    public long Invoked { get; }

    internal KeySet Set { get; }

    internal int Process { get; }

    internal LoadResponse Response { get; private set; }

    internal long Returned { get; private set; } = long.MaxValue;

    internal void Complete(in LoadResponse response, long now)
    {
        Response = response;
        Returned = now;
    }

    internal LoadOperation Copy() => (LoadOperation)MemberwiseClone();

    /// <summary>
    /// Converts the operation for the register checker. Returns null for a rejected request and for an unanswered read,
    /// because neither constrains the value of the key.
    /// </summary>
    internal RegisterOperation? ToRegister()
    {
        bool isOk = Response.Outcome == LoadOutcome.Ok;
        if (Response.Outcome == LoadOutcome.Refused || (!isOk && Request.Kind != LoadKind.Write)) { return null; }
        return new()
        {
            Source = null,
            Kind = Request.Kind == LoadKind.Write ? RegisterKind.Write : RegisterKind.Read,
            Value = Request.Value,
            Observed = Response.Value,
            Invoked = Invoked,
            Returned = isOk ? Returned : long.MaxValue,
        };
    }
}
