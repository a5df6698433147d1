using System.Collections.Immutable;
using Microsoft.AspNetCore.Http;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Doors.Limits;
using Quorate.Doors.Metrics;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Rpc.Http2;
using Quorate.Rpc.Routing;
using Quorate.Rpc.Transactions;
using Quorate.StateMachines.Cluster;

namespace Quorate.Rpc;

/// <summary>
/// The doors of all keyspaces: made when the first request for one comes, closed when it is deleted. What exists is what this
/// node has applied. Calls for a keyspace that it does not show are served by other members, which send theirs here.
/// </summary>
internal sealed class KeyspaceDoors : IHttp2Server, IAsyncDisposable
{
    private readonly RpcServerOptions _options;
    private readonly PortServices _services;
    private readonly Action<string, Exception> _reportBug;
    private readonly Lock _gate = new();
    private readonly KeyspaceDoor _default;
    private readonly CallRouter? _router;
    private readonly IAsyncDisposable? _compactor;
    private IDisposable? _checks;
    private ImmutableDictionary<ShardId, KeyspaceDoor> _others = ImmutableDictionary<ShardId, KeyspaceDoor>.Empty;
    private (KeyspaceList Keyspaces, ImmutableDictionary<ShardId, KeyspaceDoor> Doors) _checked = (KeyspaceList.Empty, ImmutableDictionary<ShardId, KeyspaceDoor>.Empty);
    private bool _isStopping;

    /// <param name="options">Of the default keyspace.</param>
    /// <param name="services">What the port serves.</param>
    /// <param name="log">Gets the lines of what doors do by themselves.</param>
    /// <param name="reportBug">As <see cref="RpcService"/>'s.</param>
    /// <param name="host">Carries the connections to other members.</param>
    public KeyspaceDoors(
        RpcServerOptions options, PortServices services, INodeLog log, Action<string, Exception> reportBug,
        DoorHost host)
    {
        int maxMessageBytes = options.MaxRequestBytes + KeyspaceDoor.OverheadBytes;
        _router = options.Node.CallConnections is { } calls
            ? new(options.Node, services.Rpcs, calls, host, this, maxMessageBytes, reportBug, options.Memory)
            : null;
        Forwarding = _router is null ? null : new(_router, options.Node, host);
        (_options, _services) = (options, services);
        _reportBug = reportBug;
        _default = new KeyspaceDoor(options, services, reportBug, _router, ofDefault: null);
        _compactor = options.HasRetention ? services.Keys.StartCompaction(options, ServiceOf, log) : null;
    }

    /// <summary>The way to the other members; null if the node has no connections to them.</summary>
    public Forwarding? Forwarding { get; }

    /// <summary>Streaming calls that are being served.</summary>
    public int OpenStreams => _default.Service.OpenStreams + _others.Values.Sum(static door => door.Service.OpenStreams);

    /// <summary>What was counted of each keyspace that is there.</summary>
    public IEnumerable<KeyspaceCalls> Calls =>
        [_default.Calls, .. _others.Where(other => _options.Node.Keyspaces.Find(other.Key) is not null).Select(static other => other.Value.Calls)];

    /// <summary>Begins to look after streams: those that want a leader and have none, those of deleted keyspaces.</summary>
    public void Start() => _checks = _options.Node.Supervisor.Every("etcd-streams", _options.ElectionTimeout, Check);

