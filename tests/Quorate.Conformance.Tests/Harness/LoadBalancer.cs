using System.Net;
using System.Net.Sockets;

namespace Quorate.Conformance.Tests;

/// <summary>Stands in front of several nodes where a program takes one address: a new connection goes to a node that answers.</summary>
internal sealed class LoadBalancer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly int[] _ports;
    private readonly bool _takesTurns;
    private volatile int _next;

    /// <param name="ports">The nodes'.</param>
    /// <param name="first">Index of the node that gets the first connection.</param>
    /// <param name="takesTurns">The next one gets the next; otherwise all go to one node until it is down.</param>
    public LoadBalancer(int[] ports, int first, bool takesTurns)
    {
        (_ports, _next, _takesTurns) = (ports, first, takesTurns);
        _listener.Start();
        _ = AcceptAsync();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>Index of the node that gets the next connection.</summary>
    public int Next => _next;

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                Socket client = await _listener.AcceptSocketAsync();
                Socket? server = await ConnectAsync();
                if (server is null)
                {
                    client.Dispose();
                    continue;
                }

                client.NoDelay = true;
                _ = PumpAsync(client, server);
                _ = PumpAsync(server, client);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The test is over.
        }
    }

    private async Task<Socket?> ConnectAsync()
    {
        foreach (int _ in _ports)
        {
            var server = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            try
            {
                await server.ConnectAsync(IPAddress.Loopback, _ports[_next]);
                if (_takesTurns) { _next = (_next + 1) % _ports.Length; }
                return server;
            }
            catch (SocketException)
            {
                server.Dispose();
                _next = (_next + 1) % _ports.Length;
            }
        }

        return null;
    }

    private static async Task PumpAsync(Socket from, Socket to)
    {
        byte[] buffer = new byte[64 * 1024];
        try
        {
            for (int count; (count = await from.ReceiveAsync(buffer)) > 0;) { await to.SendAsync(buffer.AsMemory(0, count)); }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // One of them is gone.
        }

        from.Dispose();
        to.Dispose();
    }
}
