using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;

namespace Quorate.Simulation;

/// <summary>A keyspace that is created before a run begins.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Kind">Its kind.</param>
public sealed record SimKeyspace(string Name, MachineKind Kind)
{
    /// <summary>The number of its shards. Default: 1.</summary>
    public int Shards { get; init; } = 1;

    /// <summary>The number of nodes on which a keyspace with one shard begins. Default: 0, all.</summary>
    public int Replicas { get; init; }

    /// <summary>The number of its sites, each with <see cref="Replicas"/> replicas or with one. Default: 0.</summary>
    public int Sites { get; init; }

    /// <summary>True if each site has one of the cluster's zones as its region.</summary>
    public bool HasRegions { get; init; }

    /// <summary>The erasure code of its volumes. Default: none.</summary>
    public ErasureScheme Erasure { get; init; }

    /// <summary>Its memory limit if it is a cache, which evicts any key. Default: 0, it is no cache.</summary>
    public long CacheBytes { get; init; }

    /// <summary>W and R, if it has sites. Default: 1 and 1.</summary>
    public SiteQuorums Quorums { get; init; } = new(1, 1);
}

/// <summary>What a simulated cluster is made of. Sizes are small on purpose, so that flushes, compactions and snapshots are frequent.</summary>
public sealed record SimOptions
{
    internal static readonly ClusterId Cluster = new(0xC1);

    /// <summary>Nodes. Default: 3.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>Further nodes, which hold nothing until a change of membership gives them a replica. Default: 0.</summary>
    public int Spares { get; init; }

    /// <summary>
    /// So many of them join the cluster before a run begins, all at once and as full members. All shards have three copies then, so that newcomers hold nothing but what they are
    /// given. It takes <see cref="PlacesCopies"/>. Default: 0.
    /// </summary>
    public int Joining { get; init; }

    /// <summary>True if all spares are standby members. It needs <see cref="PlacesCopies"/>.</summary>
    public bool HasStandby { get; init; }

    /// <summary>True if the standby members spread the shards. Default: each holds all, as in release 4.</summary>
    public bool DistributesStandby { get; init; }

    /// <summary>So many of them, the last ones, have an etcd service that behaves as if they held none of the data: others serve what their clients ask. Default: 0.</summary>
    public int Askers { get; init; }

    /// <summary>Shards, each with a replica on every node but the spares. Default: 1.</summary>
    public int Shards { get; init; } = 1;

    /// <summary>Keyspaces, made before a run begins; their shards follow those of <see cref="Shards"/>, which must be 1 then. Default: 0.</summary>
    public int Keyspaces { get; init; }

    /// <summary>What kind these are of. Default: etcd.</summary>
    public MachineKind KeyspaceKind { get; init; } = Catalog.KeyValue;

    /// <summary>More keyspaces, created in this order. They need <see cref="ClusterGroup"/>. Default: none.</summary>
    public ImmutableArray<SimKeyspace> Layout { get; init; } = [];

    /// <summary>True if every node runs the door of transactions. Default: false.</summary>
    public bool Transactions { get; init; }

    /// <summary>The kinds that the nodes know. Default: all that can be simulated.</summary>
    public Catalog Kinds { get; init; } = SimKinds.Catalog;

    /// <summary>Groups among which the keys of each of these are spread. Default: 1.</summary>
    public int KeyspaceGroups { get; init; } = 1;

    /// <summary>The erasure code of their volumes. Default: none.</summary>
    public ErasureScheme Erasure { get; init; }

    /// <summary>Percent of the lives of nodes in which their Redis door has a wrong idea of who has which slots, until all is healed. Default: 0.</summary>
    public int OldMapPercent { get; init; }

    /// <summary>Microseconds from sending to arrival, without faults: at least. Default: 100.</summary>
    public long MinDelayMicros { get; init; } = 100;

    /// <summary>Microseconds from sending to arrival, without faults: at most. Default: 2,000.</summary>
    public long MaxDelayMicros { get; init; } = 2_000;

