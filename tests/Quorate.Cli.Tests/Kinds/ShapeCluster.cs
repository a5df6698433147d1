using Quorate.Backup;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>
/// Whole servers in this process, with a keyspace for each shape of each kind. The members a, b and c are in the region
/// east, d and e in west, and w to z in south. Any other member has no zone. The members a and d have three loops.
/// </summary>
internal sealed class ShapeCluster(params string[] founders) : IAsyncDisposable
{
    public static readonly KindShape[] Shapes = [.. KindSample.All.SelectMany(static kind => kind.Shapes)];

    private readonly HostedServers _servers = new();
    private readonly Dictionary<string, HostedServer> _running = [];

    /// <summary>The members that run.</summary>
    public string[] Members => [.. _running.Keys];

    /// <summary>The writes to each keyspace.</summary>
    public Dictionary<KindShape, Ledger> Ledgers { get; init; } =
        Shapes.ToDictionary(static shape => shape, static shape => new Ledger(shape.Kind) { Name = shape.Name });

    /// <summary>The wall clock of member d.</summary>
    public WrongClock Clock { get; } = new();

    /// <summary>The clock of all members. If a test sets it, <see cref="Clock"/> has no effect.</summary>
    public MemberClock Time { get; init; } = MemberClock.Real;

    /// <summary>Further settings of every member.</summary>
    public (SettingKey, string)[] Settings { get; init; } = [];

    /// <summary>Opens the place of scheduled backups.</summary>
    public Func<S3Folder, IBackupStore> BackupStore { init => _servers.BackupStore = value; }

    /// <inheritdoc cref="HostedServers.Errors"/>
    public IEnumerable<string> Errors => _servers.Errors;

    // The member that gets the commands.
    private string First => _running.ContainsKey(founders[0]) ? founders[0] : Members[0];

    public NodeRuntime NodeOf(string member) => _running[member].Node!;

    public string LogOf(string member) => _running[member].Log;

    public string PathOf(string file) => _servers.DirectoryOf(file);

    public string ClientUrl(string member) => _servers.ClientUrl(member);

    public KindConnection Connect(KindShape shape, string member) => new(PortOf(shape, member))
    {
        Side = shape.Kind.SideScheme is null ? null : new(PortOf(shape, $"{member} side")),
    };

    /// <summary>Stops all members, and then starts the founders again.</summary>
    public async Task RestartAsync()
    {
        await Task.WhenAll(_running.Values.Select(static server => server.StopAsync()));
        await StartAsync();
    }

    /// <summary>Starts the founders.</summary>
    public Task StartAsync() => Task.WhenAll(founders.Select(name => Start(name, _servers.Founders(founders))));

    /// <summary>Starts a member with the settings of a founder.</summary>
    public Task StartAsync(string member) => Start(member, _servers.Founders(founders));

    /// <summary>Starts a new member.</summary>
    public Task JoinAsync(string member) => Start(member, (SettingKeys.Join, _servers.ClientUrl(First)));

    /// <summary>Starts a new standby member.</summary>
    public Task JoinAsStandbyAsync(string member) =>
        Start(member, (SettingKeys.Join, _servers.ClientUrl(First)), (SettingKeys.Standby, "true"));

    /// <summary>Starts the founders, creates the keyspaces, and writes a small and a large value to each.</summary>
    public async Task CreateAsync()
    {
        await StartAsync();
        await ForEachAsync(founders[0], async (shape, ledger, client) =>
        {
            await Eventually.HoldsAsync(async () =>
            {
                if (await FindAsync(shape) is not null) { return; }
                await RunAsync($"keyspace create {shape.Name} --kind {shape.Kind.Name} {shape.Flags} --timeout 120");
            });
            await ledger.BeginAsync(client);

            // Only chunks of 1 MiB and more are erasure-coded.
            await ledger.WriteAsync(client, size: shape.Kind.HasVolumes ? 1_100_000 : 1_000);
        });
        await SettleAsync();
    }

    /// <summary>Stops members, and deletes their data.</summary>
    public async Task LoseAsync(params string[] members)
    {
        await Task.WhenAll(members.Select(member => _running[member].StopAsync()));
        foreach (string member in members)
        {
            _running.Remove(member);
            Directory.Delete(PathOf(member), recursive: true);
        }
    }

    /// <summary>Waits until the cluster reports that all replicas are in place.</summary>
    /// <param name="isCrowded">True if it must also warn that sites lack places of their own.</param>
    public Task SettleAsync(bool isCrowded = false) => Eventually.HoldsAsync(async () =>
    {
        string status = await RunAsync("cluster status");
        Assert.True(status.Contains("all replicas in place", StringComparison.Ordinal), status);
        Assert.True(isCrowded == status.Contains("lacks the members or regions", StringComparison.Ordinal), status);
    });

    /// <summary>Runs a check for all keyspaces at once, each with a client of one member.</summary>
    public Task ForEachAsync(string member, Func<KindShape, Ledger, KindConnection, Task> check) =>
        Task.WhenAll(Shapes.Select(async shape =>
        {
            using var client = new KindConnection(PortOf(shape, member));
            await check(shape, Ledgers[shape], client);
        }));

