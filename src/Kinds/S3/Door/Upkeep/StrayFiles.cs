using Quorate.Core;
using Quorate.Node.Logging;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>
/// Handles files that have neither a row nor a tombstone. Most belong to uploads in progress. The others are deleted if
/// their upload can never be committed, and adopted if the index lists them.
/// </summary>
internal sealed class StrayFiles(LocalVolume volume)
{
    private static readonly TimeSpan RaisePause = TimeSpan.FromHours(1);

    private readonly UpkeepContext _context = volume.Context;

    // A file of the previous scan. If it is still there, its upload has probably died.
    private ChunkId? _sample;
    private TimeSpan _raiseAt;

    /// <summary>Handles the files that one scan has found.</summary>
    /// <param name="strays">The files.</param>
    /// <param name="epoch">The ledger's epoch in the view of that scan.</param>
    /// <param name="stop">Cancels the work.</param>
    public async Task HandleAsync(List<ChunkId> strays, uint epoch, CancellationToken stop)
    {
        bool mayRaise = _sample is { } sample && strays.Contains(sample) && _context.Now >= _raiseAt;
        _sample = strays.Count == 0 ? null : strays.MinBy(static id => (id.Body.Epoch, id.Body.Counter));
        foreach (ChunkId[] batch in strays.Chunk(LedgerCommands.MaxBatch))
        {
            if (!await TryHandleAsync(batch, epoch, mayRaise, stop).ConfigureAwait(false)) { return; }
        }

        if (mayRaise) { _raiseAt = _context.Now + _context.WithinEpoch(RaisePause); }
    }

    private async Task<bool> TryHandleAsync(ChunkId[] ids, uint epoch, bool mayRaise, CancellationToken stop)
    {
        if (!mayRaise)
        {
            // Only adoption is urgent. A stale view shows whether any is needed, and lets both shards sleep.
            if (await JudgeAsync(ids, isFresh: false, stop).ConfigureAwait(false) is not { } hints) { return false; }
            ids = [.. ids.Where((_, i) => hints[i].Fate == ChunkFate.Listed)];
            if (ids.Length == 0) { return true; }
        }

        // The index is asked first. A chunk that it lists was added before, so a missing row is a lost one.
        if (await JudgeAsync(ids, isFresh: true, stop).ConfigureAwait(false) is not { } index) { return false; }
        if (await volume.FindFreshAsync(ids, stop).ConfigureAwait(false) is not { } rows) { return false; }
        HashSet<ChunkId> added = [.. rows.Select(static row => row.Id)];
        (int adopted, bool waits) = (0, false);
        foreach ((ChunkId id, IndexVerdict verdict) in ids.Zip(index).Where(one => !added.Contains(one.First)))
        {
            stop.ThrowIfCancellationRequested();
            if (verdict.Fate != ChunkFate.Listed) { waits |= !await TryUnlinkAsync(id, verdict).ConfigureAwait(false); }
            else if (await TryAdoptAsync(id, verdict, epoch, stop).ConfigureAwait(false)) { adopted++; }
        }

        volume.Log(LogSeverity.Warning, "chunks-adopted", adopted);
        if (waits && mayRaise)
        {
            TimeSpan length = _context.Limits.Epoch;
            await volume.ProposeAsync(LedgerCommands.RaiseEpoch(epoch, length), stop).ConfigureAwait(false);
            await _context.Index.RaiseEpochAsync(volume.Index, length, stop).ConfigureAwait(false);
        }

        return true;
    }

    private ValueTask<IndexVerdict[]?> JudgeAsync(ChunkId[] ids, bool isFresh, CancellationToken stop) =>
        _context.Index.JudgeAsync(volume.Index, volume.Shard, ids, isFresh, stop);

    private async Task<bool> TryUnlinkAsync(ChunkId id, IndexVerdict verdict)
    {
        ChunkReport file = await volume.InspectAsync(id, ChunkCheck.Header).ConfigureAwait(false);
        if (file.Status is not (ChunkStatus.Ok or ChunkStatus.Damaged)) { return file.Status == ChunkStatus.Missing; }
        using (IReadView? ledger = _context.ReadLocal(volume.Shard))
        {
            if (ledger is null || !DeletionRules.MayUnlinkStray(ledger, id, file.Header?.Epoch, verdict.Fate))
            {
                return false;
            }
        }

        await volume.UnlinkAsync(id).ConfigureAwait(false);
        return true;
    }

    private async Task<bool> TryAdoptAsync(ChunkId id, IndexVerdict verdict, uint epoch, CancellationToken stop)
    {
        var shape = new ChunkShape(verdict.Length, verdict.Crc, volume.Volume.Erasure, []);
        ChunkReport file = await volume.InspectAsync(id, ChunkCheck.Durable).ConfigureAwait(false);
        if (volume.FragmentIn(file, shape) is not { } fragment) { return false; }
        var receipt = new Receipt(volume.Replica, epoch, fragment);
        return await volume.ProposeAsync(LedgerCommands.Adopt(id, shape, receipt), stop).ConfigureAwait(false);
    }
}
