using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Rpc.Http2;
using ReadResult = System.IO.Pipelines.ReadResult;

namespace Quorate.Rpc.Routing;

/// <summary>
/// Serves connections of protocols in which a request means little without those before it: here as long as this node shows their keyspace, then by the same door of another
/// member, with all that the client sends and gets. If the keyspace leaves that one, it gives him back, and the next one is looked for here.
/// </summary>
/// <param name="router">Finds the members.</param>
/// <param name="node">This one.</param>
/// <param name="host">Has the doors.</param>
internal sealed class ConnectionRouting(CallRouter router, INodeClient node, DoorHost host)
{
    private const string Paths = "/quorate/connections/"; // And the door's name.

    private static readonly TimeSpan Farewell = TimeSpan.FromSeconds(1); // For the answers to a client who has sent his last.

    /// <summary>True of a request that brings another member's client.</summary>
    public static bool Brings(HttpContext context) => context.Request.Path.Value!.StartsWith(Paths, StringComparison.Ordinal);

    /// <inheritdoc cref="ConnectionRoute"/>
    public async Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, IMovingDoor door, DoorPort port, ReadOnlyMemory<byte> known)
    {
        var client = new RoutedClient(
            port.Keyspace!, port.NameAmong(door.Ports), Text(connection.RemoteEndPoint), Text(connection.LocalEndPoint),
            connection.Features.Get<CertificateUser>()?.Name ?? "", known)
        {
            Tls = node.Level < FeatureLevel.BucketSettings ? null : connection.Features.Get<TlsVersion>()?.Number,
        };
        await using RoutedTransfer? transfer = door.HasTransfers ? new(node.Time.Connections, router.Ending) : null;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(transfer?.Ended ?? router.Ending);
        await using ITimer farewell = NewFarewell(client.Keyspace, stop);
        using CancellationTokenRegistration closed = connection.ConnectionClosed.UnsafeRegister(
            static timer => ((ITimer)timer!).Change(TimeSpan.Zero, Farewell), farewell);
        while (true)
        {
            if (!KeyspaceHandle.IsHeldByOthers(node, client.Keyspace))
            {
                ReadOnlyMemory<byte>? next =
                    await door.ServeAsync(connection, port, client.Known).ConfigureAwait(false);
                if (next is null || port.IsShared) { return next; }
                client = client with { Known = next.Value };
                continue;
            }

            if (port.IsShared)
            {
                // A member of an earlier release would keep the connection, and answer for all services.
                if (node.Level < FeatureLevel.SharedPorts) { return client.Known; }
                transfer?.ClientSends();
            }

            var sent = new RoutedConnection(router.Callers, connection, Paths + door.Name, client, stop.Token)
            {
                Transfer = transfer,
                Input = node.Level < FeatureLevel.InputWindows ? null : connection.Features.Get<InputWindow.Turn>(),
            };
            SentCallEnd end = await router.RouteAsync(sent, isConnection: true).ConfigureAwait(false);
            if (sent.GivenBack is not null && port.IsShared) { return sent.GivenBack; }
            if (sent.GivenBack is { } back) { client = client with { Known = back }; }
            else if (end != SentCallEnd.None)
            {
                if (end is SentCallEnd.Declined or SentCallEnd.Crowded) { await connection.Transport.Output.WriteAsync(door.AwayAnswer).ConfigureAwait(false); }
                return null;
            }
        }
    }

    /// <summary>Serves a client whom another member has sent on, or declines him.</summary>
    public async Task TakeAsync(HttpContext context)
    {
        string name = context.Request.Path.Value![Paths.Length..];
        RoutedClient? client = await RoutedClient.ReadAsync(context.Request.BodyReader, context.RequestAborted).ConfigureAwait(false);
        bool isShown = client is not null && node.Keyspaces.Find(client.Keyspace) is { } keyspace
            && node.CanServe(keyspace.Shard) && !KeyspaceHandle.IsHeldByOthers(node, client.Keyspace);
        if (!isShown || host.Doors.FirstOrDefault(door => door.Name == name) is not IMovingDoor door
            || host.TryEnterForwarded(client!.Keyspace) is not { } allowance)
        {
            HttpExchange.Decline(context);
            return;
        }

        try { await ServeTakenAsync(context, door, client, allowance).ConfigureAwait(false); }
        finally { host.LeaveForwarded(client.Keyspace); }
    }

    private async Task ServeTakenAsync(
        HttpContext context, IMovingDoor door, RoutedClient client, ConnectionAllowance allowance)
    {
        if (context.Request.BodyReader is HttpRequestBody body) { body.ReportsDrains = true; }
        context.Features.GetRequiredFeature<IHttpMinResponseDataRateFeature>().MinDataRate = null; // He may take nothing for as long as he likes.
        await context.Response.StartAsync(context.RequestAborted).ConfigureAwait(false); // From here on he is ours.
        var port = new DoorPort(client.Port.Split('/')[0], new IPEndPoint(IPAddress.None, 0)) { Keyspace = client.Keyspace, NameElsewhere = client.Port };
        using var closed = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        var connection = new TakenConnection(context, client) { ConnectionClosed = closed.Token };
        connection.Features.Set(port);
        connection.Features.Set(allowance);
        connection.Features.Set(host.Options.AwsServices);
        connection.Features.Set(context.Features.Get<CallingMember>());
        if (client.User.Length > 0) { connection.Features.Set(new CertificateUser(client.User)); }
        if (client.Tls is { } version) { connection.Features.Set(new TlsVersion(version)); }
        Task serving = host.CountAsync(door, async () =>
        {
            ReadOnlyMemory<byte>? next = await door.ServeAsync(connection, port, client.Known).ConfigureAwait(false);
            if (next is { } known) { await connection.GiveBackAsync(known).ConfigureAwait(false); }
        });

        // As with a socket, the door learns that the client has closed before it has read all of the input.
        await Task.WhenAny(serving, HttpExchange.WhenReceived(context)).ConfigureAwait(false);
        if (!serving.IsCompleted) { await closed.CancelAsync().ConfigureAwait(false); }
        await serving.ConfigureAwait(false);
    }

    // Ends the call of a client that has closed, at the second tick without a limit. A limited keyspace may still be
    // delaying the client's requests, so the member that serves it ends the call.
    private ITimer NewFarewell(string keyspace, CancellationTokenSource stop)
    {
        int ticks = 0;
        return node.Time.Connections.CreateTimer(Tick, null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        void Tick(object? state)
        {
            if (router.Callers.IsLimited(keyspace)) { ticks = 0; }
            else if (++ticks > 1) { stop.Cancel(); }
        }
    }

    private static string Text(EndPoint? address) => address?.ToString() ?? "";

    // His connection to another member, as if it had come here.
    private sealed class TakenConnection : DefaultConnectionContext
    {
        private readonly HttpContext _context;

        public TakenConnection(HttpContext context, RoutedClient client)
            : base("routed")
        {
            _context = context;
            Transport = new Ends(context.Request.BodyReader, new PieceWriter(context.Response.BodyWriter));
            RemoteEndPoint = IPEndPoint.TryParse(client.Remote, out IPEndPoint? remote) ? remote : null;
            LocalEndPoint = IPEndPoint.TryParse(client.Local, out IPEndPoint? local) ? local : null;
        }

        // The other member stops sending when it reads that; what has come until then goes back with what the next door must know.
        public async Task GiveBackAsync(ReadOnlyMemory<byte> known)
        {
            PipeWriter answer = _context.Response.BodyWriter;
            answer.Write(PieceWriter.Last);
            answer.Write(known.Span);
            await answer.FlushAsync(_context.RequestAborted).ConfigureAwait(false);
            PipeReader requests = _context.Request.BodyReader;
            while (true)
            {
                ReadResult read = await requests.ReadAsync(_context.RequestAborted).ConfigureAwait(false);
                foreach (ReadOnlyMemory<byte> part in read.Buffer) { answer.Write(part.Span); }
                requests.AdvanceTo(read.Buffer.End);
                await answer.FlushAsync(_context.RequestAborted).ConfigureAwait(false);
                if (read.IsCompleted) { return; }
            }
        }

        public override void Abort(ConnectionAbortedException abortReason)
        {
            _context.Abort();
            _context.Request.BodyReader.CancelPendingRead(); // Nothing more comes: the other member has lost interest.
        }
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
