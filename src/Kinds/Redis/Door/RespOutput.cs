using System.Buffers;
using System.IO.Pipelines;
using Quorate.Core;

namespace Quorate.Redis.Door;

/// <summary>
/// What goes to a client: replies in order, and messages that nobody asked for between them. Any thread may write; one send carries all that was written while the last was
/// under way.
/// </summary>
/// <param name="pipe">The connection's.</param>
/// <param name="isTooSlow">Called once if the client does not take what it is sent, and more than the limit waits.</param>
internal sealed class RespOutput(PipeWriter pipe, Action isTooSlow)
{
    /// <summary>Most bytes that wait for a client of messages, as Redis' client-output-buffer-limit for pubsub.</summary>
    public const int MostPushed = 32 * 1024 * 1024;

    private const int MostKept = 64 * 1024;

    private readonly Lock _gate = new();
    private ByteWriter _waiting = new();
    private ByteWriter _sending = new();
    private Task _flushing = Task.CompletedTask;
    private bool _isFlushing;
    private bool _isEnded;
    private bool _isHeld;
    private int _pushed; // Bytes of messages among those that wait.

    /// <summary>Goes on reading while the client does not take its replies; null if there is nothing to read.</summary>
    public RespInput? Input { get; init; }

    /// <summary>Bytes that wait to be sent.</summary>
    public int Waiting
    {
        get { lock (_gate) { return _waiting.Length; } }
    }

    /// <summary>Adds a reply or a part of one that nothing may part; it goes with the next flush.</summary>
    public void Write(ReadOnlySpan<byte> reply)
    {
        lock (_gate)
        {
            if (!_isEnded) { _waiting.Raw(reply); }
        }
    }

    /// <summary>Sends a message that nobody waits for.</summary>
    public void Push(ReadOnlySpan<byte> message)
    {
        bool isTooMuch;
        lock (_gate)
        {
            if (_isEnded) { return; }
            _waiting.Raw(message);
            _pushed += message.Length;
            isTooMuch = _pushed > MostPushed; // Replies do not count: they may hold the only copy of popped elements.
            _isEnded |= isTooMuch;
            if (!isTooMuch) { Flush(); }
        }

        if (isTooMuch) { isTooSlow(); }
    }

    /// <summary>Sends what was written; completes once the client has room for more.</summary>
    public ValueTask FlushAsync()
    {
        Task flushing;
        lock (_gate)
        {
            Flush();
            if (!_isFlushing) { return default; }
            flushing = _flushing;
        }

        return Input?.WaitForClientAsync(flushing) ?? new ValueTask(flushing);
    }

    /// <summary>Begins to send what was written.</summary>
    public void Begin()
    {
        lock (_gate) { Flush(); }
    }

    /// <summary>Starts to send what was written, and holds everything after it until <see cref="Release"/>.</summary>
    public void Hold()
    {
        lock (_gate)
        {
            Flush();
            _isHeld = true;
        }
    }

    /// <summary>Ends <see cref="Hold"/> and starts to send.</summary>
    public void Release()
    {
        lock (_gate)
        {
            _isHeld = false;
            Flush();
        }
    }

    /// <summary>Nothing more is written.</summary>
    public void End()
    {
        lock (_gate) { _isEnded = true; }
    }

    // Under the lock.
    private void Flush()
    {
        if (_isFlushing || _isHeld || _waiting.Length == 0) { return; }
        ValueTask<FlushResult> flush = SendWaiting();
        if (flush.IsCompletedSuccessfully) { _isEnded |= flush.Result.IsCompleted; }
        else
        {
            _isFlushing = true;
            _flushing = GoOnAsync(flush);
        }
    }

    private async Task GoOnAsync(ValueTask<FlushResult> flush)
    {
        while (true)
        {
            FlushResult result = await flush.ConfigureAwait(false);
            lock (_gate)
            {
                _isEnded |= result.IsCompleted;
                if (_waiting.Length == 0 || _isEnded || _isHeld)
                {
                    _isFlushing = false;
                    return;
                }

                flush = SendWaiting();
            }
        }
    }

    // Under the lock.
    private ValueTask<FlushResult> SendWaiting()
    {
        (_waiting, _sending) = (_sending, _waiting);
        _pushed = 0;
        pipe.Write(_sending.Written);
        _sending.Clear(MostKept);
        return pipe.FlushAsync();
    }
}
