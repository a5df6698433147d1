using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>The initial content of a shard in a new cluster.</summary>
/// <param name="Shard">The shard; its voters include the node.</param>
/// <param name="Clock">The initial value of the shard's clock.</param>
/// <param name="Fill">
/// Writes the content. The callback must call the given action after each complete record. That action may flush the
/// memtable.
/// </param>
public sealed record ShardSeed(ShardDescriptor Shard, long Clock, Action<IStoreWriter, Action> Fill)
{
    /// <summary>
    /// True if the shard's first entry begins a <see cref="HistoryEpoch"/>, which keeps new identifiers distinct from
    /// those issued before a restore. Default: false.
    /// </summary>
    public bool BeginsEpoch { get; init; }

    /// <summary>The Unix time after which that epoch must begin. The time is the same for all members.</summary>
    public long EpochBeginsAfter { get; init; }

    /// <summary>
    /// Returns the feature level that a record needs, given its key and value. Default: null, which means that no
    /// record needs a feature level.
    /// </summary>
    public Func<ReadOnlySpan<byte>, ReadOnlySpan<byte>, int>? LevelOf { get; init; }
}

/// <summary>
/// Creates the data directory for a member of a new cluster whose shards start with content. Members that are seeded
/// with the same content start in the same state, as if each had installed one snapshot at index 1 and term 1.
/// </summary>
public static class DataDirectorySeed
{
    // The memtable is flushed when it reaches this size.
    private const long FlushThresholdBytes = 16 * 1024 * 1024;

    private static readonly LogPosition SeedPosition = new(new LogIndex(1), new Term(1));

    /// <summary>
    /// Creates the directory. A node refuses to start on a partly created directory, that is, until this call has
    /// returned.
    /// </summary>
    /// <param name="files">The data directory, which must be empty.</param>
    /// <param name="config">The node's configuration.</param>
    /// <param name="seeds">
    /// The seed of the first shard, and the seeds of the other shards that the first shard's content lists.
    /// </param>
    /// <param name="random">
    /// Generates the IDs of the directory and the WAL. Each member must use a different random seed.
    /// </param>
    /// <exception cref="DiskException">A disk operation failed. The directory is unusable.</exception>
    public static void Create(IFileSystem files, NodeConfig config, IEnumerable<ShardSeed> seeds, Prng random)
    {
        files.CreateDirectory(ReplicaStore.Root);
        WriteAheadLog.Open(files, NodeCore.WalDirectory, config.Wal with { LogId = random.Next() }, static _ => { }).Dispose();
        foreach (ShardSeed seed in seeds)
        {
            ReplicaStore.Create(files, seed.Shard, seed.Shard.Voters.Single(voter => voter.Node == config.Node).Replica);
            Fill(files, config, seed);
        }

        files.SyncDirectory("");

        // The identity is written last, because a node refuses a directory that has no identity file.
        NodeIdentity.Create(files, config.Cluster, config.Node, random.Next());
    }

    private static void Fill(IFileSystem files, NodeConfig config, ShardSeed seed)
    {
        ShardDescriptor shard = seed.Shard;
        (StorageEngine engine, _) = ReplicaStore.OpenEngine(
            files, ReplicaStore.DirectoryOf(shard.Shard), config.Engine, EngineKeysOf(config.Machines(shard.Shard, shard.Machine)!), new BlockCache(config.BlockCacheBytes), LogIndex.Zero);
        using (engine)
        {
            PutMembership(engine, shard.Voters);
            if (shard.Shard != ShardId.First) { new RestoreState(RestoreStage.Done, Id: 0, Source: 0).Write(engine); }
            if (seed.Clock > 0) { engine.Put(HostRecords.AppliedKey(SeedPosition.Index, stackalloc byte[16]), AppliedRecord.EncodeEmpty(seed.Clock)); }
            if (seed.BeginsEpoch) { HistoryEpoch.WritePending(engine, seed.EpochBeginsAfter); }
            var content = new SeedWriter(engine, seed);
            seed.Fill(content, () =>
            {
                if (engine.UnflushedBytes >= FlushThresholdBytes) { Flush(engine, SeedPosition); }
            });
            content.PutLevel();
            Flush(engine, SeedPosition);
            Invariant.Holds(engine.Flushed == SeedPosition, $"flushed {engine.Flushed}");
        }
    }

    /// <summary>
    /// Describes a shard's keys to the storage engine. Keys that start with 0 belong to the replication layer, and all
    /// others to the state machine.
    /// </summary>
    internal static EngineKeys EngineKeysOf(IStateMachine machine) => new(
        key => key[0] == 0 ? key.Length : machine.FilterPrefixLength(key), machine.CreateCompactionFilter,
        WrittenAt: machine.SortsNewestFirst ? key => key[0] == 0 ? 0 : machine.WriteSequenceOf(key) : null,
        IsBulk: key => key[0] != 0 && machine.UsesValueFile(key))
    {
        HeadLength = (key, value) => key[0] == 0 ? null : machine.HeadLength(key, value),
    };

    /// <summary>Writes the membership record of a group with these initial voters.</summary>
    internal static void PutMembership(StorageEngine engine, IEnumerable<ReplicaLocation> voters)
    {
        var nodeByReplica = new SortedList<ReplicaId, NodeId>();
        foreach (ReplicaLocation voter in voters) { nodeByReplica[voter.Replica] = voter.Node; }
        var record = new ByteWriter();
        HostRecords.WriteMembership(record, Membership.Of(nodeByReplica.Keys), nodeByReplica);
        engine.Put(HostRecords.MembershipKey, record.Written);
    }

    /// <summary>Publishes the engine's writes at a log position, and flushes them synchronously.</summary>
    internal static void Flush(StorageEngine engine, LogPosition at, bool runsCompactions = true)
    {
        engine.Publish(at);
        engine.RequestFlush();
        while ((runsCompactions ? engine.NextJob() : engine.NextFlushJob()) is { } job)
        {
            bool failed = true;
            try
            {
                job.Run();
                failed = false;
            }
            finally
            {
                engine.Complete(job, failed);
            }
        }
    }
}
