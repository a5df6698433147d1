using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Microsoft.AspNetCore.WebUtilities;
using Quorate.Core;

namespace Quorate.Doors.Http1;

/// <summary>Writes the responses of one connection. Each has a known length.</summary>
/// <param name="transport">The connection.</param>
/// <param name="sending">Called before the first byte of each response is sent.</param>
internal sealed class HttpResponse(HttpTransport transport, Action sending)
{
    private const int StatusLineBytes = 64; // Room in front of the headers, which are set before the status.
    private const int UsualHeadBytes = 1024;

    private byte[] _head = [];
    private int _length;
    private int _kept;
    private long _left;
    private HttpRequest _request = new();
    private HttpBody? _requestBody;

    /// <summary>The status, or 0 before <see cref="Begin"/>.</summary>
    public int Status { get; private set; }

    /// <summary>True once bytes were sent. An error can then only reset the connection.</summary>
    public bool HasStarted { get; private set; }

    /// <summary>True if the connection ends after this response.</summary>
    public bool Closes { get; set; }

    /// <summary>Awaited once before this response begins, unless it is an error. It may throw.</summary>
    public Func<ValueTask>? BeforeSuccess { get; set; }

    /// <summary>Prepares for a request. Without a body its head was not valid, and the connection ends.</summary>
    public void Reset(HttpRequest request, HttpBody? body)
    {
        if (_head.Length != UsualHeadBytes) { _head = new byte[UsualHeadBytes]; }
        (_request, _requestBody, _length, _kept) = (request, body, StatusLineBytes, StatusLineBytes);
        (Status, HasStarted, BeforeSuccess) = (0, false, null);
        string? wish = request.Header("connection");
        Closes = request.IsOldVersion ? !HttpSyntax.Lists(wish, "keep-alive") : HttpSyntax.Lists(wish, "close");
    }

    /// <summary>Makes the headers so far survive <see cref="Clear"/>.</summary>
    public void KeepHeaders() => _kept = _length;

    /// <summary>Discards what a handler has prepared.</summary>
    public void Clear() => (_length, Status) = (_kept, 0);

    /// <summary>Adds a header in UTF-8. Control characters become spaces, so no value can end its line.</summary>
    public void Header(string name, ReadOnlySpan<char> value)
    {
        if (!HttpSyntax.IsToken(name)) { throw HttpException.Malformed("A header has no valid name."); }
        Span<byte> line = Append(name.Length + Encoding.UTF8.GetByteCount(value) + 4);
        Encoding.ASCII.GetBytes(name, line);
        ": "u8.CopyTo(line[name.Length..]);
        Span<byte> text = line[(name.Length + 2)..^2];
        Encoding.UTF8.GetBytes(value, text);
        text.ReplaceAny(HttpSyntax.Controls, (byte)' ');
        "\r\n"u8.CopyTo(line[^2..]);
    }

    /// <summary>Adds a header with a number.</summary>
    public void Header(string name, long value) => Header(name, value, format: "");

    /// <summary>Adds a header with a time.</summary>
    public void Header(string name, DateTimeOffset value) => Header(name, value, format: "R");

    /// <summary>Sets the status and the length of the body. The head is sent with the first bytes.</summary>
    public void Begin(int status, long length) => (Status, _left) = (status, length);

    /// <summary>Sends a whole response.</summary>
    public ValueTask SendAsync(int status, ReadOnlyMemory<byte> body = default, string? contentType = null)
    {
        if (contentType is not null) { Header("Content-Type", contentType); }
        Begin(status, body.Length);
        return WriteAsync(body);
    }

    /// <summary>Sends the next bytes of the body. The response to a HEAD request leaves them out.</summary>
    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes)
    {
        Invariant.Holds(Status != 0 && bytes.Length <= _left, $"a response has no status, or exceeds its length");
        if (_request.Method == "HEAD") { bytes = default; }
        if (!HasStarted && Status < 400 && BeforeSuccess is { } before) { await before().ConfigureAwait(false); }
        while (!HasStarted || !bytes.IsEmpty)
        {
            if (HasStarted) { await transport.PaceAsync().ConfigureAwait(false); }
            int length = HasStarted ? transport.SendNow(bytes.Span) : 0;
            if (length == 0)
            {
                ReadOnlySpan<byte> head = HasStarted ? default : FinishHead();
                length = Math.Clamp(transport.PieceBytes - head.Length, 0, bytes.Length);
                await transport.SendAsync(head, bytes.Span[..length]).ConfigureAwait(false);
            }

            bytes = bytes[length..];
            _left -= length;
        }
    }

    /// <summary>Sends the head if the handler has written no bytes.</summary>
    public ValueTask EndAsync()
    {
        Invariant.Holds(_left == 0 || _request.Method == "HEAD", $"a response lacks {_left} bytes");
        return HasStarted ? default : WriteAsync(default);
    }

    private void Header<T>(string name, T value, string format)
        where T : ISpanFormattable
    {
        Span<char> text = stackalloc char[32];
        value.TryFormat(text, out int length, format, CultureInfo.InvariantCulture);
        Header(name, text[..length]);
    }

    private ReadOnlySpan<byte> FinishHead()
    {
        sending();
        HasStarted = true;
        Closes |= transport.IsStopping || _requestBody is not { CanSkip: true };
        if (Status is not (204 or 304)) { Header("Content-Length", _left); }
        if (Closes || _request.IsOldVersion) { Header("Connection", Closes ? "close" : "keep-alive"); }
        "\r\n"u8.CopyTo(Append(2));
        Utf8.TryWrite(_head, $"HTTP/1.1 {Status} {ReasonPhrases.GetReasonPhrase(Status)}\r\n", out int length);
        Span<byte> head = _head.AsSpan((StatusLineBytes - length).._length);
        _head.AsSpan(0, length).CopyTo(head);
        return head;
    }

    private Span<byte> Append(int count)
    {
        if (_head.Length - _length < count) { Array.Resize(ref _head, 2 * (_length + count)); }
        _length += count;
        return _head.AsSpan(_length - count, count);
    }
}
