using System.Net;
using System.Text.Json.Nodes;
using Xunit;
using static Quorate.Conformance.Tests.Access.ProtectedServer;

namespace Quorate.Conformance.Tests.Access;

/// <summary>The routes of the Users page have the rights and the audit events of the command line.</summary>
[Trait("Category", "Long")]
public sealed class UserRouteTests(ProtectedServer server) : IClassFixture<ProtectedServer>
{
    private const string Half = "0123456789012345678901234567890123456789";

    private static readonly string[] Changes = ["create", "password", "grant-role", "revoke-role", "delete"];

    [Fact]
    public async Task Only_an_administrator_of_the_keyspace_manages_its_users()
    {
        const string Dora = """ "user":"dora","password":"of-dora","role":"root" """;
        foreach (string route in (string[])["list", .. Changes])
        {
            await RefusedAsync("requires a user name", ClusterRoot, $"users/{route}", "team", Dora, null);
            await RefusedAsync("password is wrong", ClusterRoot, $"users/{route}", "team", Dora, ClusterRoot);
            await RefusedAsync("app is not one", ClusterRoot, $"users/{route}", "team", Dora, "app:pw");
            await RefusedAsync("role root", "app:pw", $"users/{route}", "default", Dora, null);
        }

        foreach ((string keyspace, string? login) in new[] { ("team", "root:of-team"), ("default", null) })
        {
            Task<JsonNode> CallAsync(string route, string fields = Dora) =>
                DoneAsync($"users/{route}", keyspace, fields, login);
            async Task<string> ListAsync() => (await CallAsync("list", "\"find\":\"DOR\""))["users"]!.ToJsonString();

            await CallAsync("create");
            await CallAsync("grant-role");
            Assert.Equal("""[{"name":"dora","roles":["root"]}]""", await ListAsync());
            await CallAsync("password", """ "user":"dora","password":"of-change" """);
            Assert.Null(await server.TokenAsync(keyspace, "dora:of-dora"));
            Assert.NotNull(await server.TokenAsync(keyspace, "dora:of-change"));
            await CallAsync("revoke-role");
            Assert.Equal("""[{"name":"dora","roles":[]}]""", await ListAsync());
            await CallAsync("delete");
            Assert.Equal("[]", await ListAsync());
        }

        await ExpectAuditAsync(
            "user-add team app denied", "user-add team root ok", "user-password default root ok",
            "user-grant-role team root ok", "user-revoke-role team root ok", "user-delete default root ok",
            "dashboard-action default app denied");
    }

    [Theory]
    [InlineData("create", """ "user":"eve","password":"" """, "must not be empty")]
    [InlineData("create", """ "user":"a:b","password":"x" """, "colon")]
    [InlineData("create", """ "user":"app","password":"x" """, "already exists")]
    [InlineData("create", $""" "user":"eve","password":"{Half}{Half}" """, "at most 72 bytes")]
    [InlineData("password", """ "user":7,"password":"x" """, "must not be empty")]
    [InlineData("delete", """ "user":"root" """, "root must exist")]
    public async Task A_bad_request_is_explained(string route, string fields, string expected)
    {
        (HttpStatusCode status, string body) =
            await server.DashboardAsync(ClusterRoot, $"users/{route}", Body("default", fields));
        Assert.Equal(HttpStatusCode.BadRequest, status);
        Assert.Contains(expected, body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Users_manage_their_own_access_keys_and_no_log_has_a_secret()
    {
        const string Root = "root:of-media";
        const string Kind = "\"kind\":\"s3\"";
        server.Run(ClusterRoot, "keyspace", "create", "media", "--kind", "s3").Succeeded();
        string[] commands = [$"user create {Root}", "user grant-role root root", "user create app:pw", "auth enable"];
        foreach (string line in commands) { server.Run(null, [.. line.Split(' '), "--keyspace", "media"]).Succeeded(); }
        async Task<string[]> IdsAsync(string login) =>
        [
            .. (await DoneAsync("access-keys/list", "media", Kind, login))["keys"]!.AsArray()
                .Select(static key => $"{key!["id"]}{key["secret"]}"),
        ];

        JsonNode ofRoot = await DoneAsync("access-keys/create", "media", Kind, Root);
        JsonNode ofApp = await DoneAsync("access-keys/create", "media", Kind, "app:pw");
        Assert.Equal([$"{ofApp["id"]}"], await IdsAsync("app:pw"));
        Assert.Equal(2, (await IdsAsync(Root)).Length);
        await RefusedAsync(
            "Only an administrator", ClusterRoot, "access-keys/create", "media", Kind + ",\"user\":\"root\"", "app:pw");
        await RefusedAsync("requires a user name", ClusterRoot, "access-keys/list", "media", Kind, null);

        // Another user's key does not exist for app.
        string delete = $"{Kind},\"id\":\"{ofRoot["id"]}\"";
        (_, string refusal) =
            await server.DashboardAsync(ClusterRoot, "access-keys/delete", Body("media", delete), "app:pw");
        Assert.Contains("does not exist", refusal, StringComparison.Ordinal);
        await DoneAsync("access-keys/delete", "media", delete, Root);
        Assert.Equal([$"{ofApp["id"]}"], await IdsAsync(Root));

        await ExpectAuditAsync("keyspace-command media app ok", "keyspace-command media app denied");
        string logs = File.ReadAllText(server.AuditFile) + server.Log;
        Assert.Contains($"{ofApp["id"]}", logs, StringComparison.Ordinal);
        Assert.DoesNotContain((string)ofApp["secret"]!, logs, StringComparison.Ordinal);
    }

    private static string Body(string keyspace, string fields) => $$"""{"keyspace":"{{keyspace}}",{{fields}}}""";

    private async Task<JsonNode> DoneAsync(string route, string keyspace, string fields, string? login)
    {
        (HttpStatusCode status, string body) =
            await server.DashboardAsync(ClusterRoot, route, Body(keyspace, fields), login);
        Assert.True(status == HttpStatusCode.OK, $"{route}: {body}");
        return JsonNode.Parse(body)!;
    }

    private async Task RefusedAsync(
        string expected, string session, string route, string keyspace, string fields, string? login)
    {
        (HttpStatusCode status, string body) =
            await server.DashboardAsync(session, route, Body(keyspace, fields), login);
        Assert.True(status == HttpStatusCode.Forbidden, $"{route}: {body}");
        Assert.Contains(expected, body, StringComparison.Ordinal);
    }

    private Task ExpectAuditAsync(params string[] expected) => Eventually.HoldsAsync(() =>
    {
        string text = File.ReadAllText(server.AuditFile);
        Assert.DoesNotMatch("of-[a-z]+", text);
        string[] lines =
        [
            .. text.Split('\n')[..^1].Select(static line => JsonNode.Parse(line)!).Select(static line =>
                $"{line["event"]} {line["keyspace"]} {line["user"]} {line["outcome"]} {line["from"]}"),
        ];
        Assert.All(expected, one => Assert.Contains($"{one} 127.0.0.1", lines));
    });
}
