using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Doors.Limits;
using Quorate.Doors.Sockets;

namespace Quorate.Redis.Door;

/// <summary>
/// What goes to a client: replies in order, and pushed messages between them. Any thread may write. Small items are
/// copied into one buffer and sent together. Large ones are queued as they are, and leave in pieces.
/// </summary>
/// <param name="pipe">The connection's output.</param>
/// <param name="client">The connection's memory.</param>
internal sealed class RespOutput(PipeWriter pipe, MemoryClient client) : IPushTarget
{
    /// <summary>The limit for messages that wait for one client, as Redis' client-output-buffer-limit.</summary>
    public const int MostPushed = 32 * 1024 * 1024;

    private const int MinSharedBytes = 512; // A smaller message is cheaper to copy than to queue.
    private const int MinDirectBytes = 16 * 1024; // A smaller chunk is cheaper to copy than to send by itself.
    private const int MaxBurstBytes = 8 * 1024; // Every subscriber may have a buffer of this size.

    private readonly Lock _gate = new();
    private readonly PushMemory _pushes = client.Memory.Pushes;
    private readonly Queue<(ReadOnlyMemory<byte> Bytes, PushMessage? Message)> _chunks = new();
    private readonly ByteWriter _last = new(capacity: 32); // Follows the chunks.
    private Task _flushing = Task.CompletedTask;
    private AuditReceipt _lines;
    private bool _awaitsAudit;
    private bool _isFlushing;
    private bool _isEnded;
    private bool _isHeld;
    private bool _hasTurn;
    private bool _lastHasMessage;
    private bool _isInBurst;
    private int _sentOfFirst;
    private long _chunkBytes;
    private long _pushedBytes;
    private long _replyBytes; // Written since the output was last empty.
    private long _waitsSince = long.MaxValue; // A timestamp, renewed whenever the client takes a piece.

    /// <summary>Goes on reading while the client does not take its replies; null if there is nothing to read.</summary>
    public RespInput? Input { get; init; }

    /// <summary>Counts the bytes that are sent.</summary>
    public RedisCounters? Counters { get; init; }

    /// <summary>Counts the same bytes against the keyspace's limits.</summary>
    public KeyspaceThrottle? Throttle { get; init; }

    /// <summary>The connection's memory.</summary>
    public MemoryClient Client => client;

    /// <summary>The size up to which the connection's buffers are outside the budget, and are kept for reuse.</summary>
    public int SmallBytes { get; } = client.SmallBytes;

    /// <summary>Bytes that wait to be sent.</summary>
    public long Waiting
    {
        get { lock (_gate) { return _chunkBytes - _sentOfFirst + _last.Length; } }
    }

    /// <summary>For how long the session has waited for a client that neither takes replies nor sends.</summary>
    public TimeSpan StalledTime =>
        Math.Max(Volatile.Read(ref _waitsSince), Input?.LastRead ?? 0) is var since and not long.MaxValue
            ? client.Scheduler.GetElapsedTime(since)
            : TimeSpan.Zero;

    /// <summary>True if the session must call <see cref="FlushAsync"/> before it runs more commands.</summary>
    public bool MustFlush => Volatile.Read(ref _replyBytes) > SmallBytes || client.Replies.Bytes > 0 || _awaitsAudit;

    /// <summary>True if the client is gone, so that no reply can reach it.</summary>
    public bool IsEnded => Volatile.Read(ref _isEnded);

    /// <inheritdoc/>
    public long PushedBytes => Volatile.Read(ref _pushedBytes);

    /// <summary>Adds a reply or a part of one that nothing may part; it goes with the next flush.</summary>
    public void Write(ReadOnlySpan<byte> reply)
    {
        lock (_gate)
        {
            if (_isEnded) { return; }
            _replyBytes += reply.Length;
            Append(reply);
        }
    }

    /// <summary>Adds replies, and empties their writer. A large buffer is taken over without a copy.</summary>
    public void Take(ByteWriter replies)
    {
        if (replies.Length > SmallBytes && client.TakesJobs) { client.Replies.Overdraw(replies.Length); }
        if (replies.Length <= SmallBytes) { Write(replies.Written); }
        else if (!client.Replies.TryOverdraw(replies.Length)) { Drop("its reply did not fit into the memory"); }
        else
        {
            lock (_gate)
            {
                _replyBytes += replies.Length;
                int length = replies.Length;
                Enqueue(SpareBuffers.Detach(replies).AsMemory(0, length), message: null);
            }
        }

        replies.Clear(maxRetainedBytes: client.KeptBytes);
    }

