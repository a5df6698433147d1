using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Quorate.Conformance.Tests.Redis;
using Xunit;

namespace Quorate.Conformance.Tests.Access;

/// <summary>One way to protect a keyspace.</summary>
/// <param name="Keyspace">The keyspace that is protected so.</param>
/// <param name="Kind">Its kind.</param>
/// <param name="Administrator">NAME:PASSWORD of a user with all rights.</param>
/// <param name="Limited">NAME:PASSWORD of a user who may not read the secret.</param>
internal sealed record Protection(string Keyspace, string Kind, string Administrator, string Limited);

/// <summary>One member with every port, and a keyspace with a secret for each way to protect one.</summary>
public sealed class ProtectedServer : IDisposable
{
    internal const string Secret = "marmalade";
    internal const string ClusterRoot = "root:of-default";

    private readonly ClusterProcesses _cluster;
    private readonly Dictionary<string, int> _ports;

    public ProtectedServer()
    {
        string[] names = ["read", "admin", "kafka", .. Protections.Values.Skip(1).Select(one => one.Keyspace)];
        _ports = names.Zip(ServerProcess.FreePorts(names.Length)).ToDictionary();
        string directory = Directory.CreateTempSubdirectory("quorate-access-").FullName;
        AuditFile = Path.Combine(directory, "audit.jsonl");
        _cluster = new ClusterProcesses(
            1, "start", directory,
            [
                "--bcrypt-cost", "4", "--read-listen", $"any={Url("read")}", "--kafka-listen", Address("kafka"),
                "--listen-admin-urls", Url("admin"), "--admin-actions", "--enable-distributed-tracing",
                "--audit-log", AuditFile, "--distributed-tracing-address", "none",
                "--distributed-tracing-sampling-rate", "1000000",
                .. Protections.Values.Skip(1).SelectMany(one => (string[])
                [
                    "--keyspace-listen",
                    $"{one.Keyspace}={(one.Kind == "etcd" ? "http" : one.Kind)}://{Address(one.Keyspace)}",
                ]),
            ]);
        try
        {
            _cluster.StartAll();
            Protect();
        }
        catch
        {
            _cluster.Dispose();
            throw;
        }
    }

    internal static Dictionary<string, Protection> Protections { get; } = new()
    {
        ["cluster users"] = new("default", "etcd", ClusterRoot, "app:pw"),
        ["etcd users"] = new("team", "etcd", "root:of-team", "app:pw"),
        ["Kafka users"] = new("events", "kafka", "root:of-events", "app:pw"),
        ["requirepass"] = new("cache", "redis", "default:of-cache", "app:pw"),
        ["requirepass, sharded"] = new("sharded", "redis", "default:of-sharded", "app:pw"),
        ["ACL users"] = new("acl", "redis", "ops:of-acl", "app:pw"),
        ["limited default user"] = new("narrow", "redis", "ops:of-narrow", "default:any"),
    };

    internal string Endpoint => _cluster.Servers[0].Endpoint.OriginalString;

    internal string AuditFile { get; }

    internal string Log => _cluster.Servers[0].Log;

    internal string Scratch => _cluster.DataDirectory;

    internal HttpClient Http { get; } = new(new HttpClientHandler { UseCookies = false, UseProxy = false });

    public void Dispose()
    {
        Http.Dispose();
        _cluster.Dispose();
    }

    internal int Port(string name) => _ports[name];

    internal string Address(string name) => $"127.0.0.1:{_ports[name]}";

    internal string Url(string name) => $"http://{Address(name)}";

    internal Tool.Result Run(string? user, params string[] arguments) =>
        Tool.Quorate([.. arguments, "--endpoints", Endpoint, .. user is null ? [] : (string[])["--user", user]]);

    /// <summary>The token that the keyspace gives for a login; null if it gives none.</summary>
    internal async Task<string?> TokenAsync(string keyspace, string? login)
    {
        if (login?.Split(':') is not [var name, var password]) { return null; }
        string body = $$"""{"name":"{{name}}","password":"{{password}}"}""";
        string answer = await JsonAsync(Endpoint, keyspace, "/v3/auth/authenticate", body, token: null);
        return (string?)System.Text.Json.Nodes.JsonNode.Parse(answer)!["token"];
    }

