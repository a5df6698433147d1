using System.Net;
using System.Net.Sockets;

namespace Quorate.Testing;

/// <summary>Stands before the ports of a node, where clients connect: lets them in, holds up what they say, or refuses them.</summary>
/// <param name="doors">The ports.</param>
internal sealed class DoorGate(IReadOnlyList<DoorPlace> doors) : IDisposable
{
    private const int Buffer = 32 * 1024;

    private readonly Lock _gate = new();
    private readonly HashSet<Socket> _sockets = [];
    private readonly List<Socket> _listeners = [];
    private TaskCompletionSource? _held;

    /// <summary>Lets clients in.</summary>
    /// <exception cref="SocketException">A port is somebody else's.</exception>
    public void Open()
    {
        lock (_gate)
        {
            if (_listeners.Count > 0) { return; }
            foreach (DoorPlace door in doors)
            {
                var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                _listeners.Add(listener);
                listener.Bind(door.Clients);
                listener.Listen(128);
                _ = AcceptAsync(listener, door.Door);
            }
        }
    }

    /// <summary>Breaks all connections and refuses new ones, as a machine that is gone.</summary>
    public void Shut()
    {
        Release();
        lock (_gate)
        {
            foreach (Socket listener in _listeners) { listener.Dispose(); }
            _listeners.Clear();
            foreach (Socket socket in _sockets) { socket.Close(timeout: 0); } // With a reset.
            _sockets.Clear();
        }
    }

    /// <summary>Passes nothing on until it is released; connections stay.</summary>
    public void Hold()
    {
        lock (_gate) { _held ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously); }
    }

    /// <summary>Passes on what was held, and all else.</summary>
    public void Release()
    {
        lock (_gate)
        {
            _held?.SetResult();
            _held = null;
        }
    }

    /// <inheritdoc/>
    public void Dispose() => Shut();

    private async Task AcceptAsync(Socket listener, IPEndPoint door)
    {
        while (true)
        {
            Socket client;
            try
            {
                client = await listener.AcceptAsync().ConfigureAwait(false);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                return; // It is shut.
            }

            _ = ServeAsync(listener, client, door);
        }
    }

    private async Task ServeAsync(Socket listener, Socket client, IPEndPoint door)
    {
        using var server = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        using (client)
        {
            try
            {
                client.NoDelay = true;
                if (!TryEnter(listener, client, server)) { return; }
                Platform.DisableLoopbackSynRetries(server, door.Address.ToString());
                await server.ConnectAsync(door).ConfigureAwait(false);
                await Task.WhenAll(PassAsync(client, server), PassAsync(server, client)).ConfigureAwait(false);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // One end is gone, and the other hears of it by the end of its connection.
            }
            finally
            {
                lock (_gate)
                {
                    _sockets.Remove(client);
                    _sockets.Remove(server);
                }
            }
        }
    }

    private bool TryEnter(Socket listener, Socket client, Socket server)
    {
        lock (_gate) { return _listeners.Contains(listener) && _sockets.Add(client) && _sockets.Add(server); }
    }

    private async Task PassAsync(Socket from, Socket to)
    {
        byte[] buffer = new byte[Buffer];
        try
        {
            while (await from.ReceiveAsync(buffer).ConfigureAwait(false) is > 0 and var count)
            {
                Task held;
                lock (_gate) { held = _held?.Task ?? Task.CompletedTask; }
                await held.ConfigureAwait(false);
                for (int sent = 0; sent < count;) { sent += await to.SendAsync(buffer.AsMemory(sent, count - sent)).ConfigureAwait(false); }
            }

            to.Shutdown(SocketShutdown.Send);
        }
        catch
        {
            // The other way has nobody left to speak with.
            from.Dispose();
            to.Dispose();
            throw;
        }
    }
}
