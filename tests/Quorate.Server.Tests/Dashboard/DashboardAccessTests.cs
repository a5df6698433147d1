using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

/// <summary>Who may see and do what. A browser that is logged in also sends what pages of others have made up.</summary>
public sealed class DashboardAccessTests
{
    // Goal: an action that is not our own page's is refused with a sentence, and nothing has happened. Method: the right request with one thing changed.
    [Theory]
    [InlineData(200, "", "")]
    [InlineData(401, "Cookie:", "")]
    [InlineData(401, "Cookie:", "Cookie: quorate-PORT=0123456789abcdef0123456789abcdef")]
    [InlineData(403, "Origin:", "")]
    [InlineData(403, "Origin:", "Origin: null")]
    [InlineData(403, "Origin:", "Origin: http://evil.example")]
    [InlineData(403, "Origin:", "Origin: http://localhost:1")]
    [InlineData(403, "X-Quorate:", "")]
    [InlineData(403, "Content-Type:", "Content-Type: application/x-www-form-urlencoded")]
    [InlineData(403, "Content-Type:", "Content-Type: text/plain")]
    [InlineData(421, "Host:", "Host: evil.example")]
    [InlineData(421, "Host:", "Host: localhost.evil.example:PORT")]
    [InlineData(421, "Host:", "Host: 10.1.2.3:PORT")]
    [InlineData(405, "GET", "")]
    [InlineData(405, "PUT", "")]
    public async Task An_action_is_our_own_pages_or_nothing_happens(int status, string without, string with)
    {
        await using DashboardDoor door = await DashboardDoor.Open();
        string cookie = await door.OpenLink();
        ImmutableArray<string> headers = door.Own(cookie).RemoveAll(header => without.EndsWith(':') && header.StartsWith(without, StringComparison.Ordinal));
        if (with.Length > 0) { headers = headers.Add(with.Replace("PORT", $"{door.Port}", StringComparison.Ordinal)); }
        string answer = await door.Send($"{(without is "GET" or "PUT" ? without : "POST")} /api/touch", headers, "{}");
        Assert.Equal((status, status == 200 ? 1 : 0), (DashboardDoor.StatusOf(answer), door.Touches));
        Assert.Matches(status == 200 ? "touched" : "\"error\":\"[A-Z].{20,}", answer);
        Assert.Contains("Cache-Control: no-store", answer, StringComparison.Ordinal);
    }

