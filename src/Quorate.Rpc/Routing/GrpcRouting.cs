using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.IO.Pipelines;
using Google.Protobuf;
using Quorate.Rpc.Http2;

namespace Quorate.Rpc.Routing;

/// <summary>Calls over gRPC that other members serve.</summary>
/// <param name="router">Finds them.</param>
/// <param name="doors">Serve a call whose keyspace has come here meanwhile.</param>
/// <param name="isStreaming">Of RPCs with streams, or of the others.</param>
/// <param name="maxMessageBytes">Of a request.</param>
internal sealed class GrpcRouting(CallRouter router, IHttp2Server doors, bool isStreaming, int maxMessageBytes) : IHttp2Call
{
    /// <inheritdoc/>
    public bool IsStreaming => isStreaming;

    /// <inheritdoc/>
    public bool MayBegin(Http2Stream stream, ReadOnlySpan<byte> prefix, out int length)
    {
        RpcError? refusal = GrpcMessages.ReadPrefix(prefix, maxMessageBytes, out length);
        if (refusal is not null) { GrpcMessages.Refuse(stream, refusal); }
        return refusal is null;
    }

    /// <inheritdoc/>
    public void Start(Http2Stream stream, in ReadOnlySequence<byte> message, bool isWhole, bool othersWait)
    {
        if ((isWhole ? LimitedCalls.JoinRange(stream, stream.Keyspace!, message) : RpcErrors.CutShort) is { } refusal)
        {
            GrpcMessages.Refuse(stream, refusal);
            stream.Connection.Release(stream);
            return;
        }

        byte[] request = [];
        if (!isStreaming)
        {
            request = new byte[Http2Connection.GrpcPrefixBytes + message.Length];
            BinaryPrimitives.WriteInt32BigEndian(request.AsSpan(1), (int)message.Length);
            message.CopyTo(request.AsSpan(Http2Connection.GrpcPrefixBytes));
        }

        // It may have been served elsewhere before.
        if (isStreaming) { stream.Carried ??= router.NewResumable(stream.Path!, stream.Keyspace!); }
        Begin(stream, request);
    }

    /// <summary>Has another member go on with a call that this one has begun, and for which nothing has happened, or with a stream that is carried.</summary>
    public void GoOn(Http2Stream stream, IMessage? message)
    {
        var request = new ArrayBufferWriter<byte>();
        if (message is not null) { GrpcMessages.Write(request, message, message.CalculateSize()); }
        Begin(stream, request.WrittenSpan.ToArray());
    }

    private void Begin(Http2Stream stream, byte[] request)
    {
        if (router.Rpcs.Queues(stream.Path!)) { stream.OwnLease ??= Random.Shared.NextInt64(1, long.MaxValue).ToString(CultureInfo.InvariantCulture); }
        stream.MayStall = false; // What its client does not take is held in the room of all.
        _ = ServeAsync(stream, request);
    }

    [SuppressMessage("Design", "CA1031", Justification = "Whatever goes wrong, the call must be answered and released.")]
    private async Task ServeAsync(Http2Stream stream, byte[] request)
    {
        bool isServedHere = false;
        try
        {
            TimeSpan? time = GrpcTimeout.Parse(stream.Timeout);
            if (time is { } timeout) { stream.CancelAfter(timeout); }
            using CancellationTokenSource? ending = router.Lasts(stream.Path!) ? CancellationTokenSource.CreateLinkedTokenSource(stream.Stop, router.Ending) : null;
            CancellationToken stop = ending?.Token ?? stream.Stop;
            CarriedCall? carried = stream.Carried is null ? null : new(router, stream, stream.Carried, maxMessageBytes, time, stop);
            SentCallEnd end;
            do
            {
                end = await router.RouteAsync(carried ?? (RoutedCall)new Call(router, stream, request, isStreaming, time, stop)).ConfigureAwait(false);

                // Clients of etcd take this refusal for the end of their watch, and never ask again.
                while (end == SentCallEnd.Crowded && carried is not null)
                {
                    end = await carried.PauseAsync().ConfigureAwait(false) ? await router.RouteAsync(carried).ConfigureAwait(false) : SentCallEnd.GivenUp;
                }
            }
            while (end is SentCallEnd.Declined or SentCallEnd.Broken && carried is { MayRepeat: true } && carried.TakeProgress());
            if (end == SentCallEnd.None) { isServedHere = TryServeHere(stream, request); }
            else if (end != SentCallEnd.Answered) { GrpcMessages.Refuse(stream, carried?.Refusal ?? ErrorOf(end, stream)); }
        }
        catch (Exception e)
        {
            router.ReportBug(stream.Path!, e);
            stream.Connection.Break(stream);
        }
        finally
        {
            if (!isServedHere) { stream.Connection.Release(stream); }
        }
    }

