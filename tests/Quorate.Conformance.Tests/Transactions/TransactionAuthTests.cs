using System.Globalization;
using Quorate.Client;
using Quorate.Client.Calls;
using Quorate.Conformance.Tests.Redis;
using Xunit;
using static Quorate.Conformance.Tests.Transactions.TransactionHttp;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>Each part of a transaction needs the rights of its own keyspace.</summary>
public sealed class TransactionAuthTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("quorate-transactions-").FullName;
    private readonly int[] _ports = ServerProcess.FreePorts(3);
    private ClusterProcesses? _cluster;

    private ClusterProcesses Cluster => _cluster ??= Start(
        1, "--bcrypt-cost", "4", "--audit-log", Path.Combine(_directory, "audit"),
        "--redis-listen", $"127.0.0.1:{_ports[0]}");

    public void Dispose()
    {
        _cluster?.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task A_keyspace_with_its_own_users_checks_the_credentials_of_its_part()
    {
        Cluster.Run("keyspace create team");
        string[] steps =
        [
            "user add root:r", "user grant-role root root", "user add app:secret", "role add app",
            "role grant-permission app readwrite --prefix app/", "user grant-role app app", "auth enable",
        ];
        foreach (string step in steps) { Cluster.Run($"{step} --keyspace team"); }
        using var login = new RpcClient([Cluster.Servers[0].Endpoint], keyspace: "team", user: new("app", "secret"));
        string? token = await login.TokenAsync(Eventually.Deadline);

        Assert.Equal("401 unauthenticated", await WriteAsync("team", "app/k", ""));
        Assert.Equal("401 unauthenticated", await WriteAsync("team", "app/k", "'token':'wrong',"));
        Assert.Equal("401 unauthenticated", await WriteAsync("team", "app/k", "'user':'app','password':'guess',"));
        Assert.Equal("403 permission-denied", await WriteAsync("team", "other", $"'token':'{token}',"));
        Assert.Equal("", Tool.Quorate("kv", "get", "open", "--endpoints", Cluster.Endpoints).Output);
        await FailedLoginAsync("team", "app");

        Assert.Equal("[null] [null]", await WriteAsync("team", "app/k", $"'token':'{token}',"));
        Assert.Equal("[null] [null]", await WriteAsync("team", "app/k", "'user':'app','password':'secret',"));
        Assert.Equal("[null] [null]", await WriteAsync("team", "app/k", "", ("Authorization", $"Bearer {token}")));
        Assert.Equal("[null] [null]", await WriteAsync("team", "app/k", "", Basic("app:secret")));

        // A stored outcome holds values, so it needs the same rights as the first request.
        const string Read = "{'id':'r','parts':[{'keyspace':'default','then':[['put','open','v']]},"
            + "{'keyspace':'team','then':[['get','app/k']]}]}";
        const string OnlyRead = "{'parts':[{'keyspace':'team','then':[['get','app/k']]}]}";
        Assert.Equal(200, (await PostAsync(Cluster.Servers[0].Endpoint, OnlyRead, Basic("app:secret"))).Status);
        Assert.Equal(200, (await PostAsync(Cluster.Servers[0].Endpoint, Read, Basic("app:secret"))).Status);
        Cluster.Run("user revoke-role app app --keyspace team --user root:r");
        Assert.Equal(403, (await PostAsync(Cluster.Servers[0].Endpoint, Read, Basic("app:secret"))).Status);
        Assert.Equal(403, (await PostAsync(Cluster.Servers[0].Endpoint, OnlyRead, Basic("app:secret"))).Status);
    }

    [Fact]
    public async Task A_Redis_keyspace_with_a_password_checks_it()
    {
        Assert.Equal("[null] ['OK']", await Open());
        using var redis = new RedisClient(_ports[0]);
        Assert.Equal("OK", redis.Do("CONFIG SET requirepass secret"));
        Assert.Equal("401 unauthenticated", await WriteAsync("redis", "k", ""));
        Assert.Equal("401 unauthenticated", await WriteAsync("redis", "k", "'user':'default','password':'guess',"));
        await FailedLoginAsync("redis", "default");
        Assert.Equal("[null] ['OK']", await WriteAsync("redis", "k", "'user':'default','password':'secret',"));

        // Under the lock, a user without a password cannot log in.
        Assert.Equal(("OK", "OK"), (redis.Do("AUTH secret"), redis.Do("ACL SETUSER eve on nopass ~* +@all")));
        Lock();
        Assert.Equal(
            "401 unauthenticated", await WriteAsync("redis", "k", "'user':'eve','password':'',", Basic("root:r")));
        Assert.Equal(
            "[null] ['OK']", await WriteAsync("redis", "k", "'user':'default','password':'secret',", Basic("root:r")));

        async Task<string> Open()
        {
            await Cluster.LeaderOfAsync("redis");
            return await WriteAsync("redis", "k", "", Basic("somebody:else"));
        }
    }

    [Fact]
    public async Task In_a_locked_cluster_one_login_serves_all_parts_and_strangers_learn_no_names()
    {
        Cluster.Run("keyspace create team");
        await Cluster.SettledAsync();
        Lock();
        string[] steps =
        [
            "user add alice:secret", "role add shop", "role grant-permission shop readwrite open",
            "role grant-keyspace shop readwrite team --prefix app/",
            "role grant-keyspace shop readwrite redis --prefix app/",
            "user grant-role alice shop",
        ];
        foreach (string step in steps) { Cluster.Run($"{step} --user root:r"); }

        (string, string)[][] strangers = [[], [Basic("alice:guess")], [("Authorization", "x")]];
        foreach ((string, string)[] headers in strangers)
        {
            Answered known = await ReadAsync("team");
            Answered unknown = await ReadAsync("none");
            Assert.Equal(
                (401, known.Text), (unknown.Status, unknown.Text.Replace("none", "team", StringComparison.Ordinal)));

            Task<Answered> ReadAsync(string keyspace) => PostAsync(
                Cluster.Servers[0].Endpoint, $"{{'parts':[{{'keyspace':'{keyspace}','then':[['get','k']]}}]}}",
                headers);
        }

        foreach (string keyspace in new[] { "team", "redis" })
        {
            Assert.StartsWith(
                "[null] ", await WriteAsync(keyspace, "app/k", "", Basic("alice:secret")), StringComparison.Ordinal);
            Assert.Equal("403 permission-denied", await WriteAsync(keyspace, "other", "", Basic("alice:secret")));
        }

        var options = new QuorateClientOptions { User = "alice", Password = "secret", Keyspace = "team" };
        options.Endpoints.Add(Cluster.Servers[0].Endpoint);
        using var client = new QuorateClient(options);
        await client.RunTransactionAsync(async transaction =>
            transaction.Etcd("team").Put(
                "app/copy", (await transaction.Redis("redis").ReadAsync("GET", "app/k")).AsBlob()));
        Assert.Equal("v", (await client.Kv.GetAsync("app/copy"))!.Value.ToString());
        await Assert.ThrowsAsync<AccessDeniedException>(
            () => client.RunTransactionAsync(transaction => transaction.Etcd("team").GetAsync("other")));
    }

    [Fact]
    public void A_client_certificate_names_the_user_unless_a_web_page_sends_the_request()
    {
        Tool.Quorate("cert", "ca", "--dir", _directory).Succeeded();
        Tool.Quorate("cert", "node", "server", "--hosts", "127.0.0.1", "--dir", _directory).Succeeded();
        Tool.Quorate("cert", "client", "root", "--dir", _directory).Succeeded();
        string url = string.Create(CultureInfo.InvariantCulture, $"https://127.0.0.1:{_ports[1]}");
        using var server = new ServerProcess(
            "tls", _ports[1], _ports[2], "start", "--data-dir", In("data"), "--listen-client-urls", url,
            "--advertise-client-urls", url, "--listen-peer-urls", $"http://127.0.0.1:{_ports[2]}",
            "--cert-file", In("server.crt"), "--key-file", In("server.key"), "--trusted-ca-file", In("ca.crt"),
            "--client-cert-auth");
        ServerProcess.StartAll([server]);
        string[] tls = ["--cacert", In("ca.crt"), "--cert", In("root.crt"), "--key", In("root.key")];
        foreach (string step in new[] { "user add root:r", "user grant-role root root", "auth enable" })
        {
            Tool.Quorate([.. step.Split(' '), "--endpoints", url, .. tls]).Succeeded();
        }

        const string Request = """{"parts":[{"keyspace":"default","then":[["put","k","v"]]}]}""";
        Tool.Run(ServerProcess.Binary, ["transaction", "run", "--endpoints", url, .. tls], Request).Succeeded();
        string[] curl = ["-sS", "--noproxy", "*", "--http1.1", .. tls, "-d", Request, $"{url}/v1/transactions"];
        Assert.Contains("committed", Tool.Run(Tool.Find("curl"), curl).Succeeded(), StringComparison.Ordinal);
        Assert.Contains(
            "unauthenticated", Tool.Run(Tool.Find("curl"), [.. curl, "-H", "Origin: http://other.example"]).Succeeded(),
            StringComparison.Ordinal);

        string In(string name) => Path.Combine(_directory, name);
    }

    private void Lock()
    {
        foreach (string step in new[] { "user add root:r", "user grant-role root root", "auth lock" })
        {
            Cluster.Run(step);
        }
    }

    private Task FailedLoginAsync(string keyspace, string user) => Eventually.HoldsAsync(() =>
    {
        string[] lines = File.ReadAllLines(Path.Combine(_directory, "audit"));
        Assert.DoesNotContain(lines, static line => line.Contains("guess", StringComparison.Ordinal));
        Assert.Contains(lines, line => new[] { "login", "transactions", "denied", keyspace, user }
            .All(word => line.Contains($"\"{word}\"", StringComparison.Ordinal)));
    });

    // Writes the key "open" of the keyspace default, and a key of another keyspace.
    private async Task<string> WriteAsync(
        string keyspace, string key, string credentials, params (string, string)[] headers) =>
        (await PostAsync(
            Cluster.Servers[0].Endpoint,
            "{'parts':[{'keyspace':'default','then':[['put','open','v']]},"
            + $"{{'keyspace':'{keyspace}',{credentials}"
            + $"'then':[['{(keyspace == "redis" ? "SET" : "put")}','{key}','v']]}}]}}",
            headers)).Summary;
}
