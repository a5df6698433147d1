using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Limits;
using Quorate.Doors.Sockets;
using Quorate.Node.Loop;
using Quorate.StateMachines.Cluster;

namespace Quorate.Rpc.Http2;

/// <summary>
/// The server's side of one HTTP/2 connection (RFC 9113; grpc.io, PROTOCOL-HTTP2). One loop reads frames and starts calls, on its own thread
/// if they are short; answers are written by whoever has them, under one lock, straight into the connection's pipe. What is not gRPC is an <see cref="HttpExchange"/>.
/// </summary>
/// <remarks>
/// A mistake in one request ends its stream, since a proxy sends the calls of many by one connection; the connection ends only where both sides would
/// disagree afterwards. Nothing that is sent is held without one of <see cref="ConnectionLimits"/>.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The reading loop disposes of the bodies when it ends.")]
internal sealed partial class Http2Connection
{
    private const int ConnectionWindow = 4 * 1024 * 1024;
    private const int MaxIdleFramesPerSecond = 10_000;

    // Headers are decoded even if they are refused: the table goes on. Beyond this the connection ends.
    private const int MaxBlockBytes = 1024 * 1024;

    private readonly ConnectionContext _context;
    private readonly IInlineSocket? _inline;
    private readonly InputWindow.Turn? _turn;
    private readonly int _allowance;
    private readonly IHttp2Server _server;
    private readonly ConnectionLimits _limits;
    private readonly HpackDecoder _headers;
    private readonly Lock _gate = new();
    private readonly Dictionary<int, Http2Stream> _streams = [];
    private readonly Stack<Http2Stream> _spare = [];
    private readonly TaskCompletionSource _quiet = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // The reading loop's.
    private readonly PartialBodies _partial;
    private ArrayBufferWriter<byte>? _headerBlock; // Of headers that go on in CONTINUATION frames.
    private int _headerStream;
    private bool _headerEndsStream;
    private int _lastStream;
    private int _uncredited;
    private long _idleSecond;
    private int _idleFrames;
    private bool _hasSettings;

    // Under the lock.
    private int _answered; // In this second.
    private int _running; // Calls that have not ended, whether or not the client still waits for them.
    private int _streaming; // Of them.
    private int _inFlightBytes; // What unary calls count against the input window.
    private bool _isClosing;
    private bool _isDead;
    private bool _readingHasEnded;

    public Http2Connection(ConnectionContext context, IHttp2Server server, ConnectionLimits limits)
    {
        _context = context;
        _inline = context.Features.Get<IInlineSocket>();
        _turn = context.Features.Get<InputWindow.Turn>();
        _server = server;
        _limits = limits;
        _headers = new HpackDecoder(limits.MaxHeaderBytes);
        _output = context.Transport.Output;
        Port = context.Features.Get<DoorPort>();
        User = context.Features.Get<CertificateUser>()?.Name;
        Keyspaces = context.Features.Get<ConnectionKeyspaces>();
        IsOfMember = context.Features.Get<CallingMember>() is not null;
        _allowance = IsOfMember ? RequestMemory.SmallBytes : ConnectionAllowance.Of(context);
        _partial = new PartialBodies(context, IsOfMember ? null : limits.Memory, limits.Clock);
    }

    /// <summary>The port it came in by.</summary>
    public DoorPort? Port { get; }

    /// <summary>Whether the port takes gRPC.</summary>
    public bool ServesGrpc => Port is null or { Role: PortRole.Clients };

    /// <summary>The user that the client's certificate names; null if it names nobody.</summary>
    public string? User { get; }

    /// <summary>The keyspaces for which it counts; null for another member's connection.</summary>
    public ConnectionKeyspaces? Keyspaces { get; }

    /// <summary>Nothing comes by it any more.</summary>
    public bool HasEnded => Volatile.Read(ref _isDead);

    /// <summary>True if another member sends on it what its clients ask.</summary>
    public bool IsOfMember { get; }

    /// <summary>The client's address.</summary>
    public string Client => field ??= _context.RemoteEndPoint?.ToString() ?? "";

