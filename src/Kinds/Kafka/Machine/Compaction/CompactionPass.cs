using System.Collections;
using System.Globalization;
using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Machine.Compaction;

/// <summary>
/// Leaves the last record of each key of a partition. It learns the keys of the new records, and then cleans the
/// batches that may hold them. It only reads views, in steps, and says what to propose, so a pass can be abandoned at
/// any time. It leaves a batch that it cannot read unchanged.
/// </summary>
public sealed class CompactionPass
{
    /// <summary>Keys that a pass knows, in some 10 MiB; what is left is the next one's.</summary>
    public const int MostKeys = 250_000;

    private const int StepBytes = 4 * 1024 * 1024;
    private const int CommandBytes = 512 * 1024;

    private readonly Topic _topic;
    private readonly uint _partition;
    private readonly long _start;
    private readonly int _mostKeys;
    private readonly long _tombstonesEnd;
    private readonly Dictionary<UInt128, long> _lastOf = []; // By the hash of a key.
    private readonly long _from;
    private readonly (long End, long Written) _stateBefore;
    private IReadOnlyList<CleanedRange> _cleaned = [];
    private HashSet<uint>? _newKeys;
    private KeyIndex? _index;
    private int _nextRange;
    private long _end;
    private long? _learnedEnd; // The first offset whose key it does not know, if that is within the last batch.
    private long? _lastBatch; // The last offset of the partition's last batch, if the pass learns only its keys.
    private long _written;
    private long _at;
    private bool _knowsKeys;
    private bool _isBlind;
    private bool _hasTombstones;

    private CompactionPass(Topic topic, Partition partition, long from, long end, long written, CompactionState before, bool dropsTombstones, int mostKeys)
    {
        (_topic, _partition, _start, _at, _end, _written) = (topic, partition.Number, partition.Extent.Start, from, end, written);
        (_from, _stateBefore) = (from, (before.End, before.Written));
        (_tombstonesEnd, _mostKeys) = (dropsTombstones ? before.TombstonesEnd : 0, mostKeys);
    }

    /// <summary>The size of the batches that it has read.</summary>
    public long BytesRead { get; private set; }

    /// <summary>Begins a pass; null if it is not worth it.</summary>
    /// <param name="view">The state.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="number">The partition's number.</param>
    /// <param name="clock">The shard's clock.</param>
    /// <param name="mostKeys">How many keys it may know.</param>
    public static CompactionPass? Begin(IStoreReader view, Topic topic, uint number, long clock, int mostKeys = MostKeys)
    {
        TopicRules rules = topic.Rules;
        if (!rules.Compacts) { return null; }
        Partition partition = Partition.Read(view, number);
        CompactionState state = CompactionState.Read(view, number);
        bool hasOldTombstones = state.HasTombstones && clock - state.TombstonesSince >= rules.KeptTombstoneMilliseconds;
        if (partition.Written == state.Written && !hasOldTombstones) { return null; }
        long from = Math.Max(partition.Extent.Start, state.End);
        (long end, long left) = EndOf(view, rules, partition, from, clock);

        // Tombstones at the quota are too small for the dirty ratio, and no batch may follow the last of them.
        bool isUrgent = partition.QuotaLimit is not null && partition.Written != state.Written;
        long next = partition.Extent.Next;
        if (isUrgent && end <= from && Reservation.Visible(view, number, partition.Extent).Stable == next
            && OldEnd(view, rules, partition, from, clock) == next)
        {
            return new(topic, partition, from, from, partition.Written, state, hasOldTombstones, mostKeys)
            {
                _lastBatch = next - 1,
            };
        }

        long added = partition.Written - left - state.Written;
        double part = double.Parse(TopicSettings.Of(topic, "min.cleanable.dirty.ratio"), CultureInfo.InvariantCulture);

        // As in Kafka, what cannot be cleaned yet counts on neither side of the ratio.
        bool isDue = end > from && added > 0 && (added >= part * (partition.Extent.Bytes - left)
            || clock - (Segment.Find(view, number, from, out _) ?? partition.Segment).Begun >= rules.MostCompactionLag);
        isDue |= isUrgent && end > from;
        return isDue || hasOldTombstones ? new(topic, partition, from, Math.Max(from, end), partition.Written - left, state, hasOldTombstones, mostKeys) : null;
    }

