using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Remembers dead runs: key ranges without a live row, in which a cursor had to step over many tombstones. Later
/// cursors skip each run with one seek. The index is in memory only, and does not affect results. Only the engine's
/// writer thread changes <see cref="Runs"/>. Readers on other threads queue reports of the runs that they find.
/// </summary>
/// <param name="ownerSequence">Returns the sequence number of the engine's last write.</param>
internal sealed class DeadRunIndex(Func<ulong> ownerSequence)
{
    /// <summary>The minimum number of deleted rows in a run. Shorter runs are cheaper to scan.</summary>
    public const int MinSkips = 16;

    private const long MaxBytes = 2 * 1024 * 1024; // The memory limit of the runs, and separately of the reports.
    private const int MaxCheckSteps = 10_000; // About a millisecond.
    private const int MaxUnusedPeriods = 6;

    private readonly object _gate = new(); // Guards the reports.
    private readonly Prng _random = new(1);
    private readonly Prng _reportRandom = new(2);
    private List<(KeyRange Run, ulong Sequence)>? _reports;
    private volatile Reported? _reported;
    private long _reportBytes;
    private int _unusedPeriods;

    /// <summary>The runs as of the engine's last write.</summary>
    public DeadRuns? Runs { get; private set; }

    /// <summary>The number of steps over deleted rows so far. Concurrent updates may be lost.</summary>
    public long Skips { get; private set; }

    /// <summary>Counts steps over deleted rows. Any thread may call it.</summary>
    public void Skipped(int steps) => Skips += steps;

    /// <summary>Records that a cursor has used the runs. Any thread may call it.</summary>
    public void Used() => _unusedPeriods = 0;

    /// <summary>
    /// Called periodically. Drops all runs if none was used for several periods, because they slow down each put.
    /// </summary>
    public void Age()
    {
        if (Runs is not null && ++_unusedPeriods > MaxUnusedPeriods) { Runs = null; }
    }

    /// <summary>Records a put, which splits the run that contains the key.</summary>
    public void Written(ReadOnlySpan<byte> key)
    {
        if (Runs is null || DeadRuns.Find(Runs, key, out _, out _) is not { Run: var run }) { return; }
        Runs = DeadRuns.Without(Runs, run);
        if (run.Lower is not [.., 0] || !AreNeighbors(run.Lower.AsSpan(..^1), key))
        {
            Insert(new(run.Lower, key.ToArray()));
        }

        if (!AreNeighbors(key, run.Upper)) { Insert(new([.. key, 0], run.Upper)); }
    }

    /// <summary>Returns the end of the run that contains the key, or else the key.</summary>
    public ReadOnlySpan<byte> EndOfRun(ReadOnlySpan<byte> key) =>
        DeadRuns.Find(Runs, key, out _, out _) is { } found ? found.Run.Upper : key;

    /// <summary>
    /// Records a range that has no live row as of a sequence number. Views may call it on any thread.
    /// </summary>
    public void Found(KeyRange run, ulong sequence, DeadRunHints reader)
    {
        if (reader.IsOwner && sequence == ownerSequence())
        {
            Add(run);
            return;
        }

        using (Exclusive.Enter(_gate))
        {
            if (!Report(run, sequence) || reader.IsOwner || sequence < _reported?.Sequence) { return; }
            _reported = new(sequence, DeadRuns.With(RunsFor(reader, sequence), run, _reportRandom.Next()));
        }
    }

    /// <summary>
    /// Returns the runs that a reader may skip. Read views with the same sequence number use each other's reports
    /// immediately, because the writer of an idle store seldom calls <see cref="TakeReports"/>. Thread-safe.
    /// </summary>
    public DeadRuns? RunsFor(DeadRunHints reader, ulong sequence) =>
        _reported is { } reported && reported.Sequence == sequence && !reader.IsOwner ? reported.Runs : reader.Runs;

    /// <summary>
    /// Adds the reported runs. If there were writes after a report's sequence number, it scans that run again.
    /// </summary>
    public void TakeReports(ReadState state)
    {
        if (_reports is null) { return; }
        List<(KeyRange Run, ulong Sequence)> reports;
        using (Exclusive.Enter(_gate)) { (reports, _reports, _reportBytes, _reported) = (_reports, null, 0, null); }
        int steps = MaxCheckSteps;
        foreach ((KeyRange run, ulong sequence) in reports)
        {
            if (sequence == ownerSequence()) { Add(run); }
            else if ((steps > 0 ? Check(state, run, ref steps) : run) is { } rest)
            {
                using (Exclusive.Enter(_gate)) { Report(rest, sequence); }
            }
        }
    }

    // True if the keys differ only by 1 in their last byte. No run is kept between such keys. Otherwise, writing
    // sequential keys into a run would leave a useless run between every two rows, and slow down cursors.
    private static bool AreNeighbors(ReadOnlySpan<byte> low, ReadOnlySpan<byte> high) =>
        !low.IsEmpty && low.Length == high.Length && low[^1] + 1 == high[^1] && low[..^1].SequenceEqual(high[..^1]);

    // The caller holds _gate. If the reports are full, the next reader reports the run again.
    private bool Report(KeyRange run, ulong sequence)
    {
        if (_reportBytes >= MaxBytes) { return false; }
        _reportBytes += DeadRuns.BytesOf(run);
        (_reports ??= []).Add((run, sequence));
        return true;
    }

    // Adds the parts of a range that are dead now. Returns the part left unchecked when the steps ran out.
    private KeyRange? Check(ReadState state, KeyRange range, ref int steps)
    {
        MergingCursor rows = state.OpenCursor(ownerSequence(), range.Lower, range.Upper, Runs);
        try
        {
            byte[] from = range.Lower;
            for (rows.Seek(from); rows.IsValid && rows.Key.SequenceCompareTo(range.Upper) < 0; steps--)
            {
                if (steps <= 0)
                {
                    Add(new(from, rows.Key.ToArray()));
                    return range with { Lower = rows.Key.ToArray() };
                }

                if (rows.TrySkipDeleted()) { continue; }
                Add(new(from, rows.Key.ToArray()));
                from = [.. rows.Key, 0];
                steps -= MinSkips; // Charge for the update of the tree, which costs about this many steps.
                rows.Next();
            }

            Add(range with { Lower = from });
        }
        catch (Exception failure) when (failure is DiskException or CorruptFileException)
        {
            // The reader that needs the file reports the failure.
        }
        finally
        {
            rows.Release();
        }

        return null;
    }

    private void Add(KeyRange run)
    {
        Used();
        if (EndOfRun(run.Lower).SequenceCompareTo(run.Upper) < 0) { Insert(run); }
    }

    // Writes break runs into small fragments that are of little use, so the index is cleared when it is full.
    private void Insert(KeyRange run)
    {
        Runs = DeadRuns.With(Runs, run, _random.Next());
        if (Runs?.Bytes > MaxBytes) { Runs = null; }
    }

    // The runs that views at one sequence number share until the writer applies their reports.
    private sealed record Reported(ulong Sequence, DeadRuns? Runs);
}

/// <summary>The dead runs as of a reader's sequence number, and where the reader reports others.</summary>
internal readonly record struct DeadRunHints(DeadRunIndex? Index, DeadRuns? Runs, bool IsOwner = false);
