using System.IO.Pipelines;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;

namespace Quorate.Doors.Sockets;

/// <summary>A connection over a stream, such as TLS makes of a socket. Everything on it goes on on the thread pool.</summary>
internal sealed class StreamConnection : DefaultConnectionContext
{
    private readonly Stream _stream;
    private readonly Socket _socket;

    /// <param name="stream">To be disposed of with this.</param>
    /// <param name="socket">Below it.</param>
    public StreamConnection(Stream stream, Socket socket)
    {
        _stream = stream;
        _socket = socket;
        ConnectionId = $"stream {socket.Handle}";
        LocalEndPoint = socket.LocalEndPoint;
        RemoteEndPoint = socket.RemoteEndPoint;
        Transport = new Ends(PipeReader.Create(stream, new(leaveOpen: true)), PipeWriter.Create(stream, new(leaveOpen: true)));
    }

    /// <summary>Closes the connection at once; whoever reads or writes learns of it.</summary>
    public override void Abort(ConnectionAbortedException abortReason) => _socket.Close(timeout: 0);

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await _stream.DisposeAsync().ConfigureAwait(false);
        await base.DisposeAsync().ConfigureAwait(false);
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
