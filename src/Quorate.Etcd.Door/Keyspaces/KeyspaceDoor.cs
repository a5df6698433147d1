using Microsoft.AspNetCore.Http;
using Quorate.FrontDoors.Host;
using Quorate.FrontDoors.Http;
using Quorate.FrontDoors.Metrics;
using Quorate.FrontDoors.Routing;
using Quorate.FrontDoors.Transactions;

namespace Quorate.FrontDoors.Etcd;

/// <summary>All that serves one keyspace: the etcd API over its shard, its watchers, its pages.</summary>
internal sealed class KeyspaceDoor : IAsyncDisposable
{
    /// <summary>etcd's grpcOverheadBytes: a message may be this much over the limit.</summary>
    public const int OverheadBytes = 512 * 1024;

    private readonly DoorRouter _router;
    private readonly WatchDriver? _watches;

    public KeyspaceDoor(
        EtcdServerOptions options, Administration admin, Action<string, Exception> reportBug, CallRouter? router,
        KeyspaceDoor? ofDefault)
    {
        Service = new EtcdService(options, admin, reportBug);
        var meters = new DoorMeters(admin.Rpcs, options.Slow);
        Calls = new KeyspaceCalls(options.Keyspace, meters.Called);
        Grpc = new GrpcAdaptor(Service, options.MaxRequestBytes + OverheadBytes, meters, router);
        Gateway = new JsonGateway(Service, options.MaxRequestBytes + OverheadBytes, options.Slow.Traces, router);
        _router = new DoorRouter(
            Gateway,
            new TransactionRoute(Service.Served),
            new StatusPages(
                Service, new EtcdMetrics(Service, options, meters), meters.Health,
                new MetricsAccess(options, (ofDefault ?? this).Service.Admin)),
            new HttpAccess(options.HostWhitelist, options.Cors),
            clientPortsAreGrpcOnly: options.Ports.Any(static port => port.Role == PortRole.Http));
        _watches = Service.Served.IsEtcd ? new WatchDriver(Service, options) : null;
    }

    /// <summary>The API itself.</summary>
    public EtcdService Service { get; }

    /// <summary>Its calls over gRPC.</summary>
    public GrpcAdaptor Grpc { get; }

    /// <summary>Its calls as JSON.</summary>
    public JsonGateway Gateway { get; }

    /// <summary>What was counted of them.</summary>
    public KeyspaceCalls Calls { get; }

    /// <summary>Serves one request that is not gRPC, whatever is wrong with it.</summary>
    public Task ServeAsync(HttpContext context) => _router.ServeAsync(context);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _watches?.DisposeAsync() ?? default;
}
