using System.Collections.Immutable;
using Quorate.FrontDoors.Common;
using Quorate.FrontDoors.Dashboard.Reports;
using Quorate.FrontDoors.Host;
using Quorate.FrontDoors.Traces;
using Quorate.Host;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Node.Tls;
using Quorate.Redis.Door;
using Quorate.Replication;
using Quorate.Settings;

namespace Quorate.Doors;

/// <summary>What there is to make a door of when the server starts.</summary>
/// <param name="Settings">Without problems.</param>
/// <param name="Cluster">Who this member is.</param>
/// <param name="Node">It runs.</param>
/// <param name="Listeners">Lets a door hear what the machine of a shard applies.</param>
/// <param name="Dashboard">Knows this node and the others, for whoever shows them.</param>
/// <param name="Ports">For single keyspaces, by this door's protocol.</param>
/// <param name="Memory">What the answers of all doors may take together.</param>
/// <param name="Host">Will listen for the door.</param>
/// <param name="Log">For the door's own lines.</param>
internal sealed record DoorStart(
    ServerSettings Settings, ClusterStart Cluster, NodeRuntime Node, ShardListeners Listeners, NodeSource Dashboard, ImmutableArray<DoorPort> Ports, RequestMemory Memory, DoorHost Host, INodeLog Log);

/// <summary>One protocol that this server can speak.</summary>
/// <param name="Name">What metrics and the log call it.</param>
/// <param name="Schemes">Of the URLs that open a port for it with <c>--keyspace-listen</c>.</param>
/// <param name="Make">Makes the door; null if the settings want none.</param>
internal sealed record DoorKind(string Name, ImmutableArray<UrlScheme> Schemes, Func<DoorStart, IFrontDoor?> Make);

/// <summary>The protocols that this server speaks. To add one: a line in <see cref="All"/>.</summary>
internal static class DoorTable
{
    /// <summary>In the order in which their ports are opened.</summary>
    public static readonly ImmutableArray<DoorKind> All =
    [
        new("etcd", [UrlScheme.Http], EtcdSettings.Make),
        new("redis", [UrlScheme.Redis, UrlScheme.RedisCluster], RedisSettings.Make),
        new("kafka", [UrlScheme.Kafka], KafkaSettings.Make),
        new("admin", [], DashboardSettings.Make),
    ];

    /// <summary>Of all URLs that open a port for a keyspace.</summary>
    public static ImmutableArray<UrlScheme> Schemes { get; } = [.. All.SelectMany(static kind => kind.Schemes)];

    /// <summary>Opens the doors that the settings want.</summary>
    /// <exception cref="IOException">An address cannot be listened on.</exception>
    public static Task<DoorHost> OpenAsync(ServerSettings settings, ClusterStart cluster, NodeRuntime node, ShardListeners listeners, NodeSource dashboard, RequestTraces? traces, CertificateReloader? tls, INodeLog log)
    {
        var memory = new RequestMemory(settings.RequestMemoryBytes);
        return DoorHost.StartAsync(
            new DoorHostOptions { Tls = tls, Traces = traces },
            host => All.Select(kind => kind.Make(new DoorStart(settings, cluster, node, listeners, dashboard, Ports(kind, settings), memory, host, log))).OfType<IFrontDoor>(),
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

    private static ImmutableArray<DoorPort> Ports(DoorKind kind, ServerSettings settings) =>
        [.. settings.KeyspaceListens.Where(listen => kind.Schemes.Contains(listen.Url.Scheme)).Select(static listen => Port(listen.Url, listen.Keyspace))];
}
