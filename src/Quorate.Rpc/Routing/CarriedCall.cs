using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.IO.Pipelines;
using System.Text;
using Google.Protobuf;
using Quorate.Core;
using Quorate.Rpc.Http2;

namespace Quorate.Rpc.Routing;

/// <summary>A stream that goes on at another member when the one that serves it cannot any more. So its messages are read on the way.</summary>
/// <param name="router">Finds the members.</param>
/// <param name="stream">The client's.</param>
/// <param name="carried">What the next member must know.</param>
/// <param name="maxMessageBytes">Of a request.</param>
/// <param name="time">The client's; null: it has said nothing.</param>
/// <param name="stop">The client waits no longer, or this node does not serve any more.</param>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer, whose wait handle nobody asks for, holds nothing to release.")]
internal sealed class CarriedCall(CallRouter router, Http2Stream stream, ResumableStream carried, int maxMessageBytes, TimeSpan? time, CancellationToken stop)
    : RoutedCall(router.Callers, stream.Keyspace!, isRepeatable: true, time, stop)
{
    private const int MostKeptBytes = 64 * 1024;

    private readonly MessageParser _parser = router.Rpcs.StreamsByPath[stream.Path!].Parser;
    private readonly ArrayBufferWriter<byte> _requests = new();
    private CancellationTokenSource _reading = new();
    private bool _wasServed;
    private bool _hasBegun = carried.Opening().Count > 0; // Here, or before it came to this node.

    /// <inheritdoc/>
    public override bool MayRepeat => carried.CanGoOn;

    /// <summary>What the client is told, if it has sent what is no request; else null.</summary>
    public RpcError? Refusal { get; private set; }

    /// <inheritdoc/>
    protected override PipeReader? Requests => stream.Requests!.Reader;

    /// <summary>True if a member has served it since the last call: then it may take a while to find the next one.</summary>
    public bool TakeProgress()
    {
        bool wasServed = _wasServed;
        _wasServed = false;
        return wasServed;
    }

    /// <inheritdoc/>
    protected override void WriteHeaders(HeaderBlock to) => stream.WriteHeaders(to);

    /// <inheritdoc/>
    protected override void StopReading(PipeReader requests) => _reading.Cancel();

    /// <inheritdoc/>
    protected override async Task SendRestAsync(PipeReader requests, SentCall call)
    {
        _reading = new CancellationTokenSource();
        try
        {
            foreach (IMessage request in carried.Opening()) { GrpcMessages.Write(_requests, request, request.CalculateSize()); }
            while (!call.HasEnded)
            {
                if (_requests.WrittenCount > 0) { await SendAsync(call, isLast: false).ConfigureAwait(false); }
                StreamRead read = await GrpcMessages.ReadAsync(requests, _parser, maxMessageBytes, _reading.Token).ConfigureAwait(false);
                if (read.Error is not null)
                {
                    Refusal = read.Error;
                    call.GiveUp();
                    return;
                }

                if (read.Request is null)
                {
                    await SendAsync(call, isLast: true).ConfigureAwait(false);
                    return;
                }

                carried.Sent(read.Request);
                stream.Connection.Consumed(stream, Http2Connection.GrpcPrefixBytes + read.Bytes);
                GrpcMessages.Write(_requests, read.Request, read.Request.CalculateSize());
            }
        }
        catch (Exception e) when (Http2Connection.IsBroken(e))
        {
            call.GiveUp(); // The client has hung up; or the call has ended.
        }
        finally
        {
            _requests.ResetWrittenCount();
        }
    }

    /// <inheritdoc/>
    protected override async ValueTask<SentCallEnd> AnswerAsync(SentCall call)
    {
        var come = new ByteWriter(); // Of a message that is not whole yet.
        var told = new ByteWriter();
        while (true)
        {
            AnswerPart part = await call.NextAsync().ConfigureAwait(false);
            come.Raw(part.Body.Span);
            TakeMessages(come, told);
            if (told.Length > 0)
            {
                _wasServed = _hasBegun = true;
                if (!await GrpcRouting.TrySendAsync(stream, told.WrittenMemory, Stop).ConfigureAwait(false)) { return SentCallEnd.GivenUp; }
                told.Clear(MostKeptBytes);
            }

            call.Consumed(part.Body.Length);
            if (carried.MustEnd) { return SentCallEnd.Broken; } // The client hears it, and asks anew.
            if (part.End == SentCallEnd.None) { continue; }
            if (part.End != SentCallEnd.Answered) { return part.End; }
            var status = new Status();
            new HpackDecoder(MostKeptBytes).Decode(part.Trailers.Span, status);

            // Who wants a leader is told at once that there is none, but not in the middle of a stream: then the others get time to elect one.
            if ((status.IsOfMember || (_hasBegun && status.IsWithoutLeader)) && MayRepeat) { return SentCallEnd.Declined; }
            stream.Connection.Finish(stream, status.Code, status.Message);
            return part.End;
        }
    }

    private void TakeMessages(ByteWriter come, ByteWriter told)
    {
        int at = 0;
        while (come.Length - at >= Http2Connection.GrpcPrefixBytes)
        {
            int length = Http2Connection.GrpcPrefixBytes + BinaryPrimitives.ReadInt32BigEndian(come.Written[(at + 1)..]);
            if (come.Length - at < length) { break; }
            ReadOnlyMemory<byte> message = come.WrittenMemory.Slice(at, length);
            if (carried.Told(message[Http2Connection.GrpcPrefixBytes..])) { told.Raw(message.Span); }
            at += length;
        }

        if (at == 0) { return; }
        byte[] rest = come.Written[at..].ToArray();
        come.Clear(MostKeptBytes);
        come.Raw(rest);
    }

    private async Task SendAsync(SentCall call, bool isLast)
    {
        int bytes = _requests.WrittenCount;
        await call.SendAsync(_requests.WrittenMemory, isLast).ConfigureAwait(false);
        call.Forget(bytes);
        _requests.ResetWrittenCount();
    }

    // How the member has ended it.
    private sealed class Status : IHeaderSink
    {
        private static readonly string NoLeader = GrpcMessageText.Encode(RpcErrors.NoLeader.Message);
        private static readonly string[] OfMember = [GrpcMessageText.Encode(RpcErrors.Stopped.Message), GrpcMessageText.Encode(RpcErrors.KeyspaceNotHere.Message)];

        public int Code { get; private set; }

        public string? Message { get; private set; }

        /// <summary>That member cannot serve it any more, and another one may.</summary>
        public bool IsOfMember => Code == (int)GrpcStatus.Unavailable && OfMember.Contains(Message);

        /// <summary>The keyspace has no leader now.</summary>
        public bool IsWithoutLeader => Message == NoLeader;

        public void Take(HeaderName name, string value)
        {
            // None of those of a status is known.
        }

        public void TakeOther(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
        {
            if (name.SequenceEqual("grpc-status"u8)) { Code = int.Parse(value, CultureInfo.InvariantCulture); }
            else if (name.SequenceEqual("grpc-message"u8)) { Message = Encoding.ASCII.GetString(value); }
        }
    }
}
