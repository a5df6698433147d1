using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>
/// Opens a data directory: first its existing replicas, in parallel, and then the initial replicas of a new node.
/// </summary>
public sealed partial class NodeCore
{
    /// <summary>The directory of the write-ahead log (WAL), within the data directory.</summary>
    public const string WalDirectory = "wal";

    /// <summary>The file in which the host keeps the data keys of an encrypted data directory.</summary>
    public const string KeysFileName = "keys";

    // Reported later, because the host must not be called while the node opens.
    private readonly List<(ShardId Shard, string Damage)> _damageAtOpening = [];

    /// <summary>
    /// Opens the data directory, and initializes it if it is empty. This checks the directory's identity, opens the WAL
    /// and the storage engines, and recovers each replica's Raft state from the WAL.
    /// </summary>
    /// <param name="files">The data directory.</param>
    /// <param name="config">The node's configuration.</param>
    /// <param name="hosts">Returns the host of each loop. The node calls no host before this method returns.</param>
    /// <param name="session">
    /// Identifies this incarnation of the node in the deduplication of retried commands. No node may have used this ID
    /// before.
    /// </param>
    /// <param name="random">Randomizes election timeouts and new ids.</param>
    /// <param name="log">The opened WAL, to which the host writes the batches.</param>
    /// <exception cref="WrongDataDirectoryException">
    /// The directory belongs to another cluster or node, has a format that this build does not know, or belongs to a
    /// member that was declared lost. Nothing was changed.
    /// </exception>
    /// <exception cref="CorruptFileException">A file is corrupt. No data was dropped.</exception>
    /// <exception cref="DiskException">A disk operation failed.</exception>
    public static NodeCore Open(
        IFileSystem files, NodeConfig config, Func<int, INodeHost> hosts, ulong session, Prng random,
        out WriteAheadLog log)
    {
        ulong directory = NodeIdentity.CheckOrCreate(files, config.Cluster, config.Node, random.Next());
        if (DeclaredLostBy(files) is { } survivor)
        {
            throw new WrongDataDirectoryException(
                $"{survivor} gave this member up when it recovered the cluster; add a new member with an empty data "
                + "directory in its place");
        }

        ReplicaStore.CheckHasLog(files, WalDirectory);
        files.CreateDirectory(WalDirectory);
        files.CreateDirectory(ReplicaStore.Root);
        files.SyncDirectory("");
        WalOptions options = config.Wal with { LogId = random.Next() };
        var node = new NodeCore(files, directory, config, hosts, session, random);
        WriteAheadLog? opened = null;
        try
        {
            // Existing shards are opened before the WAL begins a new segment, so that a damaged node in a restart loop
            // does not fill its disk with segments. New shards are created after the WAL; see CheckHasLog.
            node.Standby.Open();
            node.StartWait.Begin();
            opened = WriteAheadLog.Open(files, WalDirectory, options, node.OpenReplicas);
            node.StartWait.OnReplicasOpened();
            node.CreateReplicas();
            node._lastStampAtOpening = node.LastStampOf(node.Replicas.Where(static replica => !replica.Loop.IsSystem));
            node.ControlTurns.AreDataLoopsPaused = false;
        }
        catch
        {
            node.Dispose();
            opened?.Dispose();
            throw;
        }

        log = opened;
        return node;
    }

    /// <summary>Reads the owner of a data directory without opening it; null if the directory is new.</summary>
    /// <exception cref="WrongDataDirectoryException">This build does not know the directory's format.</exception>
    /// <exception cref="CorruptFileException">The identity file is corrupt.</exception>
    public static DirectoryOwner? OwnerOf(IFileSystem files)
    {
        ArgumentNullException.ThrowIfNull(files);
        return NodeIdentity.Read(files) is (var cluster, var node) ? new(cluster, node, ReplicaStore.List(files).Any()) : null;
    }

