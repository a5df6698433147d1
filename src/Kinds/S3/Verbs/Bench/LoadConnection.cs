using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Quorate.FrontDoors.AccessKeys;

namespace Quorate.S3.Verbs.Bench;

/// <summary>
/// One blocking connection of the benchmark. An SDK would take more processor time for a request than the server does.
/// </summary>
internal sealed class LoadConnection : IDisposable
{
    private const string SignedHeaders = "host;x-amz-content-sha256;x-amz-date";
    private const string LengthHeader = "\r\ncontent-length:";
    private const string Payload = "UNSIGNED-PAYLOAD";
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
    /// <returns>The status, the length of the body, and the start of the body if the request failed.</returns>
    /// <exception cref="IOException">The response is incomplete or malformed.</exception>
    public (int Status, long Length, string Error) Send(string method, string path, byte[] body)
    {
        _socket.Send([Encoding.UTF8.GetBytes(Head(method, path, body.Length)), body]);
        int filled = 0;
        int end;
        while ((end = _input.AsSpan(0, filled).IndexOf("\r\n\r\n"u8)) < 0) { filled += Receive(filled); }
        (int status, long length) = Parse(Encoding.Latin1.GetString(_input, 0, end + 2));
        int start = end + 4;
        string error = status < 300 ? "" : Encoding.UTF8.GetString(_input, start, Math.Min(filled - start, 500));
        for (long read = filled - start; read < length;) { read += Receive(0); }
        return (status, length, error);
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

    private int Receive(int at) => at < _input.Length && _socket.Receive(_input.AsSpan(at)) is > 0 and var count
        ? count
        : throw new IOException("the server's response is incomplete");

    private string Head(string method, string path, int length)
    {
        string time = DateTime.UtcNow.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
        string scope = $"{time[..8]}/{_plan.Region}/s3/aws4_request";
        if (_key?.IsFor(_plan.Secret, scope) != true)
        {
            _key?.Dispose();
            _key = new SigningKey(_plan.Secret, scope);
        }

        string headers = $"host:{_endpoint.Authority}\nx-amz-content-sha256:{Payload}\nx-amz-date:{time}\n";
        string request = _key.Hash($"{method}\n{path}\n\n{headers}\n{SignedHeaders}\n{Payload}");
        string signature = _key.Sign($"{SignatureV4.Algorithm}\n{time}\n{scope}\n{request}");
        return $"{method} {path} HTTP/1.1\r\n{headers.ReplaceLineEndings("\r\n")}content-length: {length}\r\n"
            + $"authorization: {SignatureV4.Algorithm} Credential={_plan.KeyId}/{scope}, "
            + $"SignedHeaders={SignedHeaders}, Signature={signature}\r\n\r\n";
    }
}
