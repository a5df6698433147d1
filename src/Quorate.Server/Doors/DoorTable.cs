using System.Collections.Immutable;
using Quorate.Admin;
using Quorate.Admin.Dashboard.Reports;
using Quorate.Amqp.Door.Server;
using Quorate.Backup;
using Quorate.Doors.Audit;
using Quorate.Doors.Aws;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Doors.Limits;
using Quorate.Doors.Traces;
using Quorate.DynamoDb.Door;
using Quorate.Etcd.Door;
using Quorate.Host;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Registry;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Node.Tls;
using Quorate.Redis.Door;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.Rpc.Transactions;
using Quorate.S3.Door;
using Quorate.Settings;

namespace Quorate.Doors;

/// <summary>What there is to make a door of when the server starts.</summary>
/// <param name="Settings">Without problems.</param>
/// <param name="Cluster">Who this member is.</param>
/// <param name="Node">It runs.</param>
/// <param name="Kinds">The kinds whose machines the node runs.</param>
/// <param name="Dashboard">Knows this node and the others, for whoever shows them.</param>
/// <param name="Memory">What the answers of all doors may take together.</param>
/// <param name="Host">Will listen for the door.</param>
/// <param name="Log">For the door's own lines.</param>
/// <param name="Backups">Where this member may write scheduled backups.</param>
internal sealed record DoorStart(
    ServerSettings Settings, ClusterStart Cluster, NodeRuntime Node, DoorKinds Kinds, NodeSource Dashboard,
    RequestMemory Memory, DoorHost Host, INodeLog Log, BackupLocations Backups)
{
    /// <summary>The certificates of both sides, as far as they use TLS.</summary>
    public ImmutableArray<CertificateReloader> Certificates { get; init; } = [];

    /// <summary>Keeps the member's links.</summary>
    public IPeerDirectory? Peers { get; init; }
}

/// <summary>The protocols that this server speaks. To add one, add its kind to <see cref="NewKinds"/>.</summary>
internal static class DoorTable
{
    /// <summary>The kinds, for settings and commands. A running server has its own instances.</summary>
    public static DoorKinds Kinds { get; } = NewKinds();

    /// <summary>Of all URLs that open a port for a keyspace.</summary>
    public static ImmutableArray<UrlScheme> Schemes { get; } =
        [UrlScheme.Http, .. Kinds.All.SelectMany(static kind => kind.Schemes), AwsDoor.Scheme];

    /// <summary>The scheme of <c>--schema-registry-listen</c>.</summary>
    public static UrlScheme RegistryScheme => RegistryConnection.Scheme;

    /// <summary>The keyspace that this flag serves.</summary>
    public static string RegistryKeyspace => Kinds.Find(RegistryScheme)!.Name;

    /// <summary>Makes the kinds of one server.</summary>
    public static DoorKinds NewKinds() =>
        new(new RedisDoorKind(), new KafkaDoorKind(), new S3DoorKind(), new DynamoDbDoorKind(), new AmqpDoorKind());

    /// <summary>Opens the doors that the settings want.</summary>
    /// <exception cref="IOException">An address cannot be listened on.</exception>
    public static Task<DoorHost> OpenAsync(
        ServerSettings settings, ClusterStart cluster, NodeRuntime node, DoorKinds kinds, NodeSource dashboard,
        RequestTraces? traces, ServerCertificates tls, INodeLog log, BackupLocations backups, IPeerDirectory peers,
        Task opened)
    {
        var memory = new RequestMemory(settings.RequestMemoryBytes) { Log = log, YieldCache = node.ShrinkCacheBy };
        var audit = new AuditLog(AuditDestination.Open(settings.Door.AuditLog), node.Node.Value, log, node.Time)
        {
            DataKeyspaces = settings.Door.AuditData,
        };
        node.AddHealthCheck(audit.Problems);
        return DoorHost.StartAsync(
            new DoorHostOptions
            {
                Tls = tls.Client,
                Opened = opened,
                Traces = traces,
                Supervisor = node.Supervisor,
                Time = node.Time,
                Audit = audit,
                PasswordCost = settings.Door.BcryptCost,
                Memory = memory,
                Throttles = KeyspaceThrottles.Of(node),
                AwsServices = AwsPorts.Services(settings),
            },
            host => Doors(new DoorStart(settings, cluster, node, kinds, dashboard, memory, host, log, backups)
            {
                Certificates = tls.All,
                Peers = peers,
            }),
            log);
    }

