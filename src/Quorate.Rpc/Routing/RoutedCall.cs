using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using Quorate.Core;
using Quorate.Rpc.Http2;

namespace Quorate.Rpc.Routing;

/// <summary>A call on its way through this node: the request goes on as it comes, the answer as the client takes it. No message is read here.</summary>
/// <param name="callers">The connections to the others.</param>
/// <param name="keyspace">What it is for.</param>
/// <param name="isRepeatable">It changes nothing.</param>
/// <param name="timeLeft">The client's; null: it has said nothing.</param>
/// <param name="stop">The client waits no longer, or this node does not serve any more.</param>
internal abstract class RoutedCall(MemberCallers callers, string keyspace, bool isRepeatable, TimeSpan? timeLeft, CancellationToken stop) : IRoutedCall
{
    // A limited keyspace may not read for long. What it has yet to get then stays in the client's socket.
    private const int LimitedStepBytes = 8 * 1024;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly long? _until =
        timeLeft is { } left ? callers.Time.Milliseconds + (long)Math.Ceiling(left.TotalMilliseconds) : null;
    private volatile bool _isEnding;
    private bool _hasSentAll;

    /// <inheritdoc/>
    public string Keyspace { get; } = keyspace;

    /// <summary>The member's clock.</summary>
    protected Node.MemberClock Time => callers.Time;

    /// <inheritdoc/>
    public virtual ShardId? Group => null;

    /// <inheritdoc/>
    public virtual bool MayRepeat => isRepeatable && !HasBegun;

    /// <summary>The client has a part of the answer.</summary>
    protected bool HasBegun { get; set; }

    /// <summary>The request, or what goes before <see cref="Requests"/>.</summary>
    protected virtual ReadOnlyMemory<byte> Request => default;

    /// <summary>What follows of the request; null: nothing.</summary>
    protected virtual PipeReader? Requests => null;

    /// <summary>True if request bytes are held while the other member delays it for a keyspace's limits.</summary>
    protected virtual bool MayBeDelayed => false;

    protected CancellationToken Stop { get; } = stop;

    /// <inheritdoc/>
    public async ValueTask<SentCallEnd> TryAsync(NodeId member)
    {
        if (await callers.ToAsync(member).ConfigureAwait(false) is not { } caller) { return SentCallEnd.Declined; }
        if (!caller.HasRoom(Keyspace)) { return SentCallEnd.Crowded; }
        if (!caller.HasRoomToWait && MayBeDelayed && callers.IsLimited(Keyspace)) { return SentCallEnd.Crowded; }
        var headers = new HeaderBlock();
        WriteHeaders(headers);
        if (_until is { } until) { headers.Add("grpc-timeout"u8, TextOf(until - Time.Milliseconds)); }
        using SentCall? call =
            caller.Begin(Keyspace, headers.Written, Requests is null ? Request : default, isWhole: Requests is null);
        if (call is null) { return SentCallEnd.Declined; }
        using CancellationTokenRegistration stopped = Stop.UnsafeRegister(static call => ((SentCall)call!).GiveUp(), call);
        if (Requests is not { } requests) { return await AnswerAsync(call).ConfigureAwait(false); }
        Task sending = SendRestAsync(requests, call);
        try
        {
            return await AnswerAsync(call).ConfigureAwait(false);
        }
        finally
        {
            call.GiveUp();
            StopReading(requests);
            await sending.ConfigureAwait(false);

            // Input that ended before the answer began is still in the pipe, and must not be served a second time.
            if (_isEnding && _hasSentAll && requests.TryRead(out ReadResult kept))
            {
                requests.AdvanceTo(kept.Buffer.End);
            }
        }
    }

