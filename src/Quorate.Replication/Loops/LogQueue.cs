using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The WAL batches that wait for an fsync. Each fsync includes all batches of the system shards (cluster metadata and
/// <c>default</c>) and a limited amount of the other shards' batches, so the system shards' writes do not wait behind a
/// backlog of bulk data. Not thread-safe.
/// </summary>
/// <param name="config">Supplies the number of loops and <see cref="NodeConfig.SyncBytes"/>.</param>
public sealed class LogQueue(NodeConfig config)
{
    private readonly Queue<LogBatch> _system = [];
    private readonly Queue<LogBatch>[] _data =
        [.. Enumerable.Range(0, config.Loops).Select(_ => new Queue<LogBatch>())];
    private int _nextLoop;

    /// <summary>The number of waiting batches.</summary>
    public int Count { get; private set; }

    /// <summary>The total size of the waiting batches.</summary>
    public long Bytes { get; private set; }

    /// <summary>Adds a batch.</summary>
    public void Add(LogBatch batch)
    {
        (batch.IsSystem ? _system : _data[batch.Loop]).Enqueue(batch);
        (Count, Bytes) = (Count + 1, Bytes + batch.Records.Bytes);
    }

    /// <summary>Moves the batches for the next fsync into a list. The loops are served round-robin.</summary>
    public void DequeueForSync(List<LogBatch> batches)
    {
        while (_system.Count > 0) { Move(_system, batches); }
        for (long bytesToLeave = Bytes - config.SyncBytes; Count > 0 && Bytes > bytesToLeave; _nextLoop =
            (_nextLoop + 1) % _data.Length)
        {
            if (_data[_nextLoop].Count > 0) { Move(_data[_nextLoop], batches); }
        }
    }

    private void Move(Queue<LogBatch> from, List<LogBatch> batches)
    {
        LogBatch batch = from.Dequeue();
        (Count, Bytes) = (Count - 1, Bytes - batch.Records.Bytes);
        Invariant.Holds(Count == 0 ? Bytes == 0 : Bytes >= 0, $"{Count} waiting batches have {Bytes} bytes");
        batches.Add(batch);
    }
}
