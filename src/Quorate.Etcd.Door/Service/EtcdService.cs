using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Rpc;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

/// <summary>
/// Serves the keys, leases, watches, locks and elections of one etcd keyspace. Its <see cref="RpcService"/> has checked
/// the access rule of each call. It knows nothing of HTTP, so that a simulation can drive it. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A SemaphoreSlim without a wait handle holds nothing to release.")]
internal sealed partial class EtcdService : IKeyService
{
    private readonly RpcService _shared;
    private readonly RpcServiceOptions _options;
    private readonly INodeClient _node;
    private readonly ShardId _shard;
    private readonly ScanScheduler _scans;
    private readonly Func<IWakeSignal> _newSignal;

    /// <param name="shared">Serves what keyspaces of all kinds have.</param>
    /// <param name="options">What to serve.</param>
    /// <param name="newSignal">Creates the signal on which a lock or a campaign waits.</param>
    public EtcdService(RpcService shared, RpcServiceOptions options, Func<IWakeSignal> newSignal)
    {
        _shared = shared;
        _options = options;
        _node = options.Node;
        _shard = options.Shard;
        _scans = options.Memory.Turns.ForKeyspace();
        _newSignal = newSignal;
        Served = shared.Served;
        Watches = new WatchHub(OpenLocal);
    }

    /// <summary>Reads and writes its keyspace on behalf of callers.</summary>
    public ServedKeyspace Served { get; }

    /// <inheritdoc/>
    public (int All, int Synced) WatcherCounts => Watches.Counts;

    /// <summary>Returns the handlers of a keyspace, which must be an etcd keyspace.</summary>
    public static EtcdService Of(RpcService service) => (EtcdService)service.Keys!;

    /// <summary>Replicates a command that was checked, and translates the machine's reply.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<RpcResult> Propose(ReadOnlyMemory<byte> command, RpcCall call)
    {
        (KvReply? reply, RpcError? error) = await Served.Replicate(command, call).ConfigureAwait(false);
        return reply is null ? error! : Answer(reply);
    }

    private RpcResult Answer(KvReply reply) => reply is KvReply.Refused refused
        ? RpcErrors.Of(refused.Refusal)
        : RpcResult.Of(EtcdMessages.ToMessage(reply, Served.Header(reply.Revision)));
}