    /// <summary>
    /// Returns the shard's clock at which <see cref="Begin"/> may find work although the partition has not changed;
    /// null if time alone brings none.
    /// </summary>
    public static long? NextCheck(IStoreReader view, Topic topic, uint number, long clock)
    {
        TopicRules rules = topic.Rules;
        Partition partition = Partition.Read(view, number);
        CompactionState state = CompactionState.Read(view, number);
        long? next = null;
        if (state.HasTombstones) { Consider(state.TombstonesSince, rules.KeptTombstoneMilliseconds); }
        if (partition.Written == state.Written) { return next; }
        long from = Math.Max(partition.Extent.Start, state.End);
        Consider(SegmentAt(from).Begun, rules.MostCompactionLag);
        Consider(SegmentAt(OldEnd(view, rules, partition, from, clock)).Ended, rules.LeastCompactionLag);
        return next;

        Segment SegmentAt(long offset) => Segment.Find(view, number, offset, out _) ?? partition.Segment;

        void Consider(long since, long delay)
        {
            if (delay > clock - since && delay < long.MaxValue / 2)
            {
                next = Math.Min(next ?? long.MaxValue, since + delay);
            }
        }
    }

    /// <summary>Lets the pass skip batches. Call it before the first step.</summary>
    /// <param name="previous">The index of an earlier pass. It is ignored if another pass has ended since.</param>
    /// <param name="next">An empty index, which this pass fills.</param>
    public void UseIndex(KeyIndex? previous, KeyIndex next) =>
        (_cleaned, _index) = (previous?.State == _stateBefore ? previous!.Ranges : [], next);

    /// <summary>Goes on.</summary>
    /// <param name="view">The state, never older than that of the step before.</param>
    /// <param name="command">Gets what to propose; nothing, if nothing is. If it is not answered with <see cref="StreamError.None"/>, the pass is over.</param>
    /// <returns>False if this was the last step.</returns>
    public bool Step(IStoreReader view, ByteWriter command)
    {
        long read = 0;
        using var records = new RecordReader();
        using ICursor batches = view.OpenCursor(StreamRows.Batch(_partition, _at), StreamRows.Batch(_partition, _end));
        for (bool isValid = batches.SeekFirst(); isValid; isValid = batches.Next())
        {
            if (Math.Max(read, records.BytesRead) >= StepBytes || command.Length >= CommandBytes) { return true; }
            if (_knowsKeys && !SkipUnchanged(batches)) { break; }
            ReadOnlySpan<byte> batch = batches.Value;
            BytesRead += batch.Length;
            _at = StreamRows.LastOffsetIn(batches.Key) + 1;
            read += batch.Length;
            if (_knowsKeys) { Compact(view, batch, records, command); }
            else { Learn(view, batch, records); }
            if (!_knowsKeys && _lastOf.Count >= _mostKeys)
            {
                (_end, _written) = (_at, _stateBefore.Written); // The rest is still new to the next pass.
                break;
            }
        }

        if (command.Length > 0) { return true; }
        if (!_knowsKeys)
        {
            if (_lastBatch is { } last && view.TryGet(StreamRows.Batch(_partition, last), out ReadOnlySpan<byte> tail))
            {
                Learn(view, tail, records);
                _learnedEnd = null; // The batch itself stays new, for the pass that can replace it.
            }

            (_knowsKeys, _at) = (true, _start);
            return true;
        }

        _index?.Finish(_learnedEnd ?? _end, _written);
        EndPass.Write(
            command, _topic, _partition, _learnedEnd ?? _end, _written, _hasTombstones,
            hasDropped: _tombstonesEnd > 0);
        return false;
    }

    // How far a pass may go, and how many bytes of the rest will have to be looked at again, about. The last batch is always left, see ReplaceBatches; so is what transactions may
    // yet take back, and what is too young.
    private static (long End, long Left) EndOf(IStoreReader view, TopicRules rules, Partition partition, long from, long clock)
    {
        using ICursor batches = view.OpenCursor(StreamRows.Batch(partition.Number, from), StreamRows.Batch(partition.Number, long.MaxValue));
        if (!batches.SeekLast() || !BatchHeader.TryRead(batches.Value, out BatchHeader last)) { return (from, 0); }
        long stable = Reservation.Visible(view, partition.Number, partition.Extent).Stable;
        long end = Math.Min(Math.Min(last.FirstOffset, stable), OldEnd(view, rules, partition, from, clock));
        if (end == last.FirstOffset) { return (end, batches.Value.Length); }
        long left = partition.Segment.Bytes;
        for (long at = end; Segment.Find(view, partition.Number, at, out long segmentEnd) is { } segment; at = segmentEnd + 1) { left += segment.Bytes; }
        return (end, left);
    }