    /// <summary>True if a data directory contains encrypted data.</summary>
    public static bool IsEncrypted(IFileSystem files)
    {
        ArgumentNullException.ThrowIfNull(files);
        return NodeIdentity.IsEncrypted(files) ?? (DirectoryAudit.HasData(files) && files.Exists(KeysFileName));
    }

    /// <summary>
    /// If a forced recovery from quorum loss declared this directory's member lost, returns the member that reported
    /// this. Otherwise returns null.
    /// </summary>
    /// <exception cref="CorruptFileException">The file is corrupt.</exception>
    public static NodeId? DeclaredLostBy(IFileSystem files)
    {
        ArgumentNullException.ThrowIfNull(files);
        return LostMembersFile.Read(files).ReportedBy is { Value: > 0 } by ? by : null;
    }

    /// <summary>The <see cref="LostMembers"/> of a data directory that is not open.</summary>
    /// <exception cref="CorruptFileException">The file is corrupt.</exception>
    public static ImmutableSortedSet<NodeId> ReadLostMembers(IFileSystem files)
    {
        ArgumentNullException.ThrowIfNull(files);
        return LostMembersFile.Read(files).Members;
    }

    /// <summary>Records durably, in a data directory that is not open, that its member was declared lost.</summary>
    /// <exception cref="DiskException">A disk operation failed.</exception>
    public static void RecordDeclaredLost(IFileSystem files, NodeId by)
    {
        ArgumentNullException.ThrowIfNull(files);
        (LostMembersFile.Read(files) with { ReportedBy = by }).Write(files);
    }

    /// <summary>Opens the replicas of a <see cref="StoppedNode"/>, which has no log to write to.</summary>
    internal static NodeCore OpenStopped(IFileSystem files, NodeConfig config, INodeHost host, WalRecovery recovery)
    {
        var node = new NodeCore(files, directory: 0, config with { Loops = 1 }, _ => host, session: 1, new Prng(1));
        try
        {
            node.OpenReplicas(recovery);
        }
        catch
        {
            node.Dispose();
            throw;
        }

        return node;
    }

    private void OpenReplicas(WalRecovery recovery)
    {
        ReplicaStore.CheckDescriptorsExist(Files, recovery);
        var recovered = recovery.Shards.ToDictionary(static shard => shard.Shard);

        // The shards that store the map are opened first, because the flushed map decides which other replicas have
        // been removed.
        foreach (IGrouping<int, ShardId> batch in ReplicaStore.List(Files).GroupBy(static shard => shard == ShardId.Cluster ? 0 : shard == ShardId.First ? 1 : 2).OrderBy(static batch => batch.Key))
        {
            OpenInParallel([.. batch.Select(shard => PrepareOpen(shard, recovered.GetValueOrDefault(shard)))
                .OfType<ReplicaOpener>()]);
        }
    }

    // Returns null if the replica has been removed from this node. Its files are then scheduled for deletion.
    private ReplicaOpener? PrepareOpen(ShardId shard, RecoveredShard? recovered)
    {
        (ShardDescriptor descriptor, ReplicaId self) = ReplicaStore.ReadDescriptor(Files, shard);

        // If the WAL has no records of a replica, then either the replica was removed and its records were dropped, or
        // the replica has not voted or acknowledged anything yet.
        if (!Map.MayDiscard(Config.Node, shard, self, hasLeft: recovered is null || recovered.Tombstones.Contains(self))) { return new(this, descriptor, self, recovered); }
        Reconciler.ScheduleDeletion(shard);
        return null;
    }

    private void OpenInParallel(ReplicaOpener[] openers)
    {
        try
        {
            Config.RunInParallel([.. openers.Select(static opener => (Action)opener.Run)]);
        }
        catch
        {
            foreach (ReplicaOpener opener in openers) { opener.Replica?.Close(); }
            throw;
        }

        foreach (ReplicaOpener opener in openers)
        {
            if (opener.Damage is { } damage)
            {
                MarkDamaged(ReplicaStore.DirectoryOf(opener.Shard), opener.Recovered, damage);
                opener.Reopen();
                _damageAtOpening.Add((opener.Shard, damage.Message));
            }

            if (opener.Replica is { } replica) { AddReplica(replica); }
        }
    }