    /// <summary>The address that it came to.</summary>
    public string Server => _context.LocalEndPoint?.ToString() ?? "";

    /// <summary>What the connection has been told of itself: its port, its client's certificate.</summary>
    public IFeatureCollection Features => _context.Features;

    /// <summary>Serves the connection, whose preface is the next to be read, until it ends and no call is under way.</summary>
    public async Task RunAsync()
    {
        PipeReader input = _context.Transport.Input;
        CancellationToken stops =
            _context.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;
        using CancellationTokenRegistration closing = stops.UnsafeRegister(static self => ((Http2Connection)self!).Close(), this);
        using ITimer pings = StartPings();
        using PartialBodies partial = _partial;
        bool hasPreface = false;
        bool isOrderly = true;
        try
        {
            Greet();
            _inline?.ReceivesBursts = true;
            if (_inline is not null) { _inline.ReadsInline = true; }
            while (true)
            {
                ReadResult read = await input.ReadAsync().ConfigureAwait(false);
                ReadOnlySequence<byte> buffer = read.Buffer;
                _lastHeard = _limits.Clock.CoarseMilliseconds;
                SequencePosition consumed = buffer.Start;
                try
                {
                    if (!hasPreface && buffer.Length >= Http2.Preface.Length)
                    {
                        if (!buffer.Slice(0, Http2.Preface.Length).ToArray().AsSpan().SequenceEqual(Http2.Preface)) { throw Broken("the preface is another"); }
                        buffer = buffer.Slice(Http2.Preface.Length);
                        hasPreface = true;
                    }

                    if (hasPreface) { ReadFrames(ref buffer); }
                    consumed = buffer.Start;
                }
                finally
                {
                    input.AdvanceTo(consumed, buffer.End);
                }

                if (read.IsCompleted || IsFinished()) { break; }
                await partial.ReserveAsync().ConfigureAwait(false);
            }
        }
        catch (Http2Exception broken)
        {
            GoAway(broken.Error);
        }
        catch (Exception e) when (IsBroken(e))
        {
            isOrderly = false; // The client hung up.
        }
        finally
        {
            // Whatever happened, calls under way must learn that nobody waits for them any more.
            if (isOrderly) { await LastFlushAsync().ConfigureAwait(false); }
            await EndAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Takes a call's request out of the memory budget, because the call counts it elsewhere.</summary>
    public void ReturnMemory(Http2Stream stream) => _partial.End(stream);

    /// <summary>No new calls; the connection ends with the last of those under way.</summary>
    public void Close()
    {
        lock (_gate)
        {
            if (_isClosing || _isDead) { return; }
            _isClosing = true;
            WriteGoAway(Http2Error.None);
            Flush();
        }

        _context.Transport.Input.CancelPendingRead();
    }

    // Some clients (Go's) send no request before the server's settings.
    private void Greet()
    {
        ReadOnlySpan<(ushort Setting, int Value)> settings =
        [
            (Http2.SettingMaxConcurrentStreams, _limits.MaxStreams),
            (Http2.SettingInitialWindowSize, _limits.InitialWindow),
            (Http2.SettingMaxHeaderListSize, _limits.MaxHeaderBytes),
        ];
        lock (_gate)
        {
            Span<byte> frame = Reserve(Http2.HeaderBytes + (6 * settings.Length));
            Http2.WriteHeader(frame, 6 * settings.Length, FrameKind.Settings, 0, 0);
            frame = frame[Http2.HeaderBytes..];
            foreach ((ushort setting, int value) in settings)
            {
                BinaryPrimitives.WriteUInt16BigEndian(frame, setting);
                BinaryPrimitives.WriteInt32BigEndian(frame[2..], value);
                frame = frame[6..];
            }

            WriteWindowUpdate(0, ConnectionWindow - Http2.DefaultWindow);
        }
    }

    private bool IsFlushPending()
    {
        lock (_gate) { return _isFlushPending; }
    }

    private bool IsFinished()
    {
        lock (_gate) { return _isDead || (_isClosing && _running == 0); }
    }

    private async ValueTask EndAsync()
    {
        List<Http2Stream> left;
        bool isQuiet;
        lock (_gate)
        {
            _isDead = true;
            _readingHasEnded = true;
            left = [.. _streams.Values];
            _streams.Clear();
            foreach (Http2Stream stream in left)
            {
                stream.MarkAborted();
            }

            isQuiet = _running == 0;
        }

        foreach (Http2Stream stream in left)
        {
            stream.Abort();
            if (!stream.IsDispatched) { Release(stream); }
        }

        if (!isQuiet) { await _quiet.Task.ConfigureAwait(false); }
        foreach (Http2Stream stream in left) { stream.DropBody(); }
        if (IsFlushPending())
        {
            _context.Abort();
            await LastFlushAsync().ConfigureAwait(false);
        }

        await _context.Transport.Input.CompleteAsync().ConfigureAwait(false);
        await _output.CompleteAsync().ConfigureAwait(false);
    }

    private void ReadFrames(ref ReadOnlySequence<byte> buffer)
    {
        Span<byte> header = stackalloc byte[Http2.HeaderBytes];
        _batchThread = Environment.CurrentManagedThreadId;
        ProposalBatcher.Begin();
        try
        {
            while (buffer.Length >= Http2.HeaderBytes)
            {
                buffer.Slice(0, Http2.HeaderBytes).CopyTo(header);
                int length = (header[0] << 16) | (header[1] << 8) | header[2];
                if (length > Http2.MaxFrameBytes) { throw new Http2Exception(Http2Error.FrameSize, $"a frame of {length} bytes"); }
                if (buffer.Length < Http2.HeaderBytes + length) { return; }
                int stream = BinaryPrimitives.ReadInt32BigEndian(header[5..]) & int.MaxValue;
                ReadOnlySequence<byte> payload = buffer.Slice(Http2.HeaderBytes, length);
                buffer = buffer.Slice(Http2.HeaderBytes + length);
                Handle((FrameKind)header[3], header[4], stream, payload, hasMore: buffer.Length > Http2.HeaderBytes);
            }
        }
        finally
        {
            ProposalBatcher.End();
            _batchThread = 0;
            lock (_gate)
            {
                if (_isFlushDue) { Flush(isAnswer: true); }
            }
        }
    }

    private void Handle(FrameKind kind, byte flags, int stream, ReadOnlySequence<byte> payload, bool hasMore)
    {
        if (!_hasSettings && kind != FrameKind.Settings) { throw Broken("the first frame is no SETTINGS"); }
        if (_headerBlock is not null && (kind != FrameKind.Continuation || stream != _headerStream)) { throw Broken("headers are interrupted"); }
        switch (kind)
        {
            case FrameKind.Data: OnData(flags, stream, payload, hasMore); break;
            case FrameKind.Headers: OnHeaders(flags, stream, payload); break;
            case FrameKind.Continuation: OnContinuation(flags, stream, payload); break;
            case FrameKind.RstStream: OnReset(stream, payload); break;
            case FrameKind.Settings: OnSettings(flags, stream, payload); break;
            case FrameKind.Ping: OnPing(flags, stream, payload); break;
            case FrameKind.WindowUpdate: OnWindowUpdate(stream, payload); break;
            case FrameKind.PushPromise: throw Broken("a client pushes nothing");
            case FrameKind.GoAway: break; // It opens no more streams, and closes when it has its answers.
            default: CountIdle(); break; // Priorities, and kinds nobody knows.
        }
    }

    private void OnHeaders(byte flags, int id, ReadOnlySequence<byte> payload)
    {
        payload = WithoutPadding(flags, payload);
        if ((flags & Http2.WithPriority) != 0)
        {
            if (payload.Length < 5) { throw new Http2Exception(Http2Error.FrameSize, "HEADERS without the priority they announce"); }
            payload = payload.Slice(5);
        }

        _headerStream = id;
        _headerEndsStream = (flags & Http2.EndStream) != 0;
        if ((flags & Http2.EndHeaders) != 0)
        {
            if (payload.IsSingleSegment) { OnBlock(payload.FirstSpan); }
            else { OnLongBlock(payload); }
            return;
        }

        _headerBlock = new ArrayBufferWriter<byte>();
        AddToBlock(payload);
    }

    private void OnLongBlock(in ReadOnlySequence<byte> payload)
    {
        byte[] block = ArrayPool<byte>.Shared.Rent((int)payload.Length);
        try
        {
            payload.CopyTo(block);
            OnBlock(block.AsSpan(0, (int)payload.Length));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(block);
        }
    }

    private void OnContinuation(byte flags, int id, ReadOnlySequence<byte> payload)
    {
        if (_headerBlock is not { } block || id != _headerStream) { throw Broken("CONTINUATION of nothing"); }
        if (payload.IsEmpty) { CountIdle(); }
        AddToBlock(payload);
        if ((flags & Http2.EndHeaders) == 0) { return; }
        _headerBlock = null;
        OnBlock(block.WrittenSpan);
    }

    private void AddToBlock(in ReadOnlySequence<byte> payload)
    {
        if (_headerBlock!.WrittenCount + payload.Length > MaxBlockBytes)
        {
            throw new Http2Exception(Http2Error.EnhanceYourCalm, "headers without end");
        }

        foreach (ReadOnlyMemory<byte> part in payload) { _headerBlock.Write(part.Span); }
    }

    private void OnBlock(ReadOnlySpan<byte> block)
    {
        int id = _headerStream;
        if (id == 0) { throw Broken("headers of no stream"); }
        if (id <= _lastStream)
        {
            OnTrailers(id, block);
            return;
        }

        if ((id & 1) == 0) { throw Broken("a client's streams have odd numbers"); }
        _lastStream = id;
        Http2Stream stream;
        bool isRefused;
        lock (_gate)
        {
            stream = _spare.Count > 0 ? _spare.Pop() : new Http2Stream(this);
            stream.Begin(id, _initialSendWindow, _limits.InitialWindow);
            stream.RemoteHasEnded = _headerEndsStream;
            isRefused = _isClosing || _isDead || _running >= _limits.MaxStreams;
            if (!isRefused)
            {
                _running++;
                _streams.Add(id, stream);
            }
        }

        HeaderVerdict verdict = _headers.Decode(block, stream); // Even of a call that is refused: the table goes on.
        if (isRefused)
        {
            CountIdle();
            Reset(id, Http2Error.RefusedStream);
            return;
        }

        if (verdict == HeaderVerdict.TooLarge)
        {
            WriteHeaders(stream, [0x08, 3, (byte)'4', (byte)'3', (byte)'1'], isInterim: false); // :status 431, which names the fault.
            FinishBody(stream);
            stream.IsDispatched = true;
            Release(stream);
            return;
        }

        if (verdict == HeaderVerdict.Malformed || stream.Method is null || stream.Path is null)
        {
            Abandon(id, Http2Error.Protocol);
            return;
        }

        if (stream.IsGrpc && stream.Method == "POST") { _server.Open(stream); }
        else { stream.Call = new HttpExchange(_server, stream); }
        if (stream.Call is not { } call)
        {
            stream.IsDispatched = true; // It was answered at once.
            Release(stream);
            return;
        }

        NoteKeyspace(stream.Keyspace ?? Port?.Keyspace ?? KeyspaceRules.DefaultName);
        if (call.IsStreaming)
        {
            stream.IsDispatched = true;
            stream.BeginStreaming();
            lock (_gate) { _streaming++; }
            if (_headerEndsStream) { stream.EndRequests(); }
            call.Start(stream, default, isWhole: true, othersWait: true);
        }
        else if (_headerEndsStream)
        {
            Dispatch(stream, default, isWhole: false, hasMore: true);
        }
    }

    // A connection waits for memory in the turn of the keyspace that it has used last.
    private void NoteKeyspace(string keyspace)
    {
        if (keyspace == _partial.Keyspace || Keyspaces?.Exists(keyspace) == false) { return; }
        _partial.Keyspace = keyspace;
        _turn?.Keyspace = keyspace;
    }

    // After its first headers a client may send others to end its request.
    private void OnTrailers(int id, ReadOnlySpan<byte> block)
    {
        HeaderVerdict verdict = _headers.Decode(block, IgnoredHeaders.Instance);
        CountIdle();
        if (!_headerEndsStream || verdict != HeaderVerdict.Good)
        {
            Abandon(id, Http2Error.Protocol);
            return;
        }

        Http2Stream? stream;
        Pipe? requests;
        bool isDispatched;
        lock (_gate)
        {
            if (!_streams.TryGetValue(id, out stream)) { return; }
            stream.RemoteHasEnded = true;
            requests = stream.Requests;
            isDispatched = stream.IsDispatched;
        }

        if (requests is not null) { stream.EndRequests(); }
        else if (!isDispatched) { Dispatch(stream, default, isWhole: false, hasMore: true); }
    }

    private void OnData(byte flags, int id, ReadOnlySequence<byte> payload, bool hasMore)
    {
        if (id == 0 || id > _lastStream) { throw Broken("DATA of a stream that was not opened"); }
        int counted = (int)payload.Length; // Padding counts (RFC 9113, 6.9.1).
        payload = WithoutPadding(flags, payload);
        Credit(counted);
        bool ends = (flags & Http2.EndStream) != 0;
        if (payload.IsEmpty && !ends) { CountIdle(); }
        int padding = counted - (int)payload.Length;
        Http2Stream? stream;
        Pipe? requests;
        bool isDispatched;
        Http2Error mistake = Http2Error.None;
        lock (_gate)
        {
            // What is not dispatched is nobody else's. Of a call that is, only what is copied here may be used without the lock.
            if (!_streams.TryGetValue(id, out stream)) { return; } // It has ended, which the client may not know yet.
            requests = stream.Requests;
            isDispatched = stream.IsDispatched;
            if (stream.RemoteHasEnded) { mistake = Http2Error.StreamClosed; }
            else if (payload.Length > stream.ReceiveWindow) { mistake = Http2Error.FlowControl; }
            else if (requests is not null && !_partial.TryAddUnread(payload.Length, _limits.MaxPartialBytes))
            {
                mistake = Http2Error.EnhanceYourCalm;
            }
            else
            {
                stream.RemoteHasEnded = ends;
                stream.ReceiveWindow -= (int)payload.Length;
                if (stream.ReceiveWindow < stream.WindowSize / 2) { WidenWindow(stream); }
                if (requests is not null)
                {
                    stream.Unread += (int)payload.Length;
                    CreditStream(stream);
                }

                if (padding > 0 && !ends) { WriteWindowUpdate(id, padding); }
            }
        }

        if (mistake != Http2Error.None) { Abandon(id, mistake); }
        else if (requests is not null)
        {
            foreach (ReadOnlyMemory<byte> part in payload) { requests.Writer.Write(part.Span); }
            if (ends) { stream.EndRequests(); }
            else { MakeVisible(requests.Writer); }
        }
        else if (!isDispatched)
        {
            OnUnaryData(stream, payload, ends, hasMore);
        }
    }

    private void OnUnaryData(Http2Stream stream, in ReadOnlySequence<byte> payload, bool ends, bool hasMore)
    {
        // A request in one frame, as nearly all are: it is read where it lies.
        ReadOnlySequence<byte> body = payload;
        if (stream.BodyBytes > 0)
        {
            _partial.Append(stream, payload);
            body = new ReadOnlySequence<byte>(stream.Body);
        }

        if (body.Length >= GrpcPrefixBytes)
        {
            Span<byte> prefix = stackalloc byte[GrpcPrefixBytes];
            body.Slice(0, GrpcPrefixBytes).CopyTo(prefix);
            if (!stream.Call!.MayBegin(stream, prefix, out int length))
            {
                DropRefused(stream);
                return;
            }

            if (body.Length >= GrpcPrefixBytes + length)
            {
                Dispatch(stream, body.Slice(GrpcPrefixBytes, length), isWhole: true, hasMore);
                return;
            }
        }

        if (ends)
        {
            Dispatch(stream, default, isWhole: false, hasMore);
            return;
        }

        if (stream.BodyBytes == 0) { _partial.Append(stream, payload); }
        if (_partial.Bytes > _limits.MaxPartialBytes) { Abandon(stream.Id, Http2Error.EnhanceYourCalm); }
        else if (_partial.Exceeds(stream))
        {
            GrpcMessages.Refuse(stream, RpcErrors.NoRequestMemory(_partial.MaxHeldBytes));
            DropRefused(stream);
        }
    }

    private void DropRefused(Http2Stream stream)
    {
        _partial.Drop(stream);
        stream.IsDispatched = true;
        Release(stream);
    }

    private void Dispatch(Http2Stream stream, in ReadOnlySequence<byte> message, bool isWhole, bool hasMore)
    {
        if (_turn is not null)
        {
            stream.InFlightBytes = InputWindow.RequestBytes + (int)Math.Min(message.Length, _allowance);
            lock (_gate) { _turn.SetInFlight(_inFlightBytes += stream.InFlightBytes); }
        }

        stream.IsDispatched = true;
        stream.Call!.Start(stream, message, isWhole, othersWait: hasMore);
        // From here on the stream may be another call's; its body was the loop's alone.
        if (stream.BodyBytes > 0) { _partial.Drop(stream); }
    }

    private void OnReset(int id, in ReadOnlySequence<byte> payload)
    {
        if (payload.Length != 4) { throw new Http2Exception(Http2Error.FrameSize, "RST_STREAM"); }
        if (id == 0 || id > _lastStream) { throw Broken("RST_STREAM of a stream that was not opened"); }
        CountIdle();
        Abandon(id);
    }

    // A call is over, for the client gave it up or made the mistake that it is told of. The others of the connection go on.
    private void Abandon(int id, Http2Error? mistake = null)
    {
        Http2Stream? stream;
        lock (_gate)
        {
            if (!_streams.Remove(id, out stream)) { return; }
            if (mistake is { } told)
            {
                WriteReset(id, told);
                FlushLater();
            }

            stream.MarkAborted();
        }

        stream.Abort();
        if (stream.IsDispatched) { return; } // Whoever serves it releases it.
        _partial.Drop(stream);
        Release(stream);
    }

    private void OnSettings(byte flags, int stream, in ReadOnlySequence<byte> payload)
    {
        if (stream != 0) { throw Broken("SETTINGS of a stream"); }
        CountIdle();
        if ((flags & Http2.Ack) != 0)
        {
            if (!payload.IsEmpty) { throw new Http2Exception(Http2Error.FrameSize, "an acknowledgement with settings"); }
            return;
        }

        if (payload.Length % 6 != 0) { throw new Http2Exception(Http2Error.FrameSize, "SETTINGS"); }
        _hasSettings = true;
        Span<byte> settings = stackalloc byte[6];
        int window = -1;
        int table = HpackDecoder.TableBytes;
        for (ReadOnlySequence<byte> rest = payload; !rest.IsEmpty; rest = rest.Slice(6))
        {
            rest.Slice(0, 6).CopyTo(settings);
            Check(BinaryPrimitives.ReadUInt16BigEndian(settings), BinaryPrimitives.ReadUInt32BigEndian(settings[2..]), ref window, ref table);
        }

        if (window >= 0) { SetInitialWindow(window); } // The last one counts.

        lock (_gate)
        {
            Http2.WriteHeader(Reserve(Http2.HeaderBytes), 0, FrameKind.Settings, Http2.Ack, 0);
            _mustTellTableSize |= table < HpackDecoder.TableBytes;
            FlushLater();
        }
    }

    private static void Check(ushort setting, uint value, ref int window, ref int table)
    {
        switch (setting)
        {
            case Http2.SettingEnablePush when value > 1: throw Broken("ENABLE_PUSH");
            case Http2.SettingMaxFrameSize when value is < Http2.MaxFrameBytes or > 16_777_215: throw Broken("MAX_FRAME_SIZE");
            case Http2.SettingInitialWindowSize when value > int.MaxValue: throw new Http2Exception(Http2Error.FlowControl, "INITIAL_WINDOW_SIZE");
            case Http2.SettingInitialWindowSize: window = (int)value; break;
            case Http2.SettingHeaderTableSize: table = (int)Math.Min(table, value); break; // The least counts (RFC 7541, 4.2).
            default: break; // What it allows beyond the defaults is not used, and pushes are not either.
        }
    }

    private void OnPing(byte flags, int stream, in ReadOnlySequence<byte> payload)
    {
        if (stream != 0) { throw Broken("a PING of a stream"); }
        if (payload.Length != 8) { throw new Http2Exception(Http2Error.FrameSize, "PING"); }
        CountIdle();
        if ((flags & Http2.Ack) != 0) { return; }
        lock (_gate)
        {
            Span<byte> frame = Reserve(Http2.HeaderBytes + 8);
            Http2.WriteHeader(frame, 8, FrameKind.Ping, Http2.Ack, 0);
            payload.CopyTo(frame[Http2.HeaderBytes..]);
            FlushLater();
        }
    }

    private void OnWindowUpdate(int id, in ReadOnlySequence<byte> payload)
    {
        if (payload.Length != 4) { throw new Http2Exception(Http2Error.FrameSize, "WINDOW_UPDATE"); }
        if (id > _lastStream) { throw Broken("WINDOW_UPDATE of a stream that was not opened"); }
        Span<byte> bytes = stackalloc byte[4];
        payload.CopyTo(bytes);
        int more = BinaryPrimitives.ReadInt32BigEndian(bytes) & int.MaxValue;
        if (more > 0) { OpenWindow(id, more); }
        else if (id > 0) { Abandon(id, Http2Error.Protocol); }
        else { throw Broken("WINDOW_UPDATE by nothing"); }
    }

    // What came is paid back at once: how much is held is bounded by the streams' windows and MaxPartialBytes.
    private void Credit(int bytes)
    {
        _uncredited += bytes;
        if (_uncredited < ConnectionWindow / 2) { return; }
        lock (_gate) { WriteWindowUpdate(0, _uncredited); }
        _uncredited = 0;
    }

    // Frames that ask for nothing. So many of them that they do harm are no mistake. Clients that measure the way with a PING per call are not meant.
    private void CountIdle()
    {
        if (IsOfMember) { return; } // It passes on what thousands of clients give up at once.
        long second = _limits.Clock.CoarseMilliseconds / 1000;
        if (second != _idleSecond) { (_idleSecond, _idleFrames, _answered) = (second, 0, 0); }
        if (++_idleFrames > MaxIdleFramesPerSecond + (2 * Volatile.Read(ref _answered))) { throw new Http2Exception(Http2Error.EnhanceYourCalm, "too many frames that ask for nothing"); }
    }

    internal static ReadOnlySequence<byte> WithoutPadding(byte flags, in ReadOnlySequence<byte> payload)
    {
        if ((flags & Http2.Padded) == 0) { return payload; }
        if (payload.IsEmpty) { throw new Http2Exception(Http2Error.FrameSize, "a padded frame without a length of its padding"); }
        int padding = payload.FirstSpan.IsEmpty ? payload.ToArray()[0] : payload.FirstSpan[0];
        if (padding >= payload.Length) { throw Broken("a frame that is all padding"); }
        return payload.Slice(1, payload.Length - 1 - padding);
    }

    // The pipe has no threshold, so this never waits: the stream's window bounds what is in it.
    private static void MakeVisible(PipeWriter requests)
    {
        ValueTask<FlushResult> flush = requests.FlushAsync();
        Invariant.Holds(flush.IsCompletedSuccessfully, $"a pipe without a threshold waits");
    }

    // A socket's own exception comes through Kestrel for all that is neither a reset nor an abort.
    internal static bool IsBroken(Exception e) =>
        e is IOException or OperationCanceledException or SocketException or ObjectDisposedException or InvalidOperationException or NotSupportedException;

    private static Http2Exception Broken(string what) => new(Http2Error.Protocol, what);
}
