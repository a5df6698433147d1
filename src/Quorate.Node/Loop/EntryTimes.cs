using Quorate.Core;

namespace Quorate.Node.Loop;

// Records when a shard's latest entries were appended, synced, committed and applied on this node. The timestamps are
// in a ring buffer, which grows when many entries are uncommitted, and when a caller first queries the timestamps of an
// entry. Only the shard's event loop uses this class.
internal sealed class EntryTimes
{
    public const int MaxInFlight = 1024;

    // The capacity of the ring after the first query. It holds half a second of a busy shard's entries, in 128 KiB.
    public const int QueriedCapacity = 4096;

    // The length is a power of two. The ring holds the timestamps of the most recent entries up to _appended. Each
    // entry is stored at its log index modulo the length.
    private Stamps[] _ring = new Stamps[16];

    // The last log index that has a timestamp for each stage. A log truncation lowers _appended and _synced. _committed
    // and _applied never decrease.
    private ulong _appended;
    private ulong _synced;
    private ulong _committed;
    private ulong _applied;

    // Records the log's progress. All events of one loop iteration get the same timestamp.
    public void RecordProgress(long now, LogIndex last, LogIndex durable, LogIndex commit)
    {
        // Entries that replace a truncated suffix get new timestamps.
        (_appended, _synced) = (Math.Min(_appended, last.Value), Math.Min(_synced, durable.Value));
        if (last.Value > commit.Value && last.Value - commit.Value > (ulong)_ring.Length && _ring.Length < MaxInFlight)
        {
            Grow();
        }

        for (ulong i = FirstInRing(_appended, last.Value); i <= last.Value; i++)
        {
            At(i) = new Stamps { Appended = now };
        }

        for (ulong i = FirstInRing(_synced, durable.Value); i <= durable.Value; i++) { At(i).Synced = now; }
        for (ulong i = FirstInRing(_committed, commit.Value); i <= commit.Value; i++) { At(i).Committed = now; }
        (_appended, _synced, _committed) = (last.Value, durable.Value, Math.Max(_committed, commit.Value));
    }

    public void Applied(long now, LogIndex index)
    {
        // Entries that were installed by a snapshot were never appended on this node.
        ulong last = Math.Min(index.Value, _appended);
        for (ulong i = FirstInRing(_applied, last); i <= last; i++) { At(i).Applied = now; }
        _applied = Math.Max(_applied, last);
    }

    public void GrowForQueries()
    {
        while (_ring.Length < QueriedCapacity) { Grow(); }
    }

    // Returns zeros if the entry is not in the ring.
    public Stamps StampsOf(LogIndex entry) =>
        entry != LogIndex.Zero && entry.Value <= _appended && _appended - entry.Value < (ulong)_ring.Length ? At(entry.Value) : default;

    // Returns the first index after `previous` that is still in the ring when the ring ends at `last`. This bounds the
    // callers' loops, because a snapshot may skip millions of indexes.
    private ulong FirstInRing(ulong previous, ulong last) => Math.Max(previous + 1, last >= (ulong)_ring.Length ? last - (ulong)_ring.Length + 1 : 1);

    private ref Stamps At(ulong index) => ref _ring[index & (ulong)(_ring.Length - 1)];

    private void Grow()
    {
        Stamps[] old = _ring;
        _ring = new Stamps[old.Length * 2];
        for (ulong i = _appended >= (ulong)old.Length ? _appended - (ulong)old.Length + 1 : 1; i <= _appended; i++) { At(i) = old[i & (ulong)(old.Length - 1)]; }
    }

    public struct Stamps
    {
        public long Appended;
        public long Synced;
        public long Committed;
        public long Applied;
    }
}
