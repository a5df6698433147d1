using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Quorate.Doors.Host;

namespace Quorate.Rpc.Http2;

/// <summary>One call: its headers, the rest of its request, and the way of its answer. Its methods may be called from any thread, by one caller at a time.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A token source whose wait handle nobody asks for, and whose timer is stopped, holds nothing to release.")]
internal sealed class Http2Stream : IHeaderSink
{
    private const int MostKeptBytes = 4096;

    private readonly Http2Connection _connection;
    private readonly CancellationTokenSource _stop = new();
    private readonly ArrayBufferWriter<byte> _otherHeaders = new(); // Of each, its name and its value, both with a line's end.
    private byte[]? _body;
    private string? _toldUser;
    private string? _toldClient;

    public Http2Stream(Http2Connection connection)
    {
        _connection = connection;
        TellServed = served => Served = served;
    }

    /// <summary>The connection it came by.</summary>
    public Http2Connection Connection => _connection;

    public string? Method { get; private set; }

    public string? Path { get; set; }

    public string? Authority { get; private set; }

    public string? ContentType { get; private set; }

    /// <summary>True of a call of gRPC; all else is plain HTTP.</summary>
    public bool IsGrpc { get; private set; }

    public string? Encoding { get; private set; }

    public string? Timeout { get; private set; }

    public string? Token { get; private set; }

    public string? Authorization { get; private set; }

    public string? Keyspace { get; set; }

    public string? TraceParent { get; private set; }

    public string? ReadLevel { get; private set; }

    /// <summary>Goes into the trailers of its answer as <c>quorate-served</c>; null: they are without it.</summary>
    public string? Served { get; private set; }

    /// <summary>Sets <see cref="Served"/>. One delegate for all its calls.</summary>
    public Action<string> TellServed { get; }

    public bool RequiresLeader { get; private set; }

    public bool HasUserAgent { get; private set; }

    /// <summary>The id that a lease gets which is made for this call: whoever is asked again finds what was done before.</summary>
    public string? OwnLease { get; set; }

    /// <summary>What another member must know to go on with the call; null: it cannot.</summary>
    public ResumableStream? Carried { get; set; }

    /// <summary>The user that the client's certificate names; null if it names nobody. Another member that has sent the call on says so, and is believed; whatever a client says is not.</summary>
    public string? User => Connection.IsOfMember ? _toldUser : Connection.User;

    /// <summary>The client's address. As with <see cref="User"/>, only a member can name another one.</summary>
    public string Client => _toldClient ?? Connection.Client;

    /// <summary>Cancelled when the client gives the call up, the connection breaks, or the time of <see cref="CancelAfter"/> has passed.</summary>
    public CancellationToken Stop => _stop.Token;

    /// <summary>The client gave the call up, or its connection broke: nobody reads an answer.</summary>
    public bool IsAborted { get; private set; }

    /// <summary>Who serves it: set when its headers have come.</summary>
    public IHttp2Call? Call { get; set; }

    /// <summary>What its server keeps with it from one call to the next.</summary>
    public object? Kept { get; set; }

    /// <summary>The requests of a streaming call.</summary>
    public Pipe? Requests { get; private set; }

    // What follows is the connection's, under its lock unless said otherwise.
    internal int Id { get; private set; }

    internal int SendWindow { get; set; }

    internal int ReceiveWindow { get; set; }

    internal int WindowSize { get; set; } // The receive window when everything is paid back.

    internal int Uncredited { get; set; } // Paid back, and not told yet.

    internal int Unread { get; set; } // Bytes of a streaming call's requests that are held for whoever serves it.

    internal bool MayStall { get; set; } // The client may take nothing for as long as it likes.

    internal int Unsent { get; set; } // The last bytes of what is being sent: if that is given up, what follows must go on there.

    internal bool HasSentHeaders { get; set; }

    internal bool RemoteHasEnded { get; set; }

    internal bool HasEnded { get; set; } // The answer is complete, or the stream was reset by either side.

    internal TaskCompletionSource? WindowOpened { get; set; }

