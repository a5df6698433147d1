using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Quorate.Admin;
using Quorate.Admin.Dashboard;
using Quorate.Doors;
using Quorate.Etcd.Door;
using Quorate.Rpc;
using static Quorate.Conformance.Tests.Access.ProtectedServer;

namespace Quorate.Conformance.Tests.Access;

/// <summary>What one anonymous request got.</summary>
/// <param name="Protocol">grpc, json, page, dashboard, redis, kafka or peer.</param>
/// <param name="Request">The port and the route.</param>
/// <param name="Answer">The response as text.</param>
/// <param name="IsServed">True if the server did not refuse it, although the route is not public.</param>
internal sealed record Probe(string Protocol, string Request, string Answer, bool IsServed);

/// <summary>Calls every RPC, gateway route, status page and dashboard route that the server's tables list.</summary>
/// <param name="readsOnly">Leaves out the requests that would change an open cluster, or wait there.</param>
internal sealed partial class HttpProbes(bool readsOnly) : IDisposable
{
    private static readonly PortServices Services = EtcdApi.With(AdminService.Describe());

    private readonly HttpClient _http = new(new HttpClientHandler { UseCookies = false, UseProxy = false });

    /// <summary>Probes one keyspace at a port of the etcd door.</summary>
    /// <param name="url">The port.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="isHttp1">True if the port does not serve HTTP/2, so that a gRPC call may fail to connect.</param>
    public async Task<List<Probe>> ClientPortAsync(string url, string keyspace, bool isHttp1)
    {
        List<Probe> probes = [];
        foreach ((string path, string?[] jsonPaths, MessageDescriptor type) in Rpcs())
        {
            if (readsOnly && (!Services.Rpcs.IsRepeatable(path) || WaitsIfServed().IsMatch(path))) { continue; }
            (Need need, string body) = DataRoutes.Rpcs[path[(path.LastIndexOf('.') + 1)..]];
            body = type.Name == "RangeRequest"
                ? """{"key":"AA==","range_end":"AA=="}"""
                : body.Replace("KEY", Base64(MarkedCluster.KnownKey), StringComparison.Ordinal);
            void Add(string protocol, string route, string answer) => probes.Add(new(
                protocol, $"{url} {keyspace} {route}", answer, need != Need.Nothing && !Refusal().IsMatch(answer)));

            try
            {
                Add("grpc", path, await GrpcAsync(url + path, keyspace, JsonParser.Default.Parse(body, type)));
            }
            catch (HttpRequestException) when (isHttp1)
            {
                // Nothing was served.
            }

            foreach (string jsonPath in jsonPaths.OfType<string>())
            {
                using var request = new HttpRequestMessage(HttpMethod.Post, $"{url}/keyspaces/{keyspace}{jsonPath}");
                request.Content = new StringContent(body);
                Add("json", jsonPath, (await SendAsync(request, isEndless: jsonPath == "/v3/watch")).Text);
            }
        }

        if (!readsOnly)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, $"{url}/keyspaces/{keyspace}/v1/transactions");
            request.Content = new StringContent(
                $$"""{"parts":[{"keyspace":"{{keyspace}}","then":[["get","{{MarkedCluster.KnownKey}}"]]}]}""");
            (HttpStatusCode status, string text) = await SendAsync(request);
            bool isRefused = status == HttpStatusCode.Unauthorized || Refusal().IsMatch(text);
            probes.Add(new("json", $"{url} {keyspace} /v1/transactions", text, !isRefused));
        }

        foreach (string page in Surface.Pages)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"{url}/keyspaces/{keyspace}{page}?verbose");
            probes.Add(new("page", $"{url} {keyspace} {page}", (await SendAsync(request)).Text, IsServed: false));
        }

        return probes;
    }

    /// <summary>Probes a dashboard's routes for each keyspace, and its files.</summary>
    /// <param name="url">The dashboard.</param>
    /// <param name="token">The admin token, without which a dashboard never served data; null: none is sent.</param>
    public async Task<List<Probe>> DashboardAsync(string url, string? token)
    {
        List<Probe> probes = [];
        IEnumerable<(string Path, bool IsPost)> routes = DashboardSettings.Routes(null!, null!, DoorTable.Kinds)
            .Where(route => !(readsOnly && route.IsAction))
            .Select(static route => ("/api/" + route.Path, route.IsAction || route.OnlyAsks))
            .Concat(DashboardServer.StateRoutes.Select(static path => (path, false)));
        foreach ((string path, bool isPost) in routes)
        {
            foreach (string keyspace in isPost ? MarkedCluster.Early : ["default"])
            {
                string body = $$"""
                    {"keyspace":"{{keyspace}}","key64":"{{(path == "/api/keys/list" ? "" : Base64("*"))}}",
                     "topic":"{{MarkedCluster.KnownTopic}}","position":"earliest"}
                    """;
                using var request = new HttpRequestMessage(isPost ? HttpMethod.Post : HttpMethod.Get, url + path);
                request.Content = isPost ? new StringContent(body, Encoding.UTF8, "application/json") : null;
                request.Headers.Add("Origin", url);
                request.Headers.Add("X-Quorate", "1");
                if (token is not null) { request.Headers.Authorization = new("Bearer", token); }
                (HttpStatusCode status, string text) = await SendAsync(request, isEndless: path == "/api/live");
                bool asksForPassword =
                    status == HttpStatusCode.Unauthorized && text.Contains("\"password\"", StringComparison.Ordinal);
                probes.Add(new("dashboard", $"{url} {keyspace} {path}", text, !asksForPassword));
            }
        }

        foreach (string file in WebFiles.All.Keys.Append("/login"))
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, url + file);
            probes.Add(new("dashboard", url + file, (await SendAsync(request)).Text, IsServed: false));
        }

        return probes;
    }

    public void Dispose() => _http.Dispose();

    private static IEnumerable<(string Path, string?[] JsonPaths, MessageDescriptor Type)> Rpcs() =>
        Services.Rpcs.All.Select(static rpc => (rpc.Path, new[] { rpc.JsonPath, rpc.OldJsonPath }, rpc.RequestType))
            .Concat(Services.Rpcs.Streams.Select(static rpc => (rpc.Path, new[] { rpc.JsonPath }, rpc.RequestType)));

    [GeneratedRegex("/(Observe|LeaseKeepAlive)$")]
    private static partial Regex WaitsIfServed();

    // The caller is refused, or the keyspace or the port does not serve the route to any caller.
    [GeneratedRegex("user name is empty|keyspace: use its|default keyspace|gRPC only|404 page not found")]
    private static partial Regex Refusal();

    private async Task<string> GrpcAsync(string url, string keyspace, IMessage message)
    {
        byte[] frame = [0, 0, 0, 0, 0, .. message.ToByteArray()];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - 5);
        using var request = new HttpRequestMessage(HttpMethod.Post, url)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(frame),
        };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        request.Headers.Add("quorate-keyspace", keyspace);
        request.Headers.Add("quorate-user", "root"); // Only members may say who their client is.
        return (await SendAsync(request, isEndless: url.EndsWith("/Watch", StringComparison.Ordinal))).Text;
    }

    // The body, or the first part of an endless one, and the gRPC status message.
    private async Task<(HttpStatusCode Status, string Text)> SendAsync(
        HttpRequestMessage request, bool isEndless = false)
    {
        using var deadline = new CancellationTokenSource(Eventually.Deadline);
        using HttpResponseMessage answer =
            await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, deadline.Token);
        using var body = new MemoryStream();
        Stream content = await answer.Content.ReadAsStreamAsync(deadline.Token);
        byte[] part = new byte[16 * 1024];
        while (await content.ReadAsync(part, deadline.Token) is > 0 and var count)
        {
            body.Write(part, 0, count);
            if (isEndless) { break; }
        }

        IEnumerable<string> messages = answer.Headers.Concat(answer.TrailingHeaders)
            .Where(static header => header.Key == "grpc-message").SelectMany(static header => header.Value);
        return (
            answer.StatusCode,
            Encoding.Latin1.GetString(body.ToArray()) + Uri.UnescapeDataString(string.Concat(messages)));
    }
}
