using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Conformance.Tests.Redis;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Settings;
using Xunit;
using static Quorate.Conformance.Tests.Access.MarkedCluster;
using static Quorate.Conformance.Tests.Access.ProtectedServer;

namespace Quorate.Conformance.Tests.Access;

/// <summary>A locked cluster gives anonymous clients no data, on any port and any route.</summary>
[Trait("Category", "Long")]
public sealed class LockedClusterTests : IDisposable
{
    private readonly MarkedCluster _cluster = new();

    public void Dispose() => _cluster.Dispose();

    // One test, because the steps share a cluster that takes seconds to prepare, and each needs the one before it.
    [Fact]
    public async Task Anonymous_clients_get_no_data_and_change_nothing()
    {
        await _cluster.StartAsync();
        Assert.All(
            new ServerSettings().OtherUrls,
            other => Assert.Contains("--" + other.Key.Flag, _cluster.Servers[1].Arguments));
        await The_probes_find_every_marker_before_the_lock();
        The_open_cluster_lists_its_ports_and_keyspaces();

        _cluster.Lock();
        await _cluster.CreateAsync(Late);
        await The_probes_find_nothing_after_the_lock();
        await One_dashboard_login_has_the_rights_of_each_keyspace();
        await The_locked_cluster_lists_nothing_but_a_silent_member();
    }

    private async Task The_probes_find_every_marker_before_the_lock()
    {
        using RedisClient subscriber = Subscribe();
        (string Protocol, string[] Markers)[] expected =
        [
            ("grpc", [Key, Value, UserName]), ("json", [Key, Value, UserName]), ("page", [Topic, Group]),
            ("redis", [Key, Value, Channel, UserName]), ("kafka", [Value, Topic, Group, UserName]),
            ("dashboard", [Key, Value, Topic, Group]),
        ];
        await Eventually.HoldsAsync(async () =>
        {
            List<Probe> probes = await ProbeAsync(isLocked: false);
            Assert.Empty(
                from one in expected
                from marker in one.Markers
                where !probes.Exists(probe => probe.Protocol == one.Protocol && Shows(probe.Answer, marker))
                select $"{one.Protocol} did not find {marker}");

            // A malformed request would also end its connection, and would prove nothing after the lock.
            Assert.DoesNotContain(probes, static probe => probe is { Protocol: "kafka", Answer: "" });
        });

        // A member's report names the keys of recent requests.
        await Eventually.HoldsAsync(async () =>
        {
            await _cluster.CallAsync("default", Rpcs.Range, new RangeRequest { Key = ByteString.CopyFromUtf8(Key) });
            Assert.Contains(
                _cluster.Servers.SelectMany(server => PeerProbes(server.PeerPort, isLocked: false)),
                static probe => Shows(probe.Answer, Key));
        });

        string before = await _cluster.StateAsync();
        await Eventually.HoldsAsync(
            () => Assert.Equal("OK", SocketProbes.AskRedis(_cluster.Port(1, "sharded"), ["SET", "anonymous", "1"])));
        Assert.NotEqual(before, await _cluster.StateAsync());
    }

    private async Task The_probes_find_nothing_after_the_lock()
    {
        using RedisClient subscriber = Subscribe();
        string before = await _cluster.StateAsync();

        // An election makes a request fail with another error than the refusal, but no round may show a marker.
        List<Probe> leaks = [];
        await Eventually.HoldsAsync(async () =>
        {
            List<Probe> probes = await ProbeAsync(isLocked: true);
            leaks.AddRange(probes.Where(static probe => Shows(probe.Answer)));
            AssertNone(probes.Where(static probe => probe.IsServed));
        });
        AssertNone(leaks);

        int[] ports = ServerProcess.FreePorts(2);
        Tool.Result joined = Tool.Quorate(
            "start", "--name", "intruder", "--data-dir", _cluster.PathOf("intruder"),
            "--join", _cluster.Url(0, "client"), "--listen-client-urls", $"http://127.0.0.1:{ports[0]}",
            "--listen-peer-urls", $"http://127.0.0.1:{ports[1]}");
        Assert.Contains("refused to add this member", joined.Error, StringComparison.Ordinal);
        Assert.Equal(before, await _cluster.StateAsync());

        // Probes keep working, Prometheus needs a login, and the right to read brings the names back.
        Assert.Equal(HttpStatusCode.OK, (await GetAsync(0, "/readyz", null)).Status);
        Assert.Equal(HttpStatusCode.Unauthorized, (await GetAsync(0, "/metrics", "root:wrong")).Status);
        Assert.Equal(HttpStatusCode.Unauthorized, (await GetAsync(0, "/metrics", null)).Status);
        foreach (string line in (string[])["role add metrics", "user add scraper:s", "user grant-role scraper metrics"])
        {
            _cluster.Run(Root, line.Split(' ')).Succeeded();
        }

        Assert.Contains(
            """quorate_stream_group_lag{keyspace="events",group="",topic=""} 1""", await MetricsAsync("scraper:s"),
            StringComparison.Ordinal);
        Assert.True(Shows(await MetricsAsync(Root), Group));
    }

