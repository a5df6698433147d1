using System.Net;
using System.Net.Sockets;
using Quorate.Cli;

namespace Quorate.Lab.Processes;

/// <summary>Tells by the first bytes of a connection between whom it is; null until they are enough. At the latest 512 are.</summary>
internal delegate RelayedLink? Recognizer(ReadOnlySpan<byte> start);

/// <summary>
/// Stands before a port of a node and passes on what comes, so that links can be cut without rights on this machine. Its threads block: whoever is woken by a message
/// sends it on, where the sockets of the thread pool wake two.
/// </summary>
internal sealed class Relay : IDisposable
{
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly Func<int> _called;
    private readonly Recognizer _recognizer;
    private readonly Lock _gate = new();
    private readonly List<RelayedConnection> _connections = [];
    private bool _isClosed;

    /// <summary>Listens from now on.</summary>
    /// <param name="port">Of this machine; 0: a free one.</param>
    /// <param name="called">The port of the node, now: it may have another one when it starts again.</param>
    /// <param name="recognizer">Whose link a connection is.</param>
    /// <exception cref="CliException">The port is taken.</exception>
    public Relay(int port, Func<int> called, Recognizer recognizer)
    {
        _called = called;
        _recognizer = recognizer;
        try
        {
            _listener.Bind(new IPEndPoint(IPAddress.Loopback, port));
            _listener.Listen(128);
        }
        catch (SocketException e)
        {
            _listener.Dispose();
            throw new CliException(ExitCode.Precondition, $"cannot listen on port {port}: {e.Message}", e);
        }

        Port = ((IPEndPoint)_listener.LocalEndPoint!).Port;
        Start(AcceptAll, "quorate-lab-accept");
    }

    /// <summary>Where it listens.</summary>
    public int Port { get; }

    /// <summary>Breaks the connections of a link, or all.</summary>
    public void Reset(RelayedLink? link = null)
    {
        foreach (RelayedConnection connection in Those(link)) { connection.Reset(); }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate) { _isClosed = true; }
        _listener.Dispose();
        foreach (RelayedConnection connection in Those(link: null)) { connection.Dispose(); }
    }

    private RelayedConnection[] Those(RelayedLink? link)
    {
        lock (_gate) { return [.. _connections.Where(connection => link is null || connection.Link == link)]; }
    }

    private static void Start(Action body, string name) => new Thread(() => body()) { IsBackground = true, Name = name }.Start();

    private void AcceptAll()
    {
        while (true)
        {
            Socket caller;
            try { caller = _listener.Accept(); }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                lock (_gate)
                {
                    if (_isClosed) { return; }
                }

                Thread.Sleep(100); // Out of file descriptors, most likely.
                continue;
            }

            var connection = new RelayedConnection(caller);
            bool isLate;
            lock (_gate)
            {
                isLate = _isClosed;
                _connections.Add(connection);
            }

            if (isLate) { connection.Dispose(); }
            else { Start(() => Serve(connection), "quorate-lab-there"); }
        }
    }

    private void Serve(RelayedConnection connection)
    {
        try
        {
            connection.Prepare();
            if (!connection.Recognize(_recognizer)) { return; }
            if (connection.Link!.IsSingle)
            {
                foreach (RelayedConnection old in Those(connection.Link).Where(one => one != connection)) { old.Dispose(); }
            }

            connection.Run(() => new IPEndPoint(IPAddress.Loopback, _called()));
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // An end is not there, or was reset: the other is told by the end of the connection.
        }
        finally
        {
            connection.Dispose();
            lock (_gate) { _connections.Remove(connection); }
        }
    }
}
