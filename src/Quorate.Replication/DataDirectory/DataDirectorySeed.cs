using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>What a shard of a new cluster has from the start.</summary>
/// <param name="Shard">The shard; its voters include the node.</param>
/// <param name="Clock">What its clock shows.</param>
/// <param name="Fill">Writes the content, and calls what it is given after each record, when nothing is half done.</param>
public sealed record ShardSeed(ShardDescriptor Shard, long Clock, Action<IStoreWriter, Action> Fill)
{
    /// <summary>True if the shard's first entry begins a <see cref="HistoryEpoch"/>. Default: false.</summary>
    public bool BeginsEpoch { get; init; }

    /// <summary>The Unix time that this epoch must follow. It is the same for all members.</summary>
    public long EpochReached { get; init; }

    /// <summary>Returns the feature level that a record needs, given its key and value. Default: none.</summary>
    public Func<ReadOnlySpan<byte>, ReadOnlySpan<byte>, int>? LevelOf { get; init; }
}

/// <summary>
/// Makes a data directory for a member of a new cluster whose shards have content from the start. Members whose directories were made of
/// the same content begin alike, as if all had installed one snapshot, at entry 1 of term 1.
/// </summary>
public static class DataDirectorySeed
{
    // Bytes after which what was written goes to a file.
    private const long FileBytes = 16 * 1024 * 1024;

    private static readonly LogPosition Start = new(new LogIndex(1), new Term(1));

    /// <summary>Makes the directory. Until this returns a node refuses to start on it.</summary>
    /// <param name="files">The data directory; empty.</param>
    /// <param name="config">What the node will be.</param>
    /// <param name="seeds">The first shard, whose content speaks of the others, and these.</param>
    /// <param name="random">Of the numbers that tell directories and logs apart: seeded differently for each.</param>
    /// <exception cref="DiskException">The disk refused. What was made is of no use.</exception>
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

        // Last: a directory without it is refused.
        NodeIdentity.Create(files, config.Cluster, config.Node, random.Next());
    }

    private static void Fill(IFileSystem files, NodeConfig config, ShardSeed seed)
    {
        ShardDescriptor shard = seed.Shard;
        (StorageEngine engine, _) = ReplicaStore.OpenEngine(
            files, ReplicaStore.DirectoryOf(shard.Shard), config.Engine, KeysOf(config.Machines(shard.Shard, shard.Machine)!), new BlockCache(config.BlockCacheBytes), LogIndex.Zero);
        using (engine)
        {
            PutMembership(engine, shard.Voters);
            if (shard.Shard != ShardId.First) { new RestoreState(RestoreStage.Done, Id: 0, Source: 0).Write(engine); }
            if (seed.Clock > 0) { engine.Put(HostRecords.AppliedKey(Start.Index, stackalloc byte[16]), AppliedRecord.OfClock(seed.Clock)); }
            if (seed.BeginsEpoch) { HistoryEpoch.WriteDue(engine, seed.EpochReached); }
            var content = new SeedWriter(engine, seed);
            seed.Fill(content, () =>
            {
                if (engine.UnflushedBytes >= FileBytes) { Flush(engine, Start); }
            });
            content.PutLevel();
            Flush(engine, Start);
            Invariant.Holds(engine.Flushed == Start, $"flushed {engine.Flushed}");
        }
    }

    /// <summary>What an engine must know of the keys of a machine, and of the host's.</summary>
    internal static EngineKeys KeysOf(IStateMachine machine) => new(
        key => key[0] == 0 ? key.Length : machine.FilterPrefixLength(key), machine.CreateCompactionFilter,
        WrittenAt: machine.SortsNewestFirst ? key => key[0] == 0 ? 0 : machine.WrittenAt(key) : null,
        IsBulk: key => key[0] != 0 && machine.IsBulk(key))
    {
        HeadLength = (key, value) => key[0] == 0 ? null : machine.HeadLength(key, value),
    };

    /// <summary>Writes who belongs to a group that begins with these.</summary>
    internal static void PutMembership(StorageEngine engine, IEnumerable<ReplicaPlace> voters)
    {
        var places = new SortedList<ReplicaId, NodeId>();
        foreach (ReplicaPlace voter in voters) { places[voter.Replica] = voter.Node; }
        var record = new ByteWriter();
        HostRecords.WriteMembership(record, Membership.Of(places.Keys), places);
        engine.Put(HostRecords.MembershipKey, record.Written);
    }

    /// <summary>Brings what was written to files, as of an entry.</summary>
    internal static void Flush(StorageEngine engine, LogPosition at, bool merges = true)
    {
        engine.Publish(at);
        engine.RequestFlush();
        while ((merges ? engine.NextJob() : engine.NextFlushJob()) is { } job)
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
