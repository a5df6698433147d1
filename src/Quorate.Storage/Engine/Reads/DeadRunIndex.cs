using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Remembers dead runs: key ranges without a live row, in which a cursor had to step over many tombstones. Later
/// cursors skip each run with one seek. The index is in memory only, and does not affect results. Only the engine's
/// writer thread changes <see cref="Runs"/>. Readers on other threads queue reports of the runs that they find.
/// </summary>
/// <param name="writerSequence">Returns the sequence number of the engine's last write.</param>
internal sealed class DeadRunIndex(Func<ulong> writerSequence)
{
    /// <summary>The minimum number of deleted rows in a run. Shorter runs are cheaper to scan.</summary>
    public const int MinSkips = 16;

    private const long MaxBytes = 2 * 1024 * 1024; // The memory limit of the runs, and separately of the reports.
    private const int MaxRevalidationSteps = 10_000; // About a millisecond.
    private const int MaxChecksWithoutUse = 6;

    private readonly object _gate = new(); // Guards _reports, _reportBytes and changes to _sharedRuns.
    private readonly Prng _random = new(1);
    private readonly Prng _reportRandom = new(2);
    private List<(KeyRange Run, ulong Sequence)>? _reports;
    private volatile SharedRuns? _sharedRuns;
    private long _reportBytes;
    private int _checksWithoutUse;

    /// <summary>The runs as of the engine's last write.</summary>
    public DeadRunTree? Runs { get; private set; }

    /// <summary>The number of steps over deleted rows so far. Concurrent updates may be lost.</summary>
    public long Skips { get; private set; }

    /// <summary>Counts steps over deleted rows. May be called on any thread.</summary>
    public void CountSkips(int steps) => Skips += steps;

    /// <summary>Records that a cursor has used the runs. May be called on any thread.</summary>
    public void MarkUsed() => _checksWithoutUse = 0;

    /// <summary>
    /// Drops all runs if no run was used during the last several calls of this method, because the runs slow down each
    /// put. <see cref="StorageEngine.CheckForGarbage"/> calls this method periodically.
    /// </summary>
    public void DropIfUnused()
    {
        if (Runs is not null && ++_checksWithoutUse > MaxChecksWithoutUse) { Runs = null; }
    }

    /// <summary>Records a put, which splits the run that contains the key.</summary>
    public void OnPut(ReadOnlySpan<byte> key)
    {
        if (Runs is null || DeadRunTree.Find(Runs, key, out _, out _) is not { Run: var run }) { return; }
        Runs = DeadRunTree.Without(Runs, run);
        if (run.Lower is not [.., 0] || !AreConsecutiveKeys(run.Lower.AsSpan(..^1), key))
        {
            Insert(new(run.Lower, key.ToArray()));
        }

        if (!AreConsecutiveKeys(key, run.Upper)) { Insert(new([.. key, 0], run.Upper)); }
    }

    /// <summary>
    /// Returns the upper bound of the run that contains the key, or the key itself if no run contains it.
    /// </summary>
    public ReadOnlySpan<byte> EndOfRun(ReadOnlySpan<byte> key) =>
        DeadRunTree.Find(Runs, key, out _, out _) is { } found ? found.Run.Upper : key;

    /// <summary>
    /// Records a range that has no live row as of a sequence number. Read views may call this method on any thread.
    /// </summary>
    public void ReportRun(KeyRange run, ulong sequence, DeadRunHints hints)
    {
        if (hints.IsWriter && sequence == writerSequence())
        {
            Add(run);
            return;
        }

        using (LockScope.Enter(_gate))
        {
            if (!TryQueueReport(run, sequence) || hints.IsWriter || sequence < _sharedRuns?.Sequence) { return; }
            _sharedRuns = new(sequence, DeadRunTree.With(RunsFor(hints, sequence), run, _reportRandom.Next()));
        }
    }

