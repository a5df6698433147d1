using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Common;
using Quorate.Node.Health;

namespace Quorate.Doors.Sockets;

/// <summary>Accepts the connections of clients for Kestrel.</summary>
/// <param name="threadsOf">Returns the threads that serve the connections of an address; null without epoll.</param>
/// <param name="memory">Of the connections' pipes, and of Kestrel's parsers on them.</param>
internal sealed class SocketTransport(Func<EndPoint, SocketThreads>? threadsOf, MemoryPool<byte> memory)
    : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    private const int Backlog = 512; // As Kestrel's.

    /// <summary>Limits the input of all connections together. Default: 2 GiB.</summary>
    public InputWindow Window { get; init; } = new(int.MaxValue, DoorScheduler.Pool);

    /// <summary>Takes the failures of the listeners.</summary>
    public Supervisor Supervisor { get; init; } = Supervisor.None;

    /// <summary>Returns the keyspace that an address serves.</summary>
    public Func<EndPoint, string> KeyspaceOf { get; init; } = static _ => "";

    /// <inheritdoc/>
    public bool CanBind(EndPoint endpoint) => endpoint is IPEndPoint;

    /// <inheritdoc/>
    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        Socket? socket = null;
        try
        {
            socket = ClientSockets.Bind(endpoint);
            socket.Listen(Backlog); // Of two that are bound to a port, the second one is refused here.
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            socket?.Dispose();
            throw new AddressInUseException(e.Message, e);
        }

        return new(new Listener(socket, threadsOf?.Invoke(endpoint), memory, this, KeyspaceOf(endpoint)));
    }

    private sealed class Listener(
        Socket socket, SocketThreads? threads, MemoryPool<byte> memory, SocketTransport owner, string keyspace)
        : IConnectionListener
    {
        private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

        public EndPoint EndPoint { get; } = socket.LocalEndPoint!;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (true)
            {
                Socket? accepted = null;
                try
                {
                    accepted = await socket.AcceptAsync(cancellationToken).ConfigureAwait(false);
                    accepted.NoDelay = true;
                    if (threads is null) { return new PortableConnection(accepted, memory, owner.Window, keyspace); }
                    var connection = new SocketConnection(accepted, threads, memory, owner.Window, keyspace);
                    connection.Start();
                    return connection;
                }
                catch (Exception e) when (accepted is null && e is ObjectDisposedException or SocketException { SocketErrorCode: SocketError.OperationAborted })
                {
                    return null; // It listens no more.
                }
                catch (Exception e) when (e is SocketException or IOException)
                {
                    accepted?.Dispose();
                    bool isGone = accepted is not null || e is SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.ConnectionAborted };
                    if (!isGone) { await Task.Delay(Pause, cancellationToken).ConfigureAwait(false); } // No files left, above all.
                }
                catch (Exception e) when (e is not OperationCanceledException)
                {
                    // Kestrel would never accept a connection on this port again.
                    accepted?.Dispose();
                    await Task.Delay(owner.Supervisor.Report("accept", e), cancellationToken).ConfigureAwait(false);
                }
            }
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            socket.Dispose();
            return default;
        }

        public ValueTask DisposeAsync() => UnbindAsync(default);
    }
}
