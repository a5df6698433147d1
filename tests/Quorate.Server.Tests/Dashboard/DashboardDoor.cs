using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Admin;
using Quorate.Admin.Dashboard;
using Quorate.Admin.Dashboard.Keys;
using Quorate.Client.Calls;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Etcd.Door;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Redis.Door;
using Quorate.Rpc;
using Quorate.StateMachines;

namespace Quorate.Server.Tests.Dashboard;

/// <summary>A dashboard on a free port, beside the etcd door of a <see cref="FakeNode"/>, and requests to it as they stand on the wire.</summary>
internal sealed class DashboardDoor : IAsyncDisposable
{
    private static readonly TimeSpan Patience = Eventually.Deadline;

    private readonly DoorHost _host;
    private readonly RpcClient _client;

    private DashboardDoor(FakeNode node, DoorHost host, LogLines log)
    {
        (Node, _host, Log) = (node, host, log);
        _client = new RpcClient([new Uri($"http://{host.Addresses[0]}")], Patience, RetryRules.Never);
        Port = host.Addresses[1].Port;
    }

    public FakeNode Node { get; }

    public LogLines Log { get; }

    public int Port { get; }

    /// <summary>Where the etcd door is.</summary>
    public IPEndPoint Etcd => _host.Addresses[0];

    /// <summary>The token in the operator's file.</summary>
    public string Token { get; set; } = "0123456789abcdef0123456789abcdef";

    /// <summary>How often the one action was done that there is beside those on keys: POST api/touch.</summary>
    public int Touches { get; private set; }

    public static async Task<DashboardDoor> Open(
        MachineKind? kind = null, Func<DashboardOptions, DashboardOptions>? change = null, MemberClock? time = null)
    {
        var node = new FakeNode(kind);
        var log = new LogLines();
        DashboardDoor? door = null;
        DashboardRoute touch = new("touch", _ =>
        {
            door!.Touches++;
            return new(DashboardAnswer.Done("touched"));
        })
        { IsAction = true };
        DoorHost host = await DoorHost.StartAsync(
            new DoorHostOptions { DrainTimeout = TimeSpan.FromSeconds(5), Time = time ?? MemberClock.Real },
            owner =>
            {
                var options = new DashboardOptions
                {
                    Ports = [Local()],
                    Source = new Source(),
                    Routes = [touch, .. KeyRoutes.Of(owner, node, TestKinds.Doors), .. MaintenanceRoutes.Of(owner)],
                    Token = () => door!.Token,
                };
                return
                [
                    new RpcServer(new RpcServerOptions { Kinds = TestKinds.Doors, Node = node, Shard = FakeNode.Shard, Ports = [Local()], Members = _ => null, Auth = new AuthOptions { PasswordCost = 4 } }, EtcdApi.With(AdminService.Describe()), owner, log),
                    new DashboardServer(change?.Invoke(options) ?? options, owner, log),
                    new RedisServer(new RedisServerOptions { Node = node, Listeners = new(), Ports = [] }),
                ];
            },
            log);
        return door = new DashboardDoor(node, host, log);
    }

    /// <summary>Calls the etcd door, as operators do.</summary>
    public Task<TResponse> Call<TRequest, TResponse>(Rpc<TRequest, TResponse> method, TRequest request)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> => _client.CallAsync(method, request, Patience);

    /// <summary>Sends a request line with headers and a body, and gives the whole answer.</summary>
    public async Task<string> Send(string request, ImmutableArray<string> headers, string body = "")
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, Port);
        await using NetworkStream stream = client.GetStream();
        string head = string.Join("\r\n", [$"{request} HTTP/1.1", .. headers, "Connection: close", $"Content-Length: {Encoding.UTF8.GetByteCount(body)}", "", ""]);
        try
        {
            await stream.WriteAsync(Encoding.UTF8.GetBytes(head + body));
        }
        catch (IOException)
        {
            // It was refused before all of it had come.
        }

        using var reader = new StreamReader(stream, Encoding.UTF8);
        return await reader.ReadToEndAsync().WaitAsync(Patience);
    }

    /// <summary>What our own page sends with a POST.</summary>
    public ImmutableArray<string> Own(string? cookie) =>
    [
        $"Host: localhost:{Port}", $"Origin: http://localhost:{Port}", "X-Quorate: 1", "Content-Type: application/json", .. cookie is null ? Array.Empty<string>() : [$"Cookie: {cookie}"],
    ];

    /// <summary>Logs in by the link, and gives the cookie.</summary>
    public async Task<string> OpenLink() => CookieOf(await Send($"GET /login?t={Token}", [$"Host: localhost:{Port}"]));

    /// <summary>Logs in by name and password.</summary>
    public async Task<string> Login(string name, string password) =>
        CookieOf(await Send("POST /api/login", Own(null), new JsonObject { ["name"] = name, ["password"] = password }.ToJsonString()));

    /// <summary>Asks as our own page does.</summary>
    public async Task<(int Status, JsonNode Body)> Ask(string path, string? cookie, JsonObject? body = null, params string[] more)
    {
        string answer = await Send($"{(body is null ? "GET" : "POST")} /api/{path}", [.. Own(cookie), .. more], body?.ToJsonString() ?? "");
        return (StatusOf(answer), JsonNode.Parse(answer[(answer.IndexOf("\r\n\r\n", StringComparison.Ordinal) + 4)..])!);
    }

    public static int StatusOf(string answer) => int.Parse(answer.Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture);

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _host.DisposeAsync();

        // A test's own Redis keyspace outlives the host, and may still be reading in the background.
        await Eventually.TrueAsync(() => Node.OpenViews == 0, "all views to be closed");
    }

    private static string CookieOf(string answer) => answer.Split("\r\n").FirstOrDefault(static line => line.StartsWith("Set-Cookie: ", StringComparison.Ordinal))?["Set-Cookie: ".Length..].Split(';')[0] ?? "";

    private static DoorPort Local() => new("http", new IPEndPoint(IPAddress.Loopback, 0));

    private sealed class Source : IDashboardSource, IDisposable
    {
        public JsonObject State() => new()
        {
            ["nodes"] = new JsonObject { ["n1"] = new JsonObject { ["up"] = true } },
            ["slow"] = new JsonObject { ["1"] = new JsonObject { ["call"] = "KV/Put", ["key64"] = "c2VjcmV0" } },
        };

        public IDisposable Watch() => this;

        public void Dispose()
        {
        }
    }
}
