using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>The log's metadata about one segment file.</summary>
internal sealed class WalSegment(ulong sequence, string path, long length)
{
    public ulong Sequence => sequence;

    public string Path => path;

    /// <summary>Length of the file in bytes.</summary>
    public long Length => length;

    /// <summary>The offset at which the segment's last batch ends, and at which the next batch is written.</summary>
    public uint End { get; set; }

    /// <summary>
    /// The number of <see cref="EntryRun"/>s in this segment. If the count is 0, the segment holds no live entry.
    /// </summary>
    public int LiveRunCount { get; set; }

    /// <summary>
    /// True if the current process has written the whole segment, so that each <see cref="EntryRun.BatchOffsets"/> is
    /// complete.
    /// </summary>
    public bool HasBatchOffsets { get; init; }
}

/// <summary>
/// Consecutive live entries of a shard that are stored in one segment. An entry is live until it is released (by log
/// compaction) or replaced.
/// </summary>
internal sealed class EntryRun(WalSegment segment, ulong first, ulong last, long bytes)
{
    public WalSegment Segment { get; } = segment;

    public ulong First { get; private set; } = first;

    public ulong Last { get; private set; } = last;

    /// <summary>The total size of the entries' records. After <see cref="Trim"/>, the size is an estimate.</summary>
    public long Bytes { get; private set; } = bytes;

    /// <summary>
    /// The offsets of the batches that contain the entries. Empty unless <see cref="WalSegment.HasBatchOffsets"/> is
    /// true.
    /// </summary>
    public List<uint> BatchOffsets { get; } = segment.HasBatchOffsets ? [segment.End] : [];

    public void Append(int recordBytes)
    {
        Last++;
        Bytes += recordBytes;
        if (Segment.HasBatchOffsets && BatchOffsets[^1] != Segment.End) { BatchOffsets.Add(Segment.End); }
    }

    public void Trim(ulong first, ulong last)
    {
        Invariant.Holds(First <= first && first <= last && last <= Last, $"{first}..{last} of {First}..{Last}");
        Bytes = (long)((UInt128)Bytes * (last - first + 1) / (Last - First + 1));
        First = first;
        Last = last;
    }
}

/// <summary>The log's state for one shard, without the entries themselves.</summary>
internal sealed class WalShard(ShardId id)
{
    public ShardId Id => id;

    public HardState HardState { get; private set; }

    // The position up to which log compaction has discarded the entries.
    public LogPosition Released { get; private set; }

    /// <summary>
    /// The index of the last entry, or the index of <see cref="Released"/> if the shard has no entries.
    /// </summary>
    public ulong LastIndex { get; private set; }

    // The replicas of this shard that were removed from this node.
    public SortedSet<ReplicaId> Tombstones { get; } = [];

    /// <summary>
    /// The locations of the live entries. The runs are sorted and disjoint, and lie after <see cref="Released"/> and up
    /// to <see cref="LastIndex"/>.
    /// </summary>
    public List<EntryRun> Runs { get; } = [];

    /// <summary>True if the log holds any state of this shard.</summary>
    public bool HasState => Tombstones.Count > 0 || HardState != default || Released != LogPosition.Zero || Runs.Count > 0;

    public void Apply(in WalRecord record, WalSegment segment)
    {
        switch (record.Type)
        {
            case WalRecordType.Entry: Append(record.Index.Value, record.Bytes, segment); break;
            case WalRecordType.Copy: ApplyCopy(record.Index.Value, record.Bytes, segment); break;
            case WalRecordType.HardState: HardState = record.HardState; break;
            case WalRecordType.Release: Release(record.Position); break;
            case WalRecordType.Reset: Reset(record.Position); break;
            case WalRecordType.Tombstone:
                HardState = default;
                Reset(LogPosition.Zero);
                Tombstones.Add(record.Replica);
                break;
            case WalRecordType.OldTombstone: Tombstones.Add(record.Replica); break;
            case WalRecordType.Forget:
                HardState = default;
                Reset(LogPosition.Zero);
                Tombstones.Clear();
                break;
            default: throw Invariant.Unreachable(record.Type);
        }
    }

    /// <summary>Returns the run that holds an entry, or null if the entry is not live.</summary>
    public EntryRun? FindRun(ulong index) => Runs.Find(run => run.First <= index && index <= run.Last);

    private void Append(ulong index, int bytes, WalSegment segment)
    {
        while (Runs.Count > 0 && Runs[^1].Last >= index)
        {
            if (Runs[^1].First >= index) { RemoveRun(Runs.Count - 1); }
            else { Runs[^1].Trim(Runs[^1].First, index - 1); }
        }

        LastIndex = index;
        AddToRunAfter(Runs.Count - 1, index, bytes, segment);
    }

