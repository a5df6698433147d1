using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Admin;
using Quorate.Client.Calls;
using Quorate.Doors.Host;
using Quorate.Doors.Traces;
using Quorate.Etcd.Door;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>The door on a free port over a <see cref="FakeNode"/>, with a client, plain HTTP, and raw sockets.</summary>
internal sealed class EtcdDoor : IAsyncDisposable
{
    private static readonly TimeSpan Patience = Eventually.Deadline;

    private readonly DoorHost _host;
    private readonly RpcClient _client;
    private readonly HttpClient _http = new() { Timeout = Patience };

    private EtcdDoor(FakeNode node, DoorHost host, LogLines log)
    {
        Node = node;
        _host = host;
        Log = log;
        Address = host.Addresses[0];
        // What is tested is the door's one answer.
        _client = new RpcClient([new Uri($"http://{Address}")], Patience, RetryRules.Never);
    }

    public FakeNode Node { get; }

    public LogLines Log { get; }

    public IPEndPoint Address { get; }

    /// <summary>All addresses, in the order of the options.</summary>
    public IReadOnlyList<IPEndPoint> Addresses => _host.Addresses;

    /// <summary>Opens a door whose background tasks survive failing reads, as those of a server do.</summary>
    public static Task<EtcdDoor> OpenSupervised() =>
        Open(node: new() { Supervisor = new(new LogLines(), TimeProvider.System) });

    public static async Task<EtcdDoor> Open(
        Func<RpcServerOptions, RpcServerOptions>? change = null, DoorHostOptions? host = null,
        IFrontDoor? beside = null, FakeNode? node = null, PortServices? services = null)
    {
        node ??= new FakeNode();
        var log = new LogLines();
        var options = new RpcServerOptions
        {
            Kinds = TestKinds.Doors,
            Node = node,
            Shard = FakeNode.Shard,
            Ports = [new DoorPort("http", new IPEndPoint(IPAddress.Loopback, 0))],
            Members = _ => new MemberUrls("one", ["http://peer:1"], ["http://client:2"]),
        };
        host ??= new DoorHostOptions { DrainTimeout = TimeSpan.FromSeconds(5) };
        options = change?.Invoke(options) ?? options;
        services ??= EtcdApi.With(AdminService.Describe());
        return new EtcdDoor(node, await DoorHost.StartAsync(host, OpenDoors, log), log);

        IEnumerable<IFrontDoor> OpenDoors(DoorHost started)
        {
            var door = new RpcServer(options, services, started, log);
            door.Forwarding?.Install();
            return beside is null ? [door] : [door, beside];
        }
    }

    public Task<TResponse> Call<TRequest, TResponse>(
        Rpc<TRequest, TResponse> method, TRequest request, TimeSpan? timeout = null)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> => _client.CallAsync(method, request, timeout ?? Patience);

    /// <summary>The same with a wish how fresh what is read must be; it takes what the door says of that.</summary>
    public Task<TResponse> Call<TRequest, TResponse>(Rpc<TRequest, TResponse> method, TRequest request, Freshness read)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> => _client.Typed.Calls.CallAsync(method, request, Repeat.IfNothingHappened, Patience, CancellationToken.None, read: read);

