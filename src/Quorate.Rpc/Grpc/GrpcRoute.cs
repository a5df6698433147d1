using System.Buffers;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;
using Quorate.Doors.Host;
using Quorate.Doors.Limits;
using Quorate.Doors.Traces;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Rpc.Http2;
using Quorate.Rpc.Metrics;
using Quorate.Rpc.Routing;

namespace Quorate.Rpc;

/// <summary>One RPC of one door, as its calls come over gRPC.</summary>
internal abstract class GrpcRoute(RpcService service, int maxMessageBytes, DoorMeters meters, RpcMeter meter) : IHttp2Call
{
    /// <summary>The service behind the door.</summary>
    public RpcService Service { get; } = service;

    /// <summary>The keyspace of <see cref="Service"/>.</summary>
    public ServedKeyspace Served { get; } = service.Served;

    protected int MaxMessageBytes { get; } = maxMessageBytes;

    protected DoorMeters Meters { get; } = meters;

    protected RpcMeter Meter { get; } = meter;

    /// <inheritdoc/>
    public abstract bool IsStreaming { get; }

    /// <inheritdoc/>
    public bool MayBegin(Http2Stream stream, ReadOnlySpan<byte> prefix, out int length)
    {
        RpcError? refusal = GrpcMessages.ReadPrefix(prefix, MaxMessageBytes, out length);
        if (refusal is null) { return true; }
        long start = Meter.Start();
        Meter.End(GrpcMessages.Refuse(stream, refusal), start);
        return false;
    }

    /// <inheritdoc/>
    public abstract void Start(Http2Stream stream, in ReadOnlySequence<byte> message, bool isWhole, bool othersWait);

    /// <summary>What comes with the request besides its message. Starts the caller's deadline.</summary>
    public static RpcCall CallOf(Http2Stream stream)
    {
        if (GrpcTimeout.Parse(stream.Timeout) is { } timeout) { stream.CancelAfter(timeout); }
        return new RpcCall(
            stream.RequiresLeader, stream.Stop, stream.User, stream.Token ?? TokenHeader.WithoutBearer(stream.Authorization))
        {
            From = stream.Client,
            IsOwnClient = !stream.HasUserAgent,
            Reads = ReadWish.Of(stream.ReadLevel, stream.Connection.Port?.ReadLevel, stream.TellServed),
            OwnLease = stream.OwnLease is not null && long.TryParse(stream.OwnLease, out long lease) ? lease : 0,
            MayGoOnElsewhere = stream.OwnLease is not null && stream.Connection.IsOfMember ? () => stream.Connection.HasEnded : null,
        };
    }

    /// <summary>A call that is traced is told of. The stream is still its own.</summary>
    protected void Trace(Http2Stream stream, GrpcStatus status, long start, TimeSpan took, CallSubject subject)
    {
        if (Meters.Slow.Traces is not { } traces || !traces.Wants(stream.TraceParent, subject.Times, out ActivityContext parent)) { return; }
        traces.Add(GrpcTrace.Of(stream, Meter, status, Describe(stream, status, took, subject), start, parent, Service));
    }

    /// <summary>What there is to tell of a call that has ended.</summary>
    protected SlowRequest Describe(Http2Stream stream, GrpcStatus status, TimeSpan took, CallSubject subject)
    {
        string? token = stream.Token ?? TokenHeader.WithoutBearer(stream.Authorization);
        string user = Served.Access.NameOf(new RpcCall(RequireLeader: false, default, stream.User, token));
        byte[] key = Served.MayReportKeys ? SlowRequests.Cut(subject.Key.Span) : [];
        return new("etcd", Meter.Call, key, took, status == GrpcStatus.OK ? "ok" : subject.Refusal ?? status.ToString(), stream.Client, user, subject.Times);
    }

    // The caller's own deadline explains all that fails after it (etcd answers with the context's error, too).
    protected static RpcError Explained(RpcError error, Http2Stream stream) =>
        !stream.Stop.IsCancellationRequested ? error
        : stream.IsAborted ? RpcErrors.Canceled
        : RpcErrors.DeadlineExceeded;
}

