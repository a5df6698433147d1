using System.Text.Json;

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

    /// <summary>How long an overloaded server asks the client to wait.</summary>
    public TimeSpan RetryAfter { get; init; }

    /// <summary>The "error" of an answer in JSON. It is undefined for other failures.</summary>
    public JsonElement Error { get; init; }

    /// <summary>The "code" of the <see cref="Error"/>.</summary>
    public string? Code => TextOf("code");

    /// <inheritdoc cref="RefusedException.Missing"/>
    public string? Missing => TextOf("missing");

    /// <summary>True if the server refused the call because of who made it.</summary>
    public bool IsDenied => FailureClassifier.ToException(this, mayHaveHappened: false) is AccessDeniedException;

    /// <summary>Of a call whose caller gave up.</summary>
    public static RpcFailure Of(CallCanceledException e) => new(StatusCode.Canceled, "context canceled", e.Outcome == Outcome.Unknown, e);

    /// <summary>What it tells of the request.</summary>
    public FailureKind Kind { get; init; } = FailureClassifier.Of(status, message, wasSent);

    private string? TextOf(string field) =>
        TransactionRpc.Field(Error, field) is { ValueKind: JsonValueKind.String } text ? text.GetString() : null;
}
