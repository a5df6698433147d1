using System.Collections.Frozen;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Node;
using Quorate.Node.Peers;
using Quorate.Rpc.Http2;
using Quorate.StateMachines;

namespace Quorate.Rpc.Routing;

/// <summary>A keyspace of which this node does not know yet whether there is one; a feature of the request for it, which the default one's door judges and sends on.</summary>
internal sealed record SoughtKeyspace(string Name);

/// <summary>Has other members serve the calls for keyspaces that this one does not show, so that clients may ask any node. Routing.md has the rules.</summary>
internal sealed class CallRouter : IAsyncDisposable
{
    private static readonly FrozenDictionary<SentCallEnd, string> Words = new Dictionary<SentCallEnd, string>
    {
        [SentCallEnd.Answered] = "answered",
        [SentCallEnd.None] = "here",
        [SentCallEnd.Declined] = "nowhere",
        [SentCallEnd.Broken] = "broken",
        [SentCallEnd.GivenUp] = "canceled",
        [SentCallEnd.Crowded] = "busy",
    }.ToFrozenDictionary();

    private readonly INodeClient _node;
    private readonly HolderSearch _search;
    private readonly GrpcRouting _unary;
    private readonly GrpcRouting _streaming;
    private readonly CancellationTokenSource _ending = new();
    private readonly long[] _counts = new long[2 * Words.Count]; // Of single calls, then of whole connections.

    /// <param name="node">This node.</param>
    /// <param name="rpcs">The RPCs that are served.</param>
    /// <param name="connections">To the others.</param>
    /// <param name="host">Carries them.</param>
    /// <param name="doors">This node's own.</param>
    /// <param name="maxMessageBytes">Of a request.</param>
    /// <param name="reportBug">Takes the RPC and the exception of a failure that must not happen.</param>
    /// <param name="memory">The budget that forwarded requests and their replies count against.</param>
    public CallRouter(
        INodeClient node, RpcTable rpcs, ICallConnections connections, DoorHost host, IHttp2Server doors,
        int maxMessageBytes, Action<string, Exception> reportBug, RequestMemory memory)
    {
        (_node, Rpcs) = (node, rpcs);
        _search = new HolderSearch(node, () => connections.Peers);
        _unary = new GrpcRouting(this, doors, isStreaming: false, maxMessageBytes);
        _streaming = new GrpcRouting(this, doors, isStreaming: true, maxMessageBytes);
        Callers = new MemberCallers(connections, host, memory);
        ReportBug = reportBug;
    }

    /// <summary>The RPCs that are served.</summary>
    public RpcTable Rpcs { get; }

    /// <summary>The connections to other members.</summary>
    public MemberCallers Callers { get; }

    /// <summary>Takes the RPC and the exception of a failure that must not happen.</summary>
    public Action<string, Exception> ReportBug { get; }

    /// <summary>This node is about to stop: calls that may last for ever end.</summary>
    public CancellationToken Ending => _ending.Token;

    /// <summary>True of a call that may last as long as the client likes.</summary>
    public bool Lasts(string rpc) => Rpcs.StreamsByPath.ContainsKey(rpc) || Rpcs.Queues(rpc);

    /// <summary>Creates the state with which a stream continues on another member; null if it cannot.</summary>
    /// <remarks>Only etcd's streams can continue, and a keyspace of another kind refuses those.</remarks>
    public ResumableStream? NewResumable(string rpc, string keyspace) =>
        _node.Keyspaces.Find(keyspace) is { } known && known.Machine != Catalog.KeyValue.Id
            ? null
            : Rpcs.StreamsByPath[rpc].NewResumable?.Invoke();

    /// <summary>What a client is told whose call was not answered.</summary>
    public static RpcError ErrorOf(SentCallEnd end) => end switch
    {
        SentCallEnd.Declined => RpcErrors.KeyspaceNotHere,
        SentCallEnd.Crowded => RpcErrors.TooManyRequests,
        SentCallEnd.GivenUp => RpcErrors.Stopped,
        _ => RpcErrors.ConnectionLost,
    };