    // Whoever serves it releases it.
    private bool TryServeHere(Http2Stream stream, byte[] request)
    {
        stream.Call = null;
        stream.MayStall = isStreaming;
        doors.Open(stream);
        if (stream.Call is not { } call) { return false; }
        call.Start(stream, isStreaming ? default : new ReadOnlySequence<byte>(request, Http2Connection.GrpcPrefixBytes, request.Length - Http2Connection.GrpcPrefixBytes), isWhole: true, othersWait: false);
        return true;
    }

    /// <summary>Sends a part of an answer. False: the client takes nothing any more.</summary>
    public static async ValueTask<bool> TrySendAsync(Http2Stream stream, ReadOnlyMemory<byte> body, CancellationToken stop)
    {
        try
        {
            await stream.Connection.SendAsync(stream, body, stop).ConfigureAwait(false);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
        catch (TimeoutException)
        {
            stream.Connection.Break(stream);
            return false;
        }
    }

    private static RpcError ErrorOf(SentCallEnd end, Http2Stream stream) =>
        end != SentCallEnd.GivenUp ? CallRouter.ErrorOf(end)
        : stream.IsAborted ? RpcErrors.Canceled
        : stream.Stop.IsCancellationRequested ? RpcErrors.DeadlineExceeded
        : RpcErrors.Stopped;

    private sealed class Call(CallRouter router, Http2Stream stream, byte[] request, bool isStreaming, TimeSpan? time, CancellationToken stop)
        : RoutedCall(router.Callers, stream.Keyspace!, router.Rpcs.IsRepeatable(stream.Path!) || stream.OwnLease is not null, time, stop)
    {
        protected override bool MayBeDelayed { get; } = !isStreaming && router.Rpcs.IsLimited(stream.Path!);

        protected override ReadOnlyMemory<byte> Request => request;

        protected override PipeReader? Requests => isStreaming ? stream.Requests!.Reader : null;

        protected override void WriteHeaders(HeaderBlock to) => stream.WriteHeaders(to);

        protected override void Forget(int bytes) => stream.Connection.Consumed(stream, bytes);

        protected override async ValueTask<SentCallEnd> AnswerAsync(SentCall call)
        {
            Http2Connection client = stream.Connection;
            while (true)
            {
                AnswerPart part = await call.NextAsync().ConfigureAwait(false);
                HasBegun |= !part.Head.IsEmpty || !part.Trailers.IsEmpty;
                if (part.End == SentCallEnd.Answered && client.TryFinish(stream, part.Head.Span, part.Body.Span, part.Trailers.Span)) { return part.End; }
                if (!part.Head.IsEmpty) { client.WriteHeaders(stream, part.Head.Span, isInterim: false); }
                if (HasBegun && !await TrySendAsync(stream, part.Body, Stop).ConfigureAwait(false)) { return SentCallEnd.GivenUp; }
                call.Consumed(part.Body.Length);
                if (part.End == SentCallEnd.Answered) { client.TryFinish(stream, default, default, part.Trailers.Span); }
                if (part.End != SentCallEnd.None) { return part.End; }
            }
        }
    }
}
