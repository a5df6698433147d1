using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// The sequence numbers of the last publishes. Sequence numbers differ between replicas, so readers name a moment by
/// its log entry. Thread-safe.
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

    // Returns a sequence number that all writes of later entries exceed, or null if the history is too short. A publish
    // can include the first steps of the next entry, so the entry's own publish cannot be used.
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
