using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Drops chunks that were added to a volume, but whose upload was never committed to the index.</summary>
/// <remarks>It looks with stale reads, so shards without such chunks stay asleep.</remarks>
internal sealed class LedgerSweep(UpkeepContext context) : IShardJob
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMinutes(5);

    // The ledgers whose chunks were all listed. A deletion changes the ledger, and a recovery the index's term.
    private readonly Dictionary<ShardId, (LedgerHead Head, Term? Term)> _clean = [];
    private TimeSpan _dueAt = context.Now + context.WithinEpoch(FirstPause);
    private bool _waitsForEpoch;
    private long _dropped;
    private long _listed;
    private long _unlisted;

    /// <inheritdoc/>
    public bool IsDue(ShardStatus status) => context.Now >= _dueAt;

    /// <summary>Walks every ledger that may have such chunks. What fails is left for the next walk.</summary>
    public async Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
    {
        (_waitsForEpoch, _dropped) = (false, 0);
        try { await WalkAsync(map, stop).ConfigureAwait(false); }
        finally { _dueAt = context.Now + (context.Limits.Epoch / 2); }
        return false;
    }

    private async Task WalkAsync(Keyspace keyspace, CancellationToken stop)
    {
        foreach (ShardId volume in keyspace.Volumes.Select(static one => one.Shard))
        {
            if (await context.Volumes.StatusAsync(volume, stop).ConfigureAwait(false) is not { } status) { continue; }
            (LedgerHead, Term?) state = (status.Head, context.Node.StatusOf(keyspace.Shard)?.Term);
            if (_clean.TryGetValue(volume, out var clean) && clean == state) { continue; }
            ChunkId? after = null;
            (_listed, _unlisted) = (0, 0);
            while (await context.Volumes.ListAsync(volume, after, isFresh: false, stop).ConfigureAwait(false)
                is [.., var last] page && await TrySweepAsync(keyspace, volume, page, stop).ConfigureAwait(false))
            {
                after = last.Id;
                await context.PauseAsync(TimeSpan.FromMilliseconds(10), stop).ConfigureAwait(false);
            }

            if (_listed == status.Head.Chunks && _unlisted == 0) { _clean[volume] = state; }
        }

        if (_dropped > 0)
        {
            context.Log.Write(
                LogSeverity.Info, "orphans-collected", new("keyspace", keyspace.Name), new("chunks", _dropped));
        }

        if (!_waitsForEpoch) { return; }
        await context.Index.RaiseEpochAsync(keyspace.Shard, context.Limits.Epoch, stop).ConfigureAwait(false);
    }

    private async Task<bool> TrySweepAsync(Keyspace keyspace, ShardId volume, LedgerRow[] page, CancellationToken stop)
    {
        ChunkId[] ids = [.. page.Select(static row => row.Id)];
        IndexVerdict[]? index = await JudgeAsync(isFresh: false).ConfigureAwait(false);
        if (index is null) { return false; }
        ids = [.. ids.Where((_, i) => index[i].Fate != ChunkFate.Listed)];
        (_listed, _unlisted) = (_listed + page.Length - ids.Length, _unlisted + ids.Length);
        List<LedgerRow>? rows = await context.Volumes.FindAsync(volume, ids, isFresh: true, stop).ConfigureAwait(false);
        if (rows is not { Count: > 0 }) { return rows is not null; }

        ids = [.. rows.Select(static row => row.Id)];
        index = await JudgeAsync(isFresh: true).ConfigureAwait(false);
        if (index is null) { return false; }
        _waitsForEpoch |= index.Any(static verdict => verdict.Fate == ChunkFate.Undecided);
        ChunkId[] garbage = [.. ids.Where((_, i) => index[i].Fate == ChunkFate.Garbage)];
        if (!(await context.Volumes.DropAsync(volume, garbage, stop).ConfigureAwait(false)).IsDone) { return false; }
        _dropped += garbage.Length;
        return true;

        ValueTask<IndexVerdict[]?> JudgeAsync(bool isFresh) =>
            context.Index.JudgeAsync(keyspace.Shard, volume, ids, isFresh, stop);
    }
}
