using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// A replica's log. All entries after the compacted prefix are in memory. The log also tracks which entries have been
/// submitted to the host for writing (<see cref="Submitted"/>), and which entries are on disk (<see cref="Durable"/>).
/// The host is the caller of <see cref="RaftCore"/>.
/// </summary>
/// <remarks>
/// The entries are in a ring buffer, so compaction copies nothing. Invariants: indexes are consecutive, and terms never
/// decrease along the log.
/// </remarks>
internal sealed class RaftLog
{
    private const int MinCapacity = 16; // The initial capacity of the ring.

    private LogEntry[] _ring = new LogEntry[MinCapacity]; // Its length is always a power of two.
    private int _head; // The slot of the entry at FirstIndex.
    private int _count;
    private ImmutableArray<LogEntry> _lastSlice = []; // The last result of Slice. Cleared when entries are removed.

    /// <summary>Creates the log from the durable entries that follow a snapshot.</summary>
    public RaftLog(LogPosition compacted, ImmutableArray<LogEntry> entries)
    {
        Compacted = compacted;
        foreach (LogEntry entry in entries) { Append(entry); }
        Submitted = LastIndex;
        Durable = LastIndex;
    }

    /// <summary>The index and term of the last compacted entry, or zero. The index never decreases.</summary>
    public LogPosition Compacted { get; private set; }

    /// <summary>The index of the first entry, or <see cref="LastIndex"/> + 1 if the log is empty.</summary>
    public LogIndex FirstIndex => Compacted.Index.Next;

    /// <summary>The index of the last entry, or the compacted index if the log is empty.</summary>
    public LogIndex LastIndex => Compacted.Index + _count;

    /// <summary>The index and term at <see cref="LastIndex"/>.</summary>
    public LogPosition Last => _count == 0 ? Compacted : At(LastIndex).Position;

    /// <summary>
    /// The last index handed to the host to persist. Invariant: Compacted.Index &lt;= Submitted &lt;= LastIndex.
    /// </summary>
    public LogIndex Submitted { get; private set; }

    /// <summary>
    /// The last index up to which the disk matches this log, or 0 while a received snapshot is not yet durable.
    /// Invariant: Durable &lt;= Submitted.
    /// </summary>
    public LogIndex Durable { get; private set; }

    /// <summary>The total payload size of the entries.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// Returns the term at an index, or null if the index is before <see cref="Compacted"/> or after the last entry.
    /// </summary>
    public Term? TermAt(LogIndex index)
    {
        if (index == Compacted.Index) { return Compacted.Term; }
        if (index < Compacted.Index || index > LastIndex) { return null; }
        return At(index).Term;
    }

    /// <summary>Returns the entry at an index, which must be in the log.</summary>
    public ref readonly LogEntry At(LogIndex index)
    {
        Invariant.Holds(index > Compacted.Index && index <= LastIndex, $"{index} is not in ({Compacted.Index}, {LastIndex}]");
        return ref _ring[Slot(index)];
    }

    /// <summary>True if the log has this term at this index.</summary>
    public bool Matches(LogPosition position) => TermAt(position.Index) == position.Term;

    /// <summary>Appends an entry, which must directly follow the last entry.</summary>
    public void Append(in LogEntry entry)
    {
        Invariant.Holds(entry.Index == LastIndex.Next, $"entry {entry.Index} comes after {LastIndex}");
        Invariant.Holds(entry.Term >= Last.Term, $"entry of term {entry.Term} comes after one of {Last.Term}");
        if (_count == _ring.Length) { Grow(); }
        _ring[(_head + _count) & (_ring.Length - 1)] = entry;
        _count++;
        Bytes += entry.Payload.Length;
    }

    /// <summary>Drops all entries after <paramref name="index"/>.</summary>
    public void TruncateAfter(LogIndex index)
    {
        Invariant.Holds(index >= Compacted.Index, $"truncating to {index}, compacted up to {Compacted.Index}");
        while (LastIndex > index)
        {
            ref LogEntry last = ref _ring[Slot(LastIndex)];
            Bytes -= last.Payload.Length;
            last = default;
            _count--;
        }

        Submitted = LogIndex.Min(Submitted, index);
        Durable = LogIndex.Min(Durable, index);
        _lastSlice = [];
    }

    /// <summary>Drops all entries up to and including <paramref name="index"/>.</summary>
    public void Compact(LogIndex index)
    {
        if (index <= Compacted.Index) { return; }
        Invariant.Holds(index <= Submitted, $"compacting up to {index}, given to disk up to {Submitted}");
        LogPosition compacted = At(index).Position;
        for (long drop = index - Compacted.Index; drop > 0; drop--)
        {
            Bytes -= _ring[_head].Payload.Length;
            _ring[_head] = default;
            _head = (_head + 1) & (_ring.Length - 1);
            _count--;
        }

        Compacted = compacted;
        _lastSlice = [];
        if (_count == 0 && _ring.Length > MinCapacity) { (_ring, _head) = (new LogEntry[MinCapacity], 0); }
    }

