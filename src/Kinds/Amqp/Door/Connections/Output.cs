using System.Buffers;
using System.IO.Pipelines;
using Quorate.Amqp.Door.Wire;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Doors.Sockets;

namespace Quorate.Amqp.Door.Connections;

/// <summary>The body of a delivered message, which can be read from the store again.</summary>
/// <param name="Channel">The client's number of its channel.</param>
/// <param name="Message">The number of the stored message.</param>
/// <param name="Size">The size of the body.</param>
internal readonly record struct StoredBody(ushort Channel, long Message, int Size);

/// <summary>The frames that a connection has yet to send, and their share of the memory budget.</summary>
/// <param name="pipe">The connection's output.</param>
/// <param name="memory">The connection's memory.</param>
/// <param name="turns">Runs the connection's code.</param>
/// <param name="gone">Cancelled when the connection has ended.</param>
internal sealed class Output(PipeWriter pipe, MemoryClient memory, Turns turns, CancellationToken gone)
{
    // For so long a client that does not read keeps a body in memory, and for the shorter time while others wait.
    private const int KeepMilliseconds = 2000;
    private const int ContendedMilliseconds = 100;

    private readonly Pending<FlushResult> _flush = new(turns.Wake);
    private readonly Pending<bool> _growth = new(turns.Wake);
    private long _sent;
    private long _messagesEnd; // Where the last message ends, counted from the first byte that was sent.
    private StoredBody? _body; // The message for which the connection holds memory of the budget.
    private long _bodyEnd;
    private int _dropped; // The last bytes of that body's frames, which are neither sent nor in memory.
    private long _blockedAt;
    private AuditReceipt _lines;

    /// <summary>Takes the frames.</summary>
    public FrameWriter Frames { get; } = new();

    /// <summary>True once the client can receive nothing more.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>True if the socket has taken all frames.</summary>
    public bool IsIdle => Frames.Length + _dropped == 0 && !_flush.IsActive && !IsBroken;

    /// <summary>The body that <see cref="Restore"/> must get now, because the client reads again; or null.</summary>
    public StoredBody? WantedBody => _dropped > 0 && !_flush.IsActive && !_growth.IsActive ? _body : null;

    /// <summary>True if no further message can be written now.</summary>
    public bool IsFull =>
        IsBroken || _flush.IsActive || _growth.IsActive || _dropped > 0 || Frames.Length >= memory.SmallBytes;

    /// <summary>True if the client has so many unread answers that its requests must wait.</summary>
    public bool IsBackedUp => _sent + _dropped + Frames.Length - Math.Max(_sent, _messagesEnd) > memory.SmallBytes;

    /// <summary>True while the frames wait for the audit log. Further answers would prolong that wait.</summary>
    public bool AwaitsAudit { get; private set; }

    /// <summary>Sends nothing more until a line is stored.</summary>
    public void HoldFor(AuditReceipt line) => _lines = _lines.And(line);

    /// <summary>Makes room for a message. If that fails, the connection gets a turn when it should try again.</summary>
    /// <param name="bytes">The size of its properties and its body.</param>
    public bool TryReserve(int bytes)
    {
        if (IsFull) { return false; }
        int size = Frames.SizeOfMessage(bytes);
        if (size > memory.SmallBytes)
        {
            if (!TryGrow(bytes)) { return false; }
            _body = null;
        }

        Frames.Reserve(size);
        return true;
    }

    /// <summary>Takes memory for a message of this size. Otherwise the connection gets a turn when it has it.</summary>
    public bool TryGrow(int bytes)
    {
        int capacity = FrameWriter.CapacityFor(Frames.Length + Frames.SizeOfMessage(bytes));
        if (memory.Replies.TryGrow(capacity)) { return true; }
        _growth.Start(GrowAsync(capacity));
        return false;
    }

    /// <summary>Notes that the frames so far end with a message, which had room.</summary>
    /// <param name="body">Its body, if the store keeps that until the client has read it.</param>
    public void NoteMessage(StoredBody? body = null)
    {
        _messagesEnd = _sent + Frames.Length;
        if (body is not null) { (_body, _bodyEnd) = (body, _messagesEnd); }
    }

