using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Quorate.Doors.Common;

namespace Quorate.Rpc.Http2;

/*
 * The answers' way. Frames are written under the lock into the connection's pipe. While the client takes nothing, and the pipe is full, what answers and
 * acknowledges goes to a backlog, and whoever sends data waits. The windows of the protocol bound data; the backlog has a limit of its own.
 */
internal sealed partial class Http2Connection
{
    /// <summary>Bytes before a gRPC message: compressed or not, and its length.</summary>
    public const int GrpcPrefixBytes = 5;

    /// <summary>The least input that <see cref="NoteDrained"/> reports.</summary>
    public const int MinReportedBytes = 512;

    private const int MaxBacklogBytes = 8 * 1024 * 1024;
    private const int MostAtOnce = 64 * 1024;

    // A client that opens no window for so long has no answer coming; watches may wait for ever.
    private static readonly TimeSpan MostPatience = TimeSpan.FromMinutes(1);

    private readonly PipeWriter _output;
    private ArrayBufferWriter<byte> _backlog = new();
    private byte[] _scratch = [];
    private TaskCompletionSource _unblocked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _initialSendWindow = Http2.DefaultWindow;
    private long _sendWindow = Http2.DefaultWindow;
    private bool _isFlushPending;
    private bool _isFlushDue;
    private bool _mustTellTableSize; // With the next headers: the client has lowered the limit of our table.
    private int _unflushed;
    private volatile int _batchThread; // Reads frames now: what it writes is flushed when it is done with what came.
    private long _lastHeard;
    private long _pingedAfter = -1;
    private long _pingedAt;

    // The block of an answer's headers: field 8 (status 200), then a literal without indexing by the name of field 31, content-type.
    private static readonly byte[] AnswerBlock = [0x88, 0x0F, 0x10, 16, .. "application/grpc"u8];

    private int MostInBacklog => 4 * _allowance; // Answers beyond it wait for the client.

    private int MaxSpareStreams => _allowance switch
    {
        RequestMemory.SmallBytes => int.MaxValue,
        ConnectionAllowance.MinBytes => 1,
        _ => _allowance / 1024,
    };

    private static ReadOnlySpan<byte> StatusName => "grpc-status"u8;

    private static ReadOnlySpan<byte> MessageName => "grpc-message"u8;

    private static ReadOnlySpan<byte> ServedName => "quorate-served"u8;

    /// <summary>Sends the whole answer of a unary call, at once if the windows allow.</summary>
    /// <param name="stream">The call.</param>
    /// <param name="message">The answer; written before this returns.</param>
    public ValueTask AnswerAsync<T>(Http2Stream stream, scoped T message)
        where T : struct, IAnswerMessage, allows ref struct
    {
        int size = message.Size;
        int body = GrpcPrefixBytes + size;
        int headers = Http2.HeaderBytes + AnswerBlock.Length;
        int trailerBlock = 2 + StatusName.Length + 2 + ServedSize(stream);
        int trailers = Http2.HeaderBytes + trailerBlock;
        lock (_gate)
        {
            if (stream.HasEnded || _isDead) { return default; }
            if (body <= Http2.MaxFrameBytes && body <= stream.SendWindow && body <= _sendWindow && _backlog.WrittenCount < MostInBacklog && !_mustTellTableSize)
            {
                stream.SendWindow -= body;
                _sendWindow -= body;
                Span<byte> frames = Reserve(headers + Http2.HeaderBytes + body + trailers);
                Http2.WriteHeader(frames, AnswerBlock.Length, FrameKind.Headers, Http2.EndHeaders, stream.Id);
                AnswerBlock.CopyTo(frames[Http2.HeaderBytes..]);
                frames = frames[headers..];
                Http2.WriteHeader(frames, body, FrameKind.Data, 0, stream.Id);
                frames[Http2.HeaderBytes] = 0;
                BinaryPrimitives.WriteInt32BigEndian(frames[(Http2.HeaderBytes + 1)..], size);
                message.WriteTo(frames.Slice(Http2.HeaderBytes + GrpcPrefixBytes, size));
                frames = frames[(Http2.HeaderBytes + body)..];
                Http2.WriteHeader(frames, trailerBlock, FrameKind.Headers, Http2.EndHeaders | Http2.EndStream, stream.Id);
                frames = frames[Http2.HeaderBytes..];
                WriteServed(frames[HpackWriter.Write(frames, StatusName, "0"u8)..], stream);
                End(stream);
                FlushLater();
                return default;
            }
        }

        byte[] bytes = ArrayPool<byte>.Shared.Rent(body);
        bytes[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(1), size);
        message.WriteTo(bytes.AsSpan(GrpcPrefixBytes, size));
        return AnswerInPartsAsync(stream, bytes, body);
    }

