using Quorate.Doors.Metrics;
using Quorate.Node.Logging;

namespace Quorate.Rpc;

/// <summary>What etcd's door adds to the client port. No method is called for a keyspace of another kind.</summary>
internal interface IKeyApi
{
    /// <summary>Creates the handlers of one keyspace.</summary>
    IKeyService Open(RpcService service, RpcServiceOptions options);

    /// <summary>Starts to send a keyspace's events to its watchers, until the result is disposed of.</summary>
    IAsyncDisposable StartWatches(RpcService service, RpcServiceOptions options);

    /// <summary>Returns the direct path of an RPC, or null if it has none.</summary>
    IDirectPath? DirectPathOf(RpcService service, string rpc);

    /// <summary>Starts the automatic compaction of all etcd keyspaces, until the result is disposed of.</summary>
    IAsyncDisposable StartCompaction(RpcServerOptions options, Func<string, RpcService?> serviceOf, INodeLog log);

    /// <summary>Adds the series of these keyspaces to the member's page.</summary>
    void WriteMetrics(MetricsText page, IEnumerable<RpcService> services);
}