    /// <summary>Keeps the current body in memory until it is sent. Returns false while it is not in memory.</summary>
    public bool TryKeepBody()
    {
        if (_dropped == 0) { _body = null; }
        return _dropped == 0;
    }

    /// <summary>Puts the unsent part of the <see cref="WantedBody"/> back, after <see cref="TryGrow"/>.</summary>
    public void Restore(ReadOnlySpan<byte> body)
    {
        byte[] others = Frames.Written.ToArray();
        int before = (int)(_bodyEnd - _dropped - _sent);
        Frames.Consume(others.Length);
        Frames.Reserve(others.Length + Frames.SizeOfMessage(body.Length));
        Frames.Raw(others.AsSpan(0, before)).Body(_body!.Value.Channel, body);
        Frames.Consume(Frames.Length - before - _dropped); // If a part of the body was sent, nothing precedes it.
        Frames.Raw(others.AsSpan(before));
        _dropped = 0;
    }

    /// <summary>Takes the results of waits. The connection calls it at the start of a turn.</summary>
    public void Resume()
    {
        _growth.TryTake(out _);
        if (_flush.TryTake(out FlushResult flushed)) { IsBroken |= flushed.IsCompleted; }
        AwaitsAudit &= _flush.IsActive;
    }

    /// <summary>Sends as much as the socket takes. The connection gets a turn when there is room again.</summary>
    public void Send()
    {
        bool wasFull = IsFull;
        if (_lines.IsDue && !_flush.IsActive)
        {
            _flush.Start(WaitAsync(_lines));
            (_lines, AwaitsAudit, _blockedAt) = (default, true, turns.Now);
        }

        while (Frames.Length > 0 && _dropped == 0 && !_flush.IsActive && !IsBroken)
        {
            int length = (pipe as SocketWriter)?.SendNow(Frames.Written) ?? 0;
            if (length == 0)
            {
                // The pipe gets a large message in pieces, so that it is not in memory twice.
                length = Math.Min(Frames.Length, 2 * memory.SmallBytes);
                pipe.Write(Frames.Written[..length]);
                ValueTask<FlushResult> flush = memory.WatchAsync(pipe.FlushAsync(gone));
                if (flush.IsCompletedSuccessfully) { IsBroken = flush.Result.IsCompleted; }
                else { _flush.Start(flush); }
                _blockedAt = turns.Now;
            }

            Frames.Consume(length);
            _sent += length;
        }

        if (IsBroken) { Close(); }
        if (wasFull && !IsFull) { turns.Wake(); }
    }

    /// <summary>At the end of a turn: returns the memory of messages that were sent, or are not being read.</summary>
    public void Trim()
    {
        if (_growth.IsActive || _dropped > 0 || memory.Replies.Bytes == 0) { return; }
        if (Frames.Length == 0) { memory.Replies.Shrink(0); }
        else if (_flush.IsActive && _body is { } body)
        {
            int patience = memory.Replies.IsContended ? ContendedMilliseconds : KeepMilliseconds;
            if (turns.IsDue(_blockedAt + patience)) { Drop(body); }
            else { turns.After(ContendedMilliseconds); }
        }
    }

    /// <summary>Discards the unsent frames, and all later ones.</summary>
    public void Close()
    {
        (IsBroken, _dropped) = (true, 0);
        Frames.Consume(Frames.Length);
    }

    private static async ValueTask<FlushResult> WaitAsync(AuditReceipt lines)
    {
        await lines.WaitAsync().ConfigureAwait(false);
        return default;
    }

    private void Drop(StoredBody body)
    {
        int end = (int)Math.Max(0, _bodyEnd - _sent);
        _dropped = Math.Min(end, Frames.SizeOfBody(body.Size));
        byte[] others = [.. Frames.Written[..(end - _dropped)], .. Frames.Written[end..]];
        Frames.Consume(Frames.Length);
        Frames.Raw(others);
        memory.Replies.Shrink(0);
    }

    private async ValueTask<bool> GrowAsync(int bytes)
    {
        await memory.Replies.GrowAsync(bytes, gone).ConfigureAwait(false);
        return true;
    }
}
