using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Maps recent applied Raft indexes to the engine's sequence numbers. It has an item for each
/// <see cref="StorageEngine.Publish"/> that made new writes visible to readers. Sequence numbers differ between
/// replicas, so readers identify a point in time by its log index. Thread-safe.
/// </summary>
internal sealed class PublishHistory
{
    private const int MaxLength = 1024;

    private readonly object _gate = new();
    private (LogIndex Applied, ulong Sequence)[] _ring = new (LogIndex, ulong)[1];
    private long _count;

    public void Add(LogIndex applied, ulong sequence)
    {
        using (Exclusive.Enter(_gate))
        {
            if (_count == _ring.Length && _count < MaxLength) { Array.Resize(ref _ring, 2 * _ring.Length); }
            _ring[_count++ % _ring.Length] = (applied, sequence);
        }
    }

    // Returns a sequence number below those of all writes by entries after the given index, or null if the history is
    // too short. A publish at index N can already include some writes of entry N + 1, so this uses the last publish at
    // a lower index.
    public ulong? SequenceBefore(LogIndex entry)
    {
        using (Exclusive.Enter(_gate))
        {
            for (long at = _count - 1; at >= Math.Max(0, _count - _ring.Length); at--)
            {
                (LogIndex applied, ulong sequence) = _ring[at % _ring.Length];
                if (applied < entry) { return sequence; }
            }
        }

        return null;
    }

    // Keeps only the last publish.
    public void Rest()
    {
        using (Exclusive.Enter(_gate))
        {
            if (_count > 1) { (_ring, _count) = ([_ring[(_count - 1) % _ring.Length]], 1); }
        }
    }
}