/// <summary>A unary RPC.</summary>
internal sealed class UnaryRoute(
    RpcService service, UnaryRpc rpc, int maxMessageBytes, DoorMeters meters, RpcMeter meter, CallRouter? router,
    IDirectPath? direct)
    : GrpcRoute(service, maxMessageBytes, meters, meter)
{
    private readonly KeyspaceThrottle? _throttle = service.ThrottleOf(rpc.Path);

    /// <inheritdoc/>
    public override bool IsStreaming => false;

    /// <inheritdoc/>
    public override void Start(Http2Stream stream, in ReadOnlySequence<byte> message, bool isWhole, bool othersWait)
    {
        if (LimitedCalls.JoinRange(stream, Served.Name, message) is { } refusal)
        {
            _ = ServeAsync(stream, new(null, refusal));
            return;
        }

        if (isWhole && _throttle is not null && !LimitedCalls.IsHealthCheck(stream, message)
            && _throttle.Admit(message.Length) is { MustWait: true } turn)
        {
            _ = ServeLaterAsync(stream, message.ToArray(), turn);
            return;
        }

        if (isWhole && direct is not null)
        {
            DoorThread.HasMoreRequests = othersWait;
            try
            {
                if (direct.TryStart(this, stream, message)) { return; }
            }
            finally
            {
                DoorThread.HasMoreRequests = false;
            }
        }

        StreamRead read = isWhole ? GrpcMessages.Parse(message, rpc.Parser) : new(null, RpcErrors.CutShort);
        if (read.Request is not null) { Meters.CountReceived(Meter, (int)message.Length); }
        if (!IsBrief(read.Request))
        {
            ThreadPool.UnsafeQueueUserWorkItem(
                static call => _ = call.Route.ServeAsync(call.Stream, call.Read), (Route: this, Stream: stream, Read: read), preferLocal: false);
            return;
        }

        DoorThread.HasMoreRequests = othersWait;
        try { _ = ServeAsync(stream, read); }
        finally { DoorThread.HasMoreRequests = false; }
    }

    // What is served on the connection's own thread: it waits for others, or takes some microseconds.
    private static bool IsBrief(IMessage? request) => request switch
    {
        PutRequest or null => true,
        RangeRequest range => range.RangeEnd.IsEmpty,
        TxnRequest txn => txn.Compare.Count + txn.Success.Count + txn.Failure.Count <= 4,
        _ => false,
    };

    /// <summary>A direct call begins.</summary>
    /// <returns>To be given back when it ends.</returns>
    public long Begin(int requestBytes)
    {
        Meters.CountReceived(Meter, requestBytes);
        return Meter.Start();
    }

    /// <summary>A direct call's answer goes.</summary>
    public void CountSent(long bytes)
    {
        Meters.CountSent(Meter, bytes);
        _throttle?.Count(sent: bytes);
    }

    /// <summary>A call is over. The stream is the next one's from here on.</summary>
    public void End(Http2Stream stream, GrpcStatus status, long start, CallSubject subject)
    {
        TimeSpan took = Meter.End(status, start);
        if (took >= RequestTimes.SlowThreshold || status != GrpcStatus.OK) { NoteSlow(stream, status, took, subject); }
        if (Meters.Slow.Traces is not null) { Trace(stream, status, start, took, subject); }
        stream.Connection.Release(stream);
    }

    // A client that goes away, or waits for what others do, is no news.
    private void NoteSlow(Http2Stream stream, GrpcStatus status, TimeSpan took, CallSubject subject)
    {
        bool isNews = status switch { GrpcStatus.OK => !Meter.Waits, GrpcStatus.Canceled => took >= RequestTimes.SlowThreshold && !Meter.Waits, _ => true };
        if (isNews && Meters.Slow.TryEnter()) { Meters.Slow.Recent.Add(Describe(stream, status, took, subject)); }
    }

    /// <summary>Ends a direct call when its client has taken the answer.</summary>
    public async Task EndAfterAsync(Http2Stream stream, ValueTask sending, long start, CallSubject subject)
    {
        GrpcStatus status = GrpcStatus.Canceled;
        try
        {
            await sending.ConfigureAwait(false);
            status = GrpcStatus.OK;
        }
        catch (Exception e) when (e is OperationCanceledException or TimeoutException)
        {
            stream.Connection.Break(stream);
        }
        finally
        {
            End(stream, status, start, subject);
        }
    }

    private async Task ServeLaterAsync(Http2Stream stream, byte[] request, ThrottleTurn turn)
    {
        RpcError? refusal = await LimitedCalls.WaitAsync(_throttle!, turn, stream, request.Length)
            .ConfigureAwait(false);
        StreamRead read = refusal is null ? GrpcMessages.Parse(new(request), rpc.Parser) : new(null, refusal);
        if (read.Request is not null) { Meters.CountReceived(Meter, request.Length); }
        await ServeAsync(stream, read).ConfigureAwait(false);
    }

    private Task ServeAsync(Http2Stream stream, StreamRead read)
    {
        long start = Meter.Start();
        var subject = new MessageSubject(read.Request);
        ValueTask<RpcResult> serving;
        try
        {
            serving = read.Request is null ? new(read.Error!) : Service.Serve(rpc, read.Request, CallOf(stream) with { Subject = subject });
        }
        catch (Exception e)
        {
            serving = ValueTask.FromException<RpcResult>(e);
        }

        return FinishAsync(stream, serving, start, subject);
    }

    /// <summary>Waits for a call's result, answers and ends it.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "Whatever goes wrong, the call must be answered and released.")]
    public async Task FinishAsync(Http2Stream stream, ValueTask<RpcResult> serving, long start, CallSubject subject)
    {
        GrpcStatus status = GrpcStatus.Canceled;
        RpcResult result;
        bool goesOn = false;
        try
        {
            try
            {
                result = await serving.ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                result = RpcErrors.Canceled;
            }
            catch (Exception e)
            {
                result = Service.Failed(rpc.Path, e);
            }

            subject.Refusal = result.Error?.Message;
            goesOn = result.Error == RpcErrors.KeyspaceNotHere && router is not null && subject.Request is { } request && router.TryGoOn(stream, Service.Keyspace, request);
            if (goesOn) { return; }
            status = result.Error is { } error
                ? GrpcMessages.Refuse(stream, Explained(error, stream))
                : await AnswerAsync(stream, result).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // Nobody reads the answer any more, or the rest of it is gone: a part of it must not be taken for the whole.
            if (e is not (OperationCanceledException or AnswerCutException or TimeoutException)) { Service.Failed(rpc.Path, e); }
            stream.Connection.Break(stream);
        }
        finally
        {
            if (goesOn) { Meter.End(status, start); }
            else { End(stream, status, start, subject); }
        }
    }

    private async ValueTask<GrpcStatus> AnswerAsync(Http2Stream stream, RpcResult result)
    {
        // A size that does not fit overflows into a negative one.
        long size = result.Parts?.Size ?? result.Response!.CalculateSize();
        if (size is < 0 or > int.MaxValue) { return GrpcMessages.Refuse(stream, RpcErrors.AnswerTooLarge); }
        if (result.Parts is { } parts)
        {
            await GrpcMessages.SendAsync(stream, parts).ConfigureAwait(false);
            stream.Connection.Finish(stream, (int)GrpcStatus.OK, null);
        }
        else
        {
            ValueTask sending = stream.Connection.AnswerAsync(stream, new ProtoAnswer(result.Response!, (int)size));
            if (!sending.IsCompletedSuccessfully) { await sending.ConfigureAwait(false); }
        }

        CountSent(size);
        return GrpcStatus.OK;
    }
}

