using System.Net;
using System.Net.Http.Headers;

namespace Quorate.Aws;

/// <summary>Knows whether a request that has failed at one member may be sent to another.</summary>
internal sealed class Repetition
{
    // The operations of DynamoDB and SQS that change nothing. ReceiveMessage is not one of them.
    private static readonly string[] Reads = ["Get", "BatchGet", "TransactGet", "Query", "Scan", "Describe", "List"];

    private readonly bool _isRead;
    private readonly WatchedBody? _body;

    private Repetition(bool isRead, WatchedBody? body) => (_isRead, _body) = (isRead, body);

    /// <summary>True for a read, and for a write of whose body no byte has been sent.</summary>
    public bool IsSafe => _isRead || _body is { HasStarted: false };

    /// <summary>Prepares a request before its first attempt.</summary>
    public static async Task<Repetition> OfAsync(HttpRequestMessage request, CancellationToken stop)
    {
        if (IsRead(request))
        {
            if (request.Content is { } query) { await query.LoadIntoBufferAsync(stop).ConfigureAwait(false); }
            return new(isRead: true, body: null);
        }

        // A write without a body takes effect by its headers, and nothing reports whether they were sent.
        if (request.Content is not { Headers.ContentLength: not 0 } content) { return new(isRead: false, body: null); }
        var body = new WatchedBody(content);
        request.Content = body;
        return new(isRead: false, body);
    }

    private static bool IsRead(HttpRequestMessage request) =>
        request.Headers.NonValidated.TryGetValues("X-Amz-Target", out HeaderStringValues target)
            ? target.ToString().Split('.') is [_, string operation]
                && Reads.Any(read => operation.StartsWith(read, StringComparison.Ordinal))
            : request.Method == HttpMethod.Get || request.Method == HttpMethod.Head;

    private sealed class WatchedBody : HttpContent
    {
        private readonly HttpContent _content;
        private volatile bool _hasStarted;

        public WatchedBody(HttpContent content)
        {
            _content = content;
            foreach ((string name, HeaderStringValues values) in content.Headers.NonValidated)
            {
                Headers.TryAddWithoutValidation(name, values);
            }
        }

        public bool HasStarted => _hasStarted;

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override Task SerializeToStreamAsync(
            Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            _hasStarted = true;
            return _content.CopyToAsync(stream, context, cancellationToken);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = _content.Headers.ContentLength ?? 0;
            return _content.Headers.ContentLength is not null;
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing) { _content.Dispose(); }
            base.Dispose(disposing);
        }
    }
}
