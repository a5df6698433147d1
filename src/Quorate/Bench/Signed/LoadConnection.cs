using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Quorate.Doors.AccessKeys;

namespace Quorate.Bench.Signed;

/// <summary>
/// One blocking connection of the benchmark. An SDK would take more processor time for a request than the server does.
/// </summary>
internal sealed class LoadConnection : IDisposable
{
    private const string LengthHeader = "\r\ncontent-length:";
    private const int TimeoutMillis = 60_000;

    private readonly byte[] _input = new byte[256 * 1024];
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp);
    private readonly Uri _endpoint;
    private readonly LoadPlan _plan;
    private SigningKey? _key;

    public LoadConnection(Uri endpoint, LoadPlan plan)
    {
        (_endpoint, _plan) = (endpoint, plan);
        (_socket.NoDelay, _socket.ReceiveTimeout, _socket.SendTimeout) = (true, TimeoutMillis, TimeoutMillis);
        _socket.Connect(endpoint.DnsSafeHost, endpoint.Port);
    }

    /// <summary>Sends a request, and reads the whole response.</summary>
    /// <param name="method">The HTTP method.</param>
    /// <param name="path">The encoded path.</param>
    /// <param name="body">The body.</param>
    /// <param name="target">The operation of a JSON protocol. Only such a protocol signs the body.</param>
    /// <returns>The status, the length of the body, and the start of the body if the request failed.</returns>
    /// <exception cref="IOException">The response is incomplete or malformed.</exception>
    public (int Status, long Length, string Error) Send(string method, string path, byte[] body, string? target = null)
    {
        (int status, long length, int start, int filled) = Begin(method, path, body, target);
        string error = status < 300 ? "" : Encoding.UTF8.GetString(_input, start, Math.Min(filled - start, 500));
        for (long read = filled - start; read < length;) { read += Receive(0); }
        return (status, length, error);
    }

    /// <summary>Does the same for a small response, and returns its whole body.</summary>
    public (int Status, string Body) Ask(string method, string path, byte[] body, string? target = null)
    {
        (int status, long length, int start, int filled) = Begin(method, path, body, target);
        while (filled - start < length) { filled += Receive(filled); }
        return (status, Encoding.UTF8.GetString(_input, start, filled - start));
    }

    public void Dispose()
    {
        _socket.Dispose();
        _key?.Dispose();
    }

    private static (int Status, long Length) Parse(string head)
    {
        int at = head.IndexOf(LengthHeader, StringComparison.OrdinalIgnoreCase);
        ReadOnlySpan<char> value = at < 0 ? "0\r" : head.AsSpan(at + LengthHeader.Length);
        return head.Length > 12 && int.TryParse(head.AsSpan(9, 3), CultureInfo.InvariantCulture, out int status)
            && long.TryParse(value[..value.IndexOf('\r')], CultureInfo.InvariantCulture, out long length)
            ? (status, length)
            : throw new IOException("the server's response is not HTTP/1.1");
    }

    // Sends a request, and reads the head of the response. The input then has a part of the body, from Start to Filled.
    private (int Status, long Length, int Start, int Filled) Begin(
        string method, string path, byte[] body, string? target)
    {
        int head = Encoding.UTF8.GetBytes(Head(method, path, body, target), _input);
        if (body.AsSpan().TryCopyTo(_input.AsSpan(head))) { _socket.Send(_input.AsSpan(0, head + body.Length)); }
        else { _socket.Send([new(_input, 0, head), body]); }

        int filled = 0;
        int end;
        while ((end = _input.AsSpan(0, filled).IndexOf("\r\n\r\n"u8)) < 0) { filled += Receive(filled); }
        (int status, long length) = Parse(Encoding.Latin1.GetString(_input, 0, end + 2));
        return (status, length, end + 4, filled);
    }

    private int Receive(int at) => at < _input.Length && _socket.Receive(_input.AsSpan(at)) is > 0 and var count
        ? count
        : throw new IOException("the server's response is incomplete");

    private string Head(string method, string path, byte[] body, string? target)
    {
        string time = DateTime.UtcNow.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
        string scope = $"{time[..8]}/{_plan.Region}/{_plan.Service}/aws4_request";
        if (_key?.IsFor(_plan.Secret, scope) != true)
        {
            _key?.Dispose();
            _key = new SigningKey(_plan.Secret, scope);
        }

        string payload = target is null ? "UNSIGNED-PAYLOAD" : _key.Hash(Encoding.UTF8.GetString(body));
        string host = $"host:{_endpoint.Authority}\n";
        (string names, string headers) = target is null
            ? ("host;x-amz-content-sha256;x-amz-date", $"{host}x-amz-content-sha256:{payload}\nx-amz-date:{time}\n")
            : ("content-type;host;x-amz-date;x-amz-target",
                $"content-type:application/x-amz-json-1.0\n{host}x-amz-date:{time}\nx-amz-target:{target}\n");
        string request = _key.Hash($"{method}\n{path}\n\n{headers}\n{names}\n{payload}");
        string signature = _key.Sign($"{SignatureV4.Algorithm}\n{time}\n{scope}\n{request}");
        return $"{method} {path} HTTP/1.1\r\n{headers.ReplaceLineEndings("\r\n")}content-length: {body.Length}\r\n"
            + $"authorization: {SignatureV4.Algorithm} Credential={_plan.KeyId}/{scope}, "
            + $"SignedHeaders={names}, Signature={signature}\r\n\r\n";
    }
}
