using System.Net;
using System.Net.Sockets;

namespace Quorate.Lab.Processes;

/// <summary>
/// A port of this machine, kept for a node that is not up yet, or is dead: else the kernel could give it to a connection of any program. A bound socket does that, and on Linux lets
/// another one listen at the port; elsewhere nothing is kept.
/// </summary>
internal sealed class HeldPort : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    /// <summary>Keeps it from now on. One that is somebody else's is not kept: the node will say so.</summary>
    /// <param name="port">Which; 0: a free one.</param>
    public HeldPort(int port = 0)
    {
        Number = port;
        try
        {
            _socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            Number = ((IPEndPoint)_socket.LocalEndPoint!).Port;
        }
        catch (SocketException) when (port > 0)
        {
            _socket.Dispose();
        }

        if (!Platform.CanReservePorts) { _socket.Dispose(); }
    }

    /// <summary>Its number.</summary>
    public int Number { get; }

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();
}
