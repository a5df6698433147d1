using System.Net;
using System.Net.Sockets;
using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Server.Tests.Http2;

/// <summary>The gateway and the pages over our own HTTP/2: what HTTP/1.1 gives, which Kestrel serves.</summary>
public sealed class HttpExchangeTests : IDisposable
{
    private readonly HttpClient _http1 = new();
    private readonly HttpClient _http2;
    private int _connections;

    public HttpExchangeTests() => _http2 = new HttpClient(new SocketsHttpHandler { ConnectCallback = Connect })
    {
        DefaultRequestVersion = HttpVersion.Version20,
        DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
    };

    // Goal: status, headers and body are the same over both, for each kind of answer, and one connection carries them all.
    [Fact]
    public async Task Answers_are_those_of_http1()
    {
        await using EtcdDoor door = await EtcdDoor.Open(static options => options with { Cors = ["https://a.example"] });
        await door.Put("large", new string('v', 1_000_000));
        string key = "\"key\":\"" + Convert.ToBase64String("large"u8) + "\"";
        string padding = new(' ', 2_600_000); // More than the window of a stream.
        foreach ((HttpMethod method, string path, string? body) in ((HttpMethod, string, string?)[])
            [
                (HttpMethod.Get, "/version", null),
                (HttpMethod.Get, "/readyz?verbose&exclude=non_learner", null),
                (HttpMethod.Get, "/nothing", null),
                (HttpMethod.Head, "/version", null),
                (HttpMethod.Options, "/v3/kv/range", null),
                (HttpMethod.Post, "/v3/kv/range", $"{{{key}}}"),
                (HttpMethod.Post, "/v3/kv/range", $"{{{key}}}{padding}"),
                (HttpMethod.Post, "/v3/kv/range", "{"),
                (HttpMethod.Post, "/keyspaces/unknown/v3/kv/range", $"{{{key}}}"),
            ])
        {
            string expected = await Ask(_http1, door, method, path, body);
            Assert.Equal(expected, await Ask(_http2, door, method, path, body));
        }

        Assert.Equal(1, _connections);
    }

    // Goal: a watch through the gateway tells of a change while its request is still open.
    [Fact]
    public async Task Streams_go_on_while_the_client_listens()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri($"http://{door.Address}/v3/watch"))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new StringContent("{\"create_request\":{\"key\":\"YQ==\"}}"),
        };
        using HttpResponseMessage response = await _http2.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.Contains("\"created\":true", await lines.ReadLineAsync(), StringComparison.Ordinal);
        await door.Put("a", "1");
        Assert.Contains("\"value\":\"MQ==\"", await lines.ReadLineAsync(), StringComparison.Ordinal);
        response.Dispose();
        await Eventually.TrueAsync(() => door.OpenStreams == 0);
    }

    // Goal: a page that cannot be made says so, and the node learns of the damage, over either version.
    [Theory]
    [InlineData("1.1")]
    [InlineData("2.0")]
    [ExpectsErrors("etcd-rpc-failed", "task-failed")]
    public async Task A_page_that_fails_says_so(string version)
    {
        await using EtcdDoor door = await EtcdDoor.OpenSupervised();
        door.Node.BeforeRead = static () => throw new CorruptFileException("000001.sst", 4096, "the checksum disagrees");
        Assert.StartsWith("500 ", await Ask(version == "2.0" ? _http2 : _http1, door, HttpMethod.Get, "/health", null), StringComparison.Ordinal);
        Assert.Single(door.Node.Damages);
        Assert.Contains(door.Log.All, static line => line.Contains("etcd-rpc-failed", StringComparison.Ordinal));
    }

    public void Dispose()
    {
        _http1.Dispose();
        _http2.Dispose();
    }

    private static async Task<string> Ask(HttpClient http, EtcdDoor door, HttpMethod method, string path, string? body)
    {
        using var request = new HttpRequestMessage(method, new Uri($"http://{door.Address}{path}")) { Version = http.DefaultRequestVersion, VersionPolicy = http.DefaultVersionPolicy };
        request.Headers.Add("Origin", "https://a.example");
        if (body is not null) { request.Content = new StringContent(body, Encoding.UTF8, "application/json"); }
        using HttpResponseMessage response = await http.SendAsync(request);
        Assert.Equal(http.DefaultRequestVersion, response.Version);
        Assert.NotNull(response.Headers.Date);
        IEnumerable<string> headers = response.Headers.Concat(response.Content.Headers)
            .Where(static header => header.Key is not ("Date" or "Transfer-Encoding" or "Content-Length"))
            .Select(static header => $"{header.Key}: {string.Join(',', header.Value)}");
        return $"{(int)response.StatusCode} {string.Join("; ", headers.Order())}\n{await response.Content.ReadAsStringAsync()}";
    }

    private async ValueTask<Stream> Connect(SocketsHttpConnectionContext context, CancellationToken stop)
    {
        Interlocked.Increment(ref _connections);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(context.DnsEndPoint, stop);
        return new NetworkStream(socket, ownsSocket: true);
    }
}
