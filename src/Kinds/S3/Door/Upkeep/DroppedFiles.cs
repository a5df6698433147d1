using Quorate.Core;
using Quorate.Node;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>
/// Deletes the files of dropped chunks. On a standby member and after a recovery, the index can be older than the
/// ledger, so a file stays until the index has given it up too. One call at a time.
/// </summary>
internal sealed class DroppedFiles(LocalVolume volume)
{
    private readonly UpkeepContext _context = volume.Context;

    // Each chunk has an entry of the index that follows its deletion there, once that is known.
    private readonly Dictionary<ChunkId, LogIndex?> _kept = [];

    /// <summary>True if some files wait for the index.</summary>
    public bool HasWork => _kept.Count > 0;

    /// <summary>Takes chunks with a tombstone, and deletes all files that may go.</summary>
    public async Task HandleAsync(List<ChunkId> dropped, CancellationToken stop)
    {
        foreach (ChunkId id in dropped) { _kept.TryAdd(id, null); }
        if (!HasWork) { return; }
        INodeClient node = _context.Node;
        List<(ChunkId Id, bool IsListed)> judged =
            node.IsStandby() && node.Level >= FeatureLevel.StandbyChunks
                ? await JudgeByOwnIndexAsync(stop).ConfigureAwait(false)
            : UpkeepContext.WasRecovered(node) ? await JudgeByCurrentIndexAsync(stop).ConfigureAwait(false)
            : [.. _kept.Keys.Select(static id => (id, false))];
        foreach ((ChunkId id, bool isListed) in judged)
        {
            stop.ThrowIfCancellationRequested();
            _kept.Remove(id);
            if (!isListed) { await volume.UnlinkAsync(id).ConfigureAwait(false); }
        }

        if (!HasWork) { _kept.TrimExcess(); }
    }

    // It is not enough that the index lacks the chunk, because an entry that waits may still add it.
    private async Task<List<(ChunkId, bool)>> JudgeByOwnIndexAsync(CancellationToken stop)
    {
        ChunkId[] added = [.. _kept.Where(static one => one.Value is null).Select(static one => one.Key)];
        if (added.Length > 0)
        {
            LogIndex? committed = await _context.Replicas.CommittedAsync(volume.Index, stop).ConfigureAwait(false);
            foreach (ChunkId id in added) { _kept[id] = committed; }
        }

        using IReadView? index = _context.ReadLocal(volume.Index);
        return index is null ? [] :
        [
            .. _kept.Where(one => one.Value <= index.AppliedIndex)
                .Select(one => (one.Key, volume.IsListedIn(index, one.Key))),
        ];
    }

    private async Task<List<(ChunkId, bool)>> JudgeByCurrentIndexAsync(CancellationToken stop)
    {
        List<(ChunkId, bool)> judged = [];
        if (_context.Node.StatusOf(volume.Index) is { Leader.IsNone: true }) { return judged; }
        foreach (ChunkId[] ids in _kept.Keys.Chunk(LedgerCommands.MaxBatch))
        {
            IndexVerdict[]? verdicts = await _context.Index
                .JudgeAsync(volume.Index, volume.Shard, ids, isFresh: true, stop).ConfigureAwait(false);
            if (verdicts is null) { break; }
            judged.AddRange(ids.Zip(verdicts, static (id, verdict) => (id, verdict.Fate == ChunkFate.Listed)));
        }

        return judged;
    }
}
