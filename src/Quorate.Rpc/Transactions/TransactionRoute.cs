using System.Buffers;
using System.Collections.Immutable;
using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Http;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Limits;
using Quorate.Doors.Metrics;
using Quorate.Rpc.Metrics;
using Quorate.Rpc.Routing;
using Quorate.StateMachines.Transactions;

namespace Quorate.Rpc.Transactions;

/// <summary>The HTTP side of <see cref="TransactionApi"/> and <see cref="MessageApi"/>.</summary>
/// <param name="served">The default keyspace, for the node's doors and memory.</param>
/// <param name="meters">Counts the requests.</param>
internal sealed class TransactionRoute(ServedKeyspace served, DoorMeters meters)
{
    /// <summary>The path on the client port.</summary>
    public const string Path = "/v1/transactions";

    /// <summary>The path that tells whether an idempotency key has committed.</summary>
    public const string OutcomePath = "/v1/transactions/outcome";

    /// <summary>The path of the OpenAPI document, which describes all of these routes.</summary>
    public const string DocumentPath = "/v1/openapi.json";

    private const int BodyCopies = 5; // As received, parsed, decoded, planned, and as a command.
    private const int ResultCopies = 5; // As received, decoded, and as UTF-16 text or base64.
    private const int MinRetrySeconds = 5; // From the arrival of a request that an overload has displaced.

    private static readonly ImmutableDictionary<string, MessageAction> Actions = new Dictionary<string, MessageAction>
    {
        ["/v1/messages/receive"] = MessageAction.Receive,
        ["/v1/messages/reject"] = MessageAction.Reject,
        ["/v1/messages/leave"] = MessageAction.Leave,
    }.ToImmutableDictionary(StringComparer.Ordinal);

    /// <summary>The paths of all routes.</summary>
    public static ImmutableArray<string> Paths { get; } = [Path, OutcomePath, DocumentPath, .. Actions.Keys];

    /// <summary>True if a request is for one of the routes.</summary>
    public static bool Claims(HttpContext context) => Paths.Contains(context.Request.Path.Value!);

    /// <summary>Serves one request, whatever is wrong with it.</summary>
    public async Task ServeAsync(HttpContext context)
    {
        using var memory = new MemoryClient(
            served.Member.Memory, served.Member.Scheduler, $"{context.Connection.RemoteIpAddress}", context.Abort);
        memory.SmallBytes = context.Features.Get<ConnectionAllowance>()?.Bytes ?? RequestMemory.SmallBytes;
        memory.Input = context.Features.Get<InputWindow.Turn>();
        try
        {
            (long begun, long arrived) = (CallMeter.Begin(), memory.Scheduler.GetTimestamp());
            TransactionAnswer answer = await AnswerAsync(context, memory);
            Record(context, answer, begun);

            // Transactions hold their memory while they wait for the window, so few clients leave a queue for memory.
            if (answer.Status == 429 && context.RequestAborted.IsCancellationRequested)
            {
                memory.Requests.NoteGivenUp();
                memory.Replies.NoteGivenUp();
            }

            memory.Requests.Shrink(0);
            HttpResponse response = context.Response;

            // Quick refusals and quick retries would multiply an overload.
            int seconds = MinRetrySeconds - (int)memory.Scheduler.GetElapsedTime(arrived).TotalSeconds;
            if (answer.IsExcess && seconds > 0) { response.Headers.RetryAfter = $"{seconds}"; }
            response.StatusCode = answer.Status;
            response.ContentType = "application/json";
            response.ContentLength = answer.Length;
            foreach (ReadOnlyMemory<byte> piece in answer.Pieces)
            {
                await memory.WatchAsync(response.BodyWriter.WriteAsync(piece, context.RequestAborted));
            }
        }
        catch (Exception e)
        {
            // The client cannot know the outcome, and a broken connection says so.
            if (e is not (OperationCanceledException or TimeoutException) && !BrokenConnection.IsCauseOf(e))
            {
                served.Failed(context.Request.Path.Value!, e);
            }

            context.Abort();
        }
    }

    private static byte[] ReadDocument()
    {
        using Stream stream = typeof(TransactionRoute).Assembly.GetManifestResourceStream("openapi.json")!;
        byte[] bytes = new byte[stream.Length];
        stream.ReadExactly(bytes);
        return bytes;
    }

