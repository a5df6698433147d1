using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Quorate.Doors.Host;
using Quorate.Rpc.Http2;

namespace Quorate.Rpc.Routing;

/// <summary>A request to the JSON gateway that another member's gateway serves.</summary>
internal sealed class HttpRoutedCall(CallRouter router, HttpContext context, string keyspace, string rpc, CancellationToken stop)
    : RoutedCall(router.Callers, keyspace, router.Rpcs.IsRepeatable(rpc), timeLeft: null, stop), IHeaderSink
{
    // What is between two ends of one connection, or said anew here.
    private static readonly string[] Local =
    [
        "connection", "keep-alive", "transfer-encoding", "te", "trailer", "upgrade", "proxy-connection", "expect",
        "host", "date", "content-length", "content-type", "quorate-user", "quorate-client", KeyspaceChoice.Header,
    ];

    private readonly HpackDecoder _headers = new(maxListBytes: 64 * 1024);

    /// <summary>Nothing of an answer has been written.</summary>
    public bool MayRefuse => !HasBegun;

    /// <inheritdoc/>
    protected override PipeReader? Requests => context.Request.BodyReader;

    /// <inheritdoc/>
    public void Take(HeaderName name, string value)
    {
        if (name == HeaderName.ContentType) { context.Response.ContentType = value; }
    }

    /// <inheritdoc/>
    public void TakeOther(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        string text = Encoding.ASCII.GetString(name);
        if (text == ":status") { context.Response.StatusCode = int.Parse(value, CultureInfo.InvariantCulture); }
        else if (!Local.Contains(text)) { context.Response.Headers.Append(text, Encoding.ASCII.GetString(value)); }
    }

    /// <inheritdoc/>
    protected override void WriteHeaders(HeaderBlock to)
    {
        HttpRequest request = context.Request;
        to.Add(":method"u8, request.Method);
        to.Add(":scheme"u8, "http");
        to.Add(":path"u8, request.Path + request.QueryString);
        to.Add("content-type"u8, "application/json"); // Whatever the client calls it: the gateway takes nothing else.
        to.Add("quorate-keyspace"u8, Keyspace);
        to.Add("quorate-client"u8, context.Connection.RemoteIpAddress?.ToString());
        if (!request.Headers.ContainsKey(ReadWish.Header)) { to.Add("quorate-read"u8, ReadLevelText.Of(context.Features.Get<DoorPort>()?.ReadLevel)); }
        foreach ((string name, StringValues values) in request.Headers)
        {
            byte[] lower = Encoding.ASCII.GetBytes(name.ToLowerInvariant());
            if (lower.Length > 100 || Local.Contains(name, StringComparer.OrdinalIgnoreCase)) { continue; } // None of ours has such a name.
            foreach (string? value in values) { to.Add(lower, value); }
        }
    }

    /// <inheritdoc/>
    protected override async ValueTask<SentCallEnd> AnswerAsync(SentCall call)
    {
        while (true)
        {
            AnswerPart part = await call.NextAsync().ConfigureAwait(false);
            if (!part.Head.IsEmpty)
            {
                _headers.Decode(part.Head.Span, this); // It judges requests; an answer's :status is none of theirs.
                HasBegun = true;
            }

            PipeWriter body = context.Response.BodyWriter;
            body.Write(part.Body.Span);
            if (part.End == SentCallEnd.None) { await body.FlushAsync(Stop).ConfigureAwait(false); }
            call.Consumed(part.Body.Length);
            if (part.End != SentCallEnd.None) { return part.End; }
        }
    }
}
