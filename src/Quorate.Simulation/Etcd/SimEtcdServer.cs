using Google.Protobuf;
using Quorate.Admin;
using Quorate.Checking.Disk;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Etcd.Door;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Rpc;
using Quorate.Rpc.Http2;
using Quorate.Rpc.Routing;
using Quorate.StateMachines.Cluster;

namespace Quorate.Simulation.Etcd;

/// <summary>A unary request as it comes, to whichever node.</summary>
/// <param name="Keyspace">Its name.</param>
/// <param name="Path">Which RPC.</param>
/// <param name="Message">Its bytes.</param>
/// <param name="Until">The simulated time at which its caller gives up.</param>
/// <param name="User">Whom the caller's certificate names, if it has one.</param>
internal sealed record SimEtcdRequest(string Keyspace, string Path, byte[] Message, long Until, string? User);

/// <summary>The product's etcd service on a simulated node: takes a request's bytes, gives an answer's bytes or an error.</summary>
/// <remarks>Stands in for GrpcAdaptor, and treats deadlines and failures as that does.</remarks>
internal sealed class SimEtcdServer
{
    private const long ProgressMicros = 700_000;
    private const long RetryMicros = 100_000; // As WatchDriver's.

    private readonly SimCluster _cluster;
    private readonly SimNode _node;
    private readonly SimNodeClient _client;
    private readonly ShardId _shard;
    private readonly SimEtcdDoor _door;
    private readonly Prng _routes;
    private RpcService? _service;
    private HolderSearch _search = null!;
    private int _serviceLife;
    private bool _isToldSoon;

    public SimEtcdServer(SimEtcdDoor door, SimNode node, ShardId shard, Prng random)
    {
        SimCluster cluster = door.Cluster;
        _door = door;
        _routes = cluster.StreamFor($"routes {shard} {node.Index}");
        _cluster = cluster;
        _node = node;
        _shard = shard;
        _client = new SimNodeClient(cluster, node, random) { GoesOn = GoOnAsync };
        node.OnPublished(Published);
    }

    /// <summary>What the client port of a simulated node serves.</summary>
    public static PortServices Services { get; } = EtcdApi.With(AdminService.Describe());

    /// <summary>Where it runs.</summary>
    public SimNode Node => _node;

    /// <summary>Whether it has a state of the shard to show.</summary>
    public bool Shows => _client.CanServe(_shard);

    private WatchHub Watches => EtcdService.Of(Service).Watches;

    // Each life of the node is a process of its own, and knows nothing of the watchers of the one before.
    private RpcService Service
    {
        get
        {
            if (_service is not null && _serviceLife == _node.Lives) { return _service; }
            var keys = new EtcdApi(() =>
                new SimWakeSignal(_client, _client.Running ?? throw new InvariantException("nobody's call waits")));
            _service = (Services with { Keys = keys }).Open(
                new RpcServiceOptions
                {
                    Node = _client,
                    Shard = _shard,
                    Members = static place => new MemberUrls($"{place}", [], []),
                    MaxWatchQueueBytes = 2048,
                    Scheduler = new SimCallScheduler(_cluster, _node, _client, _routes),
                },
                ReportBug);
            _serviceLife = _node.Lives;
            _search = new HolderSearch(_client, _node.Peers);
            _isToldSoon = false;
            Tell(ProgressMicros, EtcdService.Of(_service).Watches.TellProgress, isRepeated: true);
            return _service;
        }
    }

    /// <summary>Serves a request. Within <see cref="SimNode.Do"/> only.</summary>
    /// <param name="path">Which RPC.</param>
    /// <param name="request">Its message.</param>
    /// <param name="timeoutMicros">The caller's time, as it told.</param>
    /// <param name="answer">Takes an error or the answer's message, once, unless the node dies before.</param>
    /// <param name="user">Whom the caller's certificate names, if it has one.</param>
    /// <param name="isOfThisNode">It is to be answered from what this node holds, whether or not it shows that.</param>
    public SimEtcdCall Serve(string path, byte[] request, long timeoutMicros, Action<RpcError?, byte[]> answer, string? user = null, bool isOfThisNode = false)
    {
        return Serve(new SimEtcdRequest(Keyspace, path, request, _cluster.Now + timeoutMicros, user), answer, isOfThisNode);
    }