    // Goal: whatever a page sends, it is told what is wrong, nothing has happened, and others are served on.
    [Fact]
    public async Task What_is_no_request_is_refused_with_its_reason()
    {
        await using DashboardDoor door = await DashboardDoor.Open();
        string cookie = await door.OpenLink();
        using TcpClient other = new();
        await other.ConnectAsync(IPAddress.Loopback, door.Port);
        using var stream = new StreamReader(other.GetStream());
        await other.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"GET /api/live HTTP/1.1\r\nHost: localhost:{door.Port}\r\nCookie: {cookie}\r\n\r\n"));
        string[] bodies = ["", "{", "{\"a\":", "[]", "7", "\"x\"", "\0", new string('[', 100_000), new string('{', 2 * 1024 * 1024), $"{{\"a\":\"{new string('x', 2 * 1024 * 1024)}\"}}"];
        foreach (string body in bodies)
        {
            string answer = await door.Send("POST /api/touch", door.Own(cookie), body);
            Assert.Equal(400, DashboardDoor.StatusOf(answer));
            Assert.Contains("\"error\":\"The request ", answer, StringComparison.Ordinal);
        }

        foreach (string wrong in new[] { """{"key64":7}""", """{"key64":"*"}""", """{"key64":"YQ==","keyspace":[]}""", """{"key64":"YQ==","most":1e99}""", """{"key64":"YQ==","database":16}""", """{"key64":"YQ==","revision":-1}""", "{}" })
        {
            (int status, JsonNode told) = await door.Ask("keys/show", cookie, JsonNode.Parse(wrong)!.AsObject());
            Assert.True(status == 400 && ((string)told["error"]!).Contains('\'', StringComparison.Ordinal), $"{wrong}: {status} {told}");
        }

        Assert.Equal(400, (await door.Ask("keys/show", cookie, new JsonObject { ["key64"] = "" })).Status);
        Assert.Equal((0, 0), (door.Touches, door.Node.Proposals));
        string line = "";
        while (!line.StartsWith("data: ", StringComparison.Ordinal)) { line = (await stream.ReadLineAsync(TestContext.Current.CancellationToken))!; }
        Assert.Contains("\"n1\"", line, StringComparison.Ordinal);
        Assert.DoesNotContain(door.Log.All, static log => log.Contains("dashboard-failed", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Files_are_everybodys_and_all_else_is_not()
    {
        await using DashboardDoor door = await DashboardDoor.Open();
        string page = await door.Send("GET /", [$"Host: 127.0.0.1:{door.Port}"]);
        Assert.Contains("<!doctype html>", page, StringComparison.Ordinal);
        Assert.All(["default-src 'none'", "require-trusted-types-for 'script'", "X-Content-Type-Options: nosniff", "Referrer-Policy: no-referrer"], header => Assert.Contains(header, page, StringComparison.Ordinal));
        foreach (string path in new[] { "state", "live", "session", "keys/keyspaces", "nowhere" })
        {
            string answer = await door.Send($"GET /api/{path}", [$"Host: [::1]:{door.Port}"]);
            Assert.Equal(401, DashboardDoor.StatusOf(answer));
            Assert.DoesNotContain("n1", answer, StringComparison.Ordinal);
        }

        string cookie = await door.OpenLink();
        Assert.Equal((200, 404), ((await door.Ask("state", cookie)).Status, (await door.Ask("nowhere", cookie)).Status));
        Assert.Equal(403, DashboardDoor.StatusOf(await door.Send("GET /api/state", [$"Host: localhost:{door.Port}", $"Cookie: {cookie}", "Origin: http://evil.example"])));
    }

    // Goal: a cookie that scripts cannot read and other sites' pages do not send, with a name of its own for each port.
    [Fact]
    public async Task The_cookie_is_for_this_port_and_this_site()
    {
        await using DashboardDoor door = await DashboardDoor.Open();
        string answer = await door.Send($"GET /login?t={door.Token}", [$"Host: localhost:{door.Port}"]);
        string cookie = answer.Split("\r\n").Single(static line => line.StartsWith("Set-Cookie: ", StringComparison.Ordinal));
        Assert.StartsWith($"Set-Cookie: quorate-{door.Port}=", cookie, StringComparison.Ordinal);
        Assert.Contains("samesite=strict; httponly", cookie, StringComparison.Ordinal);
        Assert.DoesNotContain(door.Token, cookie, StringComparison.Ordinal);
        Assert.Equal(403, DashboardDoor.StatusOf(await door.Send("GET /login?t=wrong", [$"Host: localhost:{door.Port}"])));
        Assert.Equal(403, DashboardDoor.StatusOf(await door.Send("GET /login", [$"Host: localhost:{door.Port}"])));
    }

    [Fact]
    public async Task A_session_ends_by_logout_and_with_its_token()
    {
        await using DashboardDoor door = await DashboardDoor.Open();
        (string first, string second) = (await door.OpenLink(), await door.OpenLink());
        Assert.Equal(200, (await door.Ask("logout", first, [])).Status);
        Assert.Equal((401, 200), ((await door.Ask("state", first)).Status, (await door.Ask("state", second)).Status));
        string old = door.Token;
        door.Token = "another";
        Assert.Equal(401, (await door.Ask("state", second)).Status);
        door.Token = old;
        Assert.Equal(401, (await door.Ask("state", second)).Status);
        Assert.Equal(200, (await door.Ask("state", null, null, $"Authorization: Bearer {old}")).Status);
        Assert.Equal(401, (await door.Ask("state", null, null, "Authorization: Bearer another")).Status);
        door.Token = "";
        Assert.Equal(401, (await door.Ask("state", null, null, "Authorization: Bearer ")).Status);
    }

    [Fact]
    public async Task Where_it_only_shows_nothing_is_done_and_the_setting_is_named()
    {
        await using DashboardDoor door = await DashboardDoor.Open(change: static options => options with { OnlyShows = "Start it with --admin-actions." });
        string cookie = await door.OpenLink();
        (int status, JsonNode told) = await door.Ask("touch", cookie, []);
        Assert.Equal((403, "Start it with --admin-actions.", 0), (status, (string)told["error"]!, door.Touches));
        Assert.Equal(403, (await door.Ask("keys/put", cookie, new JsonObject { ["key64"] = "YQ==" })).Status);
        Assert.Equal(0, door.Node.Proposals);
        Assert.False((bool)(await door.Ask("state", cookie)).Body["can"]!["actions"]!);
        Assert.Equal(200, (await door.Ask("keys/list", cookie, [])).Status);
    }

    // Goal: with users, the token opens nothing for a browser; users see what they may, and those with the role root act. Each action is told with who did it.
    [Fact]
    public async Task Users_log_in_by_name_and_act_with_the_role_root()
    {
        await using DashboardDoor door = await DashboardDoor.Open();
        string before = await door.OpenLink();
        await AddUsers(door);
        Assert.Equal(401, (await door.Ask("state", before)).Status);
        Assert.Equal("", await door.OpenLink());
        (int status, JsonNode asked) = await door.Ask("state", null);
        Assert.Equal((401, "password"), (status, (string)asked["login"]!));
        Assert.Equal("", await door.Login("alice", "wrong"));
        Assert.Equal("", await door.Login("nobody", "a"));

        (string alice, string root) = (await door.Login("alice", "a"), await door.Login("root", "r"));
        Assert.Equal((403, 200, 1), ((await door.Ask("touch", alice, [])).Status, (await door.Ask("touch", root, [])).Status, door.Touches));
        Assert.Null((await door.Ask("state", alice)).Body["slow"]);
        Assert.NotNull((await door.Ask("state", root)).Body["slow"]!["1"]!["key64"]);
        Assert.Contains(door.Log.All, static line => line.Contains("admin-action action=touch user=root from=127.0.0.1 outcome=touched", StringComparison.Ordinal));
        Assert.Contains(door.Log.All, static line => line.Contains("admin-action action=touch user=alice", StringComparison.Ordinal));

        // Of keys, what the user may read, and no more.
        foreach (string key in (string[])["a", "app/1", "b"])
        {
            JsonObject put = Key(key);
            put["value64"] = "";
            Assert.Equal(200, (await door.Ask("keys/put", root, put)).Status);
        }

        foreach (string prefix in (string[])["", "a", "app/", "app/1"])
        {
            JsonArray rows = (await door.Ask("keys/list", alice, Key(prefix))).Body["rows"]!.AsArray();
            Assert.Equal(Convert.ToBase64String("app/1"u8), (string?)Assert.Single(rows)!["key64"]);
        }

        Assert.Equal(403, (await door.Ask("keys/list", alice, Key("b"))).Status);

        static JsonObject Key(string key) =>
            new() { ["key64"] = Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes(key)) };
    }

    [Fact]
    public async Task A_users_session_ends_with_his_password_with_him_and_with_users()
    {
        await using DashboardDoor door = await DashboardDoor.Open();
        await AddUsers(door);
        using var root = new RpcClient([new Uri($"http://{door.Etcd}")], user: new UserLogin("root", "r"));
        string alice = await door.Login("alice", "a");
        Assert.Equal(200, (await door.Ask("state", alice)).Status);
        await root.CallAsync(Rpcs.UserChangePassword, new AuthUserChangePasswordRequest { Name = "alice", Password = "b" }, TimeSpan.FromSeconds(30));
        Assert.Equal(401, (await door.Ask("state", alice)).Status);
        alice = await door.Login("alice", "b");
        Assert.Equal(200, (await door.Ask("state", alice)).Status);
        await root.CallAsync(Rpcs.UserDelete, new AuthUserDeleteRequest { Name = "alice" }, TimeSpan.FromSeconds(30));
        Assert.Equal(401, (await door.Ask("state", alice)).Status);
        string last = await door.Login("root", "r");
        await root.CallAsync(Rpcs.AuthDisable, new AuthDisableRequest(), TimeSpan.FromSeconds(30));
        Assert.Equal(401, (await door.Ask("state", last)).Status);
    }

    [Fact]
    public async Task A_session_ends_after_twelve_idle_hours()
    {
        var clock = new SkippingClock();
        await using DashboardDoor door = await DashboardDoor.Open(time: clock);
        await AddUsers(door);
        string alice = await door.Login("alice", "a");
        foreach ((double hours, int status) in new[] { (11.9, 200), (11.9, 200), (12.1, 401), (0, 401) })
        {
            clock.Skip(TimeSpan.FromHours(hours));
            Assert.Equal(status, (await door.Ask("state", alice)).Status);
        }
    }

    // Goal: whoever looks for the reason why there is no leader is let in.
    [Fact]
    public async Task Without_a_leader_users_log_in_and_see_keys()
    {
        await using DashboardDoor door = await DashboardDoor.Open();
        await door.Call(Rpcs.Put, EtcdDoor.NewPut("app/a", "1"));
        await AddUsers(door);
        door.Node.HasLeader = false;
        door.Node.LinearizableOutcome = RequestOutcome.NoLeader;
        string root = await door.Login("root", "r");
        (int status, JsonNode listed) = await door.Ask("keys/list", root, []);
        Assert.Equal((200, 1), (status, listed["rows"]!.AsArray().Count));
    }

    private static async Task AddUsers(DashboardDoor door)
    {
        await door.Call(Rpcs.UserAdd, new AuthUserAddRequest { Name = "root", Password = "r" });
        await door.Call(Rpcs.UserGrantRole, new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        await door.Call(Rpcs.UserAdd, new AuthUserAddRequest { Name = "alice", Password = "a" });
        await door.Call(Rpcs.RoleAdd, new AuthRoleAddRequest { Name = "app" });
        var permission = new Permission { Key = ByteString.CopyFromUtf8("app/"), RangeEnd = ByteString.CopyFromUtf8("app0"), PermType = Permission.Types.Type.Read };
        await door.Call(Rpcs.RoleGrantPermission, new AuthRoleGrantPermissionRequest { Name = "app", Perm = permission });
        await door.Call(Rpcs.UserGrantRole, new AuthUserGrantRoleRequest { User = "alice", Role = "app" });
        await door.Call(Rpcs.AuthEnable, new AuthEnableRequest());
    }
}
