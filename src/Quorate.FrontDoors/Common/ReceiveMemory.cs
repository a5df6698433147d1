namespace Quorate.FrontDoors.Common;

/// <summary>
/// Grants large receive buffers out of a <see cref="RequestMemory"/>, in the order of the requests. Thread-safe.
/// </summary>
/// <remarks>
/// Partly received requests can use up the budget so that none of them can be completed. One connection at a time may
/// therefore exceed the budget. DESIGN.md calls this the overdraft, and explains the rules.
/// </remarks>
/// <param name="memory">The budget of all doors.</param>
internal sealed class ReceiveMemory(RequestMemory memory)
{
    /// <summary>How long a connection may hold memory without progress while others wait.</summary>
    public static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly List<(Share Share, int Bytes, Signal Granted)> _queue = [];
    private readonly HashSet<Share> _holders = [];
    private Share? _overdraft;
    private long _charged;
    private volatile bool _hasQueue;

    // The other half stays free for replies, which are refused if they do not fit.
    private long MaxBytes => memory.Bytes / 2;

    private bool TryGrow(Share share, int bytes)
    {
        lock (_gate) { return _queue.Count == 0 && TryCharge(share, bytes); }
    }

    private async ValueTask GrowAsync(Share share, int bytes, CancellationToken stop)
    {
        var granted = new Signal(share.Scheduler);
        lock (_gate)
        {
            _queue.Insert(share == _overdraft ? 0 : _queue.Count, (share, bytes, granted));
            Grant();
        }

        while (!granted.Task.IsCompleted)
        {
            await granted.Task.WaitAsync(CheckInterval, share.Scheduler, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stop.ThrowIfCancellationRequested();
            if (!granted.Task.IsCompleted) { EndStalls(); }
        }
    }

    private void Release(Share share)
    {
        lock (_gate)
        {
            _queue.RemoveAll(waiting => waiting.Share == share);
            _holders.Remove(share);
            if (_overdraft == share) { _overdraft = null; }
            memory.Give(share.Charged);
            _charged -= share.Charged;
            (share.Bytes, share.Charged) = (0, 0);
            Grant();
        }
    }

    private void EndStalls()
    {
        Share[] stalled;
        lock (_gate)
        {
            stalled = [.. _holders.Where(static holder => holder.WaitsForClient && holder.IsOverdue)];
            _holders.ExceptWith(stalled);

            // The holder may be serving a command that blocks. It keeps its buffer, but must not hold up the queue.
            if (_overdraft is { IsOverdue: true }) { _overdraft = null; }
            Grant();
        }

        foreach (Share share in stalled) { share.Disconnect(); }
    }

    // The caller holds the lock.
    private void Grant()
    {
        while (_queue is [var (share, bytes, granted), ..])
        {
            if (!TryCharge(share, bytes))
            {
                if ((_overdraft ??= share) != share) { break; }
                Hold(share, bytes);
            }

            _queue.RemoveAt(0);
            granted.Tell();
        }

        _hasQueue = _queue.Count > 0;
    }

    private bool TryCharge(Share share, int bytes)
    {
        int more = bytes - share.Charged;
        if (_charged + more > MaxBytes || !memory.TryTake(more)) { return false; }
        _charged += more;
        share.Charged = bytes;
        Hold(share, bytes);
        return true;
    }

    private void Hold(Share share, int bytes)
    {
        share.Bytes = bytes;
        share.RestartClock();
        _holders.Add(share);
    }

    /// <summary>The memory of one connection. Only that connection calls the public members.</summary>
    /// <param name="owner">Grants the memory.</param>
    /// <param name="scheduler">Resumes the connection, and provides the clock.</param>
    /// <param name="disconnect">Closes the connection.</param>
    internal sealed class Share(ReceiveMemory owner, DoorScheduler scheduler, Action disconnect)
    {
        private long _since;
        private volatile bool _waitsForClient;

        /// <summary>True if the connection should release its memory as soon as it can.</summary>
        public bool IsContended => owner._hasQueue || Bytes > Charged;

        internal DoorScheduler Scheduler => scheduler;

        internal int Bytes { get; set; }

        // The part of Bytes that is taken from the budget.
        internal int Charged { get; set; }

        internal bool WaitsForClient => _waitsForClient;

        internal bool IsOverdue => scheduler.GetElapsedTime(Volatile.Read(ref _since)) >= StallTimeout;

        /// <summary>Raises the share to this size if that needs no wait.</summary>
        public bool TryGrow(int bytes) => owner.TryGrow(this, bytes);

        /// <summary>Raises the share to this size. After a cancellation, <see cref="Release"/> must follow.</summary>
        public ValueTask GrowAsync(int bytes, CancellationToken stop)
        {
            NoteProgress(); // The client is not the one that stalls.
            return owner.GrowAsync(this, bytes, stop);
        }

        /// <summary>Returns all memory, and leaves the queue.</summary>
        public void Release()
        {
            NoteProgress();
            owner.Release(this);
        }

        /// <summary>Notes that only the client can continue the request. The stall timeout starts once.</summary>
        public void NoteWaitForClient()
        {
            if (_waitsForClient) { return; }
            RestartClock();
            _waitsForClient = true;
        }

        /// <summary>Ends the stall timeout.</summary>
        public void NoteProgress() => _waitsForClient = false;

        internal void RestartClock() => Volatile.Write(ref _since, scheduler.GetTimestamp());

        internal void Disconnect()
        {
            try
            {
                disconnect();
            }
            catch (ObjectDisposedException)
            {
                // The connection has just ended.
            }
        }
    }
}
