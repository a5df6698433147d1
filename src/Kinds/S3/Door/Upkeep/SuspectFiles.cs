using Quorate.Node.Logging;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Checks files that seem missing or damaged, and reports those that are. It deletes nothing.</summary>
internal sealed class SuspectFiles(LocalVolume volume)
{
    private readonly Lock _gate = new();
    private readonly OrderedDictionary<ChunkId, bool> _waiting = [];

    public bool IsEmpty
    {
        get
        {
            lock (_gate) { return _waiting.Count == 0; }
        }
    }

    /// <summary>Notes a file for the next check. A scan or a scrub finds those that do not fit. Any thread.</summary>
    public void Add(ChunkId id)
    {
        lock (_gate)
        {
            if (_waiting.Count < LedgerCommands.MaxBatch) { _waiting.TryAdd(id, true); }
        }
    }

    /// <summary>Checks the noted files, and those that a scan has missed in the directory.</summary>
    public async Task CheckAsync(List<ChunkId> missing, CancellationToken stop)
    {
        ChunkId[] ids;
        lock (_gate)
        {
            ids = [.. _waiting.Keys.Union(missing)];
            _waiting.Clear();
        }

        foreach (ChunkId[] batch in ids.Chunk(LedgerCommands.MaxBatch))
        {
            if (await TryCheckAsync(batch, stop).ConfigureAwait(false)) { continue; }
            Array.ForEach(batch, Add);
            return;
        }
    }

    private async Task<bool> TryCheckAsync(ChunkId[] ids, CancellationToken stop)
    {
        if (await volume.FindFreshAsync(ids, stop).ConfigureAwait(false) is not { } rows) { return false; }
        List<ChunkId> lost = [];
        int missing = 0;
        foreach (LedgerRow row in rows)
        {
            stop.ThrowIfCancellationRequested();
            if (row.Set.FragmentOf(volume.Replica) is not { } fragment) { continue; }
            ChunkReport file = await volume.InspectAsync(row.Id, ChunkCheck.Content).ConfigureAwait(false);
            if (file.Status is not (ChunkStatus.Ok or ChunkStatus.Missing or ChunkStatus.Damaged)) { Add(row.Id); }
            else if (volume.FragmentIn(file, row.Shape) != fragment) { lost.Add(row.Id); }
            if (file.Status == ChunkStatus.Missing) { missing++; }
        }

        if (lost.Count == 0) { return true; }
        ReadOnlyMemory<byte> command = LedgerCommands.Lost(volume.Replica, lost);
        if (!await volume.ProposeAsync(command, stop).ConfigureAwait(false)) { return false; }
        volume.Context.Counters.Add(UpkeepCount.DamagedFiles, lost.Count);
        volume.Log(LogSeverity.Warning, "chunks-missing", missing);
        volume.Log(LogSeverity.Warning, "chunks-corrupt", lost.Count - missing);
        return true;
    }
}