    /// <summary>Sends a part of the answer's body, as fast as the client takes it.</summary>
    /// <exception cref="OperationCanceledException">The token was cancelled, or nobody reads the answer any more.</exception>
    /// <exception cref="TimeoutException">The client has taken nothing for a minute, and may not (<see cref="Http2Stream.MayStall"/>).</exception>
    public async ValueTask SendAsync(Http2Stream stream, ReadOnlyMemory<byte> bytes, CancellationToken stop)
    {
        while (true)
        {
            Task wait;
            lock (_gate)
            {
                stream.Unsent = bytes.Length;
                if (stream.HasEnded || _isDead) { throw new OperationCanceledException("nobody reads the answer"); }
                if (!stream.HasSentHeaders)
                {
                    AnswerBlock.CopyTo(ReserveHeaders(stream.Id, AnswerBlock.Length, 0));
                    stream.HasSentHeaders = true;
                    Flush();
                }

                int length = (int)Math.Max(0, Math.Min(Math.Min(bytes.Length, MostAtOnce), Math.Min(stream.SendWindow, _sendWindow)));
                if (_isFlushPending)
                {
                    wait = _unblocked.Task;
                }
                else if (length > 0 || bytes.IsEmpty)
                {
                    WriteData(stream, bytes.Span[..length]);
                    bytes = bytes[length..];
                    Flush();
                    if (bytes.IsEmpty) { return; }
                    continue;
                }
                else
                {
                    stream.WindowOpened ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                    wait = stream.WindowOpened.Task;
                }
            }

            await (stream.MayStall ? wait.WaitAsync(stop) : wait.WaitAsync(MostPatience, _limits.Clock, stop))
                .ConfigureAwait(false);
        }
    }

    /// <summary>Ends a call with its status: after what was sent, or as all of the answer.</summary>
    /// <param name="stream">The call.</param>
    /// <param name="status">The number of gRPC's status.</param>
    /// <param name="message">What goes into <c>grpc-message</c>, encoded; null for none.</param>
    public void Finish(Http2Stream stream, int status, string? message)
    {
        byte[] text = message is null ? [] : System.Text.Encoding.ASCII.GetBytes(message.Length <= 8000 ? message : message[..8000]);
        Span<byte> digits = stackalloc byte[2];
        status.TryFormat(digits, out int digitCount);
        int block = (stream.HasSentHeaders ? 0 : AnswerBlock.Length) + HpackWriter.Size(StatusName.Length, digitCount)
            + (message is null ? ServedSize(stream) : HpackWriter.Size(MessageName.Length, text.Length));
        lock (_gate)
        {
            if (stream.HasEnded || _isDead) { return; }
            Span<byte> to = ReserveHeaders(stream.Id, block, Http2.EndStream);
            if (!stream.HasSentHeaders)
            {
                AnswerBlock.CopyTo(to);
                to = to[AnswerBlock.Length..];
            }

            int written = HpackWriter.Write(to, StatusName, digits[..digitCount]);
            if (message is not null) { HpackWriter.Write(to[written..], MessageName, text); }
            else { WriteServed(to[written..], stream); }
            End(stream);
            FlushLater();
        }
    }