    /// <summary>Microseconds that a sync takes at most. Default: 5,000.</summary>
    public long MaxSyncMicros { get; init; } = 5_000;

    /// <summary>Microseconds that a flush, compaction or piece of a snapshot takes at most. Default: 20,000.</summary>
    public long MaxJobMicros { get; init; } = 20_000;

    /// <summary>Microseconds that one job in ten takes at most, if that is longer: a large compaction, say. Default: 0.</summary>
    public long SlowJobMicros { get; init; }

    /// <summary>Raft's timers and limits.</summary>
    public RaftOptions Raft { get; init; } = new()
    {
        HeartbeatTicks = 10,
        ElectionTicks = 100,
        MaxAppendBytes = 4096,
        MaxInflightMessages = 16,
        MaxInflightBytes = 16 * 1024,
    };

    /// <summary>Sizes of the log.</summary>
    public WalOptions Wal { get; init; } = new() { SegmentBytes = 64 * 1024, SpareSegments = 1, MaxSegmentsBehind = 3 };

    /// <summary>Sizes of the engines.</summary>
    public EngineOptions Engine { get; init; } = new()
    {
        MemTableBytes = 64 * 1024,
        BlockBytes = 512,
        FileBytes = 16 * 1024,
        Level0Files = 2,
        Level1Bytes = 64 * 1024,
    };

    /// <summary>Bytes of flushed entries kept for followers that lag; less means more snapshots. Default: 16 KiB.</summary>
    public long LogRetainBytes { get; init; } = 16 * 1024;

    /// <summary>Bytes that logs may have while followers get snapshots. Default: 0, eight times <see cref="LogRetainBytes"/>.</summary>
    public long CatchUpLogBytes { get; init; }

    /// <summary>Entries after which a shard is flushed though its memtable is not full. Default: 500.</summary>
    public int FlushEntries { get; init; } = 500;

    /// <summary>Entries for which retried commands are recognized. Default: 2,000.</summary>
    public int DedupeEntries { get; init; } = 2_000;

    /// <summary>Whether members and keyspaces move to a group of their own, from the beginning of the run on. Default: false.</summary>
    public bool ClusterGroup { get; init; }

    /// <summary>Whether the cluster places copies by itself, in zones of nodes that are told apart by weight. Default: false.</summary>
    public bool PlacesCopies { get; init; }

    /// <summary>See <see cref="PlacementLimits.BalancesLeaders"/>. Default: false, as in the recorded seeds.</summary>
    public bool BalancesLeaders { get; init; }

    /// <summary>See <see cref="NodeConfig.StartWaitTicks"/>. Default: 0.</summary>
    public long StartWaitTicks { get; init; }

    /// <summary>See <see cref="NodeConfig.CampaignsOnCreation"/>. Default: false.</summary>
    public bool ElectsAtOnce { get; init; }

    /// <summary>Whether members have labels: <see cref="LabelsOf"/>. Default: false.</summary>
    public bool HasLabels { get; init; }

    /// <summary>Zones in which the nodes stand, in turn. Default: 3.</summary>
    public int Zones { get; init; } = 3;

    /// <summary>All nodes have one weight then. Default: false.</summary>
    public bool AreAlike { get; init; }

    /// <summary>Whether Redis doors ask those of other nodes for groups that theirs lacks, though the cluster places no copies. Default: false.</summary>
    public bool DoorsAsk { get; init; }

    /// <summary>Whether invariant checks may read a whole keyspace after each change. Default: true.</summary>
    public bool ChecksEachChange { get; init; } = true;

    /// <summary>What the work of a node's loop costs. Default: null, no time at all.</summary>
    public MachineCosts? Costs { get; init; }

    /// <summary>What nodes are told that all of them can do, when they start. Default: this build's.</summary>
    public int Level { get; init; } = FeatureLevel.Newest;

    /// <summary>The shard requests that a door may have in flight until the cluster heals. Default: no limit.</summary>
    public int MaxShardCalls { get; init; } = int.MaxValue;

