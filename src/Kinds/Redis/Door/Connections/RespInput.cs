using System.Buffers;
using System.IO.Pipelines;
using Quorate.Core;

namespace Quorate.Redis.Door;

/// <summary>
/// Reads ahead while a session waits for its client to take replies, or for a key. Many clients send a whole pipeline
/// before they read, so both sides would otherwise wait for each other forever. The requests stay unparsed in a backlog
/// until the session can go on.
/// </summary>
/// <remarks>
/// A full backlog first only slows the client down. If the session is still waiting after the budget's timeout, the
/// backlog overflows: its requests and all later ones are discarded, so that the client can finish sending and then
/// read the replies to the commands that did run.
/// </remarks>
/// <param name="pipe">The connection's input.</param>
/// <param name="budget">Limits the backlog.</param>
/// <param name="clock">Measures the timeouts.</param>
internal sealed class RespInput(PipeReader pipe, BacklogBudget budget, TimeProvider clock)
{
    private const int MostChunkBytes = 64 * 1024;
    private const int ChunkOverhead = 64;

    // A client that reads while it sends frees the output sooner, and should be slowed down rather than buffered.
    private static readonly TimeSpan ReadAheadDelay = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private readonly Queue<byte[]> _backlog = new();
    private Task _reading = Task.CompletedTask;
    private ITimer? _stall;
    private long _held;
    private long _discarded;
    private long _waits; // Tells a timer whether its wait is still the current one.
    private bool _isWaiting;
    private bool _isReading;
    private bool _isStopped;
    private volatile bool _hasOverflowed;

    /// <summary>The keyspace against whose share the requests count.</summary>
    public string Keyspace { get; init; } = "";

    /// <summary>Returns true if the client is authenticated. Other clients get only the guaranteed room.</summary>
    public required Func<bool> IsTrusted { get; init; }

    /// <summary>Called once when the backlog overflows.</summary>
    public required Action Overflowed { get; init; }

    /// <summary>Closes the connection of a client that does not stop sending after an overflow.</summary>
    public required Action Abort { get; init; }

    /// <summary>True if requests were discarded. The connection must end with an error.</summary>
    public bool HasOverflowed => _hasOverflowed;

    /// <summary>
    /// True if the next requests must come from <see cref="TakeAsync"/> and not from the pipe.
    /// </summary>
    public bool HasReadAhead { get; private set; }

    /// <summary>The timestamp at which bytes were last read ahead.</summary>
    public long LastRead { get; private set; }

    /// <summary>Begins to read ahead, until the result is disposed of.</summary>
    public Wait ReadAhead()
    {
        HasReadAhead = true;
        lock (_gate)
        {
            _isWaiting = true;
            StartReading();
        }

        return new Wait(this);
    }

    /// <summary>Waits for the client to take replies, and reads ahead if it does not do so soon.</summary>
    public async ValueTask WaitForClientAsync(Task sent)
    {
        await sent.WaitAsync(ReadAheadDelay, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        using Wait wait = sent.IsCompleted ? default : ReadAhead();
        await sent.ConfigureAwait(false);
    }

    /// <summary>Returns the next bytes of the backlog. Null means that the pipe has the next bytes.</summary>
    public async ValueTask<byte[]?> TakeAsync(CancellationToken stops)
    {
        if (Dequeue() is { } chunk) { return chunk; }
        using (stops.UnsafeRegister(static pipe => ((PipeReader)pipe!).CancelPendingRead(), pipe))
        {
            if (!HasOverflowed) { await _reading.ConfigureAwait(false); }
        }

        stops.ThrowIfCancellationRequested();
        HasReadAhead = false;
        return null;
    }

    /// <summary>Stops reading and releases the backlog, so that another door can use the pipe.</summary>
    /// <param name="unserved">Gets the backlog; null if nobody will serve it.</param>
    public async ValueTask StopAsync(ByteWriter? unserved)
    {
        bool isReading;
        lock (_gate) { (_isStopped, isReading) = (true, _isReading); }
        if (isReading) { pipe.CancelPendingRead(); }
        await _reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (Dequeue() is { } chunk) { unserved?.Raw(chunk); }
    }

    private byte[]? Dequeue()
    {
        lock (_gate)
        {
            if (!_backlog.TryDequeue(out byte[]? chunk)) { return null; }
            Hold(-chunk.Length - ChunkOverhead);
            return chunk;
        }
    }

    private void Hold(int bytes)
    {
        _held += bytes;
        budget.Add(Keyspace, bytes);
    }

    // Under the lock. After a failed read the connection is broken, and TakeAsync reports that.
    private void StartReading()
    {
        if (_isReading || _isStopped || _reading.IsFaulted) { return; }
        _isReading = true;
        _reading = ReadAsync();
    }

    private async Task ReadAsync()
    {
        try
        {
            bool goesOn = true;
            while (goesOn)
            {
                ReadResult read = await pipe.ReadAsync().ConfigureAwait(false);
                LastRead = clock.GetTimestamp();
                lock (_gate) { _isReading = goesOn = Take(read); }
            }
        }
        catch
        {
            lock (_gate) { _isReading = false; }
            throw;
        }

        if (_discarded > budget.MostBytes) { Abort(); }
    }

    // Under the lock. Returns false to stop reading. What is not taken stays in the pipe, unexamined.
    private bool Take(in ReadResult read)
    {
        ReadOnlySequence<byte> rest = read.Buffer;
        if (_hasOverflowed)
        {
            _discarded += rest.Length;
            pipe.AdvanceTo(rest.End);
            return !_isStopped && !read.IsCompleted && _discarded <= budget.MostBytes;
        }

        bool isWanted = _isWaiting && !_isStopped;
        while (isWanted && !rest.IsEmpty && HasRoom())
        {
            byte[] chunk = rest.Slice(0, Math.Min(rest.Length, MostChunkBytes)).ToArray();
            _backlog.Enqueue(chunk);
            Hold(chunk.Length + ChunkOverhead);
            rest = rest.Slice(chunk.Length);
        }

        bool isFull = isWanted && !rest.IsEmpty;
        pipe.AdvanceTo(rest.Start);
        if (isFull) { _stall = clock.CreateTimer(OnStall, _waits, budget.StallTimeout, Timeout.InfiniteTimeSpan); }
        return isWanted && !isFull && !read.IsCompleted;
    }

    private bool HasRoom() => budget.Guarantees(_held) || (budget.HasRoom(Keyspace) && IsTrusted());

    private void OnStall(object? wait)
    {
        lock (_gate)
        {
            if ((long)wait! != _waits || _isStopped) { return; }
            bool hasRoom = HasRoom(); // Other connections may have released some.
            if (!hasRoom)
            {
                _hasOverflowed = true;
                _backlog.Clear();
                budget.Add(Keyspace, -_held);
                _held = 0;
            }

            StartReading();
            if (hasRoom) { return; }
        }

        Overflowed();
    }

    private void EndWait()
    {
        lock (_gate)
        {
            _isWaiting = false;
            _waits++;
            _stall?.Dispose();
            _stall = null;
        }
    }

    /// <summary>A time during which the session waits.</summary>
    internal readonly struct Wait(RespInput? input) : IDisposable
    {
        /// <summary>The session goes on.</summary>
        public void Dispose() => input?.EndWait();
    }
}