    // The list is built from the settings, so it has every port that the test has opened.
    private void The_open_cluster_lists_its_ports_and_keyspaces()
    {
        string[] lines = _cluster.Run(null, "auth", "status").Succeeded().Split('\n');
        Assert.Equal("Authentication Status: false", lines[0]);
        Assert.StartsWith("AuthRevision: ", lines[1], StringComparison.Ordinal);
        Assert.All(Early, keyspace => Assert.Contains($"open        keyspace {keyspace}", lines));
        Assert.Contains(
            $"open        Redis port redis://127.0.0.1:{_cluster.Port(1, "cache")} of n1 (loopback only)", lines);

        // The two peer ports require certificates, and the two dashboards a token.
        int opened = _cluster.Servers.SelectMany(static server => server.Arguments)
            .Count(static argument => argument[0] == '-' && argument.Contains("listen", StringComparison.Ordinal));
        Assert.Equal(opened - 4, lines.Count(static line => line.EndsWith("only)", StringComparison.Ordinal)));
    }

    private async Task The_locked_cluster_lists_nothing_but_a_silent_member()
    {
        Assert.Contains("requires the role root", Status(null), StringComparison.Ordinal);
        Assert.Contains("No port or keyspace is open", Status(Root), StringComparison.Ordinal);
        JsonNode json = JsonNode.Parse(_cluster.Run(Root, "auth", "status", "--format", "json").Succeeded())!;
        Assert.True((bool)json["enabled"]! && (bool)json["exposure"]!["locked"]!);

        KeyspaceListResponse list = await _cluster.CallAsync("default", Rpcs.KeyspaceList, new KeyspaceListRequest());
        MemberListResponse members = await _cluster.CallAsync("default", Rpcs.MemberList, new MemberListRequest());
        int holder = members.Members.Single(member => member.ID == list.Keyspaces[0].Members[0]).Name[1] - '0';
        _cluster.Servers[1 - holder].Kill();
        string findings =
            Tool.Quorate(["doctor", .. _cluster.Servers[holder].Arguments.Skip(1), "--user", Root]).Output;
        Assert.Contains($"unknown: ports of n{1 - holder}", findings, StringComparison.Ordinal);

        string Status(string? user) => _cluster.Run(user, "auth", "status").Succeeded();
    }

    private async Task One_dashboard_login_has_the_rights_of_each_keyspace()
    {
        await _cluster.CallAsync("default", Rpcs.RoleAdd, new AuthRoleAddRequest { Name = "app" });
        await _cluster.CallAsync("default", Rpcs.UserAdd, new AuthUserAddRequest { Name = "ann", Password = "of-ann" });
        await _cluster.CallAsync(
            "default", Rpcs.UserGrantRole, new AuthUserGrantRoleRequest { User = "ann", Role = "app" });
        foreach (string grant in (string[])["readwrite team", "readwrite cache", "read sharded", "read events"])
        {
            _cluster.Run(Root, ["role", "grant-keyspace", "app", .. grant.Split(' ')]).Succeeded();
        }

        // A key route answers 503 on the member without the replica, so each request goes to both dashboards.
        using HttpClient first = await LoginAsync(0), second = await LoginAsync(1);
        foreach (string keyspace in (string[])["team", "cache", "sharded"])
        {
            Assert.True(Shows(await AskAsync("keys/show", keyspace), Value), keyspace);
        }

        Assert.True(Shows(await AskAsync("streams/messages", "events"), Value));
        Assert.Contains("\"done\"", await AskAsync("keys/put", "team"), StringComparison.Ordinal);
        Assert.Contains("\"done\"", await AskAsync("keys/delete", "cache"), StringComparison.Ordinal);
        (string Route, string Keyspace)[] denied =
        [
            ("keys/show", "default"), ("keys/put", "default"), ("keys/delete", "sharded"), ("keys/list", "late-team"),
            ("keys/put", "late-cache"), ("streams/produce", "events"), ("streams", "late-events"),
            ("maintenance/compact", "team"),
        ];
        foreach ((string route, string keyspace) in denied) { Assert.Empty(await AskAsync(route, keyspace)); }

        // A member without the replica does not show that a keyspace without a grant exists.
        foreach (HttpClient console in (HttpClient[])[first, second])
        {
            using HttpResponseMessage hidden =
                await console.PostAsJsonAsync("keys/list", new { keyspace = "late-team" });
            Assert.Equal(HttpStatusCode.Forbidden, hidden.StatusCode);
        }

        using HttpResponseMessage security = await first.GetAsync(new Uri("security", UriKind.Relative));
        Assert.Equal(HttpStatusCode.Forbidden, security.StatusCode);
        Assert.True(Shows(await MetricsAsync("ann:of-ann"), Topic));

        // The bodies of the successful responses.
        async Task<string> AskAsync(string route, string keyspace)
        {
            var bodies = new StringBuilder();
            foreach (HttpClient http in (HttpClient[])[first, second])
            {
                using HttpResponseMessage answer = await http.PostAsJsonAsync(
                    route, new { keyspace, key64 = Base64(KnownKey), topic = KnownTopic, position = "earliest" });
                if (answer.IsSuccessStatusCode) { bodies.Append(await answer.Content.ReadAsStringAsync()); }
            }

            return bodies.ToString();
        }
    }