    private static long OldEnd(IStoreReader view, TopicRules rules, Partition partition, long from, long clock)
    {
        if (clock - partition.Segment.Ended >= rules.LeastCompactionLag) { return partition.Extent.Next; }
        long end = from;
        while (Segment.Find(view, partition.Number, end, out long last) is { } segment && clock - segment.Ended >= rules.LeastCompactionLag) { end = last + 1; }
        return end;
    }

    // Moves the cursor past the ranges in which nothing can change. Returns false if no batch follows them.
    private bool SkipUnchanged(ICursor batches)
    {
        long last = StreamRows.LastOffsetIn(batches.Key);
        if (_nextRange > 0 && last < _cleaned[_nextRange - 1].End) { return true; } // This range is being read.
        while (_nextRange < _cleaned.Count)
        {
            CleanedRange range = _cleaned[_nextRange++];
            if (range.End <= last) { continue; }
            if (MayChange(range)) { break; }
            _index?.Keep(range);
            _hasTombstones |= range.HasTombstones;
            _at = Math.Min(range.End, _end);
        }

        return _at <= last || (_at < _end && batches.Seek(StreamRows.Batch(_partition, _at)));
    }

    private bool MayChange(CleanedRange range)
    {
        _newKeys ??= [.. _lastOf.Keys.Select(static key => unchecked((uint)key))];
        return range.Keys is null || (range.HasTombstones && _at < _tombstonesEnd) || _newKeys.Overlaps(range.Keys);
    }

    private void Learn(IStoreReader view, ReadOnlySpan<byte> batch, RecordReader records)
    {
        if (!records.TryOpen(batch, out BatchHeader header) || IsMarker(header) || IsAborted(view, header)) { return; }
        while (records.Next())
        {
            if (records.Offset < _from || records.Key is not { } key) { continue; }
            if (_lastOf.Count >= _mostKeys)
            {
                _learnedEnd = records.Offset; // One batch may hold millions of keys.
                return;
            }

            _lastOf[key] = records.Offset;
        }
    }

    private void Compact(IStoreReader view, ReadOnlySpan<byte> batch, RecordReader records, ByteWriter command)
    {
        if (!records.TryOpen(batch, out BatchHeader header))
        {
            _isBlind = true;
            _index?.MarkUnreadable();
            _index?.EndBatch(_at, batch.Length);
            return;
        }

        bool isMarker = IsMarker(header);
        bool isUnneeded = isMarker ? IsCommit(header, batch) : IsAborted(view, header);
        var stays = new BitArray(header.Count);
        (int count, long latest) = (0, long.MinValue);
        for (int i = 0; !isUnneeded && records.Next(); i++)
        {
            // Behind an unreadable batch, tombstones and abort markers stay: that batch may hold what they cancel.
            bool isTombstone = isMarker || (records.Key is not null && !records.HasValue);
            bool isReplaced = !isMarker && records.Key is { } key && _lastOf.GetValueOrDefault(key) > records.Offset;
            if (isReplaced || (isTombstone && records.Offset < _tombstonesEnd && !_isBlind)) { continue; }
            _hasTombstones |= isTombstone;
            _index?.AddRecord(records.Key, isTombstone);
            (stays[i], count, latest) = (true, count + 1, Math.Max(latest, records.Time));
        }

        if (count > 0) { _index?.EndBatch(_at, batch.Length); }
        if (count == header.Count) { return; }
        using var packer = new RecordPacker(header);
        if (count > 0)
        {
            records.Rewind();
            for (int i = 0; i < header.Count; i++) { records.CopyNext(stays[i] ? packer : null); }
        }

        if (command.Length == 0) { ReplaceBatches.Begin(command, _topic, _partition); }
        ReplaceBatches.Add(command, _at - 1, header, count == 0 ? [] : packer.Finish(count, latest));
    }

    private static bool IsMarker(in BatchHeader header) => (header.Attributes & BatchAttributes.Control) != 0;

    // The machine writes markers itself, with one record and without compression.
    private static bool IsCommit(in BatchHeader header, ReadOnlySpan<byte> marker)
    {
        var walk = new RecordWalk(header, marker[BatchHeader.Bytes..]);
        return walk.Next() && EndMarker.Commits(walk.Key);
    }

    // Of a batch that is before the last stable offset: its transaction has ended.
    private bool IsAborted(IStoreReader view, BatchHeader header) => (header.Attributes & BatchAttributes.Transactional) != 0
        && TransactionQueries.AbortedIn(view, _partition, header.FirstOffset, header.FirstOffset + 1).Exists(aborted => aborted.Producer == header.Producer);
}