    /// <inheritdoc/>
    public async ValueTask<bool> PauseAsync()
    {
        await Task.Delay(Pause, Time, Stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !Stop.IsCancellationRequested;
    }

    /// <summary>Writes what the client has sent with its request, but for the time left.</summary>
    protected abstract void WriteHeaders(HeaderBlock to);

    /// <summary>Passes the answer on, to its end.</summary>
    protected abstract ValueTask<SentCallEnd> AnswerAsync(SentCall call);

    /// <summary>Called before further bytes of <see cref="Requests"/> are sent.</summary>
    protected virtual void BeforeSending()
    {
    }

    /// <summary>Bytes of <see cref="Requests"/> are held no longer.</summary>
    protected virtual void Forget(int bytes)
    {
    }

    /// <summary>The other side wants no more requests: what it has got it answers, the next ones stay in the pipe.</summary>
    protected void EndRequests()
    {
        _isEnding = true;
        StopReading(Requests!);
    }

    /// <summary>Ends what <see cref="SendRestAsync"/> waits for: the call has ended.</summary>
    protected virtual void StopReading(PipeReader requests) => requests.CancelPendingRead();

    private bool MustLeaveRoom(SentCall call) =>
        MayBeDelayed && !call.HasRoomToWait && !call.HasEnded && !_isEnding && callers.IsLimited(Keyspace);

    // At most eight digits and a unit (gRPC over HTTP/2, "Timeout").
    private static string TextOf(long milliseconds)
    {
        const long Most = 99_999_999;
        return milliseconds <= Most
            ? string.Create(CultureInfo.InvariantCulture, $"{Math.Max(1, milliseconds)}m")
            : string.Create(CultureInfo.InvariantCulture, $"{Math.Min(Most, milliseconds / 1000)}S");
    }

    /// <summary>Sends the request as it comes. What was sent stays in the pipe until the answer has begun: another member may need it.</summary>
    protected virtual async Task SendRestAsync(PipeReader requests, SentCall call)
    {
        (long sent, _hasSentAll) = (0, false);
        bool isCaughtUp = false; // The pipe has no bytes that an earlier read has looked at.
        try
        {
            if (!Request.IsEmpty) { await call.SendAsync(Request, isLast: false).ConfigureAwait(false); }
            while (true)
            {
                ReadResult read = await requests.ReadAsync(CancellationToken.None).ConfigureAwait(false);
                while (isCaughtUp && read.Buffer.Length > LimitedStepBytes && MustLeaveRoom(call))
                {
                    await Task.Delay(Pause, Time, CancellationToken.None).ConfigureAwait(false);
                }

                if (call.HasEnded)
                {
                    // Whoever reads next is to find all of it at once, though it was looked at: a pipe never lets that be taken back.
                    requests.AdvanceTo(read.Buffer.Start, read.Buffer.End);
                    requests.CancelPendingRead();
                    return;
                }

                if (_isEnding)
                {
                    requests.AdvanceTo(read.Buffer.GetPosition(sent));
                    await call.SendAsync(default, isLast: true).ConfigureAwait(false);
                    return;
                }

                if (isCaughtUp && read.Buffer.Length > LimitedStepBytes && callers.IsLimited(Keyspace))
                {
                    read = new(read.Buffer.Slice(0, LimitedStepBytes), read.IsCanceled, isCompleted: false);
                }

                byte[] more = read.Buffer.Slice(sent).ToArray();
                if (more.Length > 0) { BeforeSending(); }
                if (more.Length > 0 || read.IsCompleted) { await call.SendAsync(more, isLast: read.IsCompleted).ConfigureAwait(false); }
                sent = read.Buffer.Length;
                if (HasBegun)
                {
                    requests.AdvanceTo(read.Buffer.End);
                    Forget((int)sent);
                    call.Forget((int)sent);
                    (sent, isCaughtUp) = (0, true);
                }
                else
                {
                    requests.AdvanceTo(read.Buffer.Start, read.Buffer.End);
                }

                _hasSentAll = read.IsCompleted;
                if (_hasSentAll) { return; }
            }
        }
        catch (Exception e) when (Http2Connection.IsBroken(e))
        {
            call.GiveUp(); // The client has hung up.
        }
    }
}
