using System.Text.Json.Nodes;
using Quorate.Conformance.Tests.Redis;
using Xunit;
using static Quorate.Conformance.Tests.Access.ProtectedServer;

namespace Quorate.Conformance.Tests.Access;

/// <summary>The audit log of a real server, for every protocol.</summary>
[Trait("Category", "Long")]
public sealed class AuditTests(ProtectedServer server) : IClassFixture<ProtectedServer>
{
    private const string Wrong = "wrong-guess";

    [Fact]
    public async Task The_client_port_records_logins_changes_and_snapshots()
    {
        server.Run(ClusterRoot, "user", "add", "carol:of-carol").Succeeded();
        server.Run(ClusterRoot, "snapshot", "save", Path.Combine(server.Scratch, "audited.db")).Succeeded();
        server.Run("app:pw", "user", "delete", "carol");
        server.Run(ClusterRoot, "user", "delete", "nobody");
        Assert.Null(await server.TokenAsync("team", $"mallory:{Wrong}"));
        await server.GrpcAsync("default", "/etcdserverpb.Auth/AuthDisable", [], token: null);
        await ExpectAsync(
            "login etcd default root ok", "user-add etcd default root ok user=carol", "snapshot etcd default root ok",
            "user-delete etcd default app denied user=carol", "user-delete etcd default root failed user=nobody",
            "login etcd team mallory denied", "auth-disable etcd default  denied", "auth-enable etcd events  ok",
            "keyspace-create etcd default  ok keyspace=cache");
    }

    [Fact]
    public async Task Redis_records_logins_and_changes_of_users_also_in_a_transaction()
    {
        using var redis = new RedisClient(server.Port("cache"));
        foreach (string command in (string[])
        [
            "ACL DELUSER app", $"AUTH ops {Wrong}", "AUTH ops of-cache", "ACL SETUSER erin on >of-erin ~erin:*",
            "ACL SETUSER frank of-frank", "MULTI", $"SET audited {Secret}", "ACL DELUSER erin",
            "ACL DELUSER default", "EXEC",
        ])
        {
            redis.Do(command);
        }

        await ExpectAsync(
            "user-delete redis cache  denied user=app", "login redis cache ops denied", "login redis cache ops ok",
            "user-set redis cache ops ok user=erin rules=on >(password) ~erin:*",
            "user-set redis cache ops failed user=frank", "user-delete redis cache ops ok user=erin",
            "user-delete redis cache ops failed user=default", "user-password redis cache default ok user=default");
    }

    [Fact]
    public async Task Redis_records_the_download_of_a_snapshot()
    {
        using var redis = new RedisClient(server.Port("cache"));
        foreach (string command in (string[])["SYNC", "AUTH ops of-cache", "SYNC"]) { redis.Do(command); }
        string[] login = ["-p", $"{server.Port("cache")}", "--user", "ops", "--pass", "of-cache"];
        Tool.Run(Tool.Find("redis-cli"), [.. login, "--rdb", Path.Combine(server.Scratch, "audited.rdb")]).Succeeded();
        await ExpectAsync(
            "snapshot redis cache  denied", "snapshot redis cache ops failed", "snapshot redis cache ops ok");
    }

    [Fact]
    public async Task Kafka_and_the_dashboard_record_logins()
    {
        string[] list = ["stream", "list", "--endpoints", server.Address("events"), "--user"];
        Tool.Quorate([.. list, "root:of-events"]).Succeeded();
        Tool.Quorate([.. list, $"app:{Wrong}"]);
        await server.DashboardAsync(null, "login", $$"""{"name":"app","password":"{{Wrong}}"}""");
        await server.DashboardAsync(ClusterRoot, "session", body: null);
        await server.DashboardAsync(ClusterRoot, "maintenance/move-leader", """{"keyspace":"default","to":"nobody"}""");
        await ExpectAsync(
            "login kafka events root ok", "login kafka events app denied", "login dashboard default app denied",
            "login dashboard default root ok",
            "dashboard-action dashboard default root failed action=maintenance/move-leader to=nobody");
    }

    [Fact]
    public async Task Only_root_changes_limits_and_the_lines_have_only_the_given_values()
    {
        string[] update = ["keyspace", "update", "team", "--weight"];
        server.Run("app:pw", [.. update, "9"]);
        server.Run(ClusterRoot, [.. update, "11"]).Succeeded();
        const string Change = """{"keyspace":"default","name":"team","connections":0,"weight":10}""";
        Assert.Equal(403, (int)(await server.DashboardAsync("app:pw", "keyspaces/limits", Change)).Status);
        Assert.Equal(200, (int)(await server.DashboardAsync(ClusterRoot, "keyspaces/limits", Change)).Status);
        await ExpectAsync(
            "keyspace-limits etcd default app denied keyspace=team weight=9",
            "keyspace-limits etcd default root ok keyspace=team weight=11",
            "keyspace-limits etcd default root ok keyspace=team connections=0 weight=10",
            "dashboard-action dashboard default app denied action=keyspaces/limits");
    }

    // Each text is the beginning of a line's summary. No line has a secret, or an address that a client made up.
    private async Task ExpectAsync(params string[] expected)
    {
        string text = "";
        await Eventually.TrueAsync(
            () =>
            {
                text = File.ReadAllText(server.AuditFile);
                string[] lines = [.. text.Split('\n')[..^1].Select(Summary)];
                return expected.All(one => lines.Any(line => line.StartsWith(one, StringComparison.Ordinal)));
            },
            detail: () => text);
        Assert.DoesNotMatch($"of-[a-z]+|{Wrong}|{Secret}|[0-9a-f]{{32}}", text);
        Assert.All(text.Split('\n')[..^1], line => Assert.Equal("127.0.0.1", (string?)JsonNode.Parse(line)!["from"]));
    }

    private static string Summary(string text)
    {
        JsonNode line = JsonNode.Parse(text)!;
        return $"{line["event"]} {line["protocol"]} {line["keyspace"]} {line["user"]} {line["outcome"]} "
            + string.Join(' ', line["details"]?.AsObject().Select(static one => $"{one.Key}={one.Value}") ?? []);
    }
}