    /// <summary>Sends a message that the client does not wait for.</summary>
    /// <param name="message">The message.</param>
    /// <param name="isInBurst">True if further messages may follow at once.</param>
    /// <returns>True if this message has begun a burst, so the caller must call <see cref="EndBurst"/>.</returns>
    public bool Push(PushMessage message, bool isInBurst = false)
    {
        int length = message.Bytes.Length;
        bool beginsBurst;
        lock (_gate)
        {
            beginsBurst = isInBurst && !_isInBurst;
            _isInBurst |= isInBurst;
            if (isInBurst && _last.Length + length > Math.Min(SmallBytes, MaxBurstBytes)) { Flush(); }
            if (_isEnded) { return false; }
            if (length > SmallBytes || (length >= MinSharedBytes && _isFlushing)) { Enqueue(message.Bytes, message); }
            else
            {
                Append(message.Bytes.Span);
                _lastHasMessage = true;
            }

            if (!isInBurst || _chunks.Count > 0) { Flush(); }
        }

        // Replies do not count: they may hold the only copy of popped elements.
        if (PushedBytes > MostPushed) { Drop($"more than {MostPushed} bytes of messages waited for it"); }
        else if (PushedBytes > 0) { _pushes.Enforce(length); }
        return beginsBurst;
    }

    /// <summary>Begins to send the messages of a burst.</summary>
    public void EndBurst()
    {
        lock (_gate)
        {
            _isInBurst = false;
            Flush();
        }
    }

