using System.Net.Sockets;
using Quorate.Core;
using Quorate.Node.Peers;

namespace Quorate.Testing;

/// <summary>What the nodes of a cluster say to each other, and which of it is held back.</summary>
/// <remarks>
/// A connection between two nodes is made by one of them, so that its stream is the place to hold up both ways. Nothing is ever left out of a stream: what is held back comes late, or
/// the connection ends, as on a network.
/// </remarks>
internal sealed class NodeLinks(NodePlace[] places)
{
    // How often who is held up looks whether the connection is still there: nothing wakes it when that is closed.
    private const int LookEvery = 20;

    private readonly object _gate = new();
    private readonly bool[,] _isCut = new bool[places.Length, places.Length];

    /// <summary>Holds back what one node sends to another.</summary>
    public void Cut(int from, int to)
    {
        lock (_gate) { _isCut[from, to] = true; }
    }

    /// <summary>Lets everything through again.</summary>
    public void Heal()
    {
        lock (_gate)
        {
            Array.Clear(_isCut);
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>True if two nodes hear each other.</summary>
    public bool AreJoined(int one, int other)
    {
        lock (_gate) { return one == other || (!_isCut[one, other] && !_isCut[other, one]); }
    }

    /// <summary>Puts a node's connections under this control.</summary>
    public PeerOptions Control(int node, PeerOptions links) => links with
    {
        // Who was cut off is found again soon.
        MaxReconnectDelay = TimeSpan.FromMilliseconds(100),
        Streams = (socket, dialed) =>
        {
            Stream stream = links.Streams(socket, dialed);
            int called = dialed is null ? -1 : Array.FindIndex(places, place => place.Peers.Port == dialed.Port && place.Peers.Address.ToString() == dialed.Host);
            return called < 0 ? stream : new HeldStream(this, socket, stream, node, called);
        },
    };

    private void Pass(int from, int to, Socket socket)
    {
        lock (_gate)
        {
            while (_isCut[from, to])
            {
                if (socket.SafeHandle.IsClosed) { throw new IOException("the connection was closed while the network was cut"); }
                Monitor.Wait(_gate, LookEvery);
            }
        }
    }

    private async ValueTask PassAsync(int from, int to, Socket socket, CancellationToken stop)
    {
        while (Volatile.Read(ref _isCut[from, to]) && !socket.SafeHandle.IsClosed)
        {
            await Task.Delay(LookEvery, stop).ConfigureAwait(false);
        }
    }

    private sealed class HeldStream(NodeLinks links, Socket socket, Stream inner, int caller, int called)
        : SequentialStream
    {
        public override bool CanRead => true;

        public override bool CanWrite => true;

        public override int Read(Span<byte> buffer)
        {
            int count = inner.Read(buffer);
            links.Pass(called, caller, socket);
            return count;
        }

        public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            links.Pass(caller, called, socket);
            inner.Write(buffer);
        }

        public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

        public override void Flush() => inner.Flush();

        // Calls between members use these. The base class would let a write wait until a pending read has ended.
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            int count = await inner.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            await links.PassAsync(called, caller, socket, cancellationToken).ConfigureAwait(false);
            return count;
        }

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken)
        {
            await links.PassAsync(caller, called, socket, cancellationToken).ConfigureAwait(false);
            await inner.WriteAsync(buffer, cancellationToken).ConfigureAwait(false);
        }

        public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

        protected override void Dispose(bool disposing)
        {
            if (disposing) { inner.Dispose(); }
            base.Dispose(disposing);
        }
    }
}
