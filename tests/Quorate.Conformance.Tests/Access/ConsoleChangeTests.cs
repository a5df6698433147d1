using System.Net;
using System.Text;
using Xunit;

namespace Quorate.Conformance.Tests.Access;

/// <summary>The console changes tables, users and access keys through any member of a locked cluster.</summary>
[Trait("Category", "Long")]
public sealed class ConsoleChangeTests : IDisposable
{
    private const int ReadOnly = 2; // This member runs without --admin-actions.

    private const string Table = """
        "KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],"BillingMode":"PAY_PER_REQUEST",
        "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}]
        """;

    private readonly int[] _ports = ServerProcess.FreePorts(3);
    private readonly HttpClient[] _consoles = [new(), new(), new()];
    private readonly ClusterProcesses _cluster;

    public ConsoleChangeTests() => _cluster = new(
        3, "start", Directory.CreateTempSubdirectory("quorate-console-").FullName,
        i =>
        [
            "--election-timeout", "10000", "--bcrypt-cost", "4", "--listen-admin-urls", $"http://127.0.0.1:{_ports[i]}",
            $"--admin-actions={(i == ReadOnly ? "false" : "true")}",
        ]);

    public void Dispose()
    {
        foreach (HttpClient console in _consoles) { console.Dispose(); }
        _cluster.Dispose();
    }

    // One test, because the cluster takes seconds to prepare.
    [Fact]
    public async Task Changes_reach_every_layout_and_each_refusal_has_its_reason()
    {
        _cluster.StartAll();
        Run("keyspace create one --kind dynamodb --replicas 1");
        Run("keyspace create sharded --kind dynamodb --replicas 1 --shards 2");
        Run("keyspace create sites --kind dynamodb --sites 3 --write 1 --accept-write-loss");
        Run("user create root:pw");
        Run("user grant-role root root");
        Run("auth lock");
        for (int member = 0; member < 3; member++) { await LoginAsync(member); }

        foreach (string keyspace in (string[])["one", "sharded", "sites"])
        {
            await WriteAsync(HttpStatusCode.OK, 0, keyspace, "CreateTable", Table);
            for (int member = 0; member < ReadOnly; member++)
            {
                await WriteAsync(HttpStatusCode.OK, member, keyspace, "PutItem", NewItem($"of-{member}"));
                await WriteAsync(HttpStatusCode.Conflict, 1 - member, keyspace, "PutItem", NewItem($"of-{member}"));
                string user = $$""" "user":"u{{member}}","password":"pw","kind":"dynamodb" """;
                await CallAsync(HttpStatusCode.OK, member, "users/create", keyspace, user);
                await CallAsync(HttpStatusCode.OK, 1 - member, "access-keys/create", keyspace, user);
            }

            string keys = await CallAsync(
                HttpStatusCode.OK, ReadOnly, "access-keys/list", keyspace, "\"kind\":\"dynamodb\"");
            Assert.All(["\"u0\"", "\"u1\""], name => Assert.Contains(name, keys, StringComparison.Ordinal));
        }

        foreach (string route in (string[])
        [
            "tables/write", "users/create", "users/password", "users/grant-role", "users/revoke-role", "users/delete",
            "users/retire-password", "access-keys/create", "access-keys/expire", "access-keys/delete",
        ])
        {
            string refusal = await CallAsync(HttpStatusCode.Forbidden, ReadOnly, route, "one", "\"user\":\"u0\"");
            Assert.Contains("--admin-actions", refusal, StringComparison.Ordinal);
        }

        // A member measures the size of a keyspace only from time to time.
        Run("keyspace update one --quota-bytes 1 --user root:pw");
        await Eventually.HoldsAsync(async () => Assert.Contains(
            "quota", await WriteAsync(HttpStatusCode.BadRequest, 0, "one", "PutItem", NewItem($"{Guid.NewGuid()}")),
            StringComparison.Ordinal));

        // The missing site may have acknowledged a write that the condition would have to see.
        _cluster.Servers[ReadOnly].Kill();
        (HttpStatusCode status, _) = await SendAsync(0, "tables/write", "sites", Write("PutItem", NewItem("late")));
        Assert.InRange(status, HttpStatusCode.InternalServerError, HttpStatusCode.ServiceUnavailable);
    }

    private static string NewItem(string id) =>
        $$""" "Item":{"id":{"S":"{{id}}"} },"Expected":{"id":{"Exists":false} } """;

    private static string Write(string operation, string parameters) =>
        $$""" "operation":"{{operation}}","table":"orders","request":{"TableName":"orders",{{parameters}}} """;

    private void Run(string line) =>
        Tool.Quorate([.. line.Split(' '), "--endpoints", _cluster.Endpoints, "--timeout", "60"]).Succeeded();

    private Task LoginAsync(int member)
    {
        HttpClient console = _consoles[member];
        console.BaseAddress = new Uri($"http://127.0.0.1:{_ports[member]}/api/");
        console.DefaultRequestHeaders.Add("Origin", $"http://127.0.0.1:{_ports[member]}");
        console.DefaultRequestHeaders.Add("X-Quorate", "1");

        // A member learns of the lock a little later than the command.
        return Eventually.TrueAsync(async () =>
        {
            using HttpResponseMessage answer =
                await console.PostAsJsonAsync("login", new { name = "root", password = "pw" });
            return answer.IsSuccessStatusCode
                && (await SendAsync(member, "users/list", "one", "\"find\":\"\"")).Status == HttpStatusCode.OK;
        });
    }

    private Task<string> WriteAsync(
        HttpStatusCode expected, int member, string keyspace, string operation, string parameters) =>
        CallAsync(expected, member, "tables/write", keyspace, Write(operation, parameters));

    private async Task<string> CallAsync(
        HttpStatusCode expected, int member, string route, string keyspace, string fields)
    {
        (HttpStatusCode status, string body) = await SendAsync(member, route, keyspace, fields);
        Assert.True(status == expected, $"{route} in {keyspace} at n{member}: {status} {body}");
        return body;
    }

    private async Task<(HttpStatusCode Status, string Body)> SendAsync(
        int member, string route, string keyspace, string fields)
    {
        using var content =
            new StringContent($$"""{"keyspace":"{{keyspace}}",{{fields}}}""", Encoding.UTF8, "application/json");
        using HttpResponseMessage answer = await _consoles[member].PostAsync(new Uri(route, UriKind.Relative), content);
        return (answer.StatusCode, await answer.Content.ReadAsStringAsync());
    }
}
