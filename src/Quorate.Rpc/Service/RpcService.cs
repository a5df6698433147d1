using System.Runtime.CompilerServices;
using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Limits;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;

namespace Quorate.Rpc;

/// <summary>
/// Serves the RPCs that address one keyspace of any kind. It takes a message and returns a message or an error, and
/// knows nothing of HTTP, so that a simulation can drive it. It audits each call and checks its access rule. It answers
/// health and maintenance itself, and passes the rest to <see cref="Admin"/> or <see cref="Keys"/>. Thread-safe.
/// </summary>
internal sealed partial class RpcService
{
    private readonly RpcServiceOptions _options;
    private readonly INodeClient _node;
    private readonly ShardId _shard;

    /// <param name="options">What to serve.</param>
    /// <param name="rpcs">All RPCs of the client port.</param>
    /// <param name="openAdmin">Creates <see cref="Admin"/>.</param>
    /// <param name="openKeys">Creates <see cref="Keys"/>, if the keyspace is an etcd keyspace.</param>
    /// <param name="reportBug">Takes the RPC and the exception of a failure that must not happen.</param>
    public RpcService(
        RpcServiceOptions options, RpcTable rpcs, Func<ServedKeyspace, IAdminService> openAdmin,
        Func<RpcService, RpcServiceOptions, IKeyService> openKeys, Action<string, Exception> reportBug)
    {
        _options = options;
        _node = options.Node;
        _shard = options.Shard;
        Rpcs = rpcs;
        Served = new ServedKeyspace(options, reportBug);
        Admin = openAdmin(Served);
        Keys = Served.IsEtcd ? openKeys(this, options) : null;
    }

    /// <summary>Reads and writes its keyspace on behalf of callers.</summary>
    public ServedKeyspace Served { get; }

    /// <summary>Has the handlers of the RPCs that administer the cluster.</summary>
    public IAdminService Admin { get; }

    /// <summary>Has the handlers of etcd's own RPCs; null for a keyspace of another kind.</summary>
    public IKeyService? Keys { get; }

    /// <summary>The RPCs that it serves.</summary>
    public RpcTable Rpcs { get; }

    /// <summary>The shard that it serves.</summary>
    public ShardId Shard => _shard;

    /// <summary>The name of its keyspace.</summary>
    public string Keyspace => _options.Keyspace;

    /// <inheritdoc cref="ServedKeyspace.Failed"/>
    public RpcError Failed(string rpc, Exception exception) => Served.Failed(rpc, exception);

    /// <summary>Serves one unary RPC.</summary>
    public ValueTask<RpcResult> Serve(UnaryRpc rpc, IMessage request, RpcCall call)
    {
        AuditLog log = Served.Member.Audit;
        if (!log.IsOn) { return Dispatch(rpc, request, call); }
        AuditClass sort = AuditedRpcs.ClassOf(rpc, request);
        bool isRefused = log.Refuses(sort, Served.Name) && !rpc.OnlyReads && request is not AuthenticateRequest;
        return new AuditedCall(Served, rpc.Path, sort, call)
            .WatchAsync(request, isRefused ? new(AuditedCall.Refusal) : Dispatch(rpc, request, call), rpc.OnlyReads);
    }

    private ValueTask<RpcResult> Dispatch(UnaryRpc rpc, IMessage request, RpcCall call) =>
        call.Reads is not null && ObjectionTo(call.Reads) is { } objection ? new(objection)
        : rpc.Access is RpcAccess.Everyone or RpcAccess.ByRequest ? rpc.Handler(this, request, call)
        : ServeIfAllowed(rpc, request, call);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<RpcResult> ServeIfAllowed(UnaryRpc rpc, IMessage request, RpcCall call)
    {
        if (rpc.NeedsNoQuorum)
        {
            (call, RpcError? unknown) = await Admin.IdentifyAsync(call).ConfigureAwait(false);
            if (unknown is not null) { return unknown; }
        }

        RpcAccess access = rpc.AccessOf?.Invoke(request) ?? rpc.Access;
        return await Served.Access.Judge(access, call).ConfigureAwait(false) is { } refusal
            ? refusal
            : await rpc.Handler(this, request, call).ConfigureAwait(false);
    }

    /// <summary>Returns the throttle that applies to an RPC, or null if the RPC is never limited.</summary>
    public KeyspaceThrottle? ThrottleOf(string path) => Rpcs.IsLimited(path) ? Served.Throttle : null;

    /// <summary>Why an RPC is not served for this keyspace to any caller; null if it is.</summary>
    public RpcError? ObjectionTo(string path) =>
        Keys is null && Rpcs.IsAboutKeys(path)
            ? RpcErrors.OtherKind(_options.Keyspace, Served.Kinds.NameOf(Served.Machine))
            : null;

    // What tells nothing about keys has been served by this member at least.
    private RpcError? ObjectionTo(ReadWish wish)
    {
        if (wish.Objection is { } objection) { return objection; }
        if (wish.IsTold) { Served.Tell(wish, served: null, revision: 0); }
        return null;
    }
}
