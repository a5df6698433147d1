using System.Text;
using Quorate.Backup;
using Quorate.Client.Calls;
using Quorate.Doors;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>Whole servers in this process, with one keyspace for each kind and a port for it on every member.</summary>
internal sealed partial class KindCluster(IReadOnlyList<KindSample> kinds, params string[] members)
    : IKindCluster, IAsyncDisposable
{
    private static readonly TimeSpan Time = Eventually.Deadline;

    private readonly HostedServers _servers = new();
    private readonly Dictionary<string, HostedServer> _running = [];

    /// <summary>Further settings of every member.</summary>
    public (SettingKey, string)[] Settings { get; set; } = [];

    /// <summary>Replaces the disk and the clock of the members that start from now on.</summary>
    public NodeEnvironment? Machine { set => _servers.Machine = value; }

    /// <summary>Opens the place of scheduled backups.</summary>
    public Func<S3Folder, IBackupStore> BackupStore { init => _servers.BackupStore = value; }

    /// <summary>The log lines of all members since their last start.</summary>
    public IEnumerable<string> Log => _running.Values.SelectMany(static server => server.Log.Split('\n'));

    /// <summary>The number of shards of each keyspace whose kind can be sharded. Default: 0, which means one.</summary>
    public int Shards { get; init; }

    /// <summary>True for an election timeout of 10 s, so that a busy machine causes no election.</summary>
    public bool IsSteady { get; init; }

    public NodeRuntime NodeOf(string member) => _running[member].Node!;

    public Task<T> AskAsync<T>(string member, Func<NodeCore, T> question) => NodeOf(member).CallAsync(question);

    public string PathOf(string file) => _servers.DirectoryOf(file);

    public string ClientUrl(string member) => _servers.ClientUrl(member);

    /// <summary>Starts the members and creates the keyspaces, each with so many replicas (0: on all members).</summary>
    public async Task CreateAsync(int replicas = 0)
    {
        await StartAsync(members);
        using RpcClient client = Admin(members[0]);

        // Keyspaces that are created at once may all begin on one member, and the planner would move them later.
        foreach (KindSample kind in kinds)
        {
            await Eventually.HoldsAsync(async () =>
            {
                if ((await ListAsync(kind, members[0])).Keyspaces.Count > 0) { return; }
                var request = new KeyspaceCreateRequest { Name = kind.Name, Kind = kind.Name, Copies = replicas };
                request.Groups = kind.HasSlots ? Shards : 0;
                await client.CallAsync(Rpcs.KeyspaceCreate, request, Time);
            });
        }
    }

    /// <summary>Starts members, after it has stopped those of them that run.</summary>
    public async Task StartAsync(string[] names, bool hasKindPorts = true)
    {
        await Task.WhenAll(names.Where(_running.ContainsKey).Select(name => _running[name].StopAsync()));
        foreach (string name in names)
        {
            string ports = string.Join(',', kinds.Select(kind => ListenersOf(kind, name)));
            (SettingKey, string)[] settings =
            [
                _servers.Founders(members), (SettingKeys.HeartbeatInterval, "50"), (SettingKeys.BcryptCost, "4"),
                (SettingKeys.ElectionTimeout, IsSteady ? "10000" : "500"), .. Settings,
            ];
            _running[name] = _servers.Start(
                name, hasKindPorts && kinds.Count > 0 ? [.. settings, (SettingKeys.KeyspaceListen, ports)] : settings);
        }

        await Task.WhenAll(names.Select(name => _running[name].ReadyAsync()));
    }

    public Task StopAsync(string member) => _running[member].StopAsync();

    public KindConnection Connect(KindSample kind, string member) => new(PortOf(kind, member))
    {
        Admin = user => Admin(member, kind, user),
        Side = kind.SideScheme is null ? null : new(PortOf(kind, $"{member} side")),
    };

    /// <summary>The entries of <c>--keyspace-listen</c> for the keyspace of a kind.</summary>
    public string ListenersOf(KindSample kind, string member) => $"{kind.Name}={UrlOf(kind, member)}"
        + (kind.SideScheme is { } side ? $",{kind.Name}={side}://127.0.0.1:{PortOf(kind, $"{member} side")}" : "");

    /// <summary>A client of a member's client port, for the keyspace of a kind or for the default one.</summary>
    public RpcClient Admin(string member, KindSample? kind = null, UserLogin? user = null) =>
        new([new Uri(_servers.ClientUrl(member))], Time, new RetryRules(), keyspace: kind?.Name, user: user);

    public Task<string> MetricsAsync(string member) => MetricsAsync(member, user: null);

    public async Task<string> MetricsAsync(string member, UserLogin? user)
    {
        using var http = new HttpClient { Timeout = Time };
        http.DefaultRequestHeaders.Authorization = user is null
            ? null
            : new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user.Name}:{user.Password}")));
        return await http.GetStringAsync(new Uri($"{_servers.ClientUrl(member)}/metrics"));
    }

    public async Task<ulong> ShardOfAsync(KindSample kind) => (await ListAsync(kind, members[0])).Keyspaces[0].Shard;

    /// <summary>Waits until exactly one member has a replica, and returns its name.</summary>
    public async Task<string> OnlyHolderAsync(KindSample kind)
    {
        string holder = "";
        await Eventually.HoldsAsync(async () =>
        {
            bool[] holds = await Task.WhenAll(members.Select(member => HoldsAsync(kind, member)));
            holder = Assert.Single(members.Where((_, i) => holds[i]));
        });
        return holder;
    }

    /// <summary>Moves a member's replica to another member, and waits until the first has given it up.</summary>
    public async Task MoveAwayAsync(KindSample kind, string from)
    {
        var move = new ShardMoveRequest
        {
            Shard = await ShardOfAsync(kind),
            From = (await ListAsync(kind, from)).Header.MemberId,
            To = (await ListAsync(kind, members.First(member => member != from))).Header.MemberId,
        };
        using RpcClient client = Admin(from);
        await Eventually.HoldsAsync(async () =>
        {
            if (await HoldsAsync(kind, from)) { await client.CallAsync(Rpcs.ShardMove, move, Time); }
            Assert.False(await HoldsAsync(kind, from));
        });
    }

    public async Task SetQuotaAsync(KindSample kind, long bytes)
    {
        using RpcClient client = Admin(members[0]);
        var request = new KeyspaceUpdateRequest { Name = kind.Name, QuotaBytes = bytes };
        await Eventually.HoldsAsync(() => client.CallAsync(Rpcs.KeyspaceUpdate, request, Time));
        await Eventually.TrueAsync(
            () => members.All(member => NodeOf(member).Keyspaces.Find(kind.Name)?.QuotaBytes == bytes));
    }

    public Task<uint> EqualHashAsync(KindSample kind) => EqualHashAsync(kind.Name);

    /// <summary>Waits until all members have the same state of a keyspace, and returns its hash.</summary>
    public async Task<uint> EqualHashAsync(string keyspace)
    {
        uint hash = 0;
        await Eventually.HoldsAsync(async () =>
        {
            uint[] hashes = await Task.WhenAll(members.Select(HashAsync));
            Assert.True(hashes.Distinct().Count() == 1, $"The {keyspace} replicas differ.");
            hash = hashes[0];
        });
        return hash;

        // A member never forwards this call.
        async Task<uint> HashAsync(string member)
        {
            using var client = new RpcClient([new Uri(ClientUrl(member))], Time, new RetryRules(), keyspace: keyspace);
            var rpc = new Rpc<HashRequest, HashResponse>("etcdserverpb.Maintenance", "Hash", HashResponse.Parser);
            return (await client.CallAsync(rpc, new HashRequest(), Time)).Hash;
        }
    }

    /// <summary>Saves a dump of a keyspace, and returns the file and the hash of the state in it.</summary>
    public async Task<(string File, uint Hash)> DumpAsync(KindSample kind)
    {
        (string path, uint hash) = (_servers.DirectoryOf($"{kind.Name}.dump"), 0);
        using RpcClient client = Admin(members[0], kind);
        await Eventually.HoldsAsync(async () =>
        {
            hash = await EqualHashAsync(kind);
            await using FileStream file = File.Create(path);
            await using RpcStream<SnapshotRequest, SnapshotResponse> stream = client.OpenStream(Rpcs.Snapshot, 0);
            await stream.WriteAsync(new SnapshotRequest());
            await stream.CompleteAsync();
            while (await stream.ReadAsync() is { } piece) { await file.WriteAsync(piece.Blob.Memory); }
            Assert.Equal(hash, await EqualHashAsync(kind)); // A door may write in the background.
        });
        return (path, hash);
    }

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    private int PortOf(KindSample kind, string member) => _servers.Port($"{member} {kind.Name}");

    public string UrlOf(KindSample kind, string member) =>
        $"{DoorTable.Kinds.All.SingleOrDefault(one => one.Name == kind.Name)?.Schemes[0].Clear ?? "http"}"
        + $"://127.0.0.1:{PortOf(kind, member)}";

    private async Task<bool> HoldsAsync(KindSample kind, string member) =>
        (await ListAsync(kind, member)).Keyspaces.Any(static keyspace => keyspace.IsHere);

    private async Task<KeyspaceListResponse> ListAsync(KindSample kind, string member)
    {
        using RpcClient client = Admin(member);
        return await client.CallAsync(Rpcs.KeyspaceList, new KeyspaceListRequest { Name = kind.Name }, Time);
    }
}