    /// <summary>Sends an answer that another member has made, or the end of one.</summary>
    /// <param name="stream">The call.</param>
    /// <param name="head">Its headers as they came, which need no table; empty if there are none, or they were sent.</param>
    /// <param name="body">All of the body that was not sent.</param>
    /// <param name="trailers">As the headers; empty if there are none.</param>
    /// <returns>False if the client does not take so much at once: nothing was sent.</returns>
    public bool TryFinish(Http2Stream stream, ReadOnlySpan<byte> head, ReadOnlySpan<byte> body, ReadOnlySpan<byte> trailers)
    {
        lock (_gate)
        {
            if (stream.HasEnded || _isDead) { return true; }
            bool fits = body.Length <= Http2.MaxFrameBytes && body.Length <= stream.SendWindow && body.Length <= _sendWindow && _backlog.WrittenCount < MostInBacklog;
            if (!fits && !body.IsEmpty) { return false; }
            if (!head.IsEmpty) { head.CopyTo(ReserveHeaders(stream.Id, head.Length, 0)); }
            if (!body.IsEmpty || trailers.IsEmpty)
            {
                stream.SendWindow -= body.Length;
                _sendWindow -= body.Length;
                Span<byte> frame = Reserve(Http2.HeaderBytes + body.Length);
                Http2.WriteHeader(frame, body.Length, FrameKind.Data, trailers.IsEmpty ? Http2.EndStream : (byte)0, stream.Id);
                body.CopyTo(frame[Http2.HeaderBytes..]);
            }

            if (!trailers.IsEmpty) { trailers.CopyTo(ReserveHeaders(stream.Id, trailers.Length, Http2.EndStream)); }
            End(stream);
            FlushLater();
            return true;
        }
    }

    /// <summary>Writes the headers of an answer that is encoded already, or of an interim one (status 1xx). They go out with what follows.</summary>
    /// <param name="stream">The request.</param>
    /// <param name="block">The headers, encoded; at most a frame of them.</param>
    /// <param name="isInterim">The answer's own follow.</param>
    public void WriteHeaders(Http2Stream stream, ReadOnlySpan<byte> block, bool isInterim)
    {
        lock (_gate)
        {
            if (stream.HasEnded || _isDead) { return; }
            block.CopyTo(ReserveHeaders(stream.Id, block.Length, 0));
            if (isInterim) { Flush(); }
            else { stream.HasSentHeaders = true; }
        }
    }

    /// <summary>Ends an answer that is not gRPC.</summary>
    public void FinishBody(Http2Stream stream)
    {
        lock (_gate)
        {
            if (stream.HasEnded || _isDead) { return; }
            Http2.WriteHeader(Reserve(Http2.HeaderBytes), 0, FrameKind.Data, Http2.EndStream, stream.Id);
            End(stream);
            FlushLater();
        }
    }

    /// <summary>Breaks an answer off: the client must not take what it has for the whole.</summary>
    public void Break(Http2Stream stream)
    {
        lock (_gate)
        {
            if (stream.HasEnded || _isDead) { return; }
            WriteReset(stream.Id, Http2Error.Internal);
            stream.HasEnded = true;
            _streams.Remove(stream.Id);
            FlushLater();
        }
    }

    /// <summary>Tells a member that has sent a call on that nothing has happened (RFC 9113, 8.7): it asks another one.</summary>
    /// <returns>False of a client's own call, and if a part of the answer was sent.</returns>
    public bool TryDecline(Http2Stream stream)
    {
        lock (_gate)
        {
            if (!IsOfMember || stream.HasSentHeaders) { return false; }
            if (stream.HasEnded || _isDead) { return true; }
            WriteReset(stream.Id, Http2Error.RefusedStream);
            stream.HasEnded = true;
            _streams.Remove(stream.Id);
            FlushLater();
            return true;
        }
    }

    /// <summary>Bytes of a streaming call's requests were read.</summary>
    public void Consumed(Http2Stream stream, int bytes) => Consumed(stream, bytes, bytes);

    /// <summary>As above, where what is looked at is still held.</summary>
    /// <param name="stream">The call.</param>
    /// <param name="paidBack">So many more the client may send.</param>
    /// <param name="freed">So many are held no longer.</param>
    public void Consumed(Http2Stream stream, int paidBack, int freed)
    {
        lock (_gate)
        {
            stream.ReceiveWindow += paidBack;
            stream.Uncredited += paidBack;
            stream.Unread -= freed;
            _partial.RemoveUnread(freed);
            CreditStream(stream);
        }
    }

    /// <summary>Shows a forwarding member that its client's input is served, by opening the window early.</summary>
    public void NoteDrained(Http2Stream stream)
    {
        lock (_gate) { CreditStream(stream, isDue: stream.Uncredited >= MinReportedBytes); }
    }

