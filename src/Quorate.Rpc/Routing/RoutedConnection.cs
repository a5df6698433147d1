using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Rpc.Http2;

namespace Quorate.Rpc.Routing;

/// <summary>A client's whole connection on its way through this node. No byte of it is looked at; what comes back is in pieces (<see cref="PieceWriter"/>).</summary>
/// <param name="callers">The connections to the others.</param>
/// <param name="connection">The client's.</param>
/// <param name="path">Names the door at the other member.</param>
/// <param name="client">What that is told of him.</param>
/// <param name="stop">He has gone, or this node is about to stop.</param>
internal sealed class RoutedConnection(MemberCallers callers, ConnectionContext connection, string path, RoutedClient client, CancellationToken stop)
    : RoutedCall(callers, client.Keyspace, isRepeatable: false, timeLeft: null, stop)
{
    private static readonly TimeSpan LastRepliesTimeout = TimeSpan.FromSeconds(3);

    // Completes when the client has sent something that nobody will read, because the call has ended.
    private TaskCompletionSource _unread = new();
    private ReadOnlyMemory<byte> _told = client.Encode(); // Until a member has taken him: with what he had sent to the last one it may be much.
    private int _digits; // Bytes of the next piece's length that have come.
    private int _length;
    private int _left; // Of the piece.
    private ByteWriter? _given;

    /// <summary>The keyspace has left the member that served him: what the next door must know, with all that he has sent since. Null: he was served to the end.</summary>
    public ReadOnlyMemory<byte>? GivenBack { get; private set; }

    /// <summary>Follows the requests of a door that has transfers; null for other doors.</summary>
    public RoutedTransfer? Transfer { get; init; }

    /// <inheritdoc cref="SentCall.Input"/>
    public InputWindow.Turn? Input { get; init; }

    /// <inheritdoc/>
    protected override ReadOnlyMemory<byte> Request => _told;

    /// <inheritdoc/>
    protected override PipeReader? Requests => connection.Transport.Input;

    /// <inheritdoc/>
    protected override bool MayBeDelayed => true;

    /// <inheritdoc/>
    protected override void WriteHeaders(HeaderBlock to)
    {
        to.Add(":method"u8, "POST");
        to.Add(":scheme"u8, "http");
        to.Add(":path"u8, path);
    }

    /// <inheritdoc/>
    protected override void BeforeSending() => Transfer?.ClientSends();

    /// <inheritdoc/>
    protected override async ValueTask<SentCallEnd> AnswerAsync(SentCall call)
    {
        PipeWriter output = connection.Transport.Output;
        while (true)
        {
            AnswerPart part = await call.NextAsync().ConfigureAwait(false);
            if (!part.Head.IsEmpty)
            {
                HasBegun = true; // The member has taken him: what he has sent, and sends, is no longer kept for another one.
                call.Forget(_told.Length);
                _told = default;
            }

            if (!part.Body.IsEmpty)
            {
                Transfer?.ServerSends(part.Body.Span);
                Take(part.Body.Span, output);
                ValueTask<FlushResult> flush = output.FlushAsync(Stop);
                FlushResult flushed = flush.IsCompleted
                    ? await flush.ConfigureAwait(false)
                    : await WaitForClientAsync(flush.AsTask()).ConfigureAwait(false);
                if (flushed.IsCompleted) { return SentCallEnd.GivenUp; }
                Transfer?.ServerHasSent();
            }

            call.Consumed(part.Body.Length);
            if (part.End == SentCallEnd.None) { continue; }
            if (part.End == SentCallEnd.Answered) { GivenBack = _given?.WrittenMemory; }
            return part.End;
        }
    }

    /// <inheritdoc/>
    protected override async Task SendRestAsync(PipeReader requests, SentCall call)
    {
        TaskCompletionSource unread = _unread = new(TaskCreationOptions.RunContinuationsAsynchronously);
        (call.Input, call.IsConnection) = (Input, true);
        await base.SendRestAsync(requests, call).ConfigureAwait(false);
        if (call.HasEnded && _given is null) { unread.SetResult(); }
    }

    // A client that sends before it reads would wait for this member forever, while this member waits for it.
    private async Task<FlushResult> WaitForClientAsync(Task<FlushResult> flush)
    {
        await Task.WhenAny(flush, _unread.Task).ConfigureAwait(false);
        await ((Task)flush).WaitAsync(LastRepliesTimeout, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!flush.IsCompleted)
        {
            connection.Abort(new ConnectionAbortedException("the member that served the client has ended the call"));
        }

        return await flush.ConfigureAwait(false);
    }

    private void Take(ReadOnlySpan<byte> bytes, PipeWriter output)
    {
        while (!bytes.IsEmpty)
        {
            int length = _given is not null ? bytes.Length : _left > 0 ? Math.Min(_left, bytes.Length) : 1;
            if (_given is not null) { _given.Raw(bytes); }
            else if (_left > 0)
            {
                output.Write(bytes[..length]);
                _left -= length;
            }
            else
            {
                _length = (_length << 8) | bytes[0];
                _digits = (_digits + 1) % PieceWriter.LengthBytes;
                if (_digits == 0)
                {
                    (_left, _length) = (_length, 0);
                    if (_left == 0)
                    {
                        _given = new ByteWriter();
                        EndRequests();
                    }
                }
            }

            bytes = bytes[length..];
        }
    }
}