    /// <summary>A port as the operator wrote it.</summary>
    public static DoorPort Port(ServerUrl url, string? keyspace = null, PortRole role = PortRole.Clients, ReadLevel? level = null) =>
        new(url.SchemeName, url.BindAddress!) { IsTls = url.IsTls, Url = url.Text, Keyspace = keyspace, Role = role, ReadLevel = level };

    /// <summary>What clients are told who learn of all nodes from one. A port that listens on all addresses is found by the address that the node's other clients use.</summary>
    public static (string Host, int Port) PlaceOf(ServerSettings settings, DoorPort port)
    {
        KeyspaceListen own = settings.KeyspaceListens.First(listen => listen.Url.Text == port.Url);
        int place = settings.KeyspaceListens.Where(own.IsLike).ToList().IndexOf(own);
        if (settings.KeyspaceAdvertises.Where(own.IsLike).ElementAtOrDefault(place) is { } told) { return (told.Url.Host, told.Url.Port); }
        return (own.Url.IsWildcard ? settings.AdvertiseClientUrls[0].Host : own.Url.Host, own.Url.Port);
    }

    /// <summary>The ports for single keyspaces that have one of these schemes.</summary>
    public static ImmutableArray<DoorPort> Ports(ServerSettings settings, params ImmutableArray<UrlScheme> schemes) =>
    [
        .. settings.KeyspaceListens.Where(listen => schemes.Contains(listen.Url.Scheme))
            .Select(static listen => Port(listen.Url, listen.Keyspace)),
    ];

    private static IEnumerable<IFrontDoor> Doors(DoorStart start)
    {
        RpcServer port = EtcdSettings.Make(start);
        port.Forwarding?.Install();
        yield return port;
        var transactions =
            new TransactionDoor(start.Node, DoorScheduler.Of(start.Node), start.Log, start.Host.Transactions)
            {
                Catalog = start.Kinds.Catalog,
                Planning = new(start.Node, port.ServiceOf, new KvPlanner(port.ServiceOf)),
            };
        var relay = new EventRelay(start.Node, start.Kinds, transactions.Driver, transactions.Planning);
        foreach (DoorKind kind in start.Kinds.All)
        {
            yield return kind.Open(ContextOf(kind, start) with { Relay = relay });
        }

        if (AwsPorts.Of(start.Settings) is { IsEmpty: false } shared)
        {
            yield return new AwsDoor(start.Node, start.Kinds, start.Host, start.Memory, shared);
        }

        yield return transactions;
        if (DashboardSettings.Make(start) is { } dashboard) { yield return dashboard; }
    }

    private static DoorContext ContextOf(DoorKind kind, DoorStart start)
    {
        string[] promised =
        [
            .. start.Settings.KeyspaceListens.Where(listen => listen.MadeKind?.Name == kind.Name)
                .Select(static listen => listen.Keyspace).Distinct(),
        ];
        return new(
            start.Node, start.Kinds.Catalog, start.Host, Ports(start.Settings, kind.Schemes), start.Memory, start.Log,
            port => PlaceOf(start.Settings, port),
            stop => KeyspaceMaker.MakeAsync(start.Node, promised, kind.Machine, start.Node.Time, start.Log, stop))
        {
            ValuesOf = setting => start.Settings.Door.OfKinds.GetValueOrDefault(setting.Flag, [setting.Default]),
            AllowedHosts = start.Settings.Door.HostWhitelist,
            AwsServices = [.. Kinds.All.SelectMany(static one => one.AwsServices).Select(static one => one.Name)],
        };
    }
}
