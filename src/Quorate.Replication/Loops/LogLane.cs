using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// A sequence of WAL batches that become durable in order. All records of a shard use one lane while the node runs, so
/// they are never reordered. Batches of different lanes may be reordered.
/// </summary>
internal sealed class LogLane(INodeHost host, int loop, bool isSystem)
{
    private const int BatchSizeLimit = 1024 * 1024;
    private const long MaxSpareBytes = 10 * 1024 * 1024;

    private readonly Queue<LogBatch> _inFlight = []; // Invariant: the host completes the batches in this order.
    private readonly Stack<LogBatch> _spare = [];
    private LogBatch? _open;
    private LogBatch? _newest; // The last submitted batch.
    private long _completed; // Invariant: _completed + _inFlight.Count == Submitted.
    private long _spareBytes;

    /// <summary>The batch that takes new records.</summary>
    public LogBatch OpenBatch => _open ??= new(this, loop, isSystem);

    /// <summary>The number of batches that were handed to the host. Safe to read from any thread.</summary>
    public long Submitted { get; private set; }

    /// <summary>The number of batches that the host has reported with <see cref="LogBatch.MarkSynced"/>.</summary>
    public long Synced { get; set; }

    /// <summary>The number of durable batches. Safe to read from any thread.</summary>
    public long Durable => Math.Max(Synced, _completed);

    /// <summary>True if no batch is in flight.</summary>
    public bool IsIdle => _inFlight.Count == 0;

    /// <summary>True if the open batch has records or callbacks for <see cref="Submit"/>.</summary>
    public bool HasWork => !OpenBatch.Records.IsEmpty || OpenBatch.HasCallbacks;

    /// <summary>
    /// Submits the open batch if it has reached its size limit, so that one fsync need not write all pending records.
    /// </summary>
    public void SubmitIfFull()
    {
        if (OpenBatch.Records.Bytes >= BatchSizeLimit) { Submit(); }
    }

    /// <summary>Hands the open batch to the host.</summary>
    public void Submit()
    {
        LogBatch batch = OpenBatch;
        if (batch.Records.IsEmpty)
        {
            // A batch without records may still hold messages that must wait for an earlier batch.
            if (!batch.HasCallbacks) { return; }
            if (IsIdle) { batch.RunCallbacks(); }
            else { _newest!.MoveCallbacksFrom(batch); }
            return;
        }

        _inFlight.Enqueue(batch);
        _newest = batch;
        Submitted++;
        host.Persist(batch);
        if (_spare.TryPop(out _open)) { _spareBytes -= _open.Records.Capacity; }
    }

    /// <summary>Runs the callbacks of a batch that is now durable, and recycles the batch.</summary>
    public void Persisted(LogBatch batch)
    {
        Invariant.Holds(_inFlight.Dequeue() == batch, $"a batch of {batch.Records.Bytes} bytes came back out of order");
        _completed++;
        Invariant.Holds(
            _completed + _inFlight.Count == Submitted,
            $"{Submitted} batches submitted, {_completed} returned, {_inFlight.Count} in flight");
        batch.RunCallbacks();
        batch.Records.Clear();
        if (_spareBytes + batch.Records.Capacity > MaxSpareBytes) { return; } // Limits the pool after a burst.
        _spareBytes += batch.Records.Capacity;
        _spare.Push(batch);
    }

    /// <summary>Frees the spare batches.</summary>
    public void ReleaseBuffers()
    {
        _spare.Clear();
        _spareBytes = 0;
    }
}
