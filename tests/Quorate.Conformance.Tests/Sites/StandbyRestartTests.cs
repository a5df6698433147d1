using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Xunit;

namespace Quorate.Conformance.Tests.Sites;

/// <summary>One full member and one standby member on loopback, in a cluster that requires encryption.</summary>
[ExpectsErrors("takeover-in-doubt")]
public sealed partial class StandbyRestartTests : IDisposable
{
    private const string Marker = "marmalade";

    private readonly string _path = Directory.CreateTempSubdirectory("quorate-standby-").FullName;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly List<ServerProcess> _servers = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _servers.ForEach(static server => server.Dispose());
        _http.Dispose();
        Directory.Delete(_path, recursive: true);
    }

    [Fact]
    public async Task The_old_member_does_not_serve_after_a_takeover_and_the_regions_can_switch_back()
    {
        (ServerProcess east, ServerProcess west) = StartRegions();
        east.Kill();
        Tool.Result plan = new(1, "", "");
        Eventually.True(
            () => (plan = Tool.Quorate("recover", "--dry-run", "--format=json", $"--endpoints={west.Endpoint}"))
                .ExitCode == 0 && JsonNode.Parse(plan.Output)!["code"] is not null,
            detail: () => $"{plan}");
        Assert.Matches(@"default +1 +1 of 2 ", Run(west, "recover", "--dry-run"));
        Run(west, "recover", "--yes", (string)JsonNode.Parse(plan.Output)!["code"]!);
        await Eventually.HoldsAsync(() => Run(west, "kv", "put", "later", Marker));

        west.Kill();
        await StartHeldBackAsync(east);
        ServerProcess.StartAll([west]);
        Assert.Equal(3, east.WaitForExit());
        Assert.Contains("given up", east.Log, StringComparison.Ordinal);

        // The takeover has kept the requirement.
        string[] joins = ["--standby", $"--join={Url(west.ClientPort)}"];
        (int code, string log) = Member("plain", joins).StartAndFail();
        Assert.True(code == 3 && log.Contains("requires encryption at rest", StringComparison.Ordinal), log);

        ServerProcess back = Member("back", [NewKey("back"), .. joins]);
        ServerProcess.StartAll([back]);
        back.WaitForLog("state=consistent");
        Assert.Contains("Full members: back", Run(west, "cluster", "switch", "--to", "back"), StringComparison.Ordinal);
        Assert.Equal($"first\n{Marker}\n", Run(back, "kv", "get", "first"));
        Assert.Equal($"later\n{Marker}\n", Run(back, "kv", "get", "later"));

        // The roles have changed, and so has the member that waits.
        back.Stop();
        west.Kill();
        await StartHeldBackAsync(back);
        ServerProcess.StartAll([west, back]);
        Run(back, "kv", "put", "last", Marker);

        back.Kill();
        west.Kill();
        Assert.DoesNotContain(
            Directory.GetFiles(_path, "*", SearchOption.AllDirectories),
            static file => File.ReadAllBytes(file).AsSpan().IndexOf(Encoding.UTF8.GetBytes(Marker)) >= 0);
    }

    [Fact]
    public async Task A_restart_needs_the_standby_member_or_a_code_that_is_valid_once()
    {
        (ServerProcess east, ServerProcess west) = StartRegions();
        east.Kill();
        ServerProcess.StartAll([east]);
        Run(east, "kv", "put", "second", Marker);

        west.Kill();
        east.Kill();
        string code = await StartHeldBackAsync(east);
        string endpoint = $"--endpoints={east.Endpoint}";
        Tool.Result status = Tool.Quorate("cluster", "status", endpoint);
        Assert.Equal(10, status.ExitCode);
        Assert.Contains("1 standby member is unreachable", status.Output, StringComparison.Ordinal);
        Assert.Contains(code, status.Output, StringComparison.Ordinal);
        Assert.Contains(code, Tool.Quorate("recover", "--dry-run", endpoint).Error, StringComparison.Ordinal);
        Assert.Contains(
            code, Tool.Quorate("member", "remove", "west", "--timeout", "3", endpoint).Error, StringComparison.Ordinal);
        east.Kill();
        var confirmed = new ServerProcess(
            east.Name, east.ClientPort, east.PeerPort, [.. east.Arguments, $"--confirm-identity={code}"]);
        _servers.Add(confirmed);
        ServerProcess.StartAll([confirmed]);
        Run(confirmed, "kv", "put", "third", Marker);

        confirmed.Kill();
        Assert.NotEqual(code, await StartHeldBackAsync(confirmed));
    }

    [Fact]
    public async Task A_standby_member_passes_the_readiness_check()
    {
        (_, ServerProcess west) = StartRegions();
        west.WaitForLog("ready to serve client requests");
        await Eventually.HoldsAsync(async () =>
        {
            using HttpResponseMessage check = await _http.GetAsync(new Uri(west.Endpoint, "/readyz"), Stop);
            Assert.Equal(HttpStatusCode.OK, check.StatusCode);
        });
    }

    [Fact]
    public void A_standby_member_is_listed_as_one_and_can_be_replaced()
    {
        (ServerProcess east, ServerProcess west) = StartRegions();
        Assert.Matches("west +standby ", Run(east, "member", "list"));
        west.Kill();
        Assert.Contains(
            $"--name west --standby --join {Url(east.ClientPort)}", Run(east, "member", "replace", "west"),
            StringComparison.Ordinal);

        Directory.Delete(Path.Combine(_path, "west"), recursive: true);
        int from = west.Log.Length;
        ServerProcess.StartAll([west]);
        west.WaitForLog("state=consistent", from);
        Assert.Matches("west +standby ", Run(east, "member", "list"));
    }

    private static string Url(int port) => $"http://127.0.0.1:{port}";

    private static string Run(ServerProcess server, params string[] arguments) =>
        Tool.Quorate([.. arguments, "--timeout", "60", $"--endpoints={server.Endpoint}"]).Succeeded();

    [GeneratedRegex("--confirm-identity ([0-9a-f]{8})")]
    private static partial Regex Advice();

    private (ServerProcess East, ServerProcess West) StartRegions()
    {
        ServerProcess east = Member("east", NewKey("east"));
        ServerProcess.StartAll([east]);
        Run(east, "kv", "put", "first", Marker);
        ServerProcess west = Member("west", NewKey("west"), "--standby", $"--join={Url(east.ClientPort)}");
        ServerProcess.StartAll([west]);
        west.WaitForLog("state=consistent");
        return (east, west);
    }

    // Returns the code for the operator.
    private async Task<string> StartHeldBackAsync(ServerProcess server)
    {
        int from = server.Log.Length;
        server.Start();
        server.WaitForLog("event=listening", from);
        server.WaitForLog("event=takeover-in-doubt", from);
        Match advice = Advice().Match(server.Log[from..]);
        Assert.True(advice.Success, server.Log);

        using HttpResponseMessage readiness = await _http.GetAsync(new Uri(server.Endpoint, "/readyz"), Stop);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, readiness.StatusCode);
        Assert.Contains(advice.Value, await readiness.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
        Tool.Result write = Tool.Quorate("kv", "put", "k", "v", "--timeout", "1", $"--endpoints={server.Endpoint}");
        Assert.NotEqual(0, write.ExitCode);
        Assert.Contains(advice.Value, write.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("became-leader", server.Log[from..], StringComparison.Ordinal);
        return advice.Groups[1].Value;
    }

    private string NewKey(string name)
    {
        string file = Path.Combine(_path, $"{name}.key");
        File.WriteAllText(file, Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        return $"--encryption-key-file={file}";
    }

    private ServerProcess Member(string name, params string[] flags)
    {
        int[] ports = ServerProcess.FreePorts(2);
        _servers.Add(new(
            name, ports[0], ports[1],
            [
                "start", $"--name={name}", $"--data-dir={Path.Combine(_path, name)}",
                $"--listen-client-urls={Url(ports[0])}", $"--listen-peer-urls={Url(ports[1])}",
                "--heartbeat-interval=50", "--election-timeout=500", .. flags,
            ]));
        return _servers[^1];
    }
}