    /// <summary>Serves a request that another node has sent on, or says that this one does not show the keyspace. Within <see cref="SimNode.Do"/> only.</summary>
    public void ServeSentOn(SimEtcdRequest request, Action<RpcError?, byte[]> answer)
    {
        if (_client.CanServe(_shard)) { Serve(request, answer, isServedHere: true); }
        else { answer(RpcErrors.KeyspaceNotHere, []); }
    }

    /// <summary>Serves a streaming call. Within <see cref="SimNode.Do"/> only.</summary>
    /// <param name="path">Which RPC.</param>
    /// <param name="send">Takes each response.</param>
    /// <param name="ended">Hears that the service has ended it, with the error if there is one, unless the node dies before.</param>
    /// <param name="stream">Takes the requests.</param>
    public SimEtcdCall ServeStream(string path, Action<byte[]> send, Action<RpcError?> ended, out SimEtcdStream stream)
    {
        StreamRpc rpc = Services.Rpcs.StreamsByPath[path];
        RpcService service = Service;
        var call = new SimEtcdCall(_cluster, _node.Lives, c => ended(c.Error), e => service.Failed(path, e));
        var served = new SimEtcdStream(_client, call, rpc.Parser, send);
        stream = served;
        _client.Step(call, () => call.Begin(Serve(service, rpc, served, call)));
        return call;
    }

    /// <summary>The caller waits no more.</summary>
    public void Cancel(SimEtcdCall call)
    {
        int life = call.Life;
        _node.Do(_ =>
        {
            if (_node.Lives == life && !call.HasEnded) { _client.Step(call, call.Cancel); }
        });
    }

    private string Keyspace => _node.Core!.Keyspaces.Find(_shard)?.Name ?? (_shard == ShardId.First ? KeyspaceRules.DefaultName : $"{_shard}");

    private SimEtcdCall Serve(SimEtcdRequest request, Action<RpcError?, byte[]> answer, bool isServedHere)
    {
        RpcService service = Service;
        var call = new SimEtcdCall(_cluster, _node.Lives, c => answer(c.Error, c.Response), e => service.Failed(request.Path, e));
        bool isElsewhere = !isServedHere && !_client.CanServe(_shard) && Services.Rpcs.IsServedByAny(request.Path);
        _client.Step(call, () => call.Begin(isElsewhere
            ? RouteAsync(service, request, call)
            : Handle(service, request.Path, request.Message, new RpcCall(RequireLeader: false, call.Stop, request.User))));
        if (!call.HasEnded) { _node.Later(Math.Max(1, request.Until - _cluster.Now), () => Cancel(call)); }
        return call;
    }

    // As GrpcRouting does.
    private async ValueTask<RpcResult> RouteAsync(RpcService service, SimEtcdRequest request, SimEtcdCall call)
    {
        var routed = new SimRoutedCall(_cluster, _node, _client, _door.Servers, call, request, _routes);
        SentCallEnd end = await _search.RunAsync(routed).ConfigureAwait(false);
        if (end == SentCallEnd.None) { return await Handle(service, request.Path, request.Message, new RpcCall(RequireLeader: false, call.Stop, request.User)).ConfigureAwait(false); }
        if (end != SentCallEnd.Answered) { return CallRouter.ErrorOf(end); }
        if (routed.Error is { } error) { return error; }
        call.PassedOn = routed.Response;
        return RpcResult.Of(new EncodedWatchResponse());
    }

    // As CommandRouting does.
    private async ValueTask<ProposeResult> GoOnAsync(SimEtcdCall call, OrphanedProposal command)
    {
        var travelling = new TravellingCommand(_client, command);
        SentCallEnd end = await _search.RunAsync(new SimRoutedCommand(_cluster, _node, _client, _door.Servers, call, Keyspace, travelling, _routes)).ConfigureAwait(false);
        return await travelling.EndAsync(end, call.Stop).ConfigureAwait(false);
    }

    // A stream of renewals is one renewal here: what lies around it, the stream, is the transport's.
    private static ValueTask<RpcResult> Handle(RpcService service, string path, byte[] request, RpcCall call)
    {
        if (path == Rpcs.LeaseKeepAlive.Path)
        {
            return EtcdService.Of(service).LeaseRenew(LeaseKeepAliveRequest.Parser.ParseFrom(request), call);
        }

        UnaryRpc rpc = Services.Rpcs.ByPath[path];
        return service.Serve(rpc, rpc.Parser.ParseFrom(request), call);
    }