    private void ApplyCopy(ulong index, int bytes, WalSegment segment)
    {
        if (index <= Released.Index.Value) { return; }
        int runIndex = Runs.FindLastIndex(run => run.First <= index);
        if (runIndex >= 0 && Runs[runIndex].Last >= index)
        {
            // Entries are copied in index order, so a copy always removes the first entry of its old run.
            EntryRun run = Runs[runIndex];
            if (run.Segment == segment) { return; }
            Invariant.Holds(run.First == index, $"copy of {index} out of a run from {run.First}");
            if (run.Last == index) { RemoveRun(runIndex); }
            else { run.Trim(index + 1, run.Last); }
            runIndex--;
        }

        LastIndex = Math.Max(LastIndex, index);
        AddToRunAfter(runIndex, index, bytes, segment);
    }

    private void AddToRunAfter(int runIndex, ulong index, int bytes, WalSegment segment)
    {
        if (runIndex >= 0 && Runs[runIndex].Segment == segment && Runs[runIndex].Last + 1 == index)
        {
            Runs[runIndex].Append(bytes);
            return;
        }

        Runs.Insert(runIndex + 1, new EntryRun(segment, index, index, bytes));
        segment.LiveRunCount++;
    }

    private void Release(LogPosition upTo)
    {
        if (upTo.Index <= Released.Index) { return; }
        Released = upTo;
        LastIndex = Math.Max(LastIndex, upTo.Index.Value);
        while (Runs.Count > 0 && Runs[0].First <= upTo.Index.Value)
        {
            if (Runs[0].Last <= upTo.Index.Value) { RemoveRun(0); }
            else { Runs[0].Trim(upTo.Index.Value + 1, Runs[0].Last); }
        }
    }

    private void Reset(LogPosition position)
    {
        while (Runs.Count > 0) { RemoveRun(Runs.Count - 1); }
        Released = position;
        LastIndex = position.Index.Value;
    }

    private void RemoveRun(int runIndex)
    {
        WalSegment segment = Runs[runIndex].Segment;
        Invariant.Holds(segment.LiveRunCount > 0, $"{id}: segment {segment.Sequence} does not count its run");
        segment.LiveRunCount--;
        Runs.RemoveAt(runIndex);
    }
}

/// <summary>The log's state for all shards, without the entries themselves.</summary>
internal sealed class WalState
{
    private readonly Dictionary<ShardId, WalShard> _byId = [];
    private readonly SortedList<ShardId, WalShard> _ordered = [];

    /// <summary>The shards, ordered by id.</summary>
    public IList<WalShard> Shards => _ordered.Values;

    public WalShard GetOrAddShard(ShardId id)
    {
        if (!_byId.TryGetValue(id, out WalShard? shard))
        {
            shard = new WalShard(id);
            _byId.Add(id, shard);
            _ordered.Add(id, shard);
        }

        return shard;
    }

    /// <summary>Applies a batch that is about to be written.</summary>
    public void Apply(WalBatch batch, WalSegment segment)
    {
        foreach (ref readonly WalRecord record in batch.Records)
        {
            WalShard shard = GetOrAddShard(record.Shard);
            if (record.Type == WalRecordType.Entry)
            {
                ulong index = record.Index.Value;
                Invariant.Holds(index > shard.Released.Index.Value, $"{shard.Id}: entry {index} after release of {shard.Released}");
                Invariant.Holds(index <= shard.LastIndex + 1, $"{shard.Id}: entry {index} after {shard.LastIndex}");
            }

            shard.Apply(record, segment);
        }
    }

    /// <summary>
    /// Applies recovered records. Their indexes need not be consecutive, because an entry that was copied out of an old
    /// segment may follow later entries.
    /// </summary>
    public void Replay(WalBatch batch, WalSegment segment)
    {
        foreach (ref readonly WalRecord record in batch.Records) { GetOrAddShard(record.Shard).Apply(record, segment); }
    }

    /// <summary>
    /// Adds the state of every shard to a batch, so that earlier segments are needed only for their entries.
    /// </summary>
    public void AddCheckpointTo(WalBatch batch)
    {
        foreach (WalShard shard in _ordered.Values)
        {
            foreach (ReplicaId replica in shard.Tombstones)
            {
                batch.Add(new(WalRecordType.OldTombstone, shard.Id, LogIndex.Zero, Term.Zero, replica.Value, 0));
            }

            if (shard.HardState != default) { batch.AddHardState(shard.Id, shard.HardState); }
            if (shard.Released != LogPosition.Zero) { batch.AddRelease(shard.Id, shard.Released); }
        }
    }
}
