using System.Collections.Concurrent;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using System.Text.RegularExpressions;
using Quorate.Node.Tls;
using Xunit;

namespace Quorate.Conformance.Tests.Access;

/// <summary>
/// Clients without a login at every port of a member. Each connects as soon as its port exists, and keeps asking.
/// </summary>
internal sealed class AnonymousProbe : IAsyncDisposable
{
    private const string Nothing = @"\A\z";
    private const string Json = "Content-Type: application/x-amz-json-1.0\r\nX-Amz-Target: ";

    // The usual port, a request that an open member serves, and its refusal.
    private static readonly (int Port, string Request, string Refusal)[] Requests =
    [
        (2379, Http("POST /v3/kv/range", """{"key":"YQ==","serializable":true}"""), "user name is empty"),
        (2379, Http("POST /v3/auth/user/add", """{"name":"eve","options":{"no_password":true}}"""), "name is empty"),
        (2379, Http("POST /v3/cluster/member/list", "{}"), "user name is empty"),
        (2379, Http("GET /metrics"), "^HTTP/1.1 401"),
        (2378, Http("GET /api/state"), "^HTTP/1.1 401"),
        (2380, Http("GET /members"), Nothing),
        (6379, "PING\r\nQUIT\r\n", "^-NOAUTH"),
        (9092, "\0\0\0\u000E\0\u0003\0\0\0\0\0\u0001\0\0\0\0\0\0", Nothing), // The metadata of all topics.
        (9000, Http("GET /"), "^HTTP/1.1 403"),
        (8000, Http("POST /", "{}", $"{Json}DynamoDB_20120810.ListTables\r\n"), "MissingAuthenticationToken"),
        (5671, Http("POST /", "{}", $"{Json}AmazonSQS.ListQueues\r\n"), "MissingAuthenticationToken"),
        (5671, Http("GET /api/queues"), "^HTTP/1.1 401"),
    ];

    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<string, bool> _refused = [];
    private readonly Task[] _clients;

    public AnonymousProbe(string host, int offset, string authority) => _clients =
        [.. Requests.Select(one => RunAsync(host, one.Port + offset, authority, one.Request, one.Refusal))];

    /// <summary>Waits until each request has been refused, which shows that it reaches its protocol.</summary>
    public Task RefusedAsync() => Eventually.TrueAsync(
        () => _refused.Count == Requests.Length || _clients.Any(static client => client.IsFaulted),
        detail: () => string.Join('\n', Requests.Select(static one => one.Request).Except(_refused.Keys)));

    /// <summary>Fails if any request was served.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_clients);
        _stop.Dispose();
    }

    private static string Http(string line, string body = "", string headers = "") =>
        $"{line} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n{headers}"
        + $"Content-Length: {body.Length}\r\n\r\n{body}";

    private async Task RunAsync(string host, int port, string authority, string request, string refusal)
    {
        SslClientAuthenticationOptions options = ClientTls.Options(authority, null, null, skipsVerification: false);
        options.TargetHost = host;
        while (!_stop.IsCancellationRequested)
        {
            using var reply = new MemoryStream();
            bool isConnected = false;
            try
            {
                using var client = new TcpClient();
                await client.ConnectAsync(host, port, _stop.Token);
                await using var tls = new SslStream(client.GetStream());
                await tls.AuthenticateAsClientAsync(options, _stop.Token);
                isConnected = true;
                await tls.WriteAsync(Encoding.Latin1.GetBytes(request), _stop.Token);
                await tls.CopyToAsync(reply, _stop.Token);
            }
            catch (Exception e)
                when (e is SocketException or IOException or AuthenticationException or OperationCanceledException)
            {
                // Whatever has arrived is judged below.
            }

            string text = Encoding.Latin1.GetString(reply.ToArray());
            if (isConnected && Regex.IsMatch(text, refusal)) { _refused[request] = true; }
            Assert.True(Regex.IsMatch(text, $"{Nothing}|^HTTP/1.1 [45]|^-"), $"{host}:{port} served {request}\n{text}");
            await RealTime.PassAsync(isConnected ? 1000 : 100);
        }
    }
}
