using System.Globalization;
using System.Text.Json.Nodes;

namespace Aspire.Hosting.ApplicationModel;

/// <summary>
/// One server process. Its endpoints are named etcd, redis, kafka, s3, dynamodb, amqp, aws, registry, console and peer.
/// </summary>
public sealed class QuorateMemberResource : ExecutableResource
{
    private static readonly HttpClient Http =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(3) };

    private readonly QuorateResource _cluster;

    internal QuorateMemberResource(QuorateResource cluster, int index, string workingDirectory)
        : base($"{cluster.Name}-{index + 1}", "quorate", workingDirectory) => (_cluster, Index) = (cluster, index);

    /// <summary>The position in <see cref="QuorateResource.Members"/>, from 0.</summary>
    public int Index { get; }

    internal string ConsoleUrl => $"{Url("console")}/login?t={_cluster.Data.ConsoleTokenOf(Name)}";

    /// <summary>The assembly that the command <c>dotnet</c> runs, or null if the command is the server.</summary>
    internal string? Assembly { get; set; }

    /// <summary>The name within the cluster. Persistent data has recorded the resource's name.</summary>
    private string MemberName => _cluster.Data.Persistent is null ? $"n{Index + 1}" : Name;

    internal string[] Arguments() =>
    [
        .. Assembly is null ? [] : new[] { Assembly },
        "start", "--name", MemberName, "--data-dir", _cluster.Data.PathOf(Name),
        "--listen-client-urls", Url("etcd"),
        "--redis-listen", Address("redis"),
        "--kafka-listen", Address("kafka"),
        "--s3-listen", Address("s3"),
        "--dynamodb-listen", Address("dynamodb"),
        "--amqp-listen", Address("amqp"),
        "--aws-listen", Address("aws"),
        "--schema-registry-listen", Address("registry"),
        "--listen-admin-urls", Url("console"), "--admin-actions", "--allow-reset",
        "--listen-peer-urls", Url("peer"),
        "--initial-cluster",
        string.Join(',', _cluster.Members.Select(static one => $"{one.MemberName}={one.Url("peer")}")),
    ];

    internal async Task<bool> IsReadyAsync(CancellationToken cancellationToken) =>
        await AskAsync(HttpMethod.Get, "/readyz", cancellationToken).ConfigureAwait(false) is not null;

    /// <summary>Returns the Raft term if this member considers itself the leader, and otherwise 0.</summary>
    internal async Task<ulong> LeadingTermAsync(string keyspace, CancellationToken cancellationToken)
    {
        string? answer = await AskAsync(HttpMethod.Post, "/v3/keyspace/list", cancellationToken)
            .ConfigureAwait(false);
        if (answer is null) { return 0; }
        JsonNode list = JsonNode.Parse(answer)!;
        JsonNode? found = list["keyspaces"]?.AsArray().FirstOrDefault(one => (string?)one!["name"] == keyspace);
        return found is not null && (string?)found["leader"] == (string?)list["header"]!["member_id"]
            ? ulong.Parse((string)found["raft_term"]!, CultureInfo.InvariantCulture)
            : 0;
    }

    /// <summary>Whether this member leads the default keyspace. Earlier releases say so only in metrics.</summary>
    internal async Task<bool> IsLeaderAsync(CancellationToken cancellationToken) =>
        await AskAsync(HttpMethod.Get, "/metrics", cancellationToken).ConfigureAwait(false) is { } metrics
            ? metrics.Contains("\netcd_server_is_leader 1\n", StringComparison.Ordinal)
            : await AskAsync(HttpMethod.Get, "/health?serializable=true", cancellationToken, "Quorate-Leader")
                .ConfigureAwait(false) is not null;

    internal async Task ResetAsync(string? rootPassword, CancellationToken cancellationToken)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        if (rootPassword is not null)
        {
            var login = new JsonObject { ["name"] = "root", ["password"] = rootPassword };
            string answer = await PostAsync("/v3/auth/authenticate", login.ToJsonString()).ConfigureAwait(false);
            string? token = (string?)JsonNode.Parse(answer)!["token"];
            http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", token);
        }

        await PostAsync("/v3/cluster/reset", "").ConfigureAwait(false);

        async Task<string> PostAsync(string path, string body)
        {
            using var content = new StringContent(body);
            using HttpResponseMessage response =
                await http.PostAsync(new Uri(Url("etcd") + path), content, cancellationToken).ConfigureAwait(false);
            string text = await response.Content.ReadAsStringAsync(cancellationToken).ConfigureAwait(false);
            return response.IsSuccessStatusCode ? text : throw new HttpRequestException($"The reset failed: {text}");
        }
    }

    private string Address(string endpoint) => $"127.0.0.1:{this.GetEndpoint(endpoint).Port}";

    private string Url(string endpoint) => $"http://{Address(endpoint)}";

    private async Task<string?> AskAsync(
        HttpMethod method, string path, CancellationToken cancellationToken, string? neededHeader = null)
    {
        if (!this.GetEndpoint("etcd").IsAllocated) { return null; }
        try
        {
            using var request = new HttpRequestMessage(method, Url("etcd") + path);
            using HttpResponseMessage response = await Http.SendAsync(request, cancellationToken).ConfigureAwait(false);
            return (neededHeader is null ? response.IsSuccessStatusCode : response.Headers.Contains(neededHeader))
                ? await response.Content.ReadAsStringAsync(cancellationToken).ConfigureAwait(false)
                : null;
        }
        catch (Exception e) when (e is HttpRequestException || e.InnerException is TimeoutException)
        {
            return null;
        }
    }
}
