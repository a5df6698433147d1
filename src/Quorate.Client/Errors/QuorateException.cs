namespace Quorate.Client;

/// <summary>Whether a failed request may have taken effect.</summary>
public enum Outcome
{
    /// <summary>The request was not applied, and will not be.</summary>
    NothingHappened,

    /// <summary>The request may have been applied, or may still be applied later.</summary>
    Unknown,
}

/// <summary>The base class for failed requests. After a failed write, check <see cref="Outcome"/> first.</summary>
public abstract class QuorateException : Exception
{
    private protected QuorateException(StatusCode status, string message, Outcome outcome, Exception? inner = null)
        : base(message, inner) => (Status, Outcome) = (status, outcome);

    /// <summary>The gRPC status from the server, or the closest status if no server responded.</summary>
    public StatusCode Status { get; }

    /// <summary>
    /// Whether the request may have taken effect. For a read, it is always <see cref="Outcome.NothingHappened"/>.
    /// </summary>
    public Outcome Outcome { get; }
}

/// <summary>
/// No server was reachable in time, or all servers were temporarily unavailable. The request was not applied and is
/// safe to retry.
/// </summary>
public sealed class UnavailableException : QuorateException
{
    internal UnavailableException(StatusCode status, string message, Exception? inner = null)
        : base(status, message, Outcome.NothingHappened, inner)
    {
    }
}

/// <summary>
/// A write was sent, but its outcome is unknown. It may have been applied, or may still be applied later.
/// </summary>
/// <remarks>
/// A read shows only whether the write has been applied so far. A retry may apply the write twice, unless the write is
/// idempotent.
/// </remarks>
public sealed class OutcomeUnknownException : QuorateException
{
    internal OutcomeUnknownException(StatusCode status, string message, Exception? inner = null)
        : base(status, message, Outcome.Unknown, inner)
    {
    }

    /// <summary>
    /// For a transaction across keyspaces whose outcome is unknown, the id for
    /// <see cref="QuorateClient.ResolveAsync"/>. It is null for other calls.
    /// </summary>
    public string? Id { get; internal init; }
}

/// <summary>The server rejected the request, and would also reject a retry.</summary>
public class RefusedException : QuorateException
{
    internal RefusedException(StatusCode status, string message, Outcome outcome, Exception? inner = null)
        : base(status, message, outcome, inner)
    {
    }

    /// <summary>
    /// What a transaction has named although it does not exist: <c>table</c>, <c>topic</c>, <c>queue</c> or
    /// <c>exchange</c>. It is null for other refusals.
    /// </summary>
    public string? Missing { get; internal init; }
}

/// <summary>
/// The user name, password or token is invalid, or the user lacks permission. The request was not applied.
/// </summary>
public sealed class AccessDeniedException : RefusedException
{
    internal AccessDeniedException(StatusCode status, string message, Outcome outcome, Exception? inner = null)
        : base(status, message, outcome, inner)
    {
    }
}

/// <summary>The lease does not exist, has expired or was revoked. The request was not applied.</summary>
public sealed class LeaseNotFoundException : RefusedException
{
    internal LeaseNotFoundException(string message, Outcome outcome, Exception? inner = null)
        : base(StatusCode.NotFound, message, outcome, inner)
    {
    }
}

/// <summary>The requested revision has been compacted: it is older than the oldest revision in the store.</summary>
public sealed class CompactedException : RefusedException
{
    internal CompactedException(long restartFrom, string message, Outcome outcome = Outcome.NothingHappened, Exception? inner = null)
        : base(StatusCode.OutOfRange, message, outcome, inner) => RestartFrom = restartFrom;

    /// <summary>
    /// For a watch, the oldest revision that can be watched. Earlier events are lost. To miss no change, read the keys
    /// again and watch from the revision of that response + 1, as <see cref="QuorateClient.MirrorAsync"/> does. For a
    /// read it is 0, because the server does not report it.
    /// </summary>
    public long RestartFrom { get; }
}

/// <summary>The caller's cancellation token was canceled.</summary>
public sealed class CallCanceledException : OperationCanceledException
{
    internal CallCanceledException(Outcome outcome, CancellationToken token)
        : base(outcome == Outcome.Unknown ? "cancelled after it was sent: it may have happened" : "cancelled; nothing happened", token) =>
        Outcome = outcome;

    /// <summary>Whether the request may have taken effect.</summary>
    public Outcome Outcome { get; }

    /// <inheritdoc cref="OutcomeUnknownException.Id"/>
    public string? Id { get; internal init; }
}
