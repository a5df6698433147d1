using System.Net.Sockets;

namespace Quorate.StreamLoad;

/// <summary>A connection that puts load on a server, with blocking reads: its thread does nothing else.</summary>
internal abstract class StreamPeer : IDisposable
{
    /// <summary>Messages on their way at once where many are.</summary>
    protected const int Window = 256;

    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(4 * 1024 * 1024);
    private int _start;
    private int _end;

    /// <param name="port">On this machine.</param>
    protected StreamPeer(int port) => _socket.Connect("127.0.0.1", port);

    /// <summary>True if bytes have been received and not read yet.</summary>
    protected bool HasInput => _end > _start;

    /// <summary>Makes what all connections write to. Called on one of them.</summary>
    public abstract void Prepare(int connections);

    /// <summary>Makes the connection ready.</summary>
    public virtual void Begin()
    {
    }

    /// <summary>Sends, waits for an acknowledgement, and says how many messages that was for.</summary>
    public abstract int Step();

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();

    /// <summary>Sends all of it.</summary>
    protected void Send(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty) { bytes = bytes[_socket.Send(bytes)..]; }
    }

    /// <summary>The next bytes; valid until the next call.</summary>
    protected ReadOnlySpan<byte> Receive(int count)
    {
        if (_end - _start < count && _start + count > _buffer.Length)
        {
            _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
            (_start, _end) = (0, _end - _start);
        }

        while (_end - _start < count)
        {
            int received = _socket.Receive(_buffer.AsSpan(_end));
            if (received == 0) { throw new IOException("the server has hung up"); }
            _end += received;
        }

        _start += count;
        return _buffer.AsSpan(_start - count, count);
    }

    /// <summary>The next line, without its end.</summary>
    protected string ReceiveLine()
    {
        var line = new System.Text.StringBuilder();
        for (byte next = Receive(1)[0]; next != '\n'; next = Receive(1)[0]) { line.Append((char)next); }
        return line.ToString().TrimEnd('\r');
    }
}