    public async Task<string> ErrorOf<TRequest, TResponse>(
        Rpc<TRequest, TResponse> method, TRequest request, TimeSpan? timeout = null)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        RpcFailure error =
            await Assert.ThrowsAsync<RpcFailure>(() => Call(method, request, timeout));
        return $"{error.Status}: {error.Message}";
    }

    public SlowRequests Slow => _host.Slow;

    public int OpenStreams => ((RpcServer)_host.Doors[0]).OpenStreams;

    public RpcStream<TRequest, TResponse> OpenStream<TRequest, TResponse>(
        Rpc<TRequest, TResponse> method, bool requireLeader = false)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> => _client.OpenStream(method, endpoint: 0, requireLeader);

    public Task<PutResponse> Put(string key, string value) => Call(Rpcs.Put, NewPut(key, value));

    public static PutRequest NewPut(string key, string value) =>
        new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) };

    public static RangeRequest NewRange(string key) => new() { Key = ByteString.CopyFromUtf8(key) };

    /// <summary>Another client is served: the server is alive and well.</summary>
    public async Task AssertServes()
    {
        string value = Guid.NewGuid().ToString();
        using var other = new RpcClient([new Uri($"http://{Address}")], Patience);
        await other.CallAsync(Rpcs.Put, NewPut("alive", value), Patience);
        RangeResponse read = await other.CallAsync(Rpcs.Range, NewRange("alive"), Patience);
        Assert.Equal(value, read.Kvs.Single().Value.ToStringUtf8());
        Assert.Contains("\"health\":\"true\"", await Get("/health"), StringComparison.Ordinal);
    }

    /// <summary>The same through the JSON gateway, to whose connections no short timeout of a test applies.</summary>
    public async Task AssertServesJson(IPEndPoint address)
    {
        string value = Convert.ToBase64String(Guid.NewGuid().ToByteArray());
        await PostAsync("put", $$"""{"key":"YQ==","value":"{{value}}"}""");
        JsonNode read = JsonNode.Parse(await PostAsync("range", """{"key":"YQ=="}"""))!;
        Assert.Equal(value, (string?)read["kvs"]![0]!["value"]);
        string health = await _http.GetStringAsync(new Uri($"http://{address}/health"));
        Assert.Contains("\"health\":\"true\"", health, StringComparison.Ordinal);

        async Task<string> PostAsync(string call, string json)
        {
            using var body = new StringContent(json);
            using HttpResponseMessage answer = await _http.PostAsync(new Uri($"http://{address}/v3/kv/{call}"), body);
            return await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
        }
    }

    public async Task<string> Get(string path)
    {
        using HttpResponseMessage response = await _http.GetAsync(new Uri($"http://{Address}{path}"));
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    }

    /// <summary>A page, once it has these lines: a call may be counted after its client has the answer.</summary>
    public async Task<string> GetWith(string path, params string[] lines)
    {
        string page = "";
        await Eventually.HoldsAsync(async () =>
        {
            page = await Get(path);
            Assert.All(lines, line => Assert.Contains($"\n{line}\n", page, StringComparison.Ordinal));
        });
        return page;
    }

    public async Task<string> Post(string path, string json)
    {
        using var content = new StringContent(json, Encoding.UTF8, "application/x-www-form-urlencoded");
        using HttpResponseMessage response = await _http.PostAsync(new Uri($"http://{Address}{path}"), content);
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    }

    public async Task<RawConnection> Connect()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(Address);
        return new RawConnection(socket);
    }

    public Task Stop() => _host.StopAsync();

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        _http.Dispose();
        await _host.DisposeAsync();
        Assert.Equal(0, Node.OpenViews);
    }

    /// <summary>Bytes in, bytes out.</summary>
    internal sealed class RawConnection(Socket socket) : IDisposable
    {
        public async Task Send(ReadOnlyMemory<byte> bytes) => await socket.SendAsync(bytes);

        public Task Send(string latin1) => Send(Encoding.Latin1.GetBytes(latin1));

        public void FinishSending() => socket.Shutdown(SocketShutdown.Send);

        /// <summary>So many bytes; fails the test if they do not come.</summary>
        public async Task<byte[]> Read(int count)
        {
            using var patience = new CancellationTokenSource(Patience);
            byte[] bytes = new byte[count];
            for (int at = 0; at < count;)
            {
                int read = await socket.ReceiveAsync(bytes.AsMemory(at), patience.Token);
                Assert.NotEqual(0, read);
                at += read;
            }

            return bytes;
        }

        /// <summary>All that comes until the server closes, or fails the test if it does not.</summary>
        public async Task<byte[]> ReadToEnd()
        {
            using var patience = new CancellationTokenSource(Patience);
            using var all = new MemoryStream();
            byte[] buffer = new byte[4096];
            try
            {
                while (await socket.ReceiveAsync(buffer, patience.Token) is > 0 and int read)
                {
                    all.Write(buffer, 0, read);
                }
            }
            catch (SocketException)
            {
                // Reset: closed, too.
            }

            return all.ToArray();
        }

        public void Dispose() => socket.Dispose();
    }
}
