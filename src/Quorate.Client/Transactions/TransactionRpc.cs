using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;

namespace Quorate.Client.Calls;

/// <summary><c>POST /v1/transactions</c> as a call of the <see cref="CallPipeline"/>.</summary>
internal static class TransactionRpc
{
    /// <summary>The route. Its answer is the body of a commit or of a failed condition.</summary>
    /// <remarks>The cluster forgets an id after ten minutes, so a later retry could commit a second time.</remarks>
    public static Rpc<BytesValue, BytesValue> Route { get; } =
        new("v1", "transactions", BytesValue.Parser) { IsJson = true, RetryWindow = TimeSpan.FromMinutes(9) };

    /// <summary>For answers, in which the replies of scripts may be nested deeply.</summary>
    public static JsonDocumentOptions Limits { get; } = new() { MaxDepth = 1000 };

    /// <summary>Sends a request, on any endpoint, until its outcome is known or the time is up.</summary>
    /// <param name="calls">The client.</param>
    /// <param name="body">The JSON. It has an id, unless it only reads.</param>
    /// <param name="onlyReads">True if it cannot change anything.</param>
    /// <param name="timeout">For all attempts.</param>
    /// <param name="stop">Gives up.</param>
    public static Task<CallEnd<BytesValue>> SendAsync(
        CallPipeline calls, ReadOnlyMemory<byte> body, bool onlyReads, TimeSpan timeout, CancellationToken stop) =>
        calls.RunAsync(
            Route, new BytesValue { Value = UnsafeByteOperations.UnsafeWrap(body) },
            onlyReads ? Repeat.Freely : Repeat.Idempotently, timeout, stop);

    /// <summary>Classifies an HTTP response.</summary>
    /// <param name="status">The HTTP status.</param>
    /// <param name="body">The JSON.</param>
    /// <param name="isTransaction">False for the other routes, which share the statuses and errors.</param>
    /// <param name="retryAfter">The header Retry-After.</param>
    /// <exception cref="RpcFailure">It reports neither success nor a failed condition.</exception>
    public static BytesValue AnswerOf(int status, byte[] body, bool isTransaction = true, TimeSpan retryAfter = default)
    {
        JsonElement root = default;
        try
        {
            root = JsonElement.Parse(body, Limits);
        }
        catch (JsonException)
        {
            // A proxy or another program has answered.
        }

        if (isTransaction
            ? (status == 200 && Field(root, "committed").ValueKind == JsonValueKind.True)
                || (status == 409 && Field(root, "failed").ValueKind == JsonValueKind.Array)
            : status is 200 or 409 && root.ValueKind == JsonValueKind.Object)
        {
            return new() { Value = UnsafeByteOperations.UnsafeWrap(body) };
        }

        (StatusCode code, FailureKind kind) = status switch
        {
            401 => (StatusCode.Unauthenticated, FailureKind.Final),
            403 => (StatusCode.PermissionDenied, FailureKind.Final),
            404 => (StatusCode.NotFound, FailureKind.Final),
            422 => (StatusCode.AlreadyExists, FailureKind.Final),
            429 => (StatusCode.Unavailable, FailureKind.NotNow),
            507 => (StatusCode.ResourceExhausted, FailureKind.Final),
            >= 400 and < 500 => (StatusCode.InvalidArgument, FailureKind.Final),
            _ => (StatusCode.Unavailable, FailureKind.Unknown),
        };
        JsonElement error = Field(root, "error");
        string message = $"The server answered with the HTTP status {status}.";
        if (Field(error, "message") is { ValueKind: JsonValueKind.String } text)
        {
            message = text.GetString()!;
            if (Field(error, "code").ToString() == "not-supported") { code = StatusCode.FailedPrecondition; }
        }
        else if (status == 404)
        {
            code = StatusCode.Unimplemented;
            string what = isTransaction ? "transactions across keyspaces" : "consumers or the outcomes of transactions";
            message = $"The endpoint does not serve {what}. "
                + "It is etcd, an older version of Quorate, or a port that serves only gRPC.";
        }

        throw new RpcFailure(code, message, wasSent: true)
        {
            Kind = kind,
            Error = error,
            RetryAfter = status == 429 ? retryAfter : default,
        };
    }

    /// <summary>A field of an object; undefined if there is no such field or no object.</summary>
    public static JsonElement Field(JsonElement element, string name) =>
        element.ValueKind == JsonValueKind.Object && element.TryGetProperty(name, out JsonElement value)
            ? value
            : default;
}
