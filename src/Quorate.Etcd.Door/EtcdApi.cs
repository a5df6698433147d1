using Quorate.Doors.Metrics;
using Quorate.Node.Logging;
using Quorate.Rpc;

namespace Quorate.Etcd.Door;

/// <summary>Connects etcd's door to the client port.</summary>
/// <param name="newSignal">Creates the signal on which a lock or a campaign waits.</param>
internal sealed class EtcdApi(Func<IWakeSignal> newSignal) : IKeyApi
{
    /// <summary>Describes a client port that serves etcd's API beside the administration.</summary>
    public static PortServices With(Administration admin) => new(
        new RpcTable(
            [.. EtcdRpcs.Calls, .. SharedRpcs.Calls, .. admin.Calls],
            [.. EtcdRpcs.Streams, .. SharedRpcs.Streams, .. admin.Streams]),
        admin,
        new EtcdApi(static () => new WakeSignal()));

    /// <inheritdoc/>
    public IKeyService Open(RpcService service, RpcServiceOptions options) =>
        new EtcdService(service, options, newSignal);

    /// <inheritdoc/>
    public IAsyncDisposable StartWatches(RpcService service, RpcServiceOptions options) =>
        new WatchDriver(EtcdService.Of(service), options);

    /// <inheritdoc/>
    public IDirectPath? DirectPathOf(RpcService service, string rpc) =>
        EtcdRpcs.DirectFormOf(rpc) is not DirectForm.None and var form
            ? new DirectPath(EtcdService.Of(service), form)
            : null;

    /// <inheritdoc/>
    public IAsyncDisposable StartCompaction(
        RpcServerOptions options, Func<string, RpcService?> serviceOf, INodeLog log) =>
        new AutoCompactor(options, serviceOf, log);

    /// <inheritdoc/>
    public void WriteMetrics(MetricsText page, IEnumerable<RpcService> services) => WatchMetrics.Write(
        page,
        [
            .. from service in services
               let counts = EtcdService.Of(service).WatcherCounts
               where service.Served.IsDefault || counts.All > 0
               select (service.Keyspace, counts),
        ]);
}
