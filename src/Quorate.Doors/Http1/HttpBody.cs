namespace Quorate.Doors.Http1;

/// <summary>The body of a request without its framing. The first read sends <c>100 Continue</c>.</summary>
internal sealed class HttpBody(HttpTransport transport, HttpRequest request) : ByteSource
{
    private const int MaxSkippedBytes = 256 * 1024;

    private readonly ByteSource _input = request.ContentLength is null ? new ChunkedSource(transport) : transport;
    private long _left = request.ContentLength ?? long.MaxValue;
    private bool _owesContinue = !request.IsOldVersion && HttpSyntax.Lists(request.Header("expect"), "100-continue");

    /// <summary>True if the rest is short and certain to come, so that the connection can be used again.</summary>
    public bool CanSkip => !_owesContinue && _left <= MaxSkippedBytes;

    /// <inheritdoc/>
    public override async ValueTask<ReadOnlyMemory<byte>> PeekAsync()
    {
        if (_owesContinue)
        {
            _owesContinue = false;
            await transport.SendAsync("HTTP/1.1 100 Continue\r\n\r\n"u8, default).ConfigureAwait(false);
        }

        if (_left == 0) { return default; }
        ReadOnlyMemory<byte> bytes = await _input.PeekAsync().ConfigureAwait(false);
        if (bytes.IsEmpty) { _left = _input is ChunkedSource ? 0 : throw HttpException.Incomplete(); }
        return bytes[..(int)Math.Min(bytes.Length, _left)];
    }

    /// <inheritdoc/>
    public override void Consume(int count)
    {
        _left -= count;
        _input.Consume(count);
    }

    /// <summary>Returns what is left to discard after the response, or null.</summary>
    public ByteSource? TakeRest()
    {
        _owesContinue = false;
        return _left == 0 ? null : this;
    }
}
