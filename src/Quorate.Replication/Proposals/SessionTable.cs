using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The commands that recent entries have applied, so that a retry takes effect only once (Raft thesis, section 6.3).
/// </summary>
/// <remarks>
/// A session is one run of a node, and the window is a fixed number of entries. A command carries the commit index that
/// its node knew when it admitted the command. If its entry comes more than one window after that index, the command is
/// refused. Otherwise every entry that could hold the original is still in this table. The result therefore depends
/// only on the log, although a replica may also remember older commands. A session numbers its commands consecutively,
/// so the table stores ranges of numbers, usually one per session.
/// </remarks>
internal sealed class SessionTable
{
    // Invariant: each session's ranges are sorted and disjoint, and no command is added twice.
    private readonly SortedDictionary<ulong, List<Run>> _sessions = [];
    private ulong _lastSession;
    private List<Run>? _lastRuns;

    /// <summary>True if the command is among those recorded.</summary>
    public bool Contains(ulong session, ulong sequence)
    {
        if (RunsOf(session) is not { } runs) { return false; }
        for (int i = runs.Count - 1; i >= 0; i--)
        {
            if (sequence >= runs[i].First) { return sequence <= runs[i].Last; }
        }

        return false;
    }

    /// <summary>Records that the entry at this index applied the command.</summary>
    public void Add(ulong session, ulong sequence, LogIndex index)
    {
        if (RunsOf(session) is not { } runs)
        {
            runs = [];
            _sessions.Add(session, runs);
            _lastSession = session;
            _lastRuns = runs;
        }

        int i = runs.Count - 1;
        while (i >= 0 && sequence < runs[i].First) { i--; }
        Invariant.Holds(i < 0 || sequence > runs[i].Last, $"command {sequence} of session {session} is recorded twice");

        bool joinsLeft = i >= 0 && runs[i].Last + 1 == sequence;
        bool joinsRight = i + 1 < runs.Count && runs[i + 1].First == sequence + 1;
        switch (joinsLeft, joinsRight)
        {
            case (true, true):
                runs[i] = new(runs[i].First, runs[i + 1].Last, index);
                runs.RemoveAt(i + 1);
                break;
            case (true, false): runs[i] = new(runs[i].First, sequence, index); break;
            case (false, true): runs[i + 1] = new(sequence, runs[i + 1].Last, index); break;
            default: runs.Insert(i + 1, new(sequence, sequence, index)); break;
        }
    }

    /// <summary>Drops the ranges that no entry after <paramref name="index"/> has extended.</summary>
    public void ForgetThrough(LogIndex index)
    {
        List<ulong>? emptied = null;
        foreach ((ulong session, List<Run> runs) in _sessions)
        {
            runs.RemoveAll(run => run.LastIndex <= index);
            if (runs.Count == 0) { (emptied ??= []).Add(session); }
        }

        foreach (ulong session in emptied ?? []) { _sessions.Remove(session); }
        _lastRuns = null;
    }

    /// <summary>Empties the table.</summary>
    public void Clear()
    {
        _sessions.Clear();
        _lastRuns = null;
    }

    private List<Run>? RunsOf(ulong session)
    {
        if (_lastRuns is not null && _lastSession == session) { return _lastRuns; }
        if (!_sessions.TryGetValue(session, out List<Run>? runs)) { return null; }
        _lastSession = session;
        _lastRuns = runs;
        return runs;
    }

    private readonly record struct Run(ulong First, ulong Last, LogIndex LastIndex);
}
