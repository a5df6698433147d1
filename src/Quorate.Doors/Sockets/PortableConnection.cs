using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Quorate.Doors.Common;

namespace Quorate.Doors.Sockets;

/// <summary>
/// A client's connection on a system without epoll. It has the limits of a <see cref="SocketConnection"/>, and runs on
/// the thread pool.
/// </summary>
internal sealed class PortableConnection : DefaultConnectionContext, IMemoryPoolFeature
{
    private const int MinRoom = 2048;

    private readonly Socket _socket;
    private readonly Pipe _input;
    private readonly Pipe _output;
    private readonly InputWindow.Turn _turn;
    private readonly SemaphoreSlim _resumed = new(0);
    private readonly CancellationTokenSource _closing = new(); // Nothing more is sent, so the input ends too.
    private readonly CancellationTokenSource _closed = new();
    private readonly Task _running;
    private Exception? _abortReason;
    private bool _hasClientClosed;
    private bool _isDisposed;

    /// <summary>Takes a connected socket over, and begins to receive and to send.</summary>
    public PortableConnection(Socket socket, MemoryPool<byte> memory, InputWindow window, string keyspace)
    {
        (_socket, MemoryPool, ConnectionClosed) = (socket, memory, _closed.Token);
        (LocalEndPoint, RemoteEndPoint) = (socket.LocalEndPoint, socket.RemoteEndPoint);
        var allowance = ConnectionAllowance.For(window.Connections, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);
        (_input, _output) = (NewPipe(InputWindow.UnreadSteps * allowance.Bytes), NewPipe(allowance.Bytes));
        _turn = window.Open(keyspace, allowance.Bytes, () => _resumed.Release());
        Transport = new Ends(new SocketReader(_input.Reader, _turn), _output.Writer);
        Features.Set(allowance);
        Features.Set(_turn);
        Features.Set<IMemoryPoolFeature>(this);
        _running = Task.WhenAll(Task.Run(ReceiveAsync), SendAsync());
    }

    /// <inheritdoc/>
    public MemoryPool<byte> MemoryPool { get; }

    /// <summary>Closes the connection at once. The client sees a reset, and the reader here gets the reason.</summary>
    public override void Abort(ConnectionAbortedException abortReason)
    {
        if (Interlocked.CompareExchange(ref _abortReason, abortReason, null) is not null) { return; }
        _socket.Close(timeout: 0);
        _output.Reader.CancelPendingRead();
    }

    /// <summary>Sends what was written, and closes the socket.</summary>
    public override async ValueTask DisposeAsync()
    {
        await _input.Reader.CompleteAsync().ConfigureAwait(false);
        await _output.Writer.CompleteAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!Interlocked.Exchange(ref _isDisposed, true))
        {
            _turn.Close();
            if (_hasClientClosed || _abortReason is not null) { _socket.Dispose(); }
            else { _ = LingeringClose.RunAsync(_socket); }
            _resumed.Dispose();
            _closing.Dispose();
            _closed.Dispose();
        }

        await base.DisposeAsync().ConfigureAwait(false);
    }

    private static List<ArraySegment<byte>> SegmentsOf(ReadOnlySequence<byte> bytes)
    {
        var segments = new List<ArraySegment<byte>>();
        foreach (ReadOnlyMemory<byte> part in bytes)
        {
            segments.Add(MemoryMarshal.TryGetArray(part, out ArraySegment<byte> array) ? array : part.ToArray());
        }

        return segments;
    }

    private Pipe NewPipe(int maxBytes) => new(new(
        MemoryPool, pauseWriterThreshold: maxBytes, resumeWriterThreshold: maxBytes / 2,
        useSynchronizationContext: false));

    private async Task ReceiveAsync()
    {
        CancellationToken stop = _closing.Token;
        Exception? failure = null;
        try
        {
            for (bool hasMore = false, hasWaited = false; !_hasClientClosed; hasWaited &= hasMore)
            {
                // An idle connection holds no buffer.
                if (!hasMore) { await _socket.ReceiveAsync(Memory<byte>.Empty, stop).ConfigureAwait(false); }
                while (!_turn.IsFree && !_turn.TryReceive(_socket.Available))
                {
                    hasWaited = true;
                    await _resumed.WaitAsync(stop).ConfigureAwait(false);
                }

                Memory<byte> room = _input.Writer.GetMemory(MinRoom);
                int received = await _socket.ReceiveAsync(room, stop).ConfigureAwait(false);
                (hasMore, _hasClientClosed) = (received == room.Length && _socket.Available > 0, received == 0);
                _turn.NoteReceived(received, hasMore);

                // The door must learn of a close before it serves input that has waited.
                if (hasWaited && _socket.Poll(0, SelectMode.SelectRead) && _socket.Available == 0)
                {
                    _turn.NoteClientEnded();
                }

                _input.Writer.Advance(received);
                if ((await _input.Writer.FlushAsync(stop).ConfigureAwait(false)).IsCompleted) { break; }
            }
        }
        catch (SocketException e)
        {
            failure = new ConnectionResetException(e.Message, e);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // This side has ended the connection.
        }
        catch (OutOfMemoryException e)
        {
            Abort(new("the server has no memory to receive the request", e));
        }

        await _input.Writer.CompleteAsync(_abortReason ?? failure).ConfigureAwait(false);
        await _closed.CancelAsync().ConfigureAwait(false);
    }

    private async Task SendAsync()
    {
        try
        {
            while (await _output.Reader.ReadAsync().ConfigureAwait(false) is { IsCanceled: false } read
                && !(read.IsCompleted && read.Buffer.IsEmpty))
            {
                ReadOnlySequence<byte> bytes = read.Buffer;
                int sent = bytes.IsSingleSegment
                    ? await _socket.SendAsync(bytes.First).ConfigureAwait(false)
                    : await _socket.SendAsync(SegmentsOf(bytes)).ConfigureAwait(false);
                _output.Reader.AdvanceTo(bytes.GetPosition(sent));
            }

            _socket.Shutdown(SocketShutdown.Send);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The writer learns of it from its next flush.
        }
        finally
        {
            await _output.Reader.CompleteAsync().ConfigureAwait(false);
            await _closing.CancelAsync().ConfigureAwait(false);
        }
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
