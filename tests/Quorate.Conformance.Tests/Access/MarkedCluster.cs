using System.Text;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Conformance.Tests.Redis;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Conformance.Tests.Access;

/// <summary>
/// Two members with every kind of port, and keyspaces of every kind whose names and values contain markers. The
/// replication factor is 1, so that one member serves a keyspace and the other forwards. Peers require certificates.
/// </summary>
internal sealed class MarkedCluster : IDisposable
{
    /// <summary>The start of every marker. No probe sends it, so no error can echo it.</summary>
    public const string Marker = "marmalade";

    // Twelve bytes each, so that base64 encodes them in one way.
    public const string Key = Marker + "key";
    public const string Value = Marker + "val";
    public const string Channel = Marker + "chn";
    public const string Topic = Marker + "top";
    public const string Group = Marker + "grp";
    public const string UserName = Marker + "usr";

    /// <summary>The key that probes name. As a Redis pattern it also matches every other name.</summary>
    public const string KnownKey = "*";

    /// <summary>The topic that probes name.</summary>
    public const string KnownTopic = "known";

    public const string Password = "of-root";
    public const string Root = "root:" + Password;

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(60);

    private readonly Dictionary<string, int>[] _ports;
    private readonly string _directory = Directory.CreateTempSubdirectory("quorate-locked-").FullName;
    private string? _kafkaUser; // An open Kafka keyspace refuses the login of a user that it does not know.

    public MarkedCluster()
    {
        string[] names = ["client", "peer", "read", "http", "metrics", "admin", .. KindOf.Keys.Skip(1)];
        _ports = [.. Enumerable.Range(0, 2).Select(_ => names.Zip(ServerProcess.FreePorts(names.Length))
            .ToDictionary())];
        Servers = [.. Enumerable.Range(0, 2).Select(i =>
            new ServerProcess($"n{i}", Port(i, "client"), Port(i, "peer"), ArgumentsOf(i)))];
    }

    /// <summary>Each keyspace with its kind. Those whose names begin with "late" are created after the lock.</summary>
    public static Dictionary<string, string> KindOf { get; } = new()
    {
        ["default"] = "etcd",
        ["team"] = "etcd",
        ["cache"] = "redis",
        ["sharded"] = "redis",
        ["events"] = "kafka",
        ["late-team"] = "etcd",
        ["late-cache"] = "redis",
        ["late-events"] = "kafka",
    };

    public ServerProcess[] Servers { get; }

    public static IEnumerable<string> Early => KindOf.Keys.Except(Late);

    public static IEnumerable<string> Late =>
        KindOf.Keys.Where(static name => name.StartsWith("late", StringComparison.Ordinal));

    /// <summary>True if a text contains a marker, as it is or in base64.</summary>
    public static bool Shows(string text, string marker = Marker) =>
        text.Contains(marker, StringComparison.Ordinal)
        || text.Contains(ProtectedServer.Base64(marker), StringComparison.Ordinal);

    public int Port(int member, string name) => _ports[member][name];

    public string Url(int member, string name) => $"http://127.0.0.1:{Port(member, name)}";

    public string PathOf(string name) => Path.Combine(_directory, name);

    public Tool.Result Run(string? user, params string[] arguments) => Tool.Quorate(
        [.. arguments, "--endpoints", Url(0, "client"), .. user is null ? [] : (string[])["--user", user]]);

    /// <summary>Calls a keyspace as root, or anonymously while it has no authentication.</summary>
    public async Task<TResponse> CallAsync<TRequest, TResponse>(
        string keyspace, Rpc<TRequest, TResponse> method, TRequest request)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        using var client = new RpcClient([Servers[0].Endpoint], keyspace: keyspace, user: new("root", Password));
        TResponse? response = null;
        await Eventually.TrueAsync(async () => (response = await TryAsync()) is not null, $"{method} in {keyspace}");
        return response!;

