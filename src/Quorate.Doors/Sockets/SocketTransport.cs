using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Common;

namespace Quorate.Doors.Sockets;

/// <summary>Where Kestrel gets its connections from on Linux; elsewhere from its own transport.</summary>
/// <param name="threadsOf">Returns the threads that serve the connections of an address.</param>
/// <param name="memory">Of the connections' pipes, and of Kestrel's parsers on them.</param>
internal sealed class SocketTransport(Func<EndPoint, SocketThreads> threadsOf, MemoryPool<byte> memory)
    : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    private const int Backlog = 512; // As Kestrel's.

    /// <summary>Limits the input of all connections together. Default: nothing does.</summary>
    public InputWindow? Window { get; init; }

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

        return new(new Listener(socket, threadsOf(endpoint), memory, Window, KeyspaceOf(endpoint)));
    }

    private sealed class Listener(
        Socket socket, SocketThreads threads, MemoryPool<byte> memory, InputWindow? window, string keyspace)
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
                    var connection = new SocketConnection(accepted, threads, memory, window, keyspace);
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
                    await Task.Delay(threads.Supervisor.Report("accept", e), cancellationToken).ConfigureAwait(false);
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