    /// <summary>Serves one request, whatever is wrong with it.</summary>
    public Task ServeAsync(HttpContext context)
    {
        if (context.Features.Get<CallingMember>() is not null) { return ServeMemberAsync(context); }
        (string? name, RpcError? error) = KeyspaceChoice.Of(context);
        if (error is null && TransactionRoute.Claims(context))
        {
            if (name is not null) { context.Features.Set(new SoughtKeyspace(name)); }
            return _default.ServeAsync(context);
        }

        if (error is null && _default.Gateway.RpcOf(context.Request) is var (unary, stream)
            && (unary?.Path ?? stream?.Path) is { } rpc)
        {
            error = Join(context.Features.Get<ConnectionKeyspaces>(), name, rpc);
        }

        KeyspaceDoor? door = error is null ? Find(name, out error) : null;
        if (door is not null) { return door.ServeAsync(context); }
        if (error == RpcErrors.KeyspaceNotHere && _default.Gateway.RpcOf(context.Request) is not (null, null))
        {
            context.Features.Set(new SoughtKeyspace(name!));
            return _default.ServeAsync(context);
        }

        JsonGateway.Refuse(context, error!);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public void Open(Http2Stream stream)
    {
        string path = stream.Path!;
        (string? name, RpcError? error) = KeyspaceChoice.Of(stream.Connection.Port?.Keyspace, stream.Keyspace, ref path);
        stream.Path = path;
        if (stream.Connection.IsOfMember)
        {
            if (FindShown(name) is { } shown) { shown.Grpc.Open(stream); }
            else { GrpcMessages.Refuse(stream, RpcErrors.KeyspaceNotHere); }
            return;
        }

        if (path != LimitedCalls.RangePath) { error ??= Join(stream.Connection.Keyspaces, name, path); }
        if (error is null && _router?.SendsOn(ShardOf(name), path) == true)
        {
            _router.Open(stream, name ?? KeyspaceRules.DefaultName);
            return;
        }

        KeyspaceDoor? door = error is null ? Find(name, out error) : null;
        if (door is null) { GrpcMessages.Refuse(stream, error!); }
        else { door.Grpc.Open(stream); }
    }

    /// <summary>The API of a keyspace; null if there is none of that name.</summary>
    public RpcService? ServiceOf(string? name) => Find(name, out _)?.Service;

    /// <summary>Adds what was counted of calls that others served, and the watchers of all keyspaces.</summary>
    public void WriteMetrics(MetricsText page)
    {
        _router?.WriteMetrics(page);
        IEnumerable<RpcService> services = _others
            .Where(other => _options.Node.Keyspaces.Find(other.Key) is not null)
            .Select(static other => other.Value.Service).Prepend(_default.Service);
        _services.Keys.WriteMetrics(page, services.Where(static service => service.Keys is not null));
    }

    /// <summary>Ends all streams, and refuses new ones: the server is about to stop.</summary>
    public void EndStreams()
    {
        _router?.EndStreams();
        lock (_gate) { _isStopping = true; }
        _default.Service.EndStreams();
        foreach (KeyspaceDoor door in _others.Values) { door.Service.EndStreams(); }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        EndStreams();
        if (_compactor is not null) { await _compactor.DisposeAsync().ConfigureAwait(false); }
        if (_router is not null) { await _router.DisposeAsync().ConfigureAwait(false); }
        _checks?.Dispose();
        await _default.DisposeAsync().ConfigureAwait(false);
        foreach (KeyspaceDoor door in _others.Values) { await door.DisposeAsync().ConfigureAwait(false); }
    }

    // Keyspaces share the client port, so a connection counts for one from its first limited call to it.
    private RpcError? Join(ConnectionKeyspaces? joined, string? name, string path)
    {
        name ??= KeyspaceRules.DefaultName;
        return joined is null || joined.Has(name) || !_services.Rpcs.IsLimited(path) || joined.TryJoin(name)
            ? null
            : RpcErrors.TooManyConnections(name);
    }

    // Whom a member that serves no other has to ask: what it sends on was judged by its own rules for HTTP.
    private Task ServeMemberAsync(HttpContext context)
    {
        if (Forwarding is not null && Forwarding.TryServe(context, out Task? serving)) { return serving; }
        if (FindShown(KeyspaceChoice.Of(context).Name) is { } door) { return door.Gateway.ServeAsync(context); }
        HttpExchange.Decline(context);
        return Task.CompletedTask;
    }

    // For other members, which ask the next one otherwise: a call is sent on once.
    private KeyspaceDoor? FindShown(string? name) =>
        Find(name, out _) is { } door && _options.Node.CanServe(door.Service.Shard)
        && !door.Service.Served.RefusesAsLearner
            ? door
            : null;

    // Of a name that is not known: the shard that would know it. Before this node has caught up with that, others are asked.
    private ShardId ShardOf(string? name) =>
        name is null or KeyspaceRules.DefaultName ? _options.Shard : _options.Node.Keyspaces.Find(name)?.Shard ?? _options.Node.ShardForUnknownKeyspace();

    private KeyspaceDoor? Find(string? name, out RpcError? error)
    {
        error = null;
        if (name is null or KeyspaceRules.DefaultName) { return _default; }
        if (_options.Node.Keyspaces.Find(name) is not { } keyspace)
        {
            error = !_options.Node.CanServe(_options.Node.ShardForUnknownKeyspace()) ? RpcErrors.KeyspaceNotHere
                : _options.Node.Keyspaces.FindIncludingRestoring(name) is null ? RpcErrors.KeyspaceNotFound
                : RpcErrors.Restoring;
            return null;
        }

        return _others.TryGetValue(keyspace.Shard, out KeyspaceDoor? door) ? door : Open(keyspace, out error);
    }

    private KeyspaceDoor? Open(Keyspace keyspace, out RpcError? error)
    {
        error = null;
        lock (_gate)
        {
            if (_others.TryGetValue(keyspace.Shard, out KeyspaceDoor? known)) { return known; }
            if (_isStopping)
            {
                error = RpcErrors.Stopped;
                return null;
            }

            RpcServerOptions options = _options with
            {
                Shard = keyspace.Shard,
                Keyspace = keyspace.Name,
                KeyspaceUrls = [.. _options.Ports.Where(port => port.Keyspace == keyspace.Name).Select(static port => port.Url)],
            };
            var door = new KeyspaceDoor(options, _services, _reportBug, _router, _default);
            _others = _others.Add(keyspace.Shard, door);
            return door;
        }
    }

    private void Check()
    {
        _default.Service.CheckLeader();
        (KeyspaceList list, ImmutableDictionary<ShardId, KeyspaceDoor> doors) = (_options.Node.Keyspaces, _others);
        bool isNew = _checked != (list, doors); // There may be thousands of them.
        foreach ((ShardId shard, KeyspaceDoor door) in doors)
        {
            if (isNew && list.Find(shard) is null) { Close(shard, door); }
            else { door.Service.CheckLeader(); }
        }

        _checked = (list, doors);
    }

    private void Close(ShardId shard, KeyspaceDoor door)
    {
        lock (_gate)
        {
            if (_isStopping) { return; }
            _others = _others.Remove(shard);
        }

        door.Service.EndStreams(RpcErrors.KeyspaceNotFound);
        _ = door.DisposeAsync().AsTask(); // Its driver ends by itself; nothing of it is waited for.
    }
}