    /// <summary>Replaces the whole log with a received snapshot, which the host must still make durable.</summary>
    public void Restore(LogPosition snapshot)
    {
        _ring = new LogEntry[MinCapacity];
        _head = 0;
        _count = 0;
        Bytes = 0;
        _lastSlice = [];
        Compacted = snapshot;
        Submitted = snapshot.Index;
        Durable = LogIndex.Zero;
    }

    /// <summary>
    /// Fills the list with the entries after <see cref="Submitted"/>, and marks them as handed to the host.
    /// </summary>
    public void TakeUnsubmitted(List<LogEntry> unsubmitted)
    {
        unsubmitted.Clear();
        CopyTo(unsubmitted, Submitted.Next, LastIndex);
        Submitted = LastIndex;
    }

    /// <summary>Records that the entries up to <paramref name="index"/> are durable.</summary>
    public void PersistedTo(LogIndex index)
    {
        Invariant.Holds(index <= Submitted, $"persisted up to {index}, given to disk up to {Submitted}");
        Durable = LogIndex.Max(Durable, index);
    }

    /// <summary>Returns the total payload size of the entries in (after, upTo].</summary>
    public long BytesBetween(LogIndex after, LogIndex upTo)
    {
        long bytes = 0;
        for (LogIndex index = LogIndex.Max(after.Next, FirstIndex); index <= upTo; index = index.Next)
        {
            bytes += At(index).Payload.Length;
        }

        return bytes;
    }

    /// <summary>
    /// Returns the last index of the longest prefix of [from, to] that fits a size limit. The first entry is included
    /// even if it exceeds the limit.
    /// </summary>
    /// <param name="from">The first index, at most <paramref name="to"/> + 1.</param>
    /// <param name="to">The last index to consider.</param>
    /// <param name="maxBytes">The limit on the total payload size.</param>
    /// <param name="bytes">The total payload size of the prefix.</param>
    public LogIndex LastIndexWithinBytes(LogIndex from, LogIndex to, long maxBytes, out long bytes)
    {
        bytes = 0;
        LogIndex next = from;
        for (; next <= to; next = next.Next)
        {
            int size = At(next).Payload.Length;
            if (next > from && bytes + size > maxBytes) { break; }
            bytes += size;
        }

        return next.Previous;
    }

    /// <summary>Appends the entries in [from, to] to a list.</summary>
    public void CopyTo(List<LogEntry> list, LogIndex from, LogIndex to)
    {
        for (LogIndex index = from; index <= to; index = index.Next) { list.Add(At(index)); }
    }

    /// <summary>
    /// Returns the last position with an index of at most <paramref name="index"/> and a term of at most
    /// <paramref name="term"/>. If another log has that term at that index, the two logs cannot match after the result
    /// (Raft paper, end of 5.3). The search stops at the compacted index. If <paramref name="index"/> is before the
    /// compacted index, the returned term is zero.
    /// </summary>
    public LogPosition FindConflictByTerm(LogIndex index, Term term)
    {
        index = LogIndex.Min(index, LastIndex);
        while (index > Compacted.Index && At(index).Term > term) { index = index.Previous; }
        return new LogPosition(index, TermAt(index) ?? Term.Zero);
    }

    /// <summary>Returns an immutable copy of the entries in [from, to].</summary>
    public ImmutableArray<LogEntry> Slice(LogIndex from, LogIndex to)
    {
        if (to < from) { return []; }
        Invariant.Holds(
            from > Compacted.Index && to <= LastIndex, $"[{from}, {to}] is not in ({Compacted.Index}, {LastIndex}]");
        int count = (int)(to - from) + 1;

        // Followers that need the same range share one array.
        if (_lastSlice.Length == count && _lastSlice[0].Index == from) { return _lastSlice; }
        var entries = new LogEntry[count];
        int start = Slot(from);
        int untilEnd = Math.Min(count, _ring.Length - start);
        Array.Copy(_ring, start, entries, 0, untilEnd);
        Array.Copy(_ring, 0, entries, untilEnd, count - untilEnd);
        return _lastSlice = ImmutableCollectionsMarshal.AsImmutableArray(entries);
    }

    private int Slot(LogIndex index) => (_head + (int)(index - Compacted.Index) - 1) & (_ring.Length - 1);

    private void Grow()
    {
        var larger = new LogEntry[_ring.Length * 2];
        int untilEnd = _ring.Length - _head;
        Array.Copy(_ring, _head, larger, 0, untilEnd);
        Array.Copy(_ring, 0, larger, untilEnd, _head);
        _ring = larger;
        _head = 0;
    }
}