    /// <summary>
    /// Returns the runs that a reader may skip. Read views with the same sequence number use each other's reports
    /// immediately, because the writer of an idle store seldom calls <see cref="ApplyReports"/>. Thread-safe.
    /// </summary>
    public DeadRunTree? RunsFor(DeadRunHints hints, ulong sequence) =>
        _sharedRuns is { } shared && shared.Sequence == sequence && !hints.IsWriter ? shared.Runs : hints.Runs;

    /// <summary>
    /// Adds the reported runs to the index. If the engine was written after a report's sequence number, the reported
    /// range is scanned again to verify it.
    /// </summary>
    public void ApplyReports(ReadState state)
    {
        if (_reports is null) { return; }
        List<(KeyRange Run, ulong Sequence)> reports;
        using (LockScope.Enter(_gate)) { (reports, _reports, _reportBytes, _sharedRuns) = (_reports, null, 0, null); }
        int stepBudget = MaxRevalidationSteps;
        foreach ((KeyRange run, ulong sequence) in reports)
        {
            if (sequence == writerSequence()) { Add(run); }
            else if ((stepBudget > 0 ? Revalidate(state, run, ref stepBudget) : run) is { } remainder)
            {
                using (LockScope.Enter(_gate)) { TryQueueReport(remainder, sequence); }
            }
        }
    }

    // True if the keys are equal except that the last byte of high is greater by 1. No run is kept between such keys.
    // Otherwise, writing sequential keys into a run would leave a useless run between every two rows, which would slow
    // down cursors.
    private static bool AreConsecutiveKeys(ReadOnlySpan<byte> low, ReadOnlySpan<byte> high) =>
        !low.IsEmpty && low.Length == high.Length && low[^1] + 1 == high[^1] && low[..^1].SequenceEqual(high[..^1]);

    // The caller holds _gate. If the report queue is full, the report is dropped, and a later reader reports the run
    // again.
    private bool TryQueueReport(KeyRange run, ulong sequence)
    {
        if (_reportBytes >= MaxBytes) { return false; }
        _reportBytes += DeadRunTree.BytesOf(run);
        (_reports ??= []).Add((run, sequence));
        return true;
    }

    // Adds the parts of a range that still have no live row. Returns the part that was not checked because the step
    // budget ran out, or null.
    private KeyRange? Revalidate(ReadState state, KeyRange range, ref int stepBudget)
    {
        MergingCursor rows = state.OpenCursor(writerSequence(), range.Lower, range.Upper, Runs);
        try
        {
            byte[] from = range.Lower;
            for (rows.Seek(from); rows.IsValid && rows.Key.SequenceCompareTo(range.Upper) < 0; stepBudget--)
            {
                if (stepBudget <= 0)
                {
                    Add(new(from, rows.Key.ToArray()));
                    return range with { Lower = rows.Key.ToArray() };
                }

                if (rows.TrySkipDeleted()) { continue; }
                Add(new(from, rows.Key.ToArray()));
                from = [.. rows.Key, 0];
                stepBudget -= MinSkips; // Charge for the update of the tree, which costs about this many steps.
                rows.Next();
            }

            Add(range with { Lower = from });
        }
        catch (Exception failure) when (failure is DiskException or CorruptFileException)
        {
            // The error is ignored here. A reader that needs the file will report it.
        }
        finally
        {
            rows.Release();
        }

        return null;
    }

    private void Add(KeyRange run)
    {
        MarkUsed();
        if (EndOfRun(run.Lower).SequenceCompareTo(run.Upper) < 0) { Insert(run); }
    }

    // Writes break runs into small fragments that are of little use, so the index is cleared when it is full.
    private void Insert(KeyRange run)
    {
        Runs = DeadRunTree.With(Runs, run, _random.Next());
        if (Runs?.Bytes > MaxBytes) { Runs = null; }
    }

    // The runs that read views with the same sequence number share until the writer applies their reports.
    private sealed record SharedRuns(ulong Sequence, DeadRunTree? Runs);
}

/// <summary>
/// The dead runs that are known as of a reader's sequence number, and the index to which the reader reports new runs.
/// </summary>
internal readonly record struct DeadRunHints(DeadRunIndex? Index, DeadRunTree? Runs, bool IsWriter = false);