    /// <summary>The first line of the JSON gateway's answer.</summary>
    internal async Task<string> JsonAsync(string url, string keyspace, string path, string body, string? token)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{url}/keyspaces/{keyspace}{path}");
        request.Content = new StringContent(body);
        if (token is not null) { request.Headers.TryAddWithoutValidation("Authorization", token); }
        using HttpResponseMessage answer = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await answer.Content.ReadAsStreamAsync());
        return await lines.ReadLineAsync() ?? "";
    }

    /// <summary>The beginning of the first message of a gRPC call, or else its status message.</summary>
    internal async Task<string> GrpcAsync(string keyspace, string path, byte[] message, string? token)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, Endpoint + path)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent([0, 0, 0, 0, checked((byte)message.Length), .. message]),
        };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        request.Headers.Add("quorate-keyspace", keyspace);
        request.Headers.Add("quorate-user", "root"); // Only members may say who their client is.
        request.Headers.Add("quorate-client", "192.0.2.1:1");
        if (token is not null) { request.Headers.Add("token", token); }
        using HttpResponseMessage answer = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        byte[] bytes = new byte[4096];
        int count = await (await answer.Content.ReadAsStreamAsync()).ReadAsync(bytes);
        return count > 0 ? Encoding.Latin1.GetString(bytes, 0, count) : Uri.UnescapeDataString(string.Concat(
            answer.Headers.Concat(answer.TrailingHeaders).Where(header => header.Key == "grpc-message")
                .SelectMany(header => header.Value)));
    }

    /// <summary>Calls the dashboard in the session of a user of the cluster, with a login for the keyspace.</summary>
    internal async Task<(HttpStatusCode Status, string Body)> DashboardAsync(
        string? session, string path, string? body, string? login = null)
    {
        string? cookie = null;
        if (session?.Split(':') is [var name, var password])
        {
            using HttpResponseMessage begun =
                await SendAsync("login", $$"""{"name":"{{name}}","password":"{{password}}"}""");
            cookie = begun.Headers.GetValues("Set-Cookie").Single().Split(';')[0];
        }

        using HttpResponseMessage answer = await SendAsync(path, body);
        return (answer.StatusCode, await answer.Content.ReadAsStringAsync());

        async Task<HttpResponseMessage> SendAsync(string route, string? json)
        {
            using var request = new HttpRequestMessage(
                json is null ? HttpMethod.Get : HttpMethod.Post, $"{Url("admin")}/api/{route}");
            request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
            request.Headers.Add("Origin", Url("admin"));
            request.Headers.Add("X-Quorate", "1");
            if (cookie is not null) { request.Headers.Add("Cookie", cookie); }
            if (login is not null) { request.Headers.Add("X-Quorate-Login", Base64(login)); }
            return await Http.SendAsync(request);
        }
    }

    internal static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    // Each keyspace has the key, or the topic, "secret-KEYSPACE". Default comes last: it manages the others.
    private void Protect()
    {
        foreach ((string keyspace, string kind, string administrator, _) in Protections.Values.Reverse())
        {
            string[] inside = ["--keyspace", keyspace];
            string groups = keyspace == "sharded" ? "4" : "1";
            if (keyspace != "default")
            {
                Run(null, "keyspace", "create", keyspace, "--kind", kind, "--groups", groups, "--timeout", "60")
                    .Succeeded();
            }

            if (kind == "redis")
            {
                ProtectRedis(keyspace);
                continue;
            }

            string[] produce = ["stream", "produce", $"secret-{keyspace}", "--endpoints"];
            (kind == "etcd" ? Run(null, ["kv", "put", $"secret-{keyspace}", Secret, .. inside])
                : Tool.Run(ServerProcess.Binary, [.. produce, Address(keyspace)], Secret + "\n")).Succeeded();
            Run(null, ["user", "add", administrator, .. inside]).Succeeded();
            Run(null, ["user", "grant-role", "root", "root", .. inside]).Succeeded();
            Run(null, ["user", "add", "app:pw", .. inside]).Succeeded();
            Run(null, ["auth", "enable", .. inside]).Succeeded();
        }
    }

    private void ProtectRedis(string keyspace)
    {
        using var redis = new RedisClient(Port(keyspace));
        Assert.Equal("OK", redis.Do($"SET secret-{keyspace} {Secret}"));
        Assert.Equal("OK", redis.Do("ACL SETUSER app on >pw ~app:* &* +@all"));
        Assert.Equal("OK", redis.Do($"ACL SETUSER ops on >of-{keyspace} ~* +@all"));
        Assert.Equal("OK", redis.Do(keyspace switch
        {
            "acl" => "ACL SETUSER default off",
            "narrow" => "ACL SETUSER default resetkeys ~public:*",
            _ => $"CONFIG SET requirepass of-{keyspace}",
        }));
    }
}
