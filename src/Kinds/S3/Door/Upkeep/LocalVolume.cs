using Quorate.Core;
using Quorate.Node.Logging;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>This member's replica of a volume: its files and its ledger.</summary>
internal sealed record LocalVolume(
    UpkeepContext Context, string Keyspace, ShardId Index, KeyspaceVolume Volume, ReplicaId Replica)
{
    public ShardId Shard => Volume.Shard;

    /// <summary>False while requests to the ledger would only hold up a worker until they time out.</summary>
    public bool HasLeader => Context.Node.StatusOf(Shard) is { Leader.IsNone: false };

    /// <summary>Returns the fragment in a checked file of this replica; null unless the file fits the shape.</summary>
    public int? FragmentIn(ChunkReport file, ChunkShape shape) =>
        file is { Status: ChunkStatus.Ok, Header: { } header } && file.Replica == Replica && shape.Accepts(header)
            ? header.Fragment
            : null;

    /// <summary>True if a view of the index lists a chunk of this volume.</summary>
    public bool IsListedIn(IStoreReader index, ChunkId id) =>
        DeletionRules.Judge(Shard, id, indexEpoch: 0, BodyQueries.Find(index, id.Body)).Fate == ChunkFate.Listed;

    public async ValueTask<ChunkReport> InspectAsync(ChunkId id, ChunkCheck check) =>
        await Context.Chunks.Files.InspectAsync(Shard, id, check).ConfigureAwait(false);

    /// <summary>Deletes a file. If that fails, the next scan finds the file again.</summary>
    public async ValueTask UnlinkAsync(ChunkId id)
    {
        ChunkStatus status = await Context.Chunks.Files.UnlinkAsync(Shard, id).ConfigureAwait(false);
        if (status == ChunkStatus.Ok) { Context.Counters.Add(UpkeepCount.DeletedFiles, 1); }
    }

    /// <summary>Reads rows linearizably. Every report rests on this, because the local ledger may be behind.</summary>
    public ValueTask<List<LedgerRow>?> FindFreshAsync(IEnumerable<ChunkId> ids, CancellationToken stop) =>
        HasLeader ? Context.Volumes.FindAsync(Shard, ids, isFresh: true, stop) : default;

    public async ValueTask<bool> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken stop) =>
        (await Context.Volumes.ProposeAsync(Shard, command, stop).ConfigureAwait(false)).IsDone;

    /// <summary>Logs an event that concerns some chunks, unless there are none.</summary>
    public void Log(LogSeverity severity, string name, long chunks)
    {
        if (chunks == 0) { return; }
        Context.Log.Write(
            severity, name, new("keyspace", Keyspace), new("volume", (long)Shard.Value), new("chunks", chunks));
    }
}
