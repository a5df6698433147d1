using Quorate.Core;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>
/// Fetches the chunks of a standby member's replica. The ledger does not record these files, so no upload, move or
/// removal waits for them. Once the replica votes, <see cref="ChunkRepair"/> reports them. One call at a time.
/// </summary>
/// <param name="volume">The replica.</param>
/// <param name="queue">The chunks that it may lack.</param>
internal sealed class StandbyCopies(LocalVolume volume, RepairQueue queue)
{
    private const int ParallelChunks = 8;

    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(5);

    private readonly UpkeepContext _context = volume.Context;
    private readonly HashSet<ChunkId> _misplaced = []; // Their files have another fragment than this member's.
    private int? _checkedFragment;
    private long _behindSince = long.MaxValue;
    private bool _isBacklogged;

    /// <summary>The fragment that it keeps, as of the last scan; null unless this is a standby member.</summary>
    public int? Fragment { get; private set; }

    /// <summary>True if the member's role or its fragment has changed since <see cref="FollowAsync"/>.</summary>
    public bool IsOutdated => Fragment != WantedFragment();

    /// <summary>How long the oldest chunk that it lacks has waited. Any thread.</summary>
    public TimeSpan Lag => TimeSpan.FromTicks(Math.Max(0, _context.Now.Ticks - Volatile.Read(ref _behindSince)));

    /// <summary>Takes the member's current role, and finds the files that have the wrong fragment for it.</summary>
    public async Task FollowAsync(List<ChunkId> files, CancellationToken stop)
    {
        Fragment = WantedFragment();
        if (Fragment == _checkedFragment) { return; }
        _checkedFragment = null;
        _misplaced.Clear();
        foreach (ChunkId id in Fragment is null || volume.Volume.Erasure.IsNone ? [] : files)
        {
            stop.ThrowIfCancellationRequested();
            ChunkReport file = await volume.InspectAsync(id, ChunkCheck.Header).ConfigureAwait(false);
            if (file.Header?.Fragment != Fragment) { _misplaced.Add(id); }
        }

        _checkedFragment = Fragment;
    }

    /// <summary>Queues a chunk unless the member has it, or the ledger still counts on its file.</summary>
    public void Consider(LedgerRow row, VolumeStatus status, bool hasFile)
    {
        if ((!hasFile || _misplaced.Contains(row.Id)) && IsWanted(row, status)) { queue.Add(row.Id, 0, _context.Now); }
        else { queue.Remove(row.Id); }
    }

    /// <summary>Fetches the next few chunks.</summary>
    public async Task RunAsync(VolumeStatus status, CancellationToken stop)
    {
        if (Fragment is not { } fragment) { return; }
        for (TimeSpan end = _context.Now + UpkeepContext.Tick; _context.Now < end;)
        {
            if (TakeRows(status) is not { Count: > 0 } rows) { break; }
            bool[] got = await Task.WhenAll(rows.Select(row => ObtainAsync(row, fragment, stop))).ConfigureAwait(false);
            foreach ((LedgerRow row, bool isThere) in rows.Zip(got))
            {
                if (isThere) { Forget(row.Id); }
                else { queue.Postpone(row.Id, _context.Now, _context.WithinEpoch(MaxPause)); }
            }
        }

        NoteLag();
    }

    /// <summary>Updates <see cref="Lag"/>. If the queue has overflowed, the lag grows until it is empty.</summary>
    public void NoteLag()
    {
        long oldest = Fragment is null ? long.MaxValue : queue.Oldest?.Ticks ?? long.MaxValue;
        _isBacklogged = Fragment is not null && (queue.HasOverflowed || (_isBacklogged && queue.Count > 0));
        Volatile.Write(ref _behindSince, _isBacklogged ? Math.Min(_behindSince, oldest) : oldest);
    }

    // The standby members keep different fragments, as far as the code has that many.
    private int? WantedFragment() =>
        _context.Node.PlacementMap is { } map && map.IsStandby(_context.Node.Node)
        && _context.Node.StatusOf(volume.Shard) is { IsLearner: true }
            ? (map.TraitsOf(_context.Node.Node).StandbyNumber - 1)
                % (volume.Volume.Erasure.IsNone ? 1 : volume.Volume.Erasure.Fragments)
            : null;

    private bool IsWanted(LedgerRow row, VolumeStatus status) =>
        row.Set.FragmentOf(volume.Replica) is null && status.HealthOf(row.Set) != ChunkHealth.Lost;

    private void Forget(ChunkId id)
    {
        queue.Remove(id);
        _misplaced.Remove(id);
    }

    private List<LedgerRow> TakeRows(VolumeStatus status)
    {
        using IReadView? ledger = _context.ReadLocal(volume.Shard);
        List<LedgerRow> rows = [];
        foreach ((ChunkId id, _) in ledger is null ? [] : queue.Due(_context.Now).Take(ParallelChunks).ToArray())
        {
            if (LedgerQueries.Find(ledger!, id) is not { } row || !IsWanted(row, status)) { Forget(id); }
            else if (rows.Sum(static one => (long)one.Shape.Length) < _context.Limits.ChunkBytes) { rows.Add(row); }
        }

        return rows;
    }

    private async Task<bool> ObtainAsync(LedgerRow row, int fragment, CancellationToken stop)
    {
        ChunkReport file = await volume.InspectAsync(row.Id, ChunkCheck.Header).ConfigureAwait(false);
        if (volume.FragmentIn(file, row.Shape) == fragment) { return true; }
        TimeSpan wait = _context.RepairRate.Book(
            row.Shape.StoredBytes, _context.Node.Volumes.MoveBytesPerSecond, _context.Now);
        await _context.PauseAsync(wait, stop).ConfigureAwait(false);
        file = await _context.Chunks.RepairAsync(volume.Shard, row.Id, row.Shape, fragment, stop).ConfigureAwait(false);
        return volume.FragmentIn(file, row.Shape) == fragment;
    }
}
