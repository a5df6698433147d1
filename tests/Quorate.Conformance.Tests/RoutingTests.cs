using System.Buffers.Binary;
using System.Globalization;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Lab.Processes;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>A member that joins a cluster serves at once, though its part of the data takes long to come.</summary>
[Trait("Category", "Long")]
public sealed class RoutingTests : IDisposable
{
    private const int Megabytes = 60;
    private const string Python = """
        import sys, etcd3
        c = etcd3.client(host='127.0.0.1', port=int(sys.argv[1]), timeout=60)
        c.put('py/a', '1')
        assert c.get('py/a')[0] == b'1', c.get('py/a')
        assert c.transaction(compare=[c.transactions.value('py/a') == '1'], success=[c.transactions.put('py/a', '2')], failure=[])[0]
        events, cancel = c.watch('py/a')
        c.put('py/a', '3')
        assert next(events).value == b'3'
        cancel()
        assert c.lease(60).refresh()[0].TTL == 60
        with c.lock('py', ttl=60) as lock: assert lock.is_acquired()
        assert len([m.name for m in c.members]) == 4
        print('python ok')
        """;

    private static readonly TimeSpan Patience = Eventually.Deadline;

    // Ten minutes for the data: the test ends that when it has seen enough.
    private readonly Way _thin = new() { Fault = new WayFault { BytesPerSecond = 100_000 } };
    private readonly Way _wide = new();
    private readonly string _directory = Directory.CreateTempSubdirectory("quorate-routing-").FullName;
    private readonly string _etcdctl = Tool.Find("etcdctl");
    private readonly List<Relay> _relays = [];
    private readonly List<ServerProcess> _servers = [];
    private ulong _newcomer;

    public void Dispose()
    {
        foreach (ServerProcess server in _servers) { server.Dispose(); }
        foreach (Relay relay in _relays) { relay.Dispose(); }
        Directory.Delete(_directory, recursive: true);
    }

