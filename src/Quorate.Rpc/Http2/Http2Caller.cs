using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Sockets;
using Quorate.StateMachines.Cluster;

namespace Quorate.Rpc.Http2;

/// <summary>
/// The client's side of a connection to another member, on which that serves as <see cref="Http2Connection"/> does. Any thread begins calls; one loop reads the answers, and who
/// waits for one goes on on its thread.
/// </summary>
/// <remarks>It knows what that side does and no more: each block of headers comes in one frame and needs no table, and nothing is pushed.</remarks>
internal sealed class Http2Caller : IAsyncDisposable
{
    private const int StreamWindow = 256 * 1024; // What an answer may be ahead of its reader.
    private const int MinStreamWindow = 4096;
    private const int SharedWindow = 2 * 1024 * 1024; // Of all slow connections, once room is short.
    private const int ConnectionWindow = 1 << 30; // Streams and BytesUnderWay are the limits: a slow reader must not hold up the others.
    private const int CreditBytes = 1024 * 1024;
    private const int LastId = int.MaxValue - 2;

    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MostSilence = TimeSpan.FromSeconds(5); // Of a member that was asked whether it is there.
    private static readonly TimeSpan MostIdle = TimeSpan.FromMinutes(1);

    private readonly ConnectionContext _context;
    private readonly IInlineSocket? _inline;
    private readonly PipeWriter _output;
    private readonly BytesUnderWay _underWay;
    private readonly Dictionary<int, SentCall> _calls = [];
    private readonly Dictionary<string, long> _heldByKeyspace = [];
    private readonly ByteWriter _frames = new(4096); // To be sent.
    private readonly List<SentCall> _touched = []; // The reading loop's: calls of which something has come.
    private readonly TimeProvider _clock;
    private readonly ITimer _looks;
    private Task _reading = Task.CompletedTask;
    private long _lastHeard;
    private long _lastUsed;
    private long _sendWindow = Http2.DefaultWindow;
    private int _initialSendWindow = Http2.DefaultWindow;
    private int _streamWindow = StreamWindow;
    private int _uncredited;
    private long _turn; // Counts what was received together.
    private int _lastId = -1;
    private bool _isFlushing;
    private bool _awaitsSign; // Nothing has arrived since the last call began, even if its caller has given up.
    private volatile bool _isClosing; // Takes no more calls.
    private volatile bool _isDead;

    private Http2Caller(ConnectionContext context, BytesUnderWay underWay, TimeProvider clock)
    {
        _context = context;
        _inline = context.Features.Get<IInlineSocket>();
        _output = context.Transport.Output;
        _underWay = underWay;
        _clock = clock;
        _lastHeard = _lastUsed = Now;
        _looks = clock.CreateTimer(static self => ((Http2Caller)self!).Look(), this, LookEvery, LookEvery);
    }

    /// <summary>Whether calls can be begun.</summary>
    public bool IsOpen => !_isClosing && !_isDead;

    internal Lock Gate { get; } = new();

    private bool IsIdle => _calls.Count == 0 && !_awaitsSign;

    // In milliseconds.
    private long Now => (long)_clock.GetElapsedTime(0).TotalMilliseconds;

    /// <summary>Begins on a connection whose other side is to speak first: before that, it might take what comes for a part of the handshake.</summary>
    /// <param name="context">The connection; this object's to end from now on.</param>
    /// <param name="underWay">Counts what is held for the calls.</param>
    /// <param name="patience">Time for the other side's first bytes.</param>
    /// <param name="clock">Measures silence and idleness.</param>
    /// <exception cref="IOException">It says nothing.</exception>
    public static async Task<Http2Caller> OpenAsync(
        ConnectionContext context, BytesUnderWay underWay, TimeSpan patience, TimeProvider clock)
    {
        try
        {
            using var silence = new CancellationTokenSource(patience, clock);
            ReadResult first = await context.Transport.Input.ReadAsync(silence.Token).ConfigureAwait(false);
            context.Transport.Input.AdvanceTo(first.Buffer.Start);
            if (first.Buffer.IsEmpty) { throw new IOException("the member has closed the connection"); }
        }
        catch (Exception e) when (Http2Connection.IsBroken(e))
        {
            context.Abort();
            await context.DisposeAsync().ConfigureAwait(false);
            throw new IOException("the member does not serve calls", e);
        }

        var caller = new Http2Caller(context, underWay, clock);
        caller.Greet();
        if (caller._inline is not null) { caller._inline.ReadsInline = true; }
        caller._reading = caller.ReadAsync();
        return caller;
    }