    private static async ValueTask<RpcResult> Serve(RpcService service, StreamRpc rpc, SimEtcdStream stream, SimEtcdCall call)
    {
        RpcError? error = await service.Serve(rpc, stream, new RpcCall(RequireLeader: false, call.Stop)).ConfigureAwait(false);
        return error is null ? RpcResult.Of(new EncodedWatchResponse()) : error;
    }

    // As WatchDriver does on the thread pool of a real node.
    private void Published(ShardId shard)
    {
        if (shard != _shard || _node.Core is null || _isToldSoon || !Watches.HasWatchers) { return; }
        _isToldSoon = true;
        Tell(0, Watches.Advance, isRepeated: false);
    }

    private void Tell(long micros, Action tell, bool isRepeated)
    {
        RpcService service = _service!;
        _client.Aside(micros, () =>
        {
            if (!isRepeated) { _isToldSoon = false; }
            try
            {
                tell();
            }
            catch (Exception e) when (e is not SimCrashException)
            {
                service.Failed(Rpcs.Watch.Path, e);
                if (!isRepeated && !_isToldSoon)
                {
                    _isToldSoon = true;
                    Tell(RetryMicros, tell, isRepeated: false);
                }
            }

            if (isRepeated) { Tell(micros, tell, isRepeated); }
        });
    }

    // An exception of the disk is a fault's doing; any other is a bug.
    private void ReportBug(string rpc, Exception exception) => _cluster.Demand(
        exception is DiskException or CorruptFileException, SimCheck.Invariants, $"{rpc} on member {_node.Index + 1} failed: {exception}");
}

/// <summary>A request that a server has taken.</summary>
internal sealed class SimEtcdCall : IDisposable
{
    private readonly SimCluster _cluster;
    private readonly Action<SimEtcdCall> _ended;
    private readonly Func<Exception, RpcError> _failed;
    private readonly CancellationTokenSource _stop = new();
    private Task<RpcResult>? _result;

    public SimEtcdCall(SimCluster cluster, int life, Action<SimEtcdCall> ended, Func<Exception, RpcError> failed)
    {
        _cluster = cluster;
        Life = life;
        _ended = ended;
        _failed = failed;
    }

    /// <summary>The life of the node that took it.</summary>
    public int Life { get; }

    /// <summary>Tells the service that nobody waits.</summary>
    public CancellationToken Stop => _stop.Token;

    /// <summary>Answers of the node that it waits for.</summary>
    public int Waiting { get; set; }

    /// <summary>Null if it went well.</summary>
    public RpcError? Error { get; private set; }

    /// <summary>The answer's message, if it went well.</summary>
    public byte[] Response { get; private set; } = [];

    /// <summary>The answer of another node, which goes to the client as it came.</summary>
    public byte[]? PassedOn { get; set; }

    /// <summary>True once it has been answered.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>The service has begun.</summary>
    public void Begin(ValueTask<RpcResult> result) => _result = Whole(result);

    /// <summary>The caller gave up, or its deadline passed.</summary>
    public void Cancel() => _stop.Cancel();

    /// <summary>Its code ran as far as it could.</summary>
    public void Stepped()
    {
        if (HasEnded) { return; }
        if (!_result!.IsCompleted)
        {
            // It waits for the node, or it has left for a thread of its own.
            _cluster.Demand(Waiting > 0, SimCheck.Invariants, "a request's code went on outside of the simulator's thread");
            return;
        }

        HasEnded = true;
        RpcResult result = Result();

        // As GrpcAdaptor: the caller's own deadline explains all that fails after it.
        if (result.Error is not null && _stop.IsCancellationRequested) { result = RpcErrors.DeadlineExceeded; }
        Error = result.Error;
        Response = PassedOn ?? result.Response?.ToByteArray() ?? [];
        Dispose();
        _ended(this);
    }

    /// <inheritdoc/>
    public void Dispose() => _stop.Dispose();

    // The parts of a large answer are read by the call's own code, as far as the simulated client reads them: at once.
    private static async Task<RpcResult> Whole(ValueTask<RpcResult> result) => await (await result.ConfigureAwait(false)).InOne().ConfigureAwait(false);

    // As GrpcAdaptor: whatever comes out of the service is its failure.
    private RpcResult Result()
    {
        try
        {
            return _result!.GetAwaiter().GetResult();
        }
        catch (Exception e) when (e is OperationCanceledException or AnswerCutException)
        {
            return RpcErrors.Canceled;
        }
        catch (Exception e) when (e is not SimCrashException)
        {
            return _failed(e);
        }
    }
}