    /// <summary>Whoever served the call is done with it, and with the object. Every call that was opened is released once.</summary>
    public void Release(Http2Stream stream)
    {
        _partial.End(stream);
        bool ends;
        lock (_gate)
        {
            _running--;
            _turn?.SetInFlight(_inFlightBytes -= stream.InFlightBytes);
            stream.InFlightBytes = 0;
            ends = _running == 0 && (_isClosing || _readingHasEnded);
            if (stream.Requests is not null)
            {
                _streaming--;
                _partial.RemoveUnread(stream.Unread);
            }

            if (!stream.HasEnded)
            {
                WriteReset(stream.Id, Http2Error.Internal);
                stream.HasEnded = true;
                _streams.Remove(stream.Id);
                FlushLater();
            }

            if (stream.TryReset() && !_isDead && _spare.Count < MaxSpareStreams) { _spare.Push(stream); }
            if (_running == _streaming && MaxSpareStreams == 1) { _streams.TrimExcess(_streams.Count + 4); }
        }

        if (!ends) { return; }
        _quiet.TrySetResult();
        lock (_gate)
        {
            if (_readingHasEnded) { return; }
        }

        _context.Transport.Input.CancelPendingRead();
    }

    private static int ServedSize(Http2Stream stream) => stream.Served is { } served ? HpackWriter.Size(ServedName.Length, served.Length) : 0;

    private static void WriteServed(Span<byte> to, Http2Stream stream)
    {
        if (stream.Served is { } served) { HpackWriter.Write(to, ServedName, System.Text.Encoding.ASCII.GetBytes(served)); }
    }

    // Gives the bytes back to the pool.
    private async ValueTask AnswerInPartsAsync(Http2Stream stream, byte[] bytes, int length)
    {
        try
        {
            await SendAsync(stream, bytes.AsMemory(0, length), stream.Stop).ConfigureAwait(false);
            Finish(stream, 0, null);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(bytes);
        }
    }

    // Under the lock, as all below. So early that the largest request still fits into what the client thinks that it may send.
    private void CreditStream(Http2Stream stream, bool isDue = false)
    {
        int known = stream.ReceiveWindow - stream.Uncredited;
        isDue |= stream.Uncredited >= stream.WindowSize / 2
            || (stream.Uncredited > 0 && known < stream.WindowSize / 2);
        if (!isDue || stream.RemoteHasEnded || stream.HasEnded) { return; }
        WriteWindowUpdate(stream.Id, stream.Uncredited);
        stream.Uncredited = 0;
    }

    // A gRPC message is paid back only as a whole, so the largest one must fit into the window.
    private void WidenWindow(Http2Stream stream)
    {
        int more = _limits.MaxRequestBytes - stream.WindowSize;
        if (more == 0 || !stream.IsGrpc || stream.RemoteHasEnded) { return; }
        WriteWindowUpdate(stream.Id, more);
        stream.WindowSize += more;
        stream.ReceiveWindow += more;
    }

    private void End(Http2Stream stream)
    {
        _answered++;
        stream.HasEnded = true;
        _streams.Remove(stream.Id);
        if (!stream.RemoteHasEnded) { WriteReset(stream.Id, Http2Error.None); } // RFC 9113, 8.1: the rest of the request is not needed.
    }

    // Room for a block of headers. The first one after the client has lowered the limit of our table says that it is empty (RFC 7541, 4.2), as it always is.
    private Span<byte> ReserveHeaders(int id, int length, byte flags)
    {
        ReadOnlySpan<byte> tableSize = _mustTellTableSize ? [0x20] : [];
        _mustTellTableSize = false;
        Span<byte> frame = Reserve(Http2.HeaderBytes + tableSize.Length + length);
        Http2.WriteHeader(frame, tableSize.Length + length, FrameKind.Headers, (byte)(flags | Http2.EndHeaders), id);
        tableSize.CopyTo(frame[Http2.HeaderBytes..]);
        return frame[(Http2.HeaderBytes + tableSize.Length)..];
    }