    // The reading loop's own.
    internal bool IsDispatched { get; set; }

    internal int BodyBytes { get; private set; }

    internal int HeldBytes { get; set; } // What the request counts against the budget, until the call ends.

    internal int InFlightBytes { get; set; } // The same for the input window.

    internal ReadOnlyMemory<byte> Body => _body.AsMemory(0, BodyBytes);

    /// <summary>Ends the call's time after a while, unless it has ended by then.</summary>
    public void CancelAfter(TimeSpan time) => _stop.CancelAfter(time);

    /// <summary>From now on requests are read from <see cref="Requests"/>.</summary>
    public void BeginStreaming()
    {
        Requests = new Pipe(new PipeOptions(pauseWriterThreshold: 0, useSynchronizationContext: false));
        MayStall = true;
    }

    /// <summary>The headers that have no property here, as they came.</summary>
    public IEnumerable<(string Name, string Value)> OtherHeaders()
    {
        string[] lines = System.Text.Encoding.UTF8.GetString(_otherHeaders.WrittenSpan).Split('\n');
        for (int i = 0; i + 1 < lines.Length; i += 2) { yield return (lines[i], lines[i + 1]); }
    }

    /// <summary>
    /// Writes what the client has sent with a call of gRPC, for the member that serves it in this one's place: every header that anything looks at, but for the time left.
    /// </summary>
    public void WriteHeaders(HeaderBlock to)
    {
        to.Add(":method"u8, Method);
        to.Add(":scheme"u8, "http");
        to.Add(":path"u8, Path);
        to.Add("content-type"u8, ContentType);
        to.Add("grpc-encoding"u8, Encoding);
        to.Add("hasleader"u8, RequiresLeader ? "true" : null);
        to.Add("user-agent"u8, HasUserAgent ? "-" : null);
        to.Add("token"u8, Token);
        to.Add("authorization"u8, Authorization);
        to.Add("quorate-keyspace"u8, Keyspace);
        to.Add("traceparent"u8, TraceParent);
        to.Add("quorate-read"u8, ReadLevel ?? ReadLevelText.Of(Connection.Port?.ReadLevel));
        to.Add("quorate-lease"u8, OwnLease);
        to.Add("quorate-client"u8, Client);
        to.Add("quorate-user"u8, User is { } user ? GrpcMessageText.Encode(user) : null);
    }

    /// <inheritdoc/>
    public void Take(HeaderName name, string value)
    {
        switch (name)
        {
            case HeaderName.Method: Method = value; break;
            case HeaderName.Authority: Authority = value; break;
            case HeaderName.Path: Path = value; break;
            case HeaderName.ContentType:
                ContentType = value;
                IsGrpc = Connection.ServesGrpc && Http2.IsGrpcType(value);
                break;
            case HeaderName.GrpcEncoding: Encoding = value; break;
            case HeaderName.GrpcTimeout: Timeout = value; break;
            case HeaderName.HasLeader: RequiresLeader = value == "true"; break;
            case HeaderName.Token: Token ??= value; break;
            case HeaderName.Authorization: Authorization ??= value; break;
            case HeaderName.Keyspace: Keyspace = value; break;
            case HeaderName.TraceParent: TraceParent = value; break;
            case HeaderName.ReadLevel: ReadLevel = value; break;
            case HeaderName.OwnLease: OwnLease = Connection.IsOfMember ? value : null; break; // It is revoked in the server's name.
            case HeaderName.Client: _toldClient = Connection.IsOfMember ? value : null; break;
            case HeaderName.User: _toldUser = GrpcMessageText.Decode(value); break;
            default: break;
        }
    }

    /// <inheritdoc/>
    public void TakeOther(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        HasUserAgent |= name.SequenceEqual("user-agent"u8);
        if (IsGrpc) { return; } // It has no use for them.
        _otherHeaders.Write(name);
        _otherHeaders.Write("\n"u8);
        _otherHeaders.Write(value);
        _otherHeaders.Write("\n"u8);
    }

