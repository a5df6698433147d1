using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Quorate.Core;
using Quorate.FrontDoors.Limits;
using Quorate.Node;

namespace Quorate.FrontDoors.Etcd;

/// <summary>
/// The etcd API over one shard: takes a request's message, asks the node, gives the answer's message or an error. Knows
/// nothing of HTTP, so that a simulation can drive it. It serves keys, leases, watches, locks, health and maintenance
/// itself, and passes administration to <see cref="Admin"/>. Any thread.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A SemaphoreSlim whose wait handle nobody asks for holds nothing to release.")]
internal sealed partial class EtcdService
{
    private readonly EtcdServiceOptions _options;
    private readonly INodeClient _node;
    private readonly ShardId _shard;
    private readonly Func<IWakeSignal> _newSignal;

    /// <param name="options">What to serve.</param>
    /// <param name="admin">Serves the RPCs that administer the cluster.</param>
    /// <param name="reportBug">Takes the RPC and the exception of a failure that must not happen.</param>
    /// <param name="newSignal">Makes what a unary call waits on. Default: <see cref="WakeSignal"/>, which goes on on the thread pool.</param>
    public EtcdService(
        EtcdServiceOptions options, Administration admin, Action<string, Exception> reportBug,
        Func<IWakeSignal>? newSignal = null)
    {
        _options = options;
        _node = options.Node;
        _shard = options.Shard;
        _newSignal = newSignal ?? (static () => new WakeSignal());
        Served = new ServedKeyspace(options, reportBug);
        (Rpcs, Admin) = (admin.Rpcs, admin.Open(Served));
        Watches = new WatchHub(OpenLocal);
    }

    /// <summary>Reads and writes its keyspace on behalf of callers.</summary>
    public ServedKeyspace Served { get; }

    /// <summary>Has the handlers of the RPCs that administer the cluster.</summary>
    public IAdminService Admin { get; }

    /// <summary>The RPCs that it serves.</summary>
    public RpcTable Rpcs { get; }

    /// <summary>The shard that it serves.</summary>
    public ShardId Shard => _shard;

    /// <summary>The name of its keyspace.</summary>
    public string Keyspace => _options.Keyspace;

    /// <inheritdoc cref="ServedKeyspace.Failed"/>
    public EtcdError Failed(string rpc, Exception exception) => Served.Failed(rpc, exception);

    /// <summary>Serves one unary RPC.</summary>
    public ValueTask<EtcdResult> Serve(EtcdRpc rpc, IMessage request, EtcdCall call) =>
        AuditedCall.Begin(Served, rpc.Path, request, call) is { } audited
            ? ServeAudited(rpc, request, call, audited)
            : Dispatch(rpc, request, call);

    private async ValueTask<EtcdResult> ServeAudited(EtcdRpc rpc, IMessage request, EtcdCall call, AuditedCall audited)
    {
        EtcdResult result = EtcdErrors.Canceled; // After an exception, the outcome is unknown.
        try { return result = await Dispatch(rpc, request, call).ConfigureAwait(false); }
        finally { audited.End(request, result.Error); }
    }

    private ValueTask<EtcdResult> Dispatch(EtcdRpc rpc, IMessage request, EtcdCall call) =>
        call.Reads is not null && ObjectionTo(call.Reads) is { } objection ? new(objection)
        : rpc.Access is EtcdAccess.Everyone or EtcdAccess.ByRequest ? rpc.Handler(this, request, call)
        : ServeIfAllowed(rpc, request, call);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<EtcdResult> ServeIfAllowed(EtcdRpc rpc, IMessage request, EtcdCall call)
    {
        if (rpc.NeedsNoQuorum)
        {
            (call, EtcdError? unknown) = await Admin.IdentifyAsync(call).ConfigureAwait(false);
            if (unknown is not null) { return unknown; }
        }

        EtcdAccess access = rpc.AccessOf?.Invoke(request) ?? rpc.Access;
        return await Served.Access.Judge(access, call).ConfigureAwait(false) is { } refusal
            ? refusal
            : await rpc.Handler(this, request, call).ConfigureAwait(false);
    }

    /// <summary>Returns the throttle that applies to an RPC, or null if the RPC is never limited.</summary>
    public KeyspaceThrottle? ThrottleOf(string path) => EtcdRpcs.IsLimited(path) ? Served.Throttle : null;

    /// <summary>Why an RPC is not served for this keyspace to any caller; null if it is.</summary>
    public EtcdError? ObjectionTo(string path) =>
        !Served.IsEtcd && EtcdRpcs.IsAboutKeys(path)
            ? EtcdErrors.OtherKind(_options.Keyspace, Served.Kinds.NameOf(Served.Machine))
            : null;

    // What tells nothing about keys has been served by this member at least.
    private EtcdError? ObjectionTo(ReadWish wish)
    {
        if (wish.Objection is { } objection) { return objection; }
        if (wish.IsTold) { Served.Tell(wish, served: null, revision: 0); }
        return null;
    }
}