    /// <summary>The fewest loops of a node. The seed chooses the number at each start. Default: 1.</summary>
    public int MinLoops { get; init; } = 1;

    /// <summary>The most loops of a node. Above 1, turns also run out of time at random. Default: 1.</summary>
    public int MaxLoops { get; init; } = 1;

    /// <summary>See <see cref="NodeConfig.SyncBytes"/>. With loops, half of all lives have 1. Default: 2 MiB.</summary>
    public long SyncBytes { get; init; } = 2 * 1024 * 1024;

    /// <summary>See <see cref="NodeConfig.KeyspaceWindowBytes"/>. With loops, a third of all lives have less.</summary>
    public long KeyspaceWindowBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>The fewest ticks between two reports of a node's load. Default: 40.</summary>
    public int LoadTicks { get; init; } = 40;

    /// <summary>Whether the product's buggify sites may fire. Default: false.</summary>
    public bool Buggify { get; init; }

    /// <summary>Nodes speak through connections, as real ones do; false: each frame goes its own way. Default: true.</summary>
    public bool Streams { get; init; } = true;

    /// <summary>
    /// Disks may forget what they said was synced, on any number of nodes: what these had promised, or applied, is not held against them. Default: false.
    /// </summary>
    public bool DisksForget { get; init; }

    /// <summary>
    /// True if the disks follow the file rules of Windows, and a scanner sometimes holds a file that a job needs.
    /// Default: false.
    /// </summary>
    public bool WindowsFiles { get; init; }

    /// <summary>True if all nodes encrypt their disks, and rotate their master keys. Default: false.</summary>
    public bool EncryptsAtRest { get; init; }

    /// <summary>Milliseconds of a tick. Default: 10.</summary>
    public int TickMilliseconds { get; init; } = 10;

    /// <summary>Ticks until a request is given up. Default: 700.</summary>
    public int RequestTicks { get; init; } = 700;

    /// <summary>Most bytes of commands in one entry. Default: 4,096.</summary>
    public int MaxEntryBytes { get; init; } = 4096;

    /// <summary>Bytes of one piece of a snapshot. Default: 4,096.</summary>
    public int SnapshotChunkBytes { get; init; } = 4096;

    /// <summary>Most bytes of commands that wait on a node, per shard. Default: 64 MiB.</summary>
    public long MaxWaitingBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>Bytes a second that a leader proposes when merges fall behind. Default: 16 MiB.</summary>
    public long SlowedWriteBytes { get; init; } = 16L * 1024 * 1024;

    /// <summary>Most linearizable reads that wait on a node, per shard. Default: 100,000.</summary>
    public int MaxWaitingReads { get; init; } = 100_000;

    /// <summary>Bytes of entries that a node applies before it looks what else there is. Default: 256 KiB.</summary>
    public long SliceBytes { get; init; } = 256 * 1024;

    /// <summary>Ticks from one comparison of a shard's replicas to the next. Default: 0, never.</summary>
    public long CheckTicks { get; init; }

    /// <summary>Whether each replica asks for one when it has started. Default: false.</summary>
    public bool ChecksAtStart { get; init; }

    /// <summary>Bytes of state that a comparison reads in one tick. Default: 1 MiB.</summary>
    public long CheckSliceBytes { get; init; } = 1024 * 1024;

    /// <summary>Ticks that a group sleeps until it closes its files. Default: 100, a second.</summary>
    public long RestTicks { get; init; } = 100;

    /// <summary>Ticks that a group sleeps until all of it is in files. Default: 200.</summary>
    public long FlushAsleepTicks { get; init; } = 200;

    /// <summary>
    /// True: a turn of a node's loop ends after one flush, as in the real host, so that what comes in is taken between the slices of
    /// what it has to do. Default: false, all is done at once, with fewer events.
    /// </summary>
    public bool OneSliceInTurn { get; init; }

    /// <summary>Ticks between two readings of all tables. Default: 100, a second.</summary>
    public long ScrubTicks { get; init; } = 100;

