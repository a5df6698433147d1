using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Maps recently applied Raft indexes to the engine's sequence numbers. The history has an item for each of the latest
/// calls of <see cref="StorageEngine.Publish"/> that made new writes visible to readers. Sequence numbers differ
/// between replicas, so readers identify a point in time by its log index. Thread-safe.
/// </summary>
internal sealed class PublishHistory
{
    private const int MaxLength = 1024;

    private readonly object _gate = new();
    private (LogIndex Applied, ulong Sequence)[] _ring = new (LogIndex, ulong)[1];
    private long _count;

    public void Add(LogIndex applied, ulong sequence)
    {
        using (LockScope.Enter(_gate))
        {
            if (_count == _ring.Length && _count < MaxLength) { Array.Resize(ref _ring, 2 * _ring.Length); }
            _ring[_count++ % _ring.Length] = (applied, sequence);
        }
    }

    // Returns a sequence number that is lower than that of every write by the log entries after the given index, or
    // null if the history is too short. A publish at index N can already include some writes of entry N + 1, so this
    // method uses the last publish at a lower index.
    public ulong? SequenceBefore(LogIndex index)
    {
        using (LockScope.Enter(_gate))
        {
            for (long position = _count - 1; position >= Math.Max(0, _count - _ring.Length); position--)
            {
                (LogIndex applied, ulong sequence) = _ring[position % _ring.Length];
                if (applied < index) { return sequence; }
            }
        }

        return null;
    }

    // Discards all items except the most recent.
    public void TrimToLatest()
    {
        using (LockScope.Enter(_gate))
        {
            if (_count > 1) { (_ring, _count) = ([_ring[(_count - 1) % _ring.Length]], 1); }
        }
    }
}