    private void WriteData(Http2Stream stream, ReadOnlySpan<byte> bytes)
    {
        stream.SendWindow -= bytes.Length;
        _sendWindow -= bytes.Length;
        while (!bytes.IsEmpty)
        {
            int length = Math.Min(bytes.Length, Http2.MaxFrameBytes);
            Http2.WriteHeader(Reserve(Http2.HeaderBytes), length, FrameKind.Data, 0, stream.Id);
            _output.Write(bytes[..length]); // Never while a flush is pending.
            bytes = bytes[length..];
        }
    }

    private void WriteReset(int id, Http2Error error)
    {
        Span<byte> frame = Reserve(Http2.HeaderBytes + 4);
        Http2.WriteHeader(frame, 4, FrameKind.RstStream, 0, id);
        BinaryPrimitives.WriteInt32BigEndian(frame[Http2.HeaderBytes..], (int)error);
    }

    private void WriteWindowUpdate(int id, int more)
    {
        Span<byte> frame = Reserve(Http2.HeaderBytes + 4);
        Http2.WriteHeader(frame, 4, FrameKind.WindowUpdate, 0, id);
        BinaryPrimitives.WriteInt32BigEndian(frame[Http2.HeaderBytes..], more);
        FlushLater();
    }

    private void WriteGoAway(Http2Error error)
    {
        Span<byte> frame = Reserve(Http2.HeaderBytes + 8);
        Http2.WriteHeader(frame, 8, FrameKind.GoAway, 0, 0);
        BinaryPrimitives.WriteInt32BigEndian(frame[Http2.HeaderBytes..], _lastStream);
        BinaryPrimitives.WriteInt32BigEndian(frame[(Http2.HeaderBytes + 4)..], (int)error);
    }

    // Room for a frame in the pipe, or in the backlog while that is full. To be filled before the lock is left.
    private Span<byte> Reserve(int length)
    {
        if (_isDead)
        {
            if (_scratch.Length < length) { _scratch = new byte[length]; }
            return _scratch.AsSpan(0, length);
        }

        _unflushed += length;
        if (!_isFlushPending)
        {
            Span<byte> room = _output.GetSpan(length)[..length];
            _output.Advance(length);
            return room;
        }

        if (_backlog.WrittenCount + length > MaxBacklogBytes)
        {
            // It asks, and takes no answers.
            _isDead = true;
            _context.Abort(new Microsoft.AspNetCore.Connections.ConnectionAbortedException("the client does not read its answers"));
            return Reserve(length);
        }

        Span<byte> later = _backlog.GetSpan(length)[..length];
        _backlog.Advance(length);
        return later;
    }

    private void FlushLater()
    {
        if (_batchThread == Environment.CurrentManagedThreadId && _unflushed < MostAtOnce) { _isFlushDue = true; }
        else { Flush(isAnswer: true); }
    }

    private void Flush(bool isAnswer = false)
    {
        _isFlushDue = false;
        if (_isDead || _isFlushPending) { return; }
        _unflushed = 0;

        // A lone call's answer goes from here. Where others are about to come, and watches tell the same to many, the pool makes one send of them.
        if (_inline is not null) { _inline.SendsInline = isAnswer && _running - _streaming <= 1; }
        try
        {
            ValueTask<FlushResult> flush = _output.FlushAsync();
            if (flush.IsCompletedSuccessfully)
            {
                _ = flush.Result; // That nobody reads any more is seen by the reading loop.
                return;
            }

            _isFlushPending = true;
            _ = GoOnAfterAsync(flush);
        }
        catch (Exception e) when (IsBroken(e))
        {
            Die();
        }
    }

    // Nothing more can be sent. The reading loop learns of it, and ends the calls.
    private void Die()
    {
        _isDead = true;
        _backlog.Clear();
        _context.Abort();
    }