        // The client waits only three seconds for a login, and does not try again.
        async Task<TResponse?> TryAsync()
        {
            try
            {
                return await client.CallAsync(method, request, CallTimeout);
            }
            catch (RpcFailure e) when (!e.WasSent || e.Kind == FailureKind.NotNow)
            {
                return null;
            }
        }
    }

    /// <summary>Connects to a Redis keyspace as root.</summary>
    public RedisClient RedisOfRoot(int member, string keyspace)
    {
        var redis = new RedisClient(Port(member, keyspace));
        redis.Do("AUTH", "root", Password); // Before the lock this fails, and the default user may do everything.
        return redis;
    }

    /// <summary>Starts the members, creates the early keyspaces and plants the markers.</summary>
    public async Task StartAsync()
    {
        string[] certificates = ["--dir", _directory];
        Tool.Quorate(["cert", "ca", .. certificates]).Succeeded();
        Tool.Quorate(["cert", "node", "member", "--hosts", "127.0.0.1", .. certificates]).Succeeded();
        Tool.Quorate(["cert", "client", "outsider", .. certificates]).Succeeded();
        ServerProcess.StartAll(Servers);
        await CallAsync("default", Rpcs.KeyspaceCopies, new KeyspaceCopiesRequest { Name = "default", Copies = 1 });
        await CreateAsync(Early.Skip(1));

        // Every member holds the first shard of a sharded keyspace, which has its users.
        await Eventually.HoldsAsync(async () => Assert.All(
            (await CallAsync("default", Rpcs.KeyspaceList, new KeyspaceListRequest())).Keyspaces,
            static keyspace => Assert.True(keyspace.Groups > 1 || keyspace.Members.Count == 1)));
        foreach (string keyspace in Early) { await PlantAsync(keyspace); }
        await CallAsync("default", Rpcs.UserAdd, new AuthUserAddRequest { Name = "root", Password = Password });
        await CallAsync("default", Rpcs.UserGrantRole, new AuthUserGrantRoleRequest { User = "root", Role = "root" });
    }

    /// <summary>Locks the cluster.</summary>
    public void Lock()
    {
        Run(null, "auth", "lock").Succeeded();
        _kafkaUser = Root;
    }

    /// <summary>Creates keyspaces, and waits until both members serve them.</summary>
    public async Task CreateAsync(IEnumerable<string> keyspaces)
    {
        foreach (string name in keyspaces)
        {
            await CallAsync("default", Rpcs.KeyspaceCreate, new KeyspaceCreateRequest
            {
                Name = name,
                Kind = KindOf[name],
                Copies = 1,
                Groups = name == "sharded" ? 4 : 1,
            });
            foreach (ServerProcess server in Servers)
            {
                using var client = new RpcClient([server.Endpoint], keyspace: name);
                await Eventually.HoldsAsync(
                    () => client.CallAsync(Rpcs.AuthStatus, new AuthStatusRequest(), CallTimeout));
            }
        }
    }

    /// <summary>Everything that a probe could change, as root reads it.</summary>
    public async Task<string> StateAsync()
    {
        var state = new StringBuilder();
        state.AppendJoin('\n', (await CallAsync("default", Rpcs.MemberList, new MemberListRequest())).Members);
        KeyspaceListResponse list = await CallAsync("default", Rpcs.KeyspaceList, new KeyspaceListRequest());
        foreach (KeyspaceInfo keyspace in list.Keyspaces)
        {
            string name = keyspace.Name;
            AuthStatusResponse users = await CallAsync(name, Rpcs.AuthStatus, new AuthStatusRequest());
            state.AppendJoin(
                ' ', '\n', name, keyspace.Shard, keyspace.QuotaBytes, keyspace.Copies, keyspace.Groups,
                keyspace.Changes, users.Enabled, users.AuthRevision,
                (await CallAsync(name, Rpcs.UserList, new AuthUserListRequest())).Users,
                (await CallAsync(name, Rpcs.Alarm, new AlarmRequest())).Alarms, await DataOfAsync(name));
        }

        return state.ToString();
    }

    public void Dispose()
    {
        foreach (ServerProcess server in Servers) { server.Dispose(); }
        Directory.Delete(_directory, recursive: true);
    }

    private async Task<string> DataOfAsync(string keyspace)
    {
        if (KindOf[keyspace] == "redis")
        {
            using RedisClient redis = RedisOfRoot(0, keyspace);
            string[] reads = ["DBSIZE", $"GET {KnownKey}", $"TTL {KnownKey}", "ACL LIST", "CONFIG GET *"];
            return string.Join(' ', reads.Select(read => redis.Do(read)));
        }

        if (KindOf[keyspace] == "kafka") { return Stream(keyspace, _kafkaUser, null, "list"); }
        var all = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
        RangeResponse keys = await CallAsync(keyspace, Rpcs.Range, all);
        LeaseLeasesResponse leases = await CallAsync(keyspace, Rpcs.LeaseLeases, new LeaseLeasesRequest());
        return $"{keys.Header.Revision} {keys.Kvs} {leases.Leases}";
    }

    private async Task PlantAsync(string keyspace)
    {
        await CallAsync(keyspace, Rpcs.UserAdd, new AuthUserAddRequest { Name = UserName, Password = "pw" });
        if (KindOf[keyspace] == "kafka")
        {
            Stream(keyspace, null, Value + "\n", "produce", KnownTopic);
            Stream(keyspace, null, Value + "\n", "produce", Topic);
            Stream(keyspace, null, null, "reset-offsets", Group, "--topic", Topic, "--to-earliest", "--execute");
        }
        else if (KindOf[keyspace] == "redis")
        {
            string[] commands = [$"SET {KnownKey} {Value}", $"SET {Key} {Value}", $"ACL SETUSER {UserName} on >pw"];
            foreach (string command in commands)
            {
                await Eventually.HoldsAsync(
                    () => Assert.Equal("OK", SocketProbes.AskRedis(Port(0, keyspace), command.Split(' '))));
            }
        }
        else
        {
            foreach (string key in (string[])[KnownKey, Key])
            {
                await CallAsync(keyspace, Rpcs.Put, new PutRequest
                {
                    Key = ByteString.CopyFromUtf8(key),
                    Value = ByteString.CopyFromUtf8(Value),
                });
            }
        }
    }

    private string Stream(string keyspace, string? user, string? input, params string[] arguments) => Tool.Run(
        ServerProcess.Binary,
        [
            "stream", .. arguments, "--endpoints", $"127.0.0.1:{Port(0, keyspace)}",
            .. user is null ? [] : (string[])["--user", user],
        ],
        input).Succeeded();

    // With --listen-client-http-urls the other ports serve only gRPC, so only the second member has it.
    private string[] ArgumentsOf(int member)
    {
        string Peer(int i) => $"https://127.0.0.1:{Port(i, "peer")}";
        return
        [
            "start", "--name", $"n{member}", "--data-dir", PathOf($"n{member}"), "--bcrypt-cost", "4",
            "--listen-client-urls", Url(member, "client"), "--listen-peer-urls", Peer(member),
            "--initial-cluster", $"n0={Peer(0)},n1={Peer(1)}", "--peer-trusted-ca-file", PathOf("ca.crt"),
            "--peer-cert-file", PathOf("member.crt"), "--peer-key-file", PathOf("member.key"),
            "--read-listen", $"any={Url(member, "read")}", "--listen-metrics-urls", Url(member, "metrics"),
            "--listen-admin-urls", Url(member, "admin"), "--admin-actions", "--enable-distributed-tracing",
            "--distributed-tracing-address", "none", "--distributed-tracing-sampling-rate", "1000000",
            .. member == 1 ? ["--listen-client-http-urls", Url(member, "http")] : (string[])[],
            .. KindOf.Skip(1).SelectMany(one => (string[])
            [
                "--keyspace-listen",
                $"{one.Key}={(one.Value == "etcd" ? "http" : one.Value)}://127.0.0.1:{Port(member, one.Key)}",
            ]),
        ];
    }
}
