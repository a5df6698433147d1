using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Empties the trash of one index. Its leader does this, but two collectors at once do no harm.</summary>
internal sealed class Collector : IShardJob
{
    // A volume that does not answer must not delay each page of trash by a timeout.
    private static readonly TimeSpan FailurePause = TimeSpan.FromSeconds(15);

    // When space gets low, the downloads on all members have this long to take their holds.
    private static readonly TimeSpan HoldTime = TimeSpan.FromSeconds(2);

    // A standby member's index is delayed by each chunk that is dropped before the member has fetched it.
    private static readonly TimeSpan StandbyTime = TimeSpan.FromSeconds(3);

    private readonly UpkeepContext _context;
    private readonly ShardId _index;
    private readonly Dictionary<ShardId, TimeSpan> _retryAt = [];
    private readonly Dictionary<ShardId, TimeSpan> _raiseAt = [];
    private bool _hasGrace;
    private bool _hasTrash;
    private BodyId? _after;
    private TimeSpan? _lowSince;
    private TimeSpan _urgentUntil; // Until then, uploads near the quota wait for this collector.

    public Collector(UpkeepContext context, ShardId index) => (_context, _index) = (context, index);

    /// <summary>Works for as long as it makes progress or uploads wait for it.</summary>
    public async Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
    {
        INodeClient node = _context.Node;
        while (node.StatusOf(shard) is { Role: Role.Leader } && node.Keyspaces.Find(shard) is { } current && TryLook())
        {
            bool isBusy = await StepAsync(current, stop).ConfigureAwait(false);
            if (!isBusy && _context.Now >= _urgentUntil) { return !_hasGrace && !_hasTrash; }
            await _context.PauseAsync(isBusy ? TimeSpan.Zero : UpkeepContext.Tick / 25, stop).ConfigureAwait(false);
        }

        return false;
    }

    // Handles one page of trash. Returns true if that made progress.
    private async Task<bool> StepAsync(Keyspace keyspace, CancellationToken stop)
    {
        bool hasSkipped = MustSkipGrace(keyspace)
            && await _context.Index.ProposeAsync(_index, new SkipGrace(), stop).ConfigureAwait(false)
                is { Number: > 0 };
        if (!_hasTrash) { return hasSkipped; }

        ReadResult read = await _context.Node.ReadAsync(_index, ReadLevel.Linearizable, stop).ConfigureAwait(false);
        List<StoredBody> trash;
        using (IReadView? view = read.View) { trash = view is null ? [] : BodyQueries.Trash(view, _after); }
        _after = trash is [.., var last] ? last.Id : null;
        if (trash.Count is > 0 and < IndexLimits.Batch)
        {
            await AwaitStandbyAsync(keyspace, stop).ConfigureAwait(false);
        }

        HashSet<ShardId> done = [];
        foreach (IGrouping<ShardId, ChunkId> ids in
            from body in trash
            from chunk in body.Chunks
            group new ChunkId(body.Id, chunk.Number) by chunk.Volume)
        {
            if (await TryDropAsync(ids.Key, ids, stop).ConfigureAwait(false)) { done.Add(ids.Key); }
        }

        // The row is the only record of what remains to be dropped, so it goes last.
        trash.RemoveAll(body => !body.Chunks.All(chunk => done.Contains(chunk.Volume)));
        if (trash.Count == 0) { return hasSkipped; }
        var clear = new ClearTrash([.. trash.Select(static body => body.Id)]);
        return await _context.Index.ProposeAsync(_index, clear, stop).ConfigureAwait(false) is not null;
    }

    private async Task AwaitStandbyAsync(Keyspace keyspace, CancellationToken stop)
    {
        INodeClient node = _context.Node;
        TimeSpan end = _context.Now + _context.WithinEpoch(StandbyTime);
        while (_context.Now < end && node.PlacementMap?.StandbyMembers.Any(node.IsConnectedTo) == true
            && SpacePressure.Of(node.Volumes, keyspace) != SpaceLevel.Scarce)
        {
            await _context.PauseAsync(UpkeepContext.Tick / 5, stop).ConfigureAwait(false);
        }
    }

    private bool TryLook()
    {
        using IReadView? view = _context.ReadLocal(_index);
        if (view is null) { return false; }
        (_hasGrace, _hasTrash) = (BodyQueries.HasGrace(view), BodyQueries.Trash(view, max: 1).Count > 0);
        return true;
    }

    private bool MustSkipGrace(Keyspace keyspace)
    {
        INodeVolumes volumes = _context.Node.Volumes;
        SpaceLevel level = _hasGrace ? SpacePressure.Of(volumes, keyspace) : SpaceLevel.Plenty;
        _lowSince = level == SpaceLevel.Plenty ? null : _lowSince ?? _context.Now;
        if (_hasGrace && SpacePressure.OfQuota(volumes, keyspace) == SpaceLevel.Scarce)
        {
            _urgentUntil = _context.Now + HoldTime;
        }

        return level == SpaceLevel.Scarce || _context.Now - _lowSince >= HoldTime;
    }

    private bool HasVolume(ShardId volume) => _context.Node.Keyspaces.Find(_index)?.VolumeOf(volume) is not null;

    // The index can name a volume before this member has applied its creation, so only a current map can tell.
    private async Task<bool> IsGoneAsync(ShardId volume, CancellationToken stop)
    {
        ReadResult read = await _context.Node.ReadClusterAsync(stop).ConfigureAwait(false);
        using IReadView? map = read.View;
        return map is not null && !HasVolume(volume);
    }

    private async Task<bool> TryDropAsync(ShardId volume, IEnumerable<ChunkId> ids, CancellationToken stop)
    {
        // After a recovery, a body can name a shard that now belongs to another keyspace or to none.
        if (!HasVolume(volume)) { return await IsGoneAsync(volume, stop).ConfigureAwait(false); }
        if (_context.Now < _retryAt.GetValueOrDefault(volume)) { return false; }
        if (!(await _context.Volumes.DropAsync(volume, ids, stop).ConfigureAwait(false)).IsDone)
        {
            _retryAt[volume] = _context.Now + _context.WithinEpoch(FailurePause);
            return false;
        }

        // Tombstones go with their epoch, so they do not pile up in a volume with many deletions.
        if (_context.Now >= _raiseAt.GetValueOrDefault(volume)
            && await _context.Volumes.StatusAsync(volume, stop).ConfigureAwait(false) is { } status)
        {
            _raiseAt[volume] = _context.Now + _context.Limits.Epoch;
            ReadOnlyMemory<byte> raise = LedgerCommands.RaiseEpoch(status.Head.Epoch, _context.Limits.Epoch);
            await _context.Volumes.ProposeAsync(volume, raise, stop).ConfigureAwait(false);
        }

        return true;
    }
}