    private async Task GoOnAfterAsync(ValueTask<FlushResult> flush)
    {
        bool isBroken = false;
        try
        {
            await flush.ConfigureAwait(false);
        }
        catch (Exception e) when (IsBroken(e))
        {
            isBroken = true;
        }

        await Task.Yield(); // Never inside of Flush, whose lock its caller still holds.
        TaskCompletionSource unblocked;
        lock (_gate)
        {
            _isFlushPending = false;
            if (isBroken) { Die(); }
            if (_backlog.WrittenCount > 0 && !_isDead)
            {
                _output.Write(_backlog.WrittenSpan);
                if (_backlog.Capacity > MostInBacklog) { _backlog = new ArrayBufferWriter<byte>(); }
                else { _backlog.ResetWrittenCount(); }
                Flush();
            }

            if (_isFlushPending) { return; }
            unblocked = _unblocked;
            _unblocked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        unblocked.TrySetResult();
    }

    private void GoAway(Http2Error error)
    {
        lock (_gate)
        {
            WriteGoAway(error);
            Flush();
        }
    }

    // Answers that were written reach the client if it takes them soon.
    private async ValueTask LastFlushAsync()
    {
        Task pending;
        lock (_gate)
        {
            if (!_isFlushPending) { return; }
            pending = _unblocked.Task;
        }

        try
        {
            await pending.WaitAsync(TimeSpan.FromSeconds(5), _limits.Clock).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            _context.Abort();
        }
    }

    private void Reset(int id, Http2Error error)
    {
        lock (_gate)
        {
            WriteReset(id, error);
            FlushLater();
        }
    }

    private void SetInitialWindow(int window)
    {
        lock (_gate)
        {
            int more = window - _initialSendWindow;
            _initialSendWindow = window;
            foreach (Http2Stream stream in _streams.Values)
            {
                if ((long)stream.SendWindow + more > int.MaxValue) { throw new Http2Exception(Http2Error.FlowControl, "a window beyond 2^31-1"); }
                stream.SendWindow += more;
                WakeIfOpen(stream);
            }
        }
    }

    private void OpenWindow(int id, int more)
    {
        bool isTooMuch = false;
        lock (_gate)
        {
            if (id == 0)
            {
                bool wasShut = _sendWindow <= 0;
                _sendWindow += more;
                if (_sendWindow > int.MaxValue) { throw new Http2Exception(Http2Error.FlowControl, "a window beyond 2^31-1"); }
                if (wasShut) { foreach (Http2Stream stream in _streams.Values) { WakeIfOpen(stream); } }
            }
            else if (_streams.TryGetValue(id, out Http2Stream? stream))
            {
                isTooMuch = (long)stream.SendWindow + more > int.MaxValue;
                if (!isTooMuch)
                {
                    stream.SendWindow += more;
                    WakeIfOpen(stream);
                }
            }
        }

        if (isTooMuch) { Abandon(id, Http2Error.FlowControl); }
    }

    private void WakeIfOpen(Http2Stream stream)
    {
        if (stream.WindowOpened is null || stream.SendWindow <= 0 || _sendWindow <= 0) { return; }
        stream.WindowOpened.TrySetResult();
        stream.WindowOpened = null;
    }

    private ITimer StartPings()
    {
        _lastHeard = _limits.Clock.CoarseMilliseconds;
        bool isOff = _limits.PingAfter <= TimeSpan.Zero;
        TimeSpan period = _limits.PingAfter < _limits.PingTimeout ? _limits.PingAfter : _limits.PingTimeout;
        return _limits.Clock.CreateTimer(
            static self => ((Http2Connection)self!).CheckSilence(), this,
            isOff ? Timeout.InfiniteTimeSpan : _limits.PingAfter, isOff ? Timeout.InfiniteTimeSpan : period);
    }

    private void CheckSilence()
    {
        if (_turn is { IsWaiting: true }) { return; } // The answer to a ping would not be read.
        long heard = Volatile.Read(ref _lastHeard);
        long silent = _limits.Clock.CoarseMilliseconds - heard;
        lock (_gate)
        {
            if (_isDead || silent < _limits.PingAfter.TotalMilliseconds) { return; }
            if (_pingedAfter != heard)
            {
                _pingedAfter = heard;
                _pingedAt = _limits.Clock.CoarseMilliseconds;
                Span<byte> frame = Reserve(Http2.HeaderBytes + 8);
                Http2.WriteHeader(frame, 8, FrameKind.Ping, 0, 0);
                frame[Http2.HeaderBytes..].Clear();
                Flush();
                return;
            }

            if (_limits.Clock.CoarseMilliseconds - _pingedAt < _limits.PingTimeout.TotalMilliseconds) { return; }
        }

        _context.Abort(new Microsoft.AspNetCore.Connections.ConnectionAbortedException("the client does not answer pings"));
    }
}