    // A replica that cannot be opened is marked as damaged immediately, without waiting until its peers hold its
    // entries. The last entry that the replica may have acknowledged is known from the WAL, or from an earlier repair
    // marker.
    private void MarkDamaged(string directory, RecoveredShard? recovered, CorruptFileException damage)
    {
        LogPosition voteFloor = recovered is { Entries: [.., var last] } ? last.Position
            : recovered?.Released ?? LogPosition.Zero;
        LogPosition previousFloor = RepairMark.Read(Files, directory)?.VoteFloor ?? LogPosition.Zero;
        if ((previousFloor.Term, previousFloor.Index).CompareTo((voteFloor.Term, voteFloor.Index)) > 0)
        {
            voteFloor = previousFloor;
        }

        new RepairMark(ReplicaStore.LastGeneration(Files, directory), voteFloor).Write(
            Files, directory, damage.Message);
    }

    private void CreateReplicas()
    {
        ReplicaStore.DeleteLeftovers(Files);

        // The node has completed its bootstrap, so a missing bootstrap shard has been removed and must not be created
        // again.
        if (_replicas.ContainsKey(ShardId.Cluster)) { return; }
        foreach (ShardDescriptor descriptor in Config.Bootstrap)
        {
            if (_replicas.ContainsKey(descriptor.Shard)) { continue; }
            foreach (ReplicaLocation voter in descriptor.Voters)
            {
                if (voter.Node != Config.Node) { continue; }
                ReplicaStore.Create(Files, descriptor, voter.Replica);
                Prng random = _random.Split(descriptor.Shard.Value);
                var replica =
                    new Replica(AssignLoop(descriptor.Shard), descriptor, voter.Replica, null, incarnation: 0, random);
                AddReplica(replica);
                if (Config.CampaignsOnCreation) { replica.Loop.FirstElections.Add(replica, descriptor.Voters); }
            }
        }
    }

    /// <summary>
    /// Opens one existing replica. <see cref="Run"/> changes no state of the node, so any thread may call that method.
    /// The random numbers and ids are generated beforehand, in shard order, which keeps them deterministic.
    /// </summary>
    private sealed class ReplicaOpener(
        NodeCore node, ShardDescriptor descriptor, ReplicaId self, RecoveredShard? recovered)
    {
        private readonly ShardLoop _loop = node.AssignLoop(descriptor.Shard);
        private readonly Prng _random = node._random.Split(descriptor.Shard.Value);
        private readonly ulong _incarnation = node.SystemLoop.NextUniqueId();

        public ShardId Shard => descriptor.Shard;

        public RecoveredShard? Recovered => recovered;

        /// <summary>The replica; null until it has been opened.</summary>
        public Replica? Replica { get; private set; }

        /// <summary>
        /// The corruption that prevented the replica from opening. Set only if peers can rebuild the replica.
        /// </summary>
        public CorruptFileException? Damage { get; private set; }

        // True if the replica's creation may be incomplete: it has no WAL records, and is not a bootstrap shard.
        private bool IsUnfinished =>
            recovered is null && Shard != ShardId.First
                && !node.Config.Bootstrap.Any(bootstrap => bootstrap.Shard == Shard);

        public void Run()
        {
            try
            {
                Replica = new(_loop, descriptor, self, recovered, _incarnation, _random);
            }
            catch (CorruptFileException damage) when (node.View.HasPeers)
            {
                Damage = damage;
            }
            catch (DiskException full) when (full.Fault == DiskFault.Full && IsUnfinished)
            {
                // The replica has not voted or acknowledged anything. The node creates the replica again when the disk
                // has free space.
            }
        }

        /// <summary>Opens the replica again after it was marked as damaged, which quarantines its files.</summary>
        public void Reopen() =>
            Replica = new(_loop, descriptor, self, recovered, _loop.NextUniqueId(), node._random.Split(Shard.Value));
    }
}
