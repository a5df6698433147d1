namespace Quorate.Client.Calls;

/// <summary>A call, or one attempt of it, failed: what the server said, or what became of it if the server said nothing. Users see a <see cref="QuorateException"/>.</summary>
internal sealed class RpcFailure(StatusCode status, string message, bool wasSent, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>The server's, or Unavailable if none answered.</summary>
    public StatusCode Status { get; } = status;

    /// <summary>False only if no byte of the request left this process.</summary>
    public bool WasSent { get; } = wasSent;

    /// <summary>True if the endpoint broke the rules of HTTP/2, as the port of another protocol does.</summary>
    public bool IsOtherProtocol { get; init; }

    /// <inheritdoc cref="RefusedException.Missing"/>
    public string? Missing { get; init; }

    /// <summary>True if the server refused the call because of who made it.</summary>
    public bool IsDenied => FailureClassifier.ToException(this, mayHaveHappened: false) is AccessDeniedException;

    /// <summary>Of a call whose caller gave up.</summary>
    public static RpcFailure Of(CallCanceledException e) => new(StatusCode.Canceled, "context canceled", e.Outcome == Outcome.Unknown, e);

    /// <summary>What it tells of the request.</summary>
    public FailureKind Kind { get; init; } = FailureClassifier.Of(status, message, wasSent);
}