    // Goal: etcdctl, the Python client and the gateway work through a member that has nothing yet; a watch that was begun there goes on when all has come, and from
    // then on the member answers itself. Method: the links of the newcomer are thin, its other connections are not.
    [Fact]
    public async Task A_member_serves_while_it_is_being_filled()
    {
        string[] names = ["a", "b", "c", "d"];
        int[] ports = ServerProcess.FreePorts(3 * names.Length);
        string known = string.Join(',', names[..3].Select((name, i) => $"{name}={Known(ports, i)}"));
        for (int i = 0; i < 3; i++) { Add(names[i], ports, i, known, "new"); }
        ServerProcess.StartAll(_servers);
        using (var client = new RpcClient([_servers[0].Endpoint]))
        {
            byte[] noise = new byte[1_000_000];
            new Random(1).NextBytes(noise); // Zeros would compress, and the snapshot would arrive within seconds.
            var value = ByteString.CopyFrom(noise);
            for (int i = 0; i < Megabytes; i++) { await client.CallAsync(Rpcs.Put, new PutRequest { Key = ByteString.CopyFromUtf8($"fill/{i}"), Value = value }, Patience); }
            await client.CallAsync(Rpcs.KeyspaceCreate, new KeyspaceCreateRequest { Name = "other" }, Patience);
        }

        ChangingCluster.Change(() => Tool.Run(_etcdctl, ["--endpoints", $"127.0.0.1:{_servers[0].ClientPort}", "member", "add", "d", $"--peer-urls={Known(ports, 3)}"]));
        _newcomer = ulong.Parse(Etcdctl(_servers[0], "member", "list").Split('\n').First(line => line.Contains(Known(ports, 3), StringComparison.Ordinal)).Split(',')[0], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        ServerProcess d = Add("d", ports, 3, $"{known},d={Known(ports, 3)}", "existing");
        d.Start();
        d.WaitForLog("keyspace-urls");

        Assert.Equal("OK\n", Etcdctl(d, "put", "k", "1"));
        Assert.Equal("k\n1\n", Etcdctl(d, "get", "k"));
        Assert.Contains("SUCCESS", Tool.Run(_etcdctl, ["--endpoints", $"127.0.0.1:{d.ClientPort}", "txn"], "value(\"k\") = \"1\"\n\nput k 2\n\n\n").Succeeded(), StringComparison.Ordinal);
        Assert.Equal(4, Etcdctl(d, "member", "list").Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);
        string lease = Etcdctl(d, "lease", "grant", "600").Split(' ')[1];
        Assert.Contains("keepalived", Etcdctl(d, "lease", "keep-alive", "--once", lease), StringComparison.Ordinal);
        Assert.Equal("held\n", Etcdctl(d, "lock", "l", "--", "/bin/echo", "held"));
        using var watch = new RunningTool(_etcdctl, "--endpoints", $"127.0.0.1:{d.ClientPort}", "watch", "w", "--prefix");
        string python = Tool.FindPythonWithEtcd3();
        Assert.Equal("python ok\n", Tool.Run(python, ["-c", Python, d.ClientPort.ToString(CultureInfo.InvariantCulture)]).Succeeded());
        using (var http = new HttpClient { BaseAddress = d.Endpoint })
        {
            using HttpResponseMessage answer = await http.PostAsync("/keyspaces/other/v3/kv/put", new StringContent("""{"key":"YQ==","value":"MQ=="}"""));
            Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
            Assert.DoesNotContain("form=\"call\",outcome=\"answered\"} 0", await http.GetStringAsync("/metrics"), StringComparison.Ordinal);
        }

        using var asked = new RpcClient([d.Endpoint]);
        Assert.NotEqual(_newcomer, (await asked.CallAsync(Rpcs.Range, KeyValues.One("k"), Patience)).Header.MemberId);
        Assert.False(d.IsReady, "all has come already: the test proves too little");
        await Eventually.TrueAsync(() =>
        {
            if (watch.Output.Length > 0) { return true; }
            Etcdctl(_servers[1], "put", "w", "before");
            return false;
        });

        _thin.Fault = null;
        d.WaitUntilReady();
        Assert.Equal(_newcomer, (await asked.CallAsync(Rpcs.Range, KeyValues.One("k"), Patience)).Header.MemberId);
        Etcdctl(_servers[2], "put", "w", "after");
        Eventually.True(
            () => watch.Output.EndsWith("PUT\nw\nafter\n", StringComparison.Ordinal),
            detail: () => watch.Output);
    }

    private static string Known(int[] ports, int member) => $"http://127.0.0.1:{ports[(3 * member) + 2]}";

    private string Etcdctl(ServerProcess server, params string[] arguments) =>
        Tool.Run(_etcdctl, ["--endpoints", $"127.0.0.1:{server.ClientPort}", "--command-timeout=30s", .. arguments]).Succeeded();

    private ServerProcess Add(string name, int[] ports, int member, string cluster, string state)
    {
        (int client, int peer, int known) = (ports[3 * member], ports[(3 * member) + 1], ports[(3 * member) + 2]);
        _relays.Add(new Relay(known, () => peer, LinkOf));
        var server = new ServerProcess(name, client, peer,
        [
            "etcd", "--name", name, "--data-dir", Path.Combine(_directory, name), "--listen-client-urls", $"http://127.0.0.1:{client}",
            "--advertise-client-urls", $"http://127.0.0.1:{client}", "--listen-peer-urls", $"http://127.0.0.1:{peer}", "--initial-advertise-peer-urls", Known(ports, member),
            "--initial-cluster", cluster, "--initial-cluster-token", "routing", "--initial-cluster-state", state,
        ]);
        _servers.Add(server);
        return server;
    }

    // "QRPL", the 13 bytes before a frame's payload, the last of them its kind; of a hello (3) version, cluster, who calls and who is called (Links.md).
    private RelayedLink? LinkOf(ReadOnlySpan<byte> start)
    {
        const int Kind = 16;
        const int Caller = 27;
        if (start.Length <= Kind) { return null; }
        if ((start[Kind] & 0xF) != 3) { return new(_wide, _wide, IsSingle: false); }
        if (start.Length < Caller + 16) { return null; }
        bool isNew = BinaryPrimitives.ReadUInt64LittleEndian(start[Caller..]) == _newcomer || BinaryPrimitives.ReadUInt64LittleEndian(start[(Caller + 8)..]) == _newcomer;
        return isNew ? new(_thin, _thin, IsSingle: false) : new(_wide, _wide, IsSingle: false);
    }
}