    internal void Begin(int id, int sendWindow, int receiveWindow)
    {
        Id = id;
        SendWindow = sendWindow;
        WindowSize = ReceiveWindow = receiveWindow;
    }

    // The client has sent the last byte of a streaming call.
    internal void EndRequests()
    {
        Requests!.Writer.Complete();
        (Call as HttpExchange)?.NoteReceived();
    }

    // The reading loop's: a part of a unary request.
    internal void Append(in ReadOnlySequence<byte> part)
    {
        int length = (int)part.Length;
        if (_body is null || _body.Length - BodyBytes < length)
        {
            byte[] larger = ArrayPool<byte>.Shared.Rent(Math.Max(BodyBytes + length, 2 * BodyBytes));
            _body.AsSpan(0, BodyBytes).CopyTo(larger);
            ReleaseBody();
            _body = larger;
        }

        part.CopyTo(_body.AsSpan(BodyBytes));
        BodyBytes += length;
    }

    internal int DropBody()
    {
        int bytes = BodyBytes;
        ReleaseBody();
        BodyBytes = 0;
        return bytes;
    }

    // The client has gone. From here on the object is not used for another call, so that Abort can follow without the lock.
    internal void MarkAborted()
    {
        IsAborted = true;
        HasEnded = true;
        WindowOpened?.TrySetResult();
    }

    // After MarkAborted, and not under the connection's lock: what waits for the token goes on here.
    internal void Abort()
    {
        _stop.Cancel();
        Requests?.Writer.Complete(new OperationCanceledException("the call was given up"));
    }

    /// <summary>Makes it ready for another call.</summary>
    /// <returns>False if it cannot be used again.</returns>
    internal bool TryReset()
    {
        bool isStopped = !_stop.TryReset(); // Ends its timer, too, whatever becomes of the object.
        if (isStopped || IsAborted || Requests is not null || _otherHeaders.Capacity > MostKeptBytes) { return false; }
        (Method, Authority, Path, ContentType, Encoding, Timeout, Token, Authorization, Keyspace, TraceParent, ReadLevel, OwnLease, Served, _toldUser) = (null, null, null, null, null, null, null, null, null, null, null, null, null, null);
        _toldClient = null;
        _otherHeaders.ResetWrittenCount();
        RequiresLeader = HasUserAgent = IsGrpc = HasSentHeaders = RemoteHasEnded = HasEnded = IsDispatched = false;
        Call = null;
        WindowOpened = null;
        Uncredited = 0;
        return true;
    }

    private void ReleaseBody()
    {
        if (_body is not null) { ArrayPool<byte>.Shared.Return(_body); }
        _body = null;
    }
}

/// <summary>Serves the calls of connections.</summary>
internal interface IHttp2Server
{
    /// <summary>The headers of a gRPC call have come. Sets <see cref="Http2Stream.Call"/>, or answers at once.</summary>
    void Open(Http2Stream stream);

    /// <summary>Serves a request that is not gRPC. An exception says that nobody reads the answer.</summary>
    Task ServeAsync(HttpContext context);
}

/// <summary>What serves one call.</summary>
internal interface IHttp2Call
{
    /// <summary>True: <see cref="Start"/> is called at once and reads the requests; false: it is called with the only request.</summary>
    bool IsStreaming { get; }

    /// <summary>Reads what goes before a unary request's message, as soon as it has come.</summary>
    /// <returns>False if the request cannot be taken: the call was answered then.</returns>
    bool MayBegin(Http2Stream stream, ReadOnlySpan<byte> prefix, out int length);

    /// <summary>Serves the call; must not throw, nor block.</summary>
    /// <param name="stream">The call.</param>
    /// <param name="message">The bytes of the only request, valid until it returns; empty for a streaming call and if the client ended without one.</param>
    /// <param name="isWhole">False if the client ended before the message was whole.</param>
    /// <param name="othersWait">Other frames of the connection have come already, and are read when this returns.</param>
    void Start(Http2Stream stream, in ReadOnlySequence<byte> message, bool isWhole, bool othersWait);
}