    /// <summary>Whether another member is to serve a call. A joining member forwards all until it votes.</summary>
    public bool SendsOn(ShardId shard, string rpc) =>
        (!_node.CanServe(shard) || _node.IsJoining) && Rpcs.IsServedByAny(rpc);

    /// <summary>Takes a call over gRPC of which <see cref="SendsOn"/> is true.</summary>
    public void Open(Http2Stream stream, string keyspace)
    {
        stream.Keyspace = keyspace;
        stream.Call = Rpcs.StreamsByPath.ContainsKey(stream.Path!) ? _streaming : _unary;
    }

    /// <summary>Has another member go on with a call over gRPC whose keyspace has just left this one.</summary>
    /// <param name="stream">The call; not the caller's any more, unless it stays here.</param>
    /// <param name="keyspace">What it is for.</param>
    /// <param name="request">Of a unary call, for which nothing has happened; null: it is a stream that is carried.</param>
    /// <returns>False: it stays here, and its client is to be told.</returns>
    public bool TryGoOn(Http2Stream stream, string keyspace, IMessage? request)
    {
        if (stream.Connection.IsOfMember || !Rpcs.IsServedByAny(stream.Path!) || (request is null && stream.Carried is null)) { return false; }
        stream.Keyspace = keyspace;
        (request is null ? _streaming : _unary).GoOn(stream, request);
        return true;
    }

    /// <summary>Has another member's gateway serve a request.</summary>
    /// <returns>False: it is to be served here.</returns>
    public async ValueTask<bool> TryServeAsync(
        HttpContext context, RpcService service, string rpc, Action<HttpContext, RpcError> refuse)
    {
        string? sought = context.Features.Get<SoughtKeyspace>()?.Name;
        if (context.Features.Get<CallingMember>() is not null || !SendsOn(sought is null ? service.Shard : _node.ShardForUnknownKeyspace(), rpc)) { return false; }
        bool lasts = Lasts(rpc);
        if (lasts && context.Features.Get<IHttpMinRequestBodyDataRateFeature>() is { } requests) { requests.MinDataRate = null; }
        using CancellationTokenSource? ending = lasts ? CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, Ending) : null;
        try
        {
            var call = new HttpRoutedCall(this, context, sought ?? service.Keyspace, rpc, ending?.Token ?? context.RequestAborted);
            SentCallEnd end = await RouteAsync(call).ConfigureAwait(false);
            if (end == SentCallEnd.None) { return false; }
            if (end == SentCallEnd.Answered) { return true; }
            if (call.MayRefuse) { refuse(context, ErrorOf(end)); }
            else { context.Abort(); } // A part of the answer must not be taken for the whole.
        }
        catch (Exception e) when (e is OperationCanceledException || BrokenConnection.IsCauseOf(e))
        {
            context.Abort();
        }

        return true;
    }

    /// <summary>Finds who serves a call, and counts what becomes of it.</summary>
    /// <param name="call">The call.</param>
    /// <param name="isConnection">It is all that a client sends on his connection.</param>
    public async ValueTask<SentCallEnd> RouteAsync(IRoutedCall call, bool isConnection = false)
    {
        SentCallEnd end = await _search.RunAsync(call).ConfigureAwait(false);
        Interlocked.Increment(ref _counts[(int)end + (isConnection ? Words.Count : 0)]);
        return end;
    }

    /// <summary>Adds what was counted to a page.</summary>
    public void WriteMetrics(MetricsText page)
    {
        page.Begin(
            "quorate_routed_requests_total", "counter",
            "Client requests for keyspaces that this member does not serve locally, by the outcome of forwarding "
            + "them.");
        for (int i = 0; i < _counts.Length; i++)
        {
            page.Sample(
                "quorate_routed_requests_total", Volatile.Read(ref _counts[i]), ("form", i < Words.Count ? "call" : "connection"), ("outcome", Words[(SentCallEnd)(i % Words.Count)]));
        }
    }

    /// <summary>Ends calls that may last for ever.</summary>
    public void EndStreams() => _ending.Cancel();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        EndStreams();
        await Callers.DisposeAsync().ConfigureAwait(false);
        _ending.Dispose();
    }
}
