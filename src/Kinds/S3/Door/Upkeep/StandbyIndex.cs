using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>
/// Opens the <see cref="ChunkGate"/> of one index as far as the standby region can read all objects. See Standby.md in
/// Replication.
/// </summary>
internal sealed class StandbyIndex(
    UpkeepContext context, KeeperSet keepers, ReplicaClient replicas, ShardId index, ChunkGate gate)
{
    private const int PageChunks = 512;
    private const int CopyPolls = 10;

    // For each chunk that is awaited no longer: zero if it has arrived, or else the entry by which it was deleted.
    private readonly Dictionary<ChunkId, LogIndex> _settled = [];
    private long _polls;

    /// <summary>Works until nothing waits any more.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (gate.IsWaiting && context.Node.Volumes.ChunkGateOf(index) == gate)
        {
            _polls++;
            LogIndex offered = gate.OfferedSnapshot;
            if (offered > gate.ReleasedSnapshot && await HasAllChunksAsync(stop).ConfigureAwait(false))
            {
                gate.ReleasedSnapshot = offered;
            }

            await ReleaseEntriesAsync(gate.Held, stop).ConfigureAwait(false);
            await context.PauseAsync(UpkeepContext.Tick / 5, stop).ConfigureAwait(false);
        }
    }

    private static List<(ShardId Volume, ChunkId Id)> ChunksOf(HeldEntry entry) =>
        IndexMachine.ReadChunks(entry.Chunks.Span);

    private IEnumerable<HeldEntry> Waiting(HeldLog log) => log.Entries.Where(entry => entry.Index > gate.Released);

    private async Task ReleaseEntriesAsync(HeldLog log, CancellationToken stop)
    {
        ILookup<ShardId, ChunkId> awaited = Waiting(log).SelectMany(ChunksOf)
            .Where(chunk => !_settled.ContainsKey(chunk.Id)).Take(PageChunks)
            .ToLookup(static chunk => chunk.Volume, static chunk => chunk.Id);
        foreach (IGrouping<ShardId, ChunkId> ids in awaited)
        {
            await FindArrivedAsync(ids.Key, [.. ids], stop).ConfigureAwait(false);
        }

        // The entry that deleted a chunk may be further ahead than the replica can hold in memory.
        if (Release(log) is { } needed && gate.IsFull && await HasAllChunksAsync(stop).ConfigureAwait(false))
        {
            gate.IncompleteUntil = LogIndex.Max(gate.IncompleteUntil, needed);
            ReleaseThrough(log, log.LastCommitted);
            context.Log.Write(LogSeverity.Warning, "standby-skips-chunks", new LogField("shard", (long)index.Value));
            return;
        }

        if (gate.Released >= log.LastCommitted) { return; }
        HashSet<ChunkId> left = [.. Waiting(log).SelectMany(ChunksOf).Select(static chunk => chunk.Id)
            .Where(id => !_settled.ContainsKey(id)).Take(PageChunks)];
        foreach (IGrouping<ShardId, ChunkId> ids in awaited.Where(ids => ids.Any(left.Contains)))
        {
            await FindDeletedAsync(ids.Key, [.. ids.Where(left.Contains)], stop).ConfigureAwait(false);
        }
    }

    // Releases up to the last entry after which no object lacks a chunk. If the rest waits only for a later entry, it
    // returns that one.
    private LogIndex? Release(HeldLog log)
    {
        (LogIndex whole, LogIndex needed) = (LogIndex.Zero, LogIndex.Zero);
        foreach (HeldEntry entry in Waiting(log))
        {
            if (entry.Index > needed) { whole = entry.Index.Previous; }
            foreach ((_, ChunkId id) in ChunksOf(entry))
            {
                if (!_settled.TryGetValue(id, out LogIndex deletedBy))
                {
                    ReleaseThrough(log, whole);
                    return null;
                }

                needed = LogIndex.Max(needed, deletedBy);
            }
        }

        ReleaseThrough(log, needed <= log.LastCommitted ? log.LastCommitted : whole);
        return needed <= log.LastCommitted ? null : needed;
    }

    private void ReleaseThrough(HeldLog log, LogIndex last)
    {
        foreach ((_, ChunkId id) in Waiting(log).TakeWhile(entry => entry.Index <= last).SelectMany(ChunksOf))
        {
            _settled.Remove(id);
        }

        gate.Released = LogIndex.Max(gate.Released, last);
    }

    // The members whose files count, beginning with this one if it is among them, and how many must have a chunk.
    private (NodeId[] Members, int Needed) HoldersOf(KeyspaceVolume volume)
    {
        (NodeId self, StandbyLayout layout) = (context.Node.Node, context.Node.StandbyRegion());
        NodeId[] members = [.. layout.AssignedMembersOf(volume.Shard).OrderBy(one => one != self)];
        if (layout.ReplicaCountOf(volume.Shard) >= layout.Members.Count)
        {
            if (volume.Erasure.IsNone) { return ([self], 1); }
            members = [.. members.Prepend(self).Distinct()];
        }

        // A region that is too small for the code can never read the chunk.
        return (members, volume.Erasure.IsNone ? layout.OverlapQuorumOf(volume.Shard)
            : members.Length < volume.Erasure.Data ? 1
            : volume.Erasure.Data);
    }

    private async Task FindArrivedAsync(ShardId volume, ChunkId[] ids, CancellationToken stop)
    {
        VolumeKeeper? keeper = keepers.Find(volume);
        if ((keeper?.Volume.Volume ?? Elsewhere(volume)) is not { } known) { return; }
        (NodeId[] members, int needed) = HoldersOf(known);
        if (await MayLoseHolderAsync(volume, members, stop).ConfigureAwait(false)) { needed++; }
        int?[]?[] files = await Task.WhenAll(members.Select(member =>
            replicas.FragmentsAsync(member, volume, ids, isDurable: true, stop).AsTask())).ConfigureAwait(false);
        foreach (ChunkId id in ids.Where((_, i) => HasArrived(i))) { _settled[id] = LogIndex.Zero; }
        keeper?.Standby.Prefer([.. ids.Where((_, i) => files.FirstOrDefault()?[i] is null)]);

        bool HasArrived(int i) => known.Erasure.IsNone
            ? files.Count(one => one?[i] is not null) >= needed
            : ChunkCensus.Has(files, i, needed);
    }

    private KeyspaceVolume? Elsewhere(ShardId volume) => context.Node.PlacementMap is { DistributesStandby: true }
        ? context.Node.Keyspaces.Find(volume)?.VolumeOf(volume)
        : null;

    // Once the target of a move has caught up, the planner may drop any holder.
    private async Task<bool> MayLoseHolderAsync(ShardId volume, NodeId[] members, CancellationToken stop)
    {
        int factor = context.Node.StandbyRegion().ReplicationFactorOf(volume);
        if (members.Length <= factor || Elsewhere(volume) is null) { return false; }
        ReplicaProgress?[] all = await Task.WhenAll(
            members.Select(one => replicas.ProgressAsync(one, volume, stop).AsTask())).ConfigureAwait(false);
        return all.Count(static one => one is { CopiedAt: not ReplicaProgress.NotYet }) > factor;
    }

    // A chunk is added to its ledger before the index names it. If a current ledger lacks it, it will never arrive.
    private async Task FindDeletedAsync(ShardId volume, ChunkId[] ids, CancellationToken stop)
    {
        if (keepers.Find(volume) is { Status: { } status } keeper)
        {
            foreach (bool isFresh in (bool[])[false, true])
            {
                List<LedgerRow>? rows = keeper.Volume.HasLeader
                    ? await context.Volumes.FindAsync(volume, ids, isFresh, stop).ConfigureAwait(false)
                    : null;
                if (rows is null) { return; }
                rows.RemoveAll(row => status.HealthOf(row.Set) == ChunkHealth.Lost);
                ids = [.. ids.Except(rows.Select(static row => row.Id))];
            }
        }
        else if (Elsewhere(volume) is not null)
        {
            // The ledger is in the other region, and most chunks arrive sooner than its answer.
            if (_polls % CopyPolls != 0
                || await context.Volumes.FreshStatusAsync(volume, stop).ConfigureAwait(false) is not { } fresh
                || await context.Volumes.FindAsync(volume, ids, true, stop).ConfigureAwait(false) is not { } rows)
            {
                return;
            }

            rows.RemoveAll(row => fresh.HealthOf(row.Set) == ChunkHealth.Lost);
            ids = [.. ids.Except(rows.Select(static row => row.Id))];
        }
        else if (await ReadKeyspaceAsync(stop).ConfigureAwait(false) is not { } map || map.VolumeOf(volume) is not null)
        {
            return;
        }

        if (ids.Length == 0 || await replicas.CommittedAsync(index, stop).ConfigureAwait(false) is not { } committed)
        {
            return;
        }

        foreach (ChunkId id in ids) { _settled[id] = committed; }
    }

    // True if, within a few seconds, the region has all chunks that the volumes have now.
    private async Task<bool> HasAllChunksAsync(CancellationToken stop)
    {
        if (await ReadKeyspaceAsync(stop).ConfigureAwait(false) is not { } keyspace) { return false; }
        return !(await Task.WhenAll(keyspace.Volumes.Select(IsCopiedAsync)).ConfigureAwait(false)).Contains(false);

        async Task<bool> IsCopiedAsync(KeyspaceVolume volume)
        {
            VolumeStatus? status = await context.Volumes.FreshStatusAsync(volume.Shard, stop).ConfigureAwait(false);
            (NodeId[] members, int needed) = HoldersOf(volume);
            for (int poll = 0; status is not null && poll < CopyPolls; poll++)
            {
                ReplicaProgress?[] all = await Task.WhenAll(members
                    .Select(one => replicas.ProgressAsync(one, volume.Shard, stop).AsTask())).ConfigureAwait(false);
                if (all.Count(one => one?.CopiedAt >= status.Head.Sequence) >= needed) { return true; }
                await context.PauseAsync(UpkeepContext.Tick, stop).ConfigureAwait(false);
            }

            return false;
        }
    }

    private async Task<Keyspace?> ReadKeyspaceAsync(CancellationToken stop)
    {
        INodeClient node = context.Node;
        ReadResult read = await node.ReadClusterAsync(stop).ConfigureAwait(false);
        using IReadView? map = read.View;
        return map is null ? null : node.Keyspaces.Find(index);
    }
}