    /// <summary>Returns false while so much is in flight that a keyspace may begin no call.</summary>
    public bool HasRoom(string keyspace)
    {
        if (keyspace == KeyspaceRules.DefaultName) { return _underWay.HasRoom; }
        if (_underWay.HasSharedRoom) { return true; }
        lock (Gate) { return _underWay.HasReserveFor(_heldByKeyspace.GetValueOrDefault(keyspace)); }
    }

    /// <inheritdoc cref="BytesUnderWay.HasRoomToWait"/>
    public bool HasRoomToWait => _underWay.HasRoomToWait;

    /// <summary>Begins a call.</summary>
    /// <param name="keyspace">The keyspace for which its bytes count.</param>
    /// <param name="headers">Encoded without a table.</param>
    /// <param name="body">The request, or its beginning. Unchanged until the call has ended.</param>
    /// <param name="isWhole">Nothing follows.</param>
    /// <returns>To be disposed of. Null: the connection takes no more; nothing was sent.</returns>
    public SentCall? Begin(string keyspace, ReadOnlySpan<byte> headers, ReadOnlyMemory<byte> body, bool isWhole)
    {
        lock (Gate)
        {
            if (_isClosing || _isDead) { return null; }
            if (IsIdle) { Volatile.Write(ref _lastHeard, Now); } // The member had no reason to send anything.
            _awaitsSign = true;
            _lastId += 2;
            _isClosing = _lastId >= LastId;
            var call = new SentCall(this, _lastId, _initialSendWindow)
            {
                Keyspace = keyspace,
                Unsent = body,
                MustEnd = isWhole,
            };
            _calls.Add(call.Id, call);
            Hold(call, body.Length);
            WriteHeaders(call.Id, headers);
            SendData(call);
            Flush();
            return call;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _context.Abort();
        await _reading.ConfigureAwait(false);
    }

    internal Task SendAsync(SentCall call, ReadOnlyMemory<byte> bytes, bool isLast)
    {
        lock (Gate)
        {
            Hold(call, bytes.Length);
            if (call.End != SentCallEnd.None) { return Task.CompletedTask; }
            Invariant.Holds(call.Unsent.IsEmpty, $"call {call.Id} sends twice at a time");
            (call.Unsent, call.MustEnd) = (bytes, isLast);
            SendData(call);
            Flush();
            if (call.Unsent.IsEmpty) { return Task.CompletedTask; }
            call.Sending = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return call.Sending.Task;
        }
    }

    internal void Consumed(SentCall call, int bytes)
    {
        lock (Gate)
        {
            call.CountConsumed(bytes);
            Free(call, bytes);
            call.Uncredited += bytes;
            Credit(call);
            Flush();
        }
    }

    internal void Forget(SentCall call, int bytes)
    {
        lock (Gate) { Free(call, bytes); }
    }

    internal void GiveUp(SentCall call)
    {
        lock (Gate) { Reset(call, SentCallEnd.GivenUp); }
    }

    internal void Release(SentCall call)
    {
        lock (Gate)
        {
            Reset(call, SentCallEnd.GivenUp);
            Free(call, call.Held);
        }
    }

    private async Task ReadAsync()
    {
        PipeReader input = _context.Transport.Input;
        try
        {
            while (true)
            {
                ReadResult read = await input.ReadAsync().ConfigureAwait(false);
                ReadOnlySequence<byte> buffer = read.Buffer;
                Volatile.Write(ref _lastHeard, Now);
                lock (Gate)
                {
                    _turn++;
                    _awaitsSign = false;
                    ReadFrames(ref buffer);
                    Flush();
                }

                input.AdvanceTo(buffer.Start, buffer.End);
                TellTouched(); // After all that has come: headers, body and trailers go on together.
                if (read.IsCompleted) { break; }
            }
        }
        catch (Exception e) when (e is Http2Exception || Http2Connection.IsBroken(e))
        {
            // The calls learn of it.
        }

        await EndAsync().ConfigureAwait(false);
    }

    private async ValueTask EndAsync()
    {
        _context.Abort();
        await _looks.DisposeAsync().ConfigureAwait(false);
        lock (Gate)
        {
            _isDead = true;
            EndAll(static _ => true, SentCallEnd.Broken);
        }

        TellTouched();
        await _context.Transport.Input.CompleteAsync().ConfigureAwait(false);
        try
        {
            await _output.CompleteAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (Http2Connection.IsBroken(e))
        {
            // The writer still held frames for the aborted connection.
        }

        await _context.DisposeAsync().ConfigureAwait(false);
    }

    private void TellTouched()
    {
        foreach (SentCall call in _touched) { call.Tell(); }
        _touched.Clear();
    }

    // Under the lock, as all below.
    private void ReadFrames(ref ReadOnlySequence<byte> buffer)
    {
        Span<byte> header = stackalloc byte[Http2.HeaderBytes];
        while (buffer.Length >= Http2.HeaderBytes)
        {
            buffer.Slice(0, Http2.HeaderBytes).CopyTo(header);
            int length = (header[0] << 16) | (header[1] << 8) | header[2];
            if (length > Http2.MaxFrameBytes) { throw Broken($"a frame of {length} bytes"); }
            if (buffer.Length < Http2.HeaderBytes + length) { return; }
            int id = BinaryPrimitives.ReadInt32BigEndian(header[5..]) & int.MaxValue;
            ReadOnlySequence<byte> payload = buffer.Slice(Http2.HeaderBytes, length);
            buffer = buffer.Slice(Http2.HeaderBytes + length);
            Handle((FrameKind)header[3], header[4], id, payload);
        }
    }

    private void Handle(FrameKind kind, byte flags, int id, in ReadOnlySequence<byte> payload)
    {
        bool ends = (flags & Http2.EndStream) != 0;
        switch (kind)
        {
            case FrameKind.Headers: OnHeaders(flags, id, payload, ends); break;
            case FrameKind.Data: OnData(id, payload, ends); break;
            case FrameKind.RstStream: OnReset(id, (Http2Error)Number(payload)); break;
            case FrameKind.Settings: OnSettings(flags, payload); break;
            case FrameKind.Ping when (flags & Http2.Ack) == 0: WriteFrame(FrameKind.Ping, Http2.Ack, 0, payload.ToArray()); break;
            case FrameKind.WindowUpdate: OpenWindow(id, Number(payload)); break;
            case FrameKind.GoAway:
                int last = Number(payload);
                _isClosing = true;
                EndAll(call => call.Id > last, SentCallEnd.Declined);
                break;
            case FrameKind.Continuation or FrameKind.PushPromise: throw Broken($"{kind}");
            default: break;
        }
    }

    private void OnHeaders(byte flags, int id, in ReadOnlySequence<byte> payload, bool ends)
    {
        if ((flags & (Http2.EndHeaders | Http2.Padded | Http2.WithPriority)) != Http2.EndHeaders) { throw Broken("headers of another form"); }
        if (!_calls.TryGetValue(id, out SentCall? call)) { return; } // It was given up.
        call.AddHeaders(payload.ToArray(), ends);
        if (ends) { End(call, SentCallEnd.Answered); }
        else { _touched.Add(call); }
    }

    private void OnData(int id, in ReadOnlySequence<byte> payload, bool ends)
    {
        int length = (int)payload.Length;
        _uncredited += length;
        if (_uncredited >= CreditBytes)
        {
            WriteNumber(FrameKind.WindowUpdate, 0, _uncredited);
            _uncredited = 0;
            if (!_underWay.HasRoomToWait) { FitWindows(); }
        }

        if (!_calls.TryGetValue(id, out SentCall? call)) { return; }
        if (call.Unread == 0) { call.FreshTurn = _turn; }
        else if (call.FreshTurn != _turn && !_underWay.HasRoom && !call.IsConnection)
        {
            // Whose reader had read all that came before is always let through: what comes together he could not have read yet.
            Reset(call, SentCallEnd.Broken);
            _touched.Add(call);
            return;
        }

        foreach (ReadOnlyMemory<byte> part in payload) { call.AddBody(part.Span); }
        Hold(call, length);
        if (ends) { End(call, SentCallEnd.Answered); }
        else { _touched.Add(call); }
    }

    private void OnReset(int id, Http2Error error)
    {
        if (_calls.TryGetValue(id, out SentCall? call)) { End(call, error == Http2Error.RefusedStream && !call.HasAnswer ? SentCallEnd.Declined : SentCallEnd.Broken); }
    }

    private void OnSettings(byte flags, in ReadOnlySequence<byte> payload)
    {
        if ((flags & Http2.Ack) != 0) { return; }
        Span<byte> setting = stackalloc byte[6];
        for (ReadOnlySequence<byte> rest = payload; rest.Length >= setting.Length; rest = rest.Slice(setting.Length))
        {
            rest.Slice(0, setting.Length).CopyTo(setting);
            if (BinaryPrimitives.ReadUInt16BigEndian(setting) != Http2.SettingInitialWindowSize) { continue; }
            int window = BinaryPrimitives.ReadInt32BigEndian(setting[2..]);
            foreach (SentCall call in _calls.Values) { call.SendWindow += window - _initialSendWindow; }
            _initialSendWindow = window;
        }

        WriteFrame(FrameKind.Settings, Http2.Ack, 0, default);
        foreach (SentCall call in _calls.Values) { SendData(call); }
    }

    private void OpenWindow(int id, int more)
    {
        if (id == 0)
        {
            _sendWindow += more;
            foreach (SentCall call in _calls.Values) { SendData(call); }
        }
        else if (_calls.TryGetValue(id, out SentCall? call))
        {
            call.SendWindow += more;
            SendData(call);
        }
    }

    // As much as the windows allow; when they open, the rest follows.
    private void SendData(SentCall call)
    {
        while (!call.Unsent.IsEmpty || call.MustEnd)
        {
            int length = (int)Math.Min(Math.Min(call.Unsent.Length, Http2.MaxFrameBytes), Math.Max(0, Math.Min(call.SendWindow, _sendWindow)));
            if (length == 0 && !call.Unsent.IsEmpty) { return; }
            bool isLast = call.MustEnd && length == call.Unsent.Length;
            WriteFrame(FrameKind.Data, isLast ? Http2.EndStream : (byte)0, call.Id, call.Unsent.Span[..length]);
            call.Unsent = call.Unsent[length..];
            call.SendWindow -= length;
            _sendWindow -= length;
            call.MustEnd &= !isLast;
        }

        int unserved = _initialSendWindow - call.SendWindow;
        call.Input?.SetInFlight(unserved < Http2Connection.MinReportedBytes ? 0 : unserved);
        call.Sending?.TrySetResult();
        call.Sending = null;
    }

    private void End(SentCall call, SentCallEnd how)
    {
        _calls.Remove(call.Id);
        _lastUsed = Now;
        call.EndWith(how);
        _touched.Add(call);
    }

    // Of a call that has not ended: the other side is told to stop.
    private void Reset(SentCall call, SentCallEnd how)
    {
        if (call.End != SentCallEnd.None) { return; }
        _calls.Remove(call.Id);
        _lastUsed = Now;
        call.EndWith(how);
        WriteNumber(FrameKind.RstStream, call.Id, (int)Http2Error.Cancel);
        Flush();
    }

    private void EndAll(Func<SentCall, bool> which, SentCallEnd how)
    {
        foreach (SentCall call in _calls.Values.Where(which).ToArray()) { End(call, how); }
    }

    private void Free(SentCall call, int bytes) => Hold(call, -bytes);

    private void Hold(SentCall call, int bytes)
    {
        call.Held += bytes;
        _underWay.Add(bytes);
        ref long held = ref CollectionsMarshal.GetValueRefOrAddDefault(_heldByKeyspace, call.Keyspace, out _);
        if ((held += bytes) == 0) { _heldByKeyspace.Remove(call.Keyspace); }
    }

    private void Greet()
    {
        lock (Gate)
        {
            _frames.Raw(Http2.Preface);
            WriteStreamWindow();
            WriteNumber(FrameKind.WindowUpdate, 0, ConnectionWindow - Http2.DefaultWindow);
            Flush();
        }
    }

    private void FitWindows()
    {
        int slow = _calls.Values.Count(static call => call.IsConnection && call.Unread > 0);
        int bytes = Math.Clamp(SharedWindow / Math.Max(1, slow), MinStreamWindow, StreamWindow);
        if (bytes == _streamWindow) { return; }
        _streamWindow = bytes;
        WriteStreamWindow();
        foreach (SentCall call in _calls.Values) { Credit(call); }
    }

    // A change also applies to the open calls (RFC 9113, 6.9.2).
    private void WriteStreamWindow()
    {
        Span<byte> setting = stackalloc byte[6];
        BinaryPrimitives.WriteUInt16BigEndian(setting, Http2.SettingInitialWindowSize);
        BinaryPrimitives.WriteInt32BigEndian(setting[2..], _streamWindow);
        WriteFrame(FrameKind.Settings, 0, 0, setting);
    }

    private void Credit(SentCall call)
    {
        if (call.End != SentCallEnd.None || call.Uncredited < _streamWindow / 2) { return; }
        WriteNumber(FrameKind.WindowUpdate, call.Id, call.Uncredited);
        call.Uncredited = 0;
    }

    private void WriteHeaders(int id, ReadOnlySpan<byte> block)
    {
        FrameKind kind = FrameKind.Headers;
        while (true)
        {
            int length = Math.Min(block.Length, Http2.MaxFrameBytes);
            WriteFrame(kind, length == block.Length ? Http2.EndHeaders : (byte)0, id, block[..length]);
            if (length == block.Length) { return; }
            block = block[length..];
            kind = FrameKind.Continuation;
        }
    }

    private void WriteNumber(FrameKind kind, int id, int number)
    {
        Span<byte> payload = stackalloc byte[4];
        BinaryPrimitives.WriteInt32BigEndian(payload, number);
        WriteFrame(kind, 0, id, payload);
    }

    private void WriteFrame(FrameKind kind, byte flags, int id, ReadOnlySpan<byte> payload)
    {
        if (_isDead) { return; }
        Http2.WriteHeader(_frames.Reserve(Http2.HeaderBytes), payload.Length, kind, flags, id);
        _frames.Raw(payload);
    }

    private void Flush()
    {
        if (_isDead || _isFlushing || _frames.Length == 0) { return; }
        if (_inline is not null) { _inline.SendsInline = _calls.Count <= 1; } // Where others are about to come, the pool makes one send of them.
        try
        {
            _output.Write(_frames.Written);
            _frames.Clear(maxRetainedBytes: CreditBytes);
            ValueTask<FlushResult> flush = _output.FlushAsync();
            if (flush.IsCompletedSuccessfully)
            {
                _ = flush.Result; // That nobody reads any more is seen by the reading loop.
                return;
            }

            _isFlushing = true;
            _ = GoOnAfterAsync(flush);
        }
        catch (Exception e) when (Http2Connection.IsBroken(e))
        {
            _context.Abort(); // The reading loop ends the calls.
        }
    }

    private async Task GoOnAfterAsync(ValueTask<FlushResult> flush)
    {
        try
        {
            await flush.ConfigureAwait(false);
        }
        catch (Exception e) when (Http2Connection.IsBroken(e))
        {
            _context.Abort();
            return;
        }

        await Task.Yield(); // Never inside of Flush, whose lock its caller still holds.
        lock (Gate)
        {
            _isFlushing = false;
            Flush();
        }
    }

    // A member that has gone without a word is noticed as soon as by its link.
    private void Look()
    {
        bool isOver;
        lock (Gate)
        {
            long now = Now;
            long silent = now - Volatile.Read(ref _lastHeard);
            bool isIdle = IsIdle;
            isOver = isIdle ? _isClosing || now - _lastUsed > MostIdle.TotalMilliseconds : silent > MostSilence.TotalMilliseconds;
            _isClosing |= isOver;
            if (_streamWindow < StreamWindow)
            {
                FitWindows();
                Flush();
            }

            if (!isOver && !isIdle && silent >= LookEvery.TotalMilliseconds)
            {
                WriteFrame(FrameKind.Ping, 0, 0, [0, 0, 0, 0, 0, 0, 0, 0]);
                Flush();
            }
        }

        if (isOver) { _context.Abort(); }
    }

    private static int Number(in ReadOnlySequence<byte> payload)
    {
        Span<byte> bytes = stackalloc byte[4];
        if (payload.Length < bytes.Length) { throw Broken("a frame without its number"); }
        payload.Slice(0, bytes.Length).CopyTo(bytes);
        return BinaryPrimitives.ReadInt32BigEndian(bytes) & int.MaxValue;
    }

    private static Http2Exception Broken(string what) => new(Http2Error.Protocol, what);
}
