using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Door.Upkeep;

/// <summary>The chunks that a replica should come to hold, those with the least redundancy first.</summary>
/// <param name="capacity">The number of chunks that it remembers. A later scan finds the others.</param>
internal sealed class RepairQueue(int capacity)
{
    private readonly Dictionary<ChunkId, Entry> _byId = [];
    private readonly SortedSet<Entry> _ordered = new(Comparer<Entry>.Create(
        static (one, other) => (one.Spare, one.Order).CompareTo((other.Spare, other.Order))));

    private long _order;
    private (long Sequence, TimeSpan Time)? _mark; // All that was missing at the sequence was first due by the time.

    public int Count => _byId.Count;

    /// <summary>True if it has had to forget a chunk.</summary>
    public bool HasOverflowed { get; set; }

    /// <summary>True if a scan should fetch the chunks that it had to forget.</summary>
    public bool NeedsRefill => HasOverflowed && Count <= capacity / 2;

    /// <summary>The earliest time at which one of its chunks was first due; null if it is empty.</summary>
    public TimeSpan? Oldest => _byId.Values.Min(static entry => (TimeSpan?)entry.FirstDueAt);

    /// <summary>True if it has a chunk of which the ledger lists too few reachable holders for a read.</summary>
    public bool HasUnreadable => _ordered.Min?.Spare < 0;

    public bool Contains(ChunkId id) => _byId.ContainsKey(id);

    /// <summary>Adds a chunk. One that is queued already keeps its time.</summary>
    /// <param name="id">The chunk.</param>
    /// <param name="spare">How many more holders it can lose.</param>
    /// <param name="dueAt">The earliest time for its repair.</param>
    public void Add(ChunkId id, int spare, TimeSpan dueAt)
    {
        Put(_byId.TryGetValue(id, out Entry? old) ? old with { Spare = spare } : new(id, spare, _order++, dueAt));
        if (Count <= capacity) { return; }
        Remove(_ordered.Max!.Id);
        HasOverflowed = true;
        ForgetProgress();
    }

    /// <summary>Returns a sequence of this or an earlier call once all chunks of that time have left.</summary>
    /// <param name="sequence">It was given all that is missing as of this sequence of the ledger.</param>
    public long? TakeProgress(long sequence)
    {
        if (HasOverflowed || (_mark is { } mark && Oldest <= mark.Time)) { return null; }
        long? reached = Count == 0 ? sequence : _mark?.Sequence;
        _mark = Count == 0 ? null : (sequence, _byId.Values.Max(static entry => entry.FirstDueAt));
        return reached;
    }

    /// <summary>Forgets the earlier calls of <see cref="TakeProgress"/>.</summary>
    public void ForgetProgress() => _mark = null;

    public void Remove(ChunkId id)
    {
        if (!_byId.Remove(id, out Entry? entry)) { return; }
        _ordered.Remove(entry);
        if (Count == 0) { _byId.TrimExcess(); }
    }

    /// <summary>Delays the next attempt for a chunk, twice as long after each failure.</summary>
    public void Postpone(ChunkId id, TimeSpan now, TimeSpan maxPause)
    {
        if (!_byId.TryGetValue(id, out Entry? old)) { return; }
        TimeSpan pause = old.Pause == default ? UpkeepContext.Tick : old.Pause * 2;
        pause = pause < maxPause ? pause : maxPause;
        Put(old with { Order = _order++, DueAt = now + pause, Pause = pause });
    }

    /// <summary>The chunks whose time has come, the most urgent first.</summary>
    public IEnumerable<(ChunkId Id, int Spare)> Due(TimeSpan now) =>
        Count == 0 ? [] : _ordered.Where(entry => entry.DueAt <= now).Select(static entry => (entry.Id, entry.Spare));

    private void Put(Entry entry)
    {
        if (_byId.TryGetValue(entry.Id, out Entry? old)) { _ordered.Remove(old); }
        _byId[entry.Id] = entry;
        _ordered.Add(entry);
    }

    private sealed record Entry(ChunkId Id, int Spare, long Order, TimeSpan DueAt, TimeSpan Pause = default)
    {
        public TimeSpan FirstDueAt { get; } = DueAt;
    }
}
