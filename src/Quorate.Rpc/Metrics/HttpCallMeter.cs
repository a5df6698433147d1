using Microsoft.AspNetCore.Http;
using Quorate.Doors.Metrics;
using Quorate.Node;

namespace Quorate.Rpc.Metrics;

/// <summary>Counts the requests for one JSON route of the client port. Thread-safe.</summary>
/// <param name="path">The route.</param>
/// <param name="writes">True if its requests change data.</param>
/// <param name="waits">True if its requests wait for other clients.</param>
internal sealed class HttpCallMeter(string path, bool writes, bool waits) : CallMeter(path)
{
    /// <inheritdoc/>
    public override bool Writes => writes;

    /// <inheritdoc/>
    public override bool Waits => waits;

    /// <summary>Counts a request that has ended. Returns its duration if it belongs among the slow requests.</summary>
    public TimeSpan? Record(CallOutcome outcome, long begun)
    {
        TimeSpan took = End(outcome, begun);
        bool isSlow = took >= RequestTimes.SlowThreshold && !waits;
        return isSlow || outcome is not (CallOutcome.Ok or CallOutcome.Canceled) ? took : null;
    }

    /// <summary>The outcome of an HTTP status of the transaction routes.</summary>
    public static CallOutcome OutcomeOf(int status) => status switch
    {
        < 400 or StatusCodes.Status409Conflict => CallOutcome.Ok, // As in an etcd Txn, a false condition is a result.
        StatusCodes.Status429TooManyRequests or > 500 => CallOutcome.Unavailable,
        StatusCodes.Status500InternalServerError => CallOutcome.Failed,
        _ => CallOutcome.Refused,
    };
}