    /// <summary>Writes to every keyspace through a member, and reads all acknowledged writes there.</summary>
    public Task ServesAsync(string member) => ForEachAsync(member, static async (_, ledger, client) =>
    {
        await ledger.WriteAsync(client);
        await ledger.CheckAsync(client);
    });

    /// <summary>Waits until every replica, site and volume has all that was written so far.</summary>
    public async Task ConvergeAsync()
    {
        await Task.WhenAll(
            Members.Select(member => ForEachAsync(member, static (_, ledger, client) => ledger.CheckAsync(client))));
        NodeRuntime[] nodes = [.. Members.Select(NodeOf)];
        foreach (ShardId shard in nodes[0].Keyspaces.Shards.Append(ShardId.First).Append(ShardId.Cluster))
        {
            ulong newest = nodes.Max(node => node.StatusOf(shard)?.Applied.Value ?? 0);
            await Eventually.TrueAsync(() => nodes.All(node => !(node.StatusOf(shard)?.Applied.Value < newest)));
        }

        foreach (KindShape shape in Shapes.Where(static shape => shape.Kind.HasVolumes))
        {
            string command = $"{shape.Kind.Name} status --keyspace {shape.Name} --format json";
            await Eventually.HoldsAsync(async () => Assert.DoesNotMatch("\"degraded\":[1-9]", await RunAsync(command)));
        }
    }

    /// <summary>A client of the first member, for a keyspace or for the default one.</summary>
    public RpcClient Admin(KindShape? shape = null) =>
        new([new Uri(_servers.ClientUrl(First))], Eventually.Deadline, new RetryRules(), keyspace: shape?.Name);

    public async Task<KeyspaceInfo?> FindAsync(KindShape shape)
    {
        using RpcClient client = Admin();
        var request = new KeyspaceListRequest { Name = shape.Name };
        return (await client.CallAsync(Rpcs.KeyspaceList, request, Eventually.Deadline)).Keyspaces.SingleOrDefault();
    }

    /// <summary>Runs a command against the first member, and returns its exit code and its output.</summary>
    public async Task<(int Code, string Output)> TryRunAsync(string command)
    {
        using var output = new StringWriter();
        string[] words = command.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        string[] arguments = [.. words, "--endpoints", _servers.ClientUrl(First)];
        return (await CommandLine.RunAsync(arguments, output, output), output.ToString());
    }

    /// <summary>Runs a command that must succeed, and returns its output.</summary>
    public async Task<string> RunAsync(string command)
    {
        (int code, string output) = await TryRunAsync(command);
        Assert.True(code == 0, $"{command}: {output}");
        return output;
    }

    /// <summary>Returns the body of a page of some members. Default: all that run.</summary>
    public async Task<string[]> GetAsync(string path, string[]? members = null)
    {
        using var http = new HttpClient { Timeout = Eventually.Deadline };
        return await Task.WhenAll((members ?? Members).Select(async member =>
        {
            using HttpResponseMessage page = await http.GetAsync(new Uri(_servers.ClientUrl(member) + path));
            return await page.Content.ReadAsStringAsync();
        }));
    }

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    // A member that counts as unreachable holds up changes of the members, so the election timeout is generous.
    private Task<HostedServer> Start(string member, params (SettingKey, string)[] entry)
    {
        string ports = string.Join(',', Shapes.Select(shape => ListenersOf(shape, member)));
        (SettingKey, string)[] zone = member switch
        {
            "a" or "b" or "c" => [(SettingKeys.Zone, $"east/{member}")],
            "d" or "e" => [(SettingKeys.Zone, $"west/{member}")],
            "w" or "x" or "y" or "z" => [(SettingKeys.Zone, $"south/{member}")],
            _ => [],
        };
        (SettingKey, string)[] loops = member is "a" or "d" ? [(SettingKeys.Loops, "3")] : [];
        entry = [.. entry, .. Settings];
        _servers.Machine = member == "d" && Time == MemberClock.Real ? new() { Clock = Clock } : new() { Time = Time };
        _running[member] = _servers.Start(
            member,
            [.. entry, (SettingKeys.KeyspaceListen, ports), (SettingKeys.ElectionTimeout, "2000"), .. zone, .. loops]);
        return _running[member].ReadyAsync();
    }

    private string ListenersOf(KindShape shape, string member) => $"{shape.Name}={UrlOf(shape, member)}"
        + (shape.Kind.SideScheme is { } side
            ? $",{shape.Name}={side}://127.0.0.1:{PortOf(shape, $"{member} side")}"
            : "");

    private int PortOf(KindShape shape, string member) => _servers.Port($"{member} {shape.Name}");

    public string UrlOf(KindShape shape, string member) =>
        $"{DoorTable.Kinds.All.SingleOrDefault(one => one.Name == shape.Kind.Name)?.Schemes[0].Clear ?? "http"}"
        + $"://127.0.0.1:{PortOf(shape, member)}";
}