/// <summary>A streaming RPC.</summary>
internal sealed class StreamRoute(RpcService service, StreamRpc rpc, int maxMessageBytes, DoorMeters meters, RpcMeter meter, CallRouter? router)
    : GrpcRoute(service, maxMessageBytes, meters, meter)
{
    /// <inheritdoc/>
    public override bool IsStreaming => true;

    /// <inheritdoc/>
    public override void Start(Http2Stream stream, in ReadOnlySequence<byte> message, bool isWhole, bool othersWait) =>
        ThreadPool.UnsafeQueueUserWorkItem(static call => _ = call.Route.ServeAsync(call.Stream), (Route: this, Stream: stream), preferLocal: false);

    [SuppressMessage("Design", "CA1031", Justification = "Whatever goes wrong, the call must be answered and released.")]
    private async Task ServeAsync(Http2Stream stream)
    {
        long start = Meter.Start();
        GrpcStatus status = GrpcStatus.Canceled;
        var requests = new GrpcStream(stream, rpc.Parser, MaxMessageBytes, Meters, Meter)
        {
            Throttle = Service.ThrottleOf(rpc.Path),
        };
        bool goesOn = false;
        try
        {
            RpcError? error;
            try
            {
                error = await Service.Serve(rpc, requests, CallOf(stream)).ConfigureAwait(false);
            }
            finally
            {
                await requests.CloseAsync().ConfigureAwait(false);
            }

            if (error is null)
            {
                await requests.FlushAsync(stream.Stop).ConfigureAwait(false);
                stream.Connection.Finish(stream, (int)GrpcStatus.OK, null);
                status = GrpcStatus.OK;
            }
            else
            {
                await requests.FlushWrittenAsync().ConfigureAwait(false);
                goesOn = requests.HasLeft && error == RpcErrors.KeyspaceNotHere && router?.TryGoOn(stream, Service.Keyspace, request: null) == true;
                if (goesOn) { return; }
                status = GrpcMessages.Refuse(stream, Explained(error, stream));
            }
        }
        catch (Exception e)
        {
            if (e is not OperationCanceledException && !BrokenConnection.IsCauseOf(e)) { Service.Failed(rpc.Path, e); }
            stream.Connection.Break(stream);
        }
        finally
        {
            TimeSpan took = Meter.End(status, start);
            if (!goesOn)
            {
                Trace(stream, status, start, took, new MessageSubject(null));
                stream.Connection.Release(stream);
            }
        }
    }
}