    /// <summary>Bytes of tables a second that are read in the background. Default: 0, none.</summary>
    public long ScrubBytesPerSecond { get; init; }

    /// <summary>Where a node stands, for clusters that place copies.</summary>
    internal string ZoneOf(NodeId node) => $"zone-{node.Value % (ulong)Zones}";

    /// <summary>Two thirds of the members are fast, half are large, and some are both or neither.</summary>
    internal MemberLabels LabelsOf(NodeId node) => !HasLabels ? default : MemberLabels.Parse(
        (node.Value % 6) switch { 0 => "", 3 => "large", 2 or 4 => "fast", _ => "fast,large" });

    /// <summary>
    /// Earlier releases wrote only whole sectors, which leaves stale bytes directly after the log's end. Every third
    /// member does so too, and all do in the range of the recorded seeds, which thus keep their runs.
    /// </summary>
    internal WalOptions WalOf(NodeId node, ulong seed) =>
        seed < 102_000_000 || node.Value % 3 == 0 ? Wal with { PageBytes = BatchHeader.SectorBytes } : Wal;

    internal NodeConfig ConfigOf(
        NodeId node, Func<ShardId, int, IStateMachine?> machines, IEnumerable<ShardDescriptor> shards, Buggify? buggify) => new()
        {
            Buggify = buggify,
            OverwritesFreedPayloads = true,
            VerifiesCounters = ChecksEachChange,
            DefersQuarantine = WindowsFiles,
            Cluster = Cluster,
            Node = node,
            Bootstrap = [.. shards],
            Machines = machines,
            ClusterMachine = ClusterGroup ? Catalog.Cluster.Id : 0,
            Placement = !PlacesCopies ? null : new()
            {
                Zone = ZoneOf(node),
                Labels = LabelsOf(node),
                IsStandby = HasStandby && node.Value > (ulong)Nodes,
                DistributesStandby = DistributesStandby,
                Weight = AreAlike ? 50 : 50 + (10 * (long)(node.Value % 4)),
                ReplaceAfterMilliseconds = 2_500,
                MoveVoteAfterMilliseconds = 1_500,
                PlanTicks = 20,
                LoadReportTicks = Math.Max(LoadTicks, 2 * Joining), // Each tells all others.
                CooldownTicks = 200,
                Limits = new() { BalancesLeaders = BalancesLeaders },
            },
            Raft = Raft,
            Wal = Wal,

            // No reply and no hash may depend on where a replica keeps its values.
            Engine = Engine with
            {
                LargeValueBytes = new[] { 24, Engine.LargeValueBytes, 1 }[node.Value % 3],
                ChecksKeyOrder = ChecksEachChange,
            },
            LogRetainBytes = LogRetainBytes,
            CatchUpLogBytes = CatchUpLogBytes,
            FlushEntries = FlushEntries,
            DeduplicationEntries = DedupeEntries,
            TickMilliseconds = TickMilliseconds,
            RequestTicks = RequestTicks,
            StartWaitTicks = StartWaitTicks,
            CampaignsOnCreation = ElectsAtOnce,
            MaxEntryBytes = MaxEntryBytes,
            ApplyBatchBytes = SliceBytes,
            SyncBytes = SyncBytes,
            KeyspaceWindowBytes = KeyspaceWindowBytes,
            SnapshotChunkBytes = SnapshotChunkBytes,
            MaxWaitingBytes = MaxWaitingBytes,
            ThrottledBytesPerSecond = SlowedWriteBytes,
            MaxWaitingReads = MaxWaitingReads,
            CheckTicks = CheckTicks,
            ChecksAtStart = ChecksAtStart,
            CheckBytesPerTick = CheckSliceBytes,
            IdleCloseTicks = RestTicks,
            GarbageCheckTicks = 100,
            FlushAsleepTicks = FlushAsleepTicks,
            ScrubBytesPerSecond = ScrubBytesPerSecond,
            ScrubTicks = ScrubTicks,
        };
}
