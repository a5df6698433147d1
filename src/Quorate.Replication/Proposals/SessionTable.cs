using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The commands that recent entries have applied, so that a retry takes effect only once (Raft thesis, section 6.3).
/// </summary>
/// <remarks>
/// A session is one incarnation of a node, and the window is a fixed number of entries. A command carries the commit
/// index that its node knew when it admitted the command. If its entry comes more than one window after that index, the
/// command is refused. Otherwise every entry that could hold an earlier copy of the command is still in this table. The
/// result therefore depends only on the log, although a replica may also remember older commands. A session numbers its
/// commands consecutively, so the table stores ranges of numbers, usually one range per session.
/// </remarks>
internal sealed class SessionTable
{
    // Invariant: each session's ranges are sorted and disjoint, and no command is added twice.
    private readonly SortedDictionary<ulong, List<SequenceRange>> _sessions = [];
    private ulong _cachedSession;
    private List<SequenceRange>? _cachedRanges;

    /// <summary>True if the command is recorded in this table.</summary>
    public bool Contains(ulong session, ulong sequence)
    {
        if (RangesOf(session) is not { } ranges) { return false; }
        for (int i = ranges.Count - 1; i >= 0; i--)
        {
            if (sequence >= ranges[i].First) { return sequence <= ranges[i].Last; }
        }

        return false;
    }

    /// <summary>Records that the entry at this index applied the command.</summary>
    public void Add(ulong session, ulong sequence, LogIndex index)
    {
        if (RangesOf(session) is not { } ranges)
        {
            ranges = [];
            _sessions.Add(session, ranges);
            _cachedSession = session;
            _cachedRanges = ranges;
        }

        int i = ranges.Count - 1;
        while (i >= 0 && sequence < ranges[i].First) { i--; }
        Invariant.Holds(
            i < 0 || sequence > ranges[i].Last, $"command {sequence} of session {session} is recorded twice");

        bool joinsLeft = i >= 0 && ranges[i].Last + 1 == sequence;
        bool joinsRight = i + 1 < ranges.Count && ranges[i + 1].First == sequence + 1;
        switch (joinsLeft, joinsRight)
        {
            case (true, true):
                ranges[i] = new(ranges[i].First, ranges[i + 1].Last, index);
                ranges.RemoveAt(i + 1);
                break;
            case (true, false): ranges[i] = new(ranges[i].First, sequence, index); break;
            case (false, true): ranges[i + 1] = new(sequence, ranges[i + 1].Last, index); break;
            default: ranges.Insert(i + 1, new(sequence, sequence, index)); break;
        }
    }

    /// <summary>Drops the ranges that no entry after <paramref name="index"/> has extended.</summary>
    public void PruneThrough(LogIndex index)
    {
        List<ulong>? emptied = null;
        foreach ((ulong session, List<SequenceRange> ranges) in _sessions)
        {
            ranges.RemoveAll(range => range.LastIndex <= index);
            if (ranges.Count == 0) { (emptied ??= []).Add(session); }
        }

        foreach (ulong session in emptied ?? []) { _sessions.Remove(session); }
        _cachedRanges = null;
    }

    /// <summary>Empties the table.</summary>
    public void Clear()
    {
        _sessions.Clear();
        _cachedRanges = null;
    }

    private List<SequenceRange>? RangesOf(ulong session)
    {
        if (_cachedRanges is not null && _cachedSession == session) { return _cachedRanges; }
        if (!_sessions.TryGetValue(session, out List<SequenceRange>? ranges)) { return null; }
        _cachedSession = session;
        _cachedRanges = ranges;
        return ranges;
    }

    private readonly record struct SequenceRange(ulong First, ulong Last, LogIndex LastIndex);
}
