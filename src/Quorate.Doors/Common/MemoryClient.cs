namespace Quorate.Doors.Common;

/// <summary>A connection as the memory budget sees it: what it holds, and whether its client reads.</summary>
internal sealed class MemoryClient : IDisposable
{
    private const int MinKeptBytes = 256;

    private readonly string _address;
    private readonly Action _disconnect;
    private long _blockedSince;
    private bool _isUnreserved;
    private volatile bool _isBlocked;
    private volatile bool _isQueued;
    private volatile bool _isWriting;

    /// <param name="memory">The budget of all doors.</param>
    /// <param name="scheduler">Resumes the connection after a wait for memory, and provides the clock.</param>
    /// <param name="address">The client's address, for the log.</param>
    /// <param name="disconnect">Closes the connection. Any thread may call it.</param>
    public MemoryClient(RequestMemory memory, DoorScheduler scheduler, string address, Action disconnect)
    {
        (Memory, Scheduler, _address, _disconnect) = (memory, scheduler.ForConnections, address, disconnect);
        Requests = new MemoryShare(memory.Requests, this);
        Replies = new MemoryShare(memory.Replies, this);
        Scratch = new MemoryShare(memory.Scratch, this);
    }

    /// <summary>Creates a client of a keyspace.</summary>
    public MemoryClient(KeyspaceHandle keyspace, string address, Action disconnect)
        : this(keyspace.Memory, keyspace.Scheduler, address, disconnect) => Keyspace = keyspace.Name;

    /// <summary>The keyspace in whose turn it waits. It is empty for transactions across keyspaces.</summary>
    public string Keyspace { get; init; } = "";

    /// <summary>The budget of all doors.</summary>
    public RequestMemory Memory { get; }

    /// <summary>Resumes the connection after a wait for memory, and provides the clock.</summary>
    public DoorScheduler Scheduler { get; }

    /// <summary>Its <see cref="ConnectionAllowance"/>. The door sets it before it creates a buffer.</summary>
    public int SmallBytes { get; set; } = RequestMemory.SmallBytes;

    /// <summary>The size up to which it keeps an empty buffer for the next request.</summary>
    public int KeptBytes => SmallBytes > ConnectionAllowance.MinBytes ? SmallBytes : MinKeptBytes;

    /// <summary>Its part of the <see cref="InputWindow"/>, if any. The door sets it before it takes memory.</summary>
    public InputWindow.Turn? Input { get; set; }

    /// <summary>The memory of its <see cref="ReceiveBuffer"/>.</summary>
    public MemoryShare Requests { get; }

    /// <summary>The memory of the reply that it builds or sends.</summary>
    public MemoryShare Replies { get; }

    /// <summary>The memory in which its current read sorts or collects.</summary>
    public MemoryShare Scratch { get; }

    /// <summary>True while the connection waits for memory. Its client then does not count as stalled.</summary>
    public bool IsQueued
    {
        get => _isQueued;
        set
        {
            _isQueued = value;
            if (_isBlocked) { NoteBlocked(); }
        }
    }

    /// <summary>
    /// True while a write of the connection waits for the node. That wait ends by itself, and a second large write
    /// would only add to the load, so the connection keeps the overdraft.
    /// </summary>
    public bool IsWriting
    {
        get => _isWriting;
        set => _isWriting = value;
    }

    /// <summary>True if its replies may hold the only copy of a job, so that they overdraw without a limit.</summary>
    public bool TakesJobs { get; set; }

    /// <summary>True while the connection cannot send, because its client does not read.</summary>
    public bool IsBlocked => _isBlocked;

    /// <summary>The sum of all past waits for the client to read.</summary>
    public TimeSpan BlockedTime { get; private set; }

    /// <summary>True if the connection has been unable to send for the stall timeout, and may be closed.</summary>
    public bool HasStoppedReading => _isBlocked && Scheduler.GetElapsedTime(Volatile.Read(ref _blockedSince))
        >= (TakesJobs ? MemoryQueue.JobStallTimeout : MemoryQueue.StallTimeout);

    /// <summary>True if the stall timeout has passed since a timestamp.</summary>
    public bool IsOverdue(long since) => Scheduler.GetElapsedTime(since) >= MemoryQueue.StallTimeout;

    /// <summary>Waits for a flush of the output, and notes for how long the client does not read.</summary>
    public ValueTask<T> WatchAsync<T>(ValueTask<T> flush) => flush.IsCompleted ? flush : WatchBlockedAsync(flush);

    /// <summary>
    /// True if a request may run without memory for its unknown reply. Only so many do at a time that all their replies
    /// can overdraw.
    /// </summary>
    public bool TryBeginUnreserved() => _isUnreserved || (_isUnreserved = Memory.TryBeginUnreserved());

    /// <summary>True if <see cref="TryBeginUnreserved"/> has promised room for a reply of this size.</summary>
    public bool IsPromised(long bytes) => _isUnreserved && bytes <= RequestMemory.BytesPerUnreserved;

    /// <summary>Ends the request that <see cref="TryBeginUnreserved"/> has admitted, if there is one.</summary>
    public void EndUnreserved()
    {
        if (_isUnreserved && Interlocked.Exchange(ref _isUnreserved, false)) { Memory.EndUnreserved(); }
    }

    /// <summary>Logs that the connection ends for lack of memory.</summary>
    public void Report(string reason) => Memory.ReportDisconnect(_address, reason);

    /// <summary>Closes the connection, and logs why.</summary>
    public void Disconnect(string reason)
    {
        Report(reason);
        try
        {
            _disconnect();
        }
        catch (ObjectDisposedException)
        {
            // The connection has just ended.
        }
    }

    /// <summary>Returns all memory.</summary>
    public void Dispose()
    {
        EndUnreserved();
        Requests.Dispose();
        Replies.Dispose();
        Scratch.Dispose();
    }

    private void NoteBlocked() => Volatile.Write(ref _blockedSince, Scheduler.GetTimestamp());

    private async ValueTask<T> WatchBlockedAsync<T>(ValueTask<T> flush)
    {
        NoteBlocked();
        long begun = _blockedSince;
        _isBlocked = true;
        try
        {
            T result = await flush.ConfigureAwait(false);
            _isBlocked = false;
            return result;
        }
        finally
        {
            BlockedTime += Scheduler.GetElapsedTime(begun);
        }
    }
}
