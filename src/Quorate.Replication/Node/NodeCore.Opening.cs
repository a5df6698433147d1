using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>From a data directory to replicas: those that were there, many at once, and those that a new node begins with.</summary>
public sealed partial class NodeCore
{
    /// <summary>The directory of the log, within the data directory.</summary>
    public const string WalDirectory = "wal";

    /// <summary>The file in which the host keeps the data keys of an encrypted data directory.</summary>
    public const string KeysFileName = "keys";

    private readonly List<(ShardId Shard, string Damage)> _damageAtOpening = []; // The host may not be called yet.

    /// <summary>
    /// Opens the data directory (created if empty): checks its identity, opens log and engines, replays.
    /// </summary>
    /// <param name="files">The data directory.</param>
    /// <param name="config">What the node is.</param>
    /// <param name="hosts">Gives the host of each loop. The node calls none of them before this returns.</param>
    /// <param name="session">
    /// Identifies this run of the node in the deduplication of retried commands; never used before by any node.
    /// </param>
    /// <param name="random">Election timeouts.</param>
    /// <param name="log">The opened log: the host writes the batches to it.</param>
    /// <exception cref="WrongDataDirectoryException">
    /// It belongs to another cluster or node, or to a format this build does not know. Nothing was changed.
    /// </exception>
    /// <exception cref="CorruptFileException">
    /// Something durable does not read back as written. Nothing was dropped.
    /// </exception>
    /// <exception cref="DiskException">The disk refused.</exception>
    public static NodeCore Open(
        IFileSystem files, NodeConfig config, Func<int, INodeHost> hosts, ulong session, Prng random,
        out WriteAheadLog log)
    {
        ulong directory = NodeIdentity.CheckOrCreate(files, config.Cluster, config.Node, random.Next());
        if (GivenUpBy(files) is { } survivor)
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
            // The shards that are there first: opening the log begins a segment, and a node that is damaged and started again and
            // again must not fill its disk with them. New shards after it: see CheckHasLog.
            node.Standby.Open();
            node.StartWait.Begin();
            opened = WriteAheadLog.Open(files, WalDirectory, options, node.OpenReplicas);
            node.StartWait.Opened();
            node.CreateReplicas();
            node._lastStampAtOpening = node.LastStampOf(node.Replicas.Where(static one => !one.Loop.IsSystem));
            node.ControlTurns.IsAtRest = false;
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

    /// <summary>Looks whose data a directory holds, without opening it; null if it is new.</summary>
    /// <exception cref="WrongDataDirectoryException">It is of a format that this build does not know.</exception>
    /// <exception cref="CorruptFileException">It does not read back as written.</exception>
    public static DirectoryOwner? OwnerOf(IFileSystem files)
    {
        ArgumentNullException.ThrowIfNull(files);
        return NodeIdentity.Read(files) is (var cluster, var node) ? new(cluster, node, ReplicaStore.List(files).Any()) : null;
    }

    /// <summary>True if a data directory has data that is encrypted.</summary>
    public static bool IsEncrypted(IFileSystem files)
    {
        ArgumentNullException.ThrowIfNull(files);
        return NodeIdentity.IsEncrypted(files) ?? (DirectoryAudit.HasData(files) && files.Exists(KeysFileName));
    }

    /// <summary>The member that reported that this directory's member was given up; null if none did.</summary>
    /// <exception cref="CorruptFileException">The record does not read back as written.</exception>
    public static NodeId? GivenUpBy(IFileSystem files)
    {
        ArgumentNullException.ThrowIfNull(files);
        return GivenUpFile.Read(files).By is { Value: > 0 } by ? by : null;
    }

    /// <summary>The <see cref="GivenUpMembers"/> of a data directory that is not open.</summary>
    /// <exception cref="CorruptFileException">The record does not read back as written.</exception>
    public static ImmutableSortedSet<NodeId> MembersGivenUp(IFileSystem files)
    {
        ArgumentNullException.ThrowIfNull(files);
        return GivenUpFile.Read(files).Members;
    }

    /// <summary>Records durably that the member of a data directory that is not open was given up.</summary>
    /// <exception cref="DiskException">The disk refused.</exception>
    public static void RecordGivenUp(IFileSystem files, NodeId by)
    {
        ArgumentNullException.ThrowIfNull(files);
        (GivenUpFile.Read(files) with { By = by }).Write(files);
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
        ReplicaStore.CheckHasAll(Files, recovery);
        var recovered = recovery.Shards.ToDictionary(static shard => shard.Shard);

        // Whoever keeps the map comes before those that it tells of: what it is done with is so on disk.
        foreach (IGrouping<int, ShardId> next in ReplicaStore.List(Files).GroupBy(static shard => shard == ShardId.Cluster ? 0 : shard == ShardId.First ? 1 : 2).OrderBy(static next => next.Key))
        {
            OpenTogether([.. next.Select(shard => Begin(shard, recovered.GetValueOrDefault(shard))).OfType<Opening>()]);
        }
    }

    // Null: it has left, and its files go.
    private Opening? Begin(ShardId shard, RecoveredShard? recovered)
    {
        (ShardDescriptor descriptor, ReplicaId self) = ReplicaStore.ReadDescriptor(Files, shard);

        // A replica of which the log knows nothing has left, and the log was told to forget it; or it has promised nothing yet.
        if (!Map.IsDoneWith(Config.Node, shard, self, hasLeft: recovered is null || recovered.Tombstones.Contains(self))) { return new(this, descriptor, self, recovered); }
        Reconciler.FoundGone(shard);
        return null;
    }

    private void OpenTogether(Opening[] openings)
    {
        try
        {
            Config.Together([.. openings.Select(static opening => (Action)opening.Run)]);
        }
        catch
        {
            foreach (Opening opening in openings) { opening.Replica?.Close(); }
            throw;
        }

        foreach (Opening opening in openings)
        {
            if (opening.Damage is { } damage)
            {
                MarkDamaged(ReplicaStore.DirectoryOf(opening.Shard), opening.Recovered, damage);
                opening.RunAgain();
                _damageAtOpening.Add((opening.Shard, damage.Message));
            }

            if (opening.Replica is { } replica) { AddReplica(replica); }
        }
    }

    // A replica that cannot be opened cannot wait for the others. Its promises are in the log, or in an earlier mark.
    private void MarkDamaged(string directory, RecoveredShard? recovered, CorruptFileException damage)
    {
        LogPosition promised = recovered is { Entries: [.., var last] } ? last.Position
            : recovered?.Released ?? LogPosition.Zero;
        LogPosition before = RepairMark.Read(Files, directory)?.Promised ?? LogPosition.Zero;
        if ((before.Term, before.Index).CompareTo((promised.Term, promised.Index)) > 0) { promised = before; }
        new RepairMark(ReplicaStore.LastGeneration(Files, directory), promised).Write(Files, directory, damage.Message);
    }

    private void CreateReplicas()
    {
        ReplicaStore.DeleteLeftOver(Files);
        if (_replicas.ContainsKey(ShardId.Cluster)) { return; } // It has begun long ago: what is missing has left.
        foreach (ShardDescriptor descriptor in Config.Bootstrap)
        {
            if (_replicas.ContainsKey(descriptor.Shard)) { continue; }
            foreach (ReplicaPlace voter in descriptor.Voters)
            {
                if (voter.Node != Config.Node) { continue; }
                ReplicaStore.Create(Files, descriptor, voter.Replica);
                Prng random = _random.Split(descriptor.Shard.Value);
                var replica = new Replica(Assign(descriptor.Shard), descriptor, voter.Replica, null, life: 0, random);
                AddReplica(replica);
                if (Config.ElectsAtOnce) { replica.Loop.FirstElections.Add(replica, descriptor.Voters); }
            }
        }
    }

    /// <summary>A replica on its way back. It touches nothing of the node, so any thread may run it: what it needs of the node's numbers is drawn before, shard by shard.</summary>
    private sealed class Opening(NodeCore node, ShardDescriptor descriptor, ReplicaId self, RecoveredShard? recovered)
    {
        private readonly ShardLoop _loop = node.Assign(descriptor.Shard);
        private readonly Prng _random = node._random.Split(descriptor.Shard.Value);
        private readonly ulong _life = node.SystemLoop.NextStream();

        public ShardId Shard => descriptor.Shard;

        public RecoveredShard? Recovered => recovered;

        /// <summary>Null until it is open.</summary>
        public Replica? Replica { get; private set; }

        /// <summary>Why it is not, if the others can fill it anew.</summary>
        public CorruptFileException? Damage { get; private set; }

        // The disk filled up while the replica was being created.
        private bool IsUnfinished =>
            recovered is null && Shard != ShardId.First && !node.Config.Bootstrap.Any(first => first.Shard == Shard);

        public void Run()
        {
            try
            {
                Replica = new(_loop, descriptor, self, recovered, _life, _random);
            }
            catch (CorruptFileException damage) when (node.View.HasPeers)
            {
                Damage = damage;
            }
            catch (DiskException full) when (full.Fault == DiskFault.Full && IsUnfinished)
            {
                // It has promised nothing. The node creates it again when there is room, as it would without a restart.
            }
        }

        /// <summary>Its damaged files are set aside.</summary>
        public void RunAgain() =>
            Replica = new(_loop, descriptor, self, recovered, _loop.NextStream(), node._random.Split(Shard.Value));
    }
}