    /// <summary>Sends what was written, waits until the client has room for more, and releases the memory.</summary>
    public ValueTask FlushAsync()
    {
        Task? flushing;
        lock (_gate)
        {
            Flush();
            flushing = _isFlushing ? _flushing : null;
        }

        if (flushing is not null) { return WaitAsync(flushing); }
        client.Replies.Shrink(0);
        return default;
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

    /// <summary>Sends nothing more until a line is stored.</summary>
    public void HoldFor(AuditReceipt line)
    {
        if (!line.IsDue) { return; }
        lock (_gate) { (_lines, _awaitsAudit) = (_lines.And(line), true); }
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

    /// <summary>Discards what is not sent yet, and all that is written later.</summary>
    public void End()
    {
        lock (_gate)
        {
            _isEnded = true;
            while (_chunks.Count > 0) { Dequeue(); }
            _last.Clear(client.KeptBytes);
        }
    }

    /// <inheritdoc/>
    public void Drop(string reason)
    {
        End();
        client.Disconnect(reason);
    }

    private async ValueTask WaitAsync(Task flushing)
    {
        lock (_gate) { _waitsSince = client.Scheduler.GetTimestamp(); }
        if (Input is null) { await flushing.ConfigureAwait(false); }
        else { await Input.WaitForClientAsync(flushing).ConfigureAwait(false); }
        lock (_gate) { _waitsSince = long.MaxValue; }
        client.Replies.Shrink(0);
    }

    private async Task GoOnAsync(ValueTask<FlushResult> flush)
    {
        while (true)
        {
            FlushResult result = await client.WatchAsync(flush).ConfigureAwait(false);
            lock (_gate)
            {
                if (_waitsSince != long.MaxValue) { _waitsSince = client.Scheduler.GetTimestamp(); }
                if (result.IsCompleted) { End(); }
                if (!TrySend(out flush)) { continue; }
                _isFlushing = false;
                return;
            }
        }
    }

    private async ValueTask<FlushResult> WaitForTurnAsync(ThrottleTurn turn)
    {
        await Throttle!.WaitAsync(turn, CancellationToken.None).ConfigureAwait(false);
        return default;
    }

    private static async ValueTask<FlushResult> WaitForAuditAsync(AuditReceipt lines)
    {
        // The caller holds the lock, and must release it before the output continues.
        await lines.WaitAsync().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        return default;
    }

    // The caller holds the lock, here and below.
    private void Flush()
    {
        if (_isFlushing || TrySend(out ValueTask<FlushResult> flush)) { return; }
        _isFlushing = true;
        _flushing = GoOnAsync(flush);
    }

    // Returns false, and the flush to wait for, if the pipe is full.
    private bool TrySend(out ValueTask<FlushResult> flush)
    {
        flush = default;
        _awaitsAudit = _lines.IsDue && !_isEnded;
        if (_awaitsAudit)
        {
            flush = WaitForAuditAsync(_lines);
            _lines = default;
            return false;
        }

        while (!_isHeld && (_chunks.Count > 0 || _last.Length > 0))
        {
            // A large reply waits for the keyspace's limit piece by piece, so other clients get their turns between.
            bool isPaced = _chunks.TryPeek(out var first) && first.Message is null && Throttle is { IsLimited: true };
            if (isPaced && !_hasTurn && Throttle!.Pace(bytesOnly: true) is { MustWait: true } turn)
            {
                _hasTurn = true;
                flush = WaitForTurnAsync(turn);
                return false;
            }

            _hasTurn = false;
            if (!WritePiece(Math.Min(RequestMemory.PieceBytes, isPaced ? Throttle!.PieceBytes : int.MaxValue)))
            {
                continue;
            }

            flush = pipe.FlushAsync();
            if (!flush.IsCompletedSuccessfully) { return false; }
            if (flush.Result.IsCompleted) { End(); }
        }

        return true;
    }

    // Returns false if the socket has taken the whole piece, so that the pipe needs no flush.
    private bool WritePiece(int size)
    {
        (int room, bool hasCopied) = (size, false);
        while (room > 0 && _chunks.TryPeek(out (ReadOnlyMemory<byte> Bytes, PushMessage? Message) first))
        {
            int length = Math.Min(first.Bytes.Length - _sentOfFirst, room);
            ReadOnlySpan<byte> piece = first.Bytes.Span.Slice(_sentOfFirst, length);
            if (length >= MinDirectBytes) { piece = piece[SendNow(piece)..]; }
            if (!piece.IsEmpty)
            {
                piece.CopyTo(pipe.GetSpan(piece.Length));
                pipe.Advance(piece.Length);
                hasCopied = true;
            }

            room -= length;
            if ((_sentOfFirst += length) == first.Bytes.Length) { Dequeue(); }
        }

        int bytes = size - room + (room == 0 ? 0 : _last.Length);
        Counters?.CountOutput(bytes);
        Throttle?.Count(sent: bytes);
        if (room == 0) { return hasCopied; }
        ReadOnlySpan<byte> rest = _last.Written[SendNow(_last.Written)..];
        if (!rest.IsEmpty) { pipe.Write(rest); }
        _last.Clear(client.KeptBytes);
        (_lastHasMessage, _replyBytes) = (false, 0);
        return hasCopied || !rest.IsEmpty;
    }

    private int SendNow(ReadOnlySpan<byte> bytes) =>
        !bytes.IsEmpty && pipe is SocketWriter socket ? socket.SendNow(bytes) : 0;

    private void Append(ReadOnlySpan<byte> bytes)
    {
        if (_last.Length + bytes.Length > SmallBytes) { Seal(); }
        _last.Raw(bytes);
    }

    private void Enqueue(ReadOnlyMemory<byte> bytes, PushMessage? message)
    {
        if (_isEnded) { return; }
        Seal();
        Add(bytes, message);
    }

    // Turns the last buffer into a chunk.
    private void Seal()
    {
        if (_last.Length == 0) { return; }
        byte[] bytes = _last.ToArray();
        Add(bytes, _lastHasMessage ? new PushMessage(bytes) : null);
        _lastHasMessage = false;
        _last.Clear(client.KeptBytes);
    }

    private void Add(ReadOnlyMemory<byte> bytes, PushMessage? message)
    {
        _chunks.Enqueue((bytes, message));
        _chunkBytes += bytes.Length;
        if (message is null) { return; }
        message.Hold(_pushes, client.Keyspace);
        if (_pushedBytes == 0) { _pushes.SetBehind(this, isBehind: true); }
        _pushedBytes += bytes.Length;
    }

    private void Dequeue()
    {
        (ReadOnlyMemory<byte> bytes, PushMessage? message) = _chunks.Dequeue();
        (_chunkBytes, _sentOfFirst) = (_chunkBytes - bytes.Length, 0);
        if (message is null)
        {
            // The socket and the pipe have copied what they took, and no other connection has this reply.
            MemoryMarshal.TryGetArray(bytes, out ArraySegment<byte> reply);
            client.Memory.Buffers.Return(reply.Array!);
            return;
        }

        message.Release(_pushes, client.Keyspace);
        if ((_pushedBytes -= bytes.Length) == 0) { _pushes.SetBehind(this, isBehind: false); }
    }
}
