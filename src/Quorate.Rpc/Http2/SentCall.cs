using System.Threading.Tasks.Sources;
using Quorate.Core;
using Quorate.Doors.Common;

namespace Quorate.Rpc.Http2;

/// <summary>What has become of a <see cref="SentCall"/>.</summary>
internal enum SentCallEnd
{
    /// <summary>It goes on.</summary>
    None,

    /// <summary>The answer is complete, whatever it says.</summary>
    Answered,

    /// <summary>The other side has not looked at it (RFC 9113, 8.7): nothing has happened.</summary>
    Declined,

    /// <summary>The connection broke, or the other side broke the answer off: what has happened is not known.</summary>
    Broken,

    /// <summary>Who began it has given it up.</summary>
    GivenUp,

    /// <summary>It was not begun: too much is under way already.</summary>
    Crowded,
}

/// <summary>What has come of an answer since the last look. All of it is valid until the next one.</summary>
/// <param name="Head">The headers, as the other side has encoded them: without a table, so that they can be sent on. Empty: none have come, or they were shown before.</param>
/// <param name="Body">As much as has come.</param>
/// <param name="Trailers">The headers behind the body, or those of an answer without one.</param>
/// <param name="End">Whether something is to follow.</param>
internal readonly record struct AnswerPart(ReadOnlyMemory<byte> Head, ReadOnlyMemory<byte> Body, ReadOnlyMemory<byte> Trailers, SentCallEnd End);

/// <summary>An answer that arrives in parts.</summary>
internal interface IAnswerParts
{
    /// <inheritdoc cref="SentCall.NextAsync"/>
    ValueTask<AnswerPart> NextAsync();

    /// <inheritdoc cref="SentCall.Consumed"/>
    void Consumed(int bytes);
}

/// <summary>A call that was begun on an <see cref="Http2Caller"/>. One reads the answer; he may be another than who sends the request.</summary>
internal sealed class SentCall(Http2Caller caller, int id, int sendWindow)
    : IAnswerParts, IValueTaskSource<AnswerPart>, IDisposable
{
    // Whoever waits goes on on the thread that reads the connection: he passes on what has come, and waits again.
    private ManualResetValueTaskSourceCore<AnswerPart> _source = new() { RunContinuationsAsynchronously = false };
    private ByteWriter? _come; // Of the body, since the last look.
    private ByteWriter? _shown;
    private ReadOnlyMemory<byte> _head;
    private ReadOnlyMemory<byte> _trailers;
    private bool _hasNews;
    private bool _isAwaited;

    /// <summary>Counts the bytes that the other member has not served yet. It is set before any are sent.</summary>
    public InputWindow.Turn? Input { get; set; }

    /// <summary>True for a client's whole connection. It is never reset for room, because it may carry a job.</summary>
    public bool IsConnection { get; set; }

    // What follows is the connection's, under its lock.
    internal int Id { get; } = id;

    internal required string Keyspace { get; init; }

    internal int SendWindow { get; set; } = sendWindow;

    internal ReadOnlyMemory<byte> Unsent { get; set; }

    internal bool MustEnd { get; set; } // The end of the request is still to be sent.

    internal TaskCompletionSource? Sending { get; set; } // Somebody waits until all is sent.

    internal int Unread { get; private set; } // Bytes of the answer that were not consumed.

    internal long FreshTurn { get; set; } // The last turn that found all read.

    internal int Uncredited { get; set; }

    internal int Held { get; set; } // Bytes that count as under way.

    internal SentCallEnd End { get; private set; }

    internal bool HasAnswer => !_head.IsEmpty || Unread > 0 || HasShownHead;

    private bool HasShownHead { get; set; }

    /// <summary>Nothing more is sent or comes.</summary>
    public bool HasEnded => End != SentCallEnd.None;

    /// <inheritdoc cref="BytesUnderWay.HasRoomToWait"/>
    public bool HasRoomToWait => caller.HasRoomToWait;

    /// <summary>Sends more of the request.</summary>
    /// <param name="bytes">Unchanged until the task completes.</param>
    /// <param name="isLast">Nothing follows.</param>
    /// <returns>Completes when it is sent, or the call has ended.</returns>
    public Task SendAsync(ReadOnlyMemory<byte> bytes, bool isLast) => caller.SendAsync(this, bytes, isLast);

    /// <summary>Bytes that were sent are not kept any more, for another member that may need them. Until then, or the call's end, they count as held.</summary>
    public void Forget(int bytes) => caller.Forget(this, bytes);

    /// <summary>Waits until more of the answer has come. Not to be called again once the call has ended.</summary>
    public ValueTask<AnswerPart> NextAsync()
    {
        lock (caller.Gate)
        {
            if (_hasNews) { return new(Take()); }
            _source.Reset();
            _isAwaited = true;
            return new(this, _source.Version);
        }
    }

    /// <summary>Bytes of the body were passed on: so many more may come.</summary>
    public void Consumed(int bytes) => caller.Consumed(this, bytes);

    /// <summary>Nobody waits for the answer any more. Whoever reads it learns that.</summary>
    public void GiveUp()
    {
        caller.GiveUp(this);
        Tell();
    }

    /// <summary>Whoever began the call is done with it: if it has not ended, it is given up.</summary>
    public void Dispose() => caller.Release(this);

    AnswerPart IValueTaskSource<AnswerPart>.GetResult(short token) => _source.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<AnswerPart>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<AnswerPart>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);

    /// <summary>Lets go on who waits, if there is news. Not under the lock.</summary>
    internal void Tell()
    {
        AnswerPart part;
        lock (caller.Gate)
        {
            if (!_isAwaited || !_hasNews) { return; }
            _isAwaited = false;
            part = Take();
        }

        _source.SetResult(part);
    }

    internal void AddHeaders(ReadOnlyMemory<byte> block, bool isLast)
    {
        if (isLast) { _trailers = block; }
        else { _head = block; }
        _hasNews = true;
    }

    internal void AddBody(ReadOnlySpan<byte> bytes)
    {
        _come ??= new ByteWriter(bytes.Length);
        _come.Raw(bytes);
        Unread += bytes.Length;
        _hasNews = true;
    }

    internal void CountConsumed(int bytes) => Unread -= bytes;

    internal void EndWith(SentCallEnd end)
    {
        End = end;
        Input?.SetInFlight(0);
        _hasNews = true;
        Unsent = default;
        MustEnd = false;
        Sending?.TrySetResult();
    }

    private AnswerPart Take()
    {
        _hasNews = false;
        (_come, _shown) = (_shown, _come);
        if (Input is { IsFree: false }) { _come = null; }
        _come?.Clear();
        var part = new AnswerPart(_head, _shown?.WrittenMemory ?? default, _trailers, End);
        HasShownHead |= !_head.IsEmpty;
        _head = default;
        return part;
    }
}
