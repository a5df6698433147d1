using System.Collections.Immutable;
using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Node.Logging;
using Quorate.Node.Peers;
using Quorate.Rpc.Http;
using Quorate.Rpc.Http2;
using Quorate.Rpc.Routing;

namespace Quorate.Rpc;

/// <summary>
/// The door of the client port: gRPC, its JSON gateway, the transaction API and the status pages. Members, metrics and
/// the audit log know it by the name <c>etcd</c>.
/// </summary>
public sealed class RpcServer : IShardDoor
{
    internal const string DoorName = DoorNames.Etcd;

    private readonly KeyspaceDoors _doors;
    private readonly HttpEntry _http;
    private readonly ICallConnections? _members;
    private readonly DoorHost _host;
    private IAsyncDisposable? _adminWork;

    /// <summary>Creates it.</summary>
    /// <param name="options">Where and what.</param>
    /// <param name="services">What the port serves.</param>
    /// <param name="host">Listens for it.</param>
    /// <param name="log">Gets a line for each failure of ours and, at most one per minute and kind, for noise from clients.</param>
    /// <exception cref="ArgumentException">The options have problems; the message names all of them.</exception>
    internal RpcServer(RpcServerOptions options, PortServices services, DoorHost host, INodeLog log)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(host);
        string[] problems = [.. options.Problems()];
        if (problems.Length > 0) { throw new ArgumentException(string.Join(" ", problems), nameof(options)); }

        var limiter = new LineLimiter(TimeSpan.FromMinutes(1));
        Ports = options.Ports;
        options = options with
        {
            Doors = host.Doors,
            Slow = host.Slow,
            Audit = host.Options.Audit,
            Opened = host.Options.Opened,
        };
        _doors = new KeyspaceDoors(options, services, log, (rpc, exception) =>
        {
            if (!limiter.MayWrite(rpc, out long suppressed)) { return; }
            log.Write(
                LogSeverity.Error,
                "etcd-rpc-failed",
                new LogField("rpc", rpc),
                new LogField("exception", exception.ToString()),
                new LogField("suppressed", suppressed));
        }, host);
        var limits = new ConnectionLimits
        {
            MaxStreams = options.MaxStreamsPerConnection,
            MaxRequestBytes = options.MaxRequestBytes + KeyspaceDoor.OverheadBytes + Http2Connection.GrpcPrefixBytes,
            Memory = options.Memory,
            Clock = options.Scheduler.ForConnections,
            PingAfter = options.KeepAliveInterval,
            PingTimeout = options.KeepAliveTimeout,
        };
        _http = new HttpEntry(host, _doors, limits, log);
        _host = host;
        _members = options.Node.CallConnections;
        Admin = _doors.ServiceOf(null)!.Admin;
        host.ServeMember = connection => new Http2Connection(connection, _doors, OfMembers(limits)).RunAsync();
    }

    /// <inheritdoc/>
    public string Name => DoorName;

    /// <inheritdoc/>
    public ImmutableArray<DoorPort> Ports { get; }

    /// <inheritdoc/>
    public ImmutableArray<SslApplicationProtocol> TlsProtocols => HttpEntry.TlsProtocols;

    /// <summary>Streaming calls that are being served.</summary>
    public int OpenStreams => _doors.OpenStreams;

    /// <inheritdoc/>
    public IEnumerable<KeyspaceCalls> Calls => _doors.Calls;

    /// <summary>The administration of the default keyspace.</summary>
    internal IAdminService Admin { get; }

    /// <inheritdoc cref="KeyspaceDoors.Forwarding"/>
    internal Forwarding? Forwarding => _doors.Forwarding;

    /// <summary>Starts a host that has this door alone, and installs forwarding.</summary>
    /// <param name="options">Where and what.</param>
    /// <param name="services">What the port serves.</param>
    /// <param name="log">As above.</param>
    /// <param name="hostOptions">Limits on connections, and certificates.</param>
    /// <exception cref="ArgumentException">The options have problems; the message names all of them.</exception>
    /// <exception cref="IOException">An address cannot be listened on.</exception>
    internal static Task<DoorHost> StartAsync(
        RpcServerOptions options, PortServices services, INodeLog log, DoorHostOptions? hostOptions = null) =>
        DoorHost.StartAsync(hostOptions ?? new(), host =>
        {
            var door = new RpcServer(options, services, host, log);
            door.Forwarding?.Install();
            return [door];
        }, log);

    /// <inheritdoc/>
    ValueTask<ShardAnswer> IShardDoor.AnswerAsync(
        ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop) =>
        Admin.AnswerAsync(shard, question, stop);

    /// <summary>The API of a keyspace, for what this process serves itself; null: there is none of that name now.</summary>
    /// <param name="keyspace">Its name; null: the one that every cluster has.</param>
    internal RpcService? ServiceOf(string? keyspace) => _doors.ServiceOf(keyspace);

    /// <inheritdoc/>
    public void Start()
    {
        _doors.Start();
        _adminWork = Admin.Start();
        _members?.AcceptHandler = _host.Take;
    }

    /// <inheritdoc/>
    public Task ServeAsync(ConnectionContext connection, DoorPort port) => _http.ServeAsync(connection, port);

    /// <inheritdoc/>
    public void EndStreams()
    {
        _members?.AcceptHandler = null;
        _doors.EndStreams();
    }

    /// <inheritdoc/>
    public void WriteMetrics(MetricsText page, string? keyspace)
    {
        if (keyspace is null) { _doors.WriteMetrics(page); }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_adminWork is not null) { await _adminWork.DisposeAsync().ConfigureAwait(false); }
        await _doors.DisposeAsync().ConfigureAwait(false);
    }

    // One connection brings the calls of many clients, whose limits their own member keeps.
    private static ConnectionLimits OfMembers(ConnectionLimits ofClients) => ofClients with
    {
        MaxStreams = 1_000_000,
        FirstWindowBytes = 256 * 1024, // A forwarded connection may be as far ahead of its door as a socket.
        MaxPartialBytes = 1024 * 1024 * 1024, // Each client may be a window ahead of its door, as at its own member.
        MaxHeaderBytes = 2 * ofClients.MaxHeaderBytes,
        PingAfter = TimeSpan.FromSeconds(10),
        PingTimeout = TimeSpan.FromSeconds(10),
    };
}