    private async Task<HttpClient> LoginAsync(int member)
    {
        var http = new HttpClient { BaseAddress = new Uri(_cluster.Url(member, "admin") + "/api/") };
        http.DefaultRequestHeaders.Add("Origin", _cluster.Url(member, "admin"));
        http.DefaultRequestHeaders.Add("X-Quorate", "1");
        using HttpResponseMessage answer =
            await http.PostAsJsonAsync("login", new { name = "ann", password = "of-ann" });
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
        return http;
    }

    // Only the leader of a Kafka keyspace reports its topics.
    private async Task<string> MetricsAsync(string? login) =>
        (await GetAsync(0, "/metrics", login)).Body + (await GetAsync(1, "/metrics", login)).Body;

    private async Task<(HttpStatusCode Status, string Body)> GetAsync(int member, string page, string? login)
    {
        using var http = new HttpClient();
        if (login is not null) { http.DefaultRequestHeaders.Authorization = new("Basic", Base64(login)); }
        using HttpResponseMessage answer = await http.GetAsync(new Uri(_cluster.Url(member, "metrics") + page));
        return (answer.StatusCode, await answer.Content.ReadAsStringAsync());
    }

    private RedisClient Subscribe()
    {
        RedisClient redis = _cluster.RedisOfRoot(0, "cache");
        Assert.Contains(Channel, redis.Do("SUBSCRIBE", Channel), StringComparison.Ordinal);
        return redis;
    }

    // Probes every port that the cluster itself lists. Before the lock, the probes only read, and they use the admin
    // token and a member's certificate, since the dashboard and this peer port were never open.
    private async Task<List<Probe>> ProbeAsync(bool isLocked)
    {
        ExposureListResponse list = await _cluster.CallAsync("default", Rpcs.ExposureList, new ExposureListRequest());
        Assert.DoesNotContain(list.Entries, static entry => entry.State == "unknown");
        string[] keyspaces = [.. isLocked ? KindOf.Keys : Early];
        using var http = new HttpProbes(readsOnly: !isLocked);
        List<Probe> probes = [];
        foreach (ExposureEntry port in list.Entries.Where(static entry => entry.Type == "port"))
        {
            if (port.Keyspace.Length > 0 && !keyspaces.Contains(port.Keyspace)) { continue; }
            int number = new Uri(port.Url).Port;
            string title = port.Name.Split(' ')[0];
            switch (title)
            {
                case "Redis": probes.AddRange(SocketProbes.Redis(number, readsOnly: !isLocked)); break;
                case "Kafka": probes.AddRange(SocketProbes.Kafka(number)); break;
                case "peer": probes.AddRange(PeerProbes(number, isLocked)); break;
                case "console":
                    string token = File.ReadAllText(_cluster.PathOf($"{port.Member}/admin-token")).Trim();
                    probes.AddRange(await http.DashboardAsync(port.Url, isLocked ? null : token));
                    break;
                default:
                    Assert.Contains(title, (string[])["client", "HTTP", "keyspace", "read", "metrics"]);
                    string[] asked = title is "client" or "HTTP" ? keyspaces
                        : [port.Keyspace.Length > 0 ? port.Keyspace : "default"];
                    probes.AddRange((await Task.WhenAll(asked.Select(keyspace => http.ClientPortAsync(
                        port.Url, keyspace, isHttp1: title is "HTTP" or "metrics")))).SelectMany(static all => all));
                    break;
            }
        }

        return probes;
    }

    private IEnumerable<Probe> PeerProbes(int port, bool isLocked)
    {
        string authority = _cluster.PathOf("ca.crt");
        return isLocked
            ? SocketProbes.Peer(port, null, null).Concat(SocketProbes.Peer(port, authority, null))
                .Concat(SocketProbes.Peer(port, authority, _cluster.PathOf("outsider")))
            : SocketProbes.Peer(port, authority, _cluster.PathOf("member"));
    }

    private static void AssertNone(IEnumerable<Probe> probes)
    {
        string[] lines =
            [.. probes.Select(static one => $"{one.Protocol} {one.Request}: {string.Concat(one.Answer.Take(200))}")];
        Assert.True(lines.Length == 0, $"{lines.Length} probes:\n{string.Join('\n', lines.Take(100))}");
    }
}
