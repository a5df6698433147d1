using Quorate.Node.Logging;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Makes a replica a holder of the chunks that it lacks. One call at a time.</summary>
internal sealed class ChunkRepair(LocalVolume volume)
{
    private const int QueueChunks = 4096;
    private const int RoundChunks = 256;

    // Small chunks are fetched together, so that they share round trips and syncs of the directory.
    private const int ParallelChunks = 8;

    private static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(10);

    private readonly UpkeepContext _context = volume.Context;
    private long _unlogged;
    private TimeSpan _logAt;

    public RepairQueue Queue { get; } = new(QueueChunks);

    /// <summary>Queues a chunk if this replica has something to do for it, and forgets it otherwise.</summary>
    public void Consider(LedgerRow row, VolumeStatus status, bool mayHaveFile, TimeSpan dueAt)
    {
        HolderSet set = row.Set;
        if (IsWanted(set, status) && (mayHaveFile || HasSource(set, status)))
        {
            Queue.Add(row.Id, set.CountAmong(status.Reachable) - set.Needed, dueAt);
        }
        else
        {
            Queue.Remove(row.Id);
        }
    }

    /// <summary>Repairs the most urgent chunks for about a second, and reports them in one command.</summary>
    public async Task RunAsync(VolumeStatus status, CancellationToken stop)
    {
        ChunkId[] ids = [.. Queue.Due(_context.Now).Take(RoundChunks).Select(static one => one.Id)];
        if (await volume.FindFreshAsync(ids, stop).ConfigureAwait(false) is not { } rows)
        {
            Postpone(ids);
            return;
        }

        rows.RemoveAll(row => !IsWanted(row.Set, status));
        foreach (ChunkId id in ids.Except(rows.Select(static row => row.Id))) { Queue.Remove(id); }
        List<(ChunkId Id, int Fragment)> held = [];
        var waiting = new Queue<LedgerRow>(rows);
        for (TimeSpan end = _context.Now + RoundTime; waiting.Count > 0 && _context.Now < end;)
        {
            List<LedgerRow> group = TakeGroup(waiting);
            int?[] got = await Task.WhenAll(group.Select(row => ObtainAsync(row, status, stop))).ConfigureAwait(false);
            Postpone(group.Select(static row => row.Id));
            foreach ((LedgerRow row, int? fragment) in group.Zip(got))
            {
                if (fragment is { } number) { held.Add((row.Id, number)); }
                else if (!HasSource(row.Set, status)) { Queue.Remove(row.Id); } // A later scan queues it again.
            }
        }

        if (held.Count > 0
            && await volume.ProposeAsync(LedgerCommands.Has(volume.Replica, held), stop).ConfigureAwait(false))
        {
            foreach ((ChunkId id, _) in held) { Queue.Remove(id); }
        }

        if (Queue.Count > 0 && _context.Now < _logAt) { return; }
        volume.Log(LogSeverity.Info, "chunks-repaired", Interlocked.Exchange(ref _unlogged, 0));
        _logAt = _context.Now + LogInterval;
    }

    // A replica without an assignment, such as one that leaves, still reports a file that it happens to have.
    private bool IsWanted(HolderSet set, VolumeStatus status) => !set.IsComplete(status.Voters)
        && (set.FragmentOf(volume.Replica) is null || set.AssignmentOf(volume.Replica, status.Voters) is not null);

    private bool HasSource(HolderSet set, VolumeStatus status) =>
        set.AssignmentOf(volume.Replica, status.Voters) is { } fragment
        && (set.CountAmong(status.Reachable) >= set.Needed
            || set.IsTaken(new(volume.Replica, fragment), status.Reachable));

    private List<LedgerRow> TakeGroup(Queue<LedgerRow> waiting)
    {
        List<LedgerRow> group = [waiting.Dequeue()];
        while (group.Count < ParallelChunks && waiting.TryPeek(out LedgerRow? next)
            && group.Sum(static row => (long)row.Shape.Length) + next.Shape.Length <= _context.Limits.ChunkBytes)
        {
            group.Add(waiting.Dequeue());
        }

        return group;
    }

    // Returns the fragment that this replica has synced afterwards, or null.
    private async Task<int?> ObtainAsync(LedgerRow row, VolumeStatus status, CancellationToken stop)
    {
        HolderSet set = row.Set;
        if (set.FragmentOf(volume.Replica) is not null)
        {
            // Two voters hold the same fragment. This one withdraws its claim before it replaces its file.
            if (HasSource(set, status))
            {
                await volume.ProposeAsync(LedgerCommands.Lost(volume.Replica, [row.Id]), stop).ConfigureAwait(false);
            }

            return null;
        }

        ChunkReport file = await volume.InspectAsync(row.Id, ChunkCheck.Durable).ConfigureAwait(false);
        if (volume.FragmentIn(file, row.Shape) is { } found && !set.IsTaken(new(volume.Replica, found), status.Voters))
        {
            return found;
        }

        if (file.Status is ChunkStatus.Busy or ChunkStatus.NoReplica
            || set.AssignmentOf(volume.Replica, status.Voters) is not { } fragment)
        {
            return null;
        }

        // A fragment that no reachable member has is rebuilt from as many bytes as the whole chunk has.
        bool isCopy = set.IsTaken(new(volume.Replica, fragment), status.Reachable);
        TimeSpan wait = _context.RepairRate.Book(
            isCopy ? row.Shape.StoredBytes : row.Shape.Length, _context.Node.Volumes.MoveBytesPerSecond, _context.Now);
        await _context.PauseAsync(wait, stop).ConfigureAwait(false);
        file = await _context.Chunks.RepairAsync(volume.Shard, row.Id, row.Shape, fragment, stop).ConfigureAwait(false);
        if (volume.FragmentIn(file, row.Shape) != fragment) { return null; }
        _context.Counters.Add(UpkeepCount.RepairedFiles, 1);
        _context.Counters.Add(UpkeepCount.RepairedBytes, row.Shape.StoredBytes);
        Interlocked.Increment(ref _unlogged);
        return fragment;
    }

    private void Postpone(IEnumerable<ChunkId> ids)
    {
        foreach (ChunkId id in ids) { Queue.Postpone(id, _context.Now, _context.WithinEpoch(MaxPause)); }
    }
}