    // Returns null if the body is too large.
    private static async ValueTask<byte[]?> ReadBodyAsync(
        HttpRequest request, MemoryShare memory, CancellationToken stop)
    {
        if (request.ContentLength > RequestedTransaction.MaxBodyBytes) { return null; }
        PipeReader body = request.BodyReader;
        long progress = 0;
        while (true)
        {
            ReadResult read = await body.ReadAsync(stop);
            if (read.Buffer.Length > RequestedTransaction.MaxBodyBytes)
            {
                body.AdvanceTo(read.Buffer.End);
                return null;
            }

            if (read.Buffer.Length - progress > (progress == 0 ? memory.Client.SmallBytes : RequestMemory.SmallBytes))
            {
                progress = read.Buffer.Length; // The stall timeout restarts only after so many bytes.
                await memory.GrowAsync(BodyCopies * (request.ContentLength ?? RequestedTransaction.MaxBodyBytes), stop);
                memory.NoteWaitForClient();
            }

            if (read.IsCompleted)
            {
                byte[] bytes = read.Buffer.ToArray();
                body.AdvanceTo(read.Buffer.End);
                memory.NoteProgress();
                return bytes;
            }

            body.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }

    // An error's message may quote keys, so the slow requests get only its code.
    private void Record(HttpContext context, TransactionAnswer answer, long begun)
    {
        string path = context.Request.Path.Value!;
        bool receives = Actions.TryGetValue(path, out MessageAction action) && action == MessageAction.Receive;
        HttpCallMeter meter = meters.OfRoute(path, writes: path == Path, waits: receives);
        if (meter.Record(HttpCallMeter.OutcomeOf(answer.Status), begun) is { } took && meters.Slow.TryEnter())
        {
            ConnectionInfo from = context.Connection;
            string client = from.RemoteIpAddress is { } address ? $"{new IPEndPoint(address, from.RemotePort)}" : "";
            meters.Slow.Recent.Add(new("etcd", path, [], took, answer.Error?.Code ?? "ok", client, "", Times: null));
        }
    }

    private async Task<TransactionAnswer> AnswerAsync(HttpContext context, MemoryClient memory)
    {
        HttpRequest request = context.Request;
        string path = request.Path.Value!;
        string method = path == DocumentPath ? HttpMethods.Get : HttpMethods.Post;
        if (request.Method != method)
        {
            context.Response.Headers.Allow = method;
            return TransactionAnswer.Of(
                new TransactionError(405, "method-not-allowed", $"Send this request with {method}."));
        }

        if (path == DocumentPath) { return new(200, ReadDocument()); }
        if (served.Member.Doors.OfType<TransactionDoor>().FirstOrDefault()
            is not { Api: { } api, Messages: { } messages })
        {
            return TransactionAnswer.Of(new TransactionError(400, "not-supported", "This server has no transactions."));
        }

        if (await ReadBodyAsync(request, memory.Requests, context.RequestAborted) is not { } body)
        {
            return TransactionAnswer.Of(RequestedTransaction.BodyTooLarge);
        }

        // A browser presents its certificate for any page that makes it send a request.
        string? certified = request.Headers.Origin.Count == 0 ? context.Features.Get<CertificateUser>()?.Name : null;
        var call = new TransactionCall(new(TokenHeader.Of(request.Headers, TokenHeader.Json), certified))
        {
            From = context.Connection.RemoteIpAddress is { } address
                ? $"{(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address)}"
                : "",
            TraceParent = request.Headers.TraceParent,
            TraceState = request.Headers.TraceState,
            OnlyKeyspace = context.Features.Get<SoughtKeyspace>()?.Name,
            AdmitsResults = bytes => bytes <= memory.SmallBytes
                || (bytes <= TransactionLimits.MaxResultBytes && memory.Replies.TryOverdraw(ResultCopies * bytes)),
            Connection = context.Features.Get<ConnectionKeyspaces>(),
            BodyMemory = memory.Requests,
            Memory = new(memory.Replies, context.RequestAborted),
            Stop = context.RequestAborted,
        };
        return Actions.TryGetValue(path, out MessageAction action)
            ? await messages.RunAsync(action, body, call, memory.Replies)
            : await api.RunAsync(body, call, isQuestion: path == OutcomePath);
    }
}
