using Microsoft.AspNetCore.Http;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Rpc.Http;
using Quorate.Rpc.Metrics;
using Quorate.Rpc.Routing;
using Quorate.Rpc.Transactions;

namespace Quorate.Rpc;

/// <summary>All that serves one keyspace on the client port: its RPCs over gRPC and JSON, and its pages.</summary>
internal sealed class KeyspaceDoor : IAsyncDisposable
{
    /// <summary>etcd's grpcOverheadBytes: a message may be this much over the limit.</summary>
    public const int OverheadBytes = 512 * 1024;

    private readonly DoorRouter _router;
    private readonly IAsyncDisposable? _watches;

    public KeyspaceDoor(
        RpcServerOptions options, PortServices services, Action<string, Exception> reportBug, CallRouter? router,
        KeyspaceDoor? ofDefault)
    {
        Service = services.Open(options, reportBug);
        IKeyApi? keys = Service.Keys is null ? null : services.Keys;
        var meters = new DoorMeters(services.Rpcs, options.Slow);
        Calls = new KeyspaceCalls(options.Keyspace, meters.Called);
        Grpc = new GrpcAdaptor(
            Service, options.MaxRequestBytes + OverheadBytes, meters, router, rpc => keys?.DirectPathOf(Service, rpc));
        Gateway = new JsonGateway(Service, options.MaxRequestBytes + OverheadBytes, meters, router);
        _router = new DoorRouter(
            Gateway,
            new TransactionRoute(Service.Served, meters),
            new StatusPages(
                Service, new MetricsPage(Service, options, meters), meters.Health,
                new MetricsAccess(options, (ofDefault ?? this).Service.Admin)),
            new HttpAccess(options.HostWhitelist, options.Cors),
            clientPortsAreGrpcOnly: options.Ports.Any(static port => port.Role == PortRole.Http));
        _watches = keys?.StartWatches(Service, options);
    }

    /// <summary>The API itself.</summary>
    public RpcService Service { get; }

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
