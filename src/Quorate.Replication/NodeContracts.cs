using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>A shard's configuration at its creation.</summary>
/// <param name="Shard">The shard's id.</param>
/// <param name="Machine">The catalog id of its state machine.</param>
/// <param name="Voters">
/// The initial voters. Empty on a node that joins later, which learns the membership from the leader.
/// </param>
public sealed record ShardDescriptor(ShardId Shard, int Machine, ImmutableArray<ReplicaLocation> Voters)
{
    /// <summary>The shard's hash slots, if its keyspace is sharded. Default: all keys.</summary>
    public SlotRange Slots { get; init; }
}

/// <summary>The owner of a data directory.</summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="Node">The node.</param>
/// <param name="HasData">
/// False if the directory has no shard yet, because the node is joining and no leader has reached it.
/// </param>
public sealed record DirectoryOwner(ClusterId Cluster, NodeId Node, bool HasData);

/// <summary>The configuration of a node. It is read once, at startup.</summary>
public sealed record NodeConfig
{
    /// <summary>The maximum of <see cref="Loops"/>.</summary>
    public const int MaxLoops = 32;

    /// <summary>The id of the node's cluster.</summary>
    public required ClusterId Cluster { get; init; }

    /// <summary>The node's id.</summary>
    public required NodeId Node { get; init; }

    /// <summary>Shards to create if the data directory does not hold them yet.</summary>
    public required ImmutableArray<ShardDescriptor> Bootstrap { get; init; }

    /// <summary>
    /// Creates a shard's state machine from a catalog id; null if this build lacks that id. Any thread.
    /// </summary>
    public required Func<ShardId, int, IStateMachine?> Machines { get; init; }

    /// <summary>
    /// The catalog id of the cluster group's state machine. That group takes over the member and keyspace records once
    /// all members support it. Default: 0, the records stay in the first shard.
    /// </summary>
    public int ClusterMachine { get; init; }

    /// <summary>
    /// The number of event loops. Loop 0, the system loop, serves the system shards: the cluster group (the Raft group
    /// of the cluster's metadata) and <c>default</c>. It may change at any start. Default: 1.
    /// </summary>
    public int Loops { get; init; } = 1;

    /// <summary>
    /// How long one iteration of an event loop applies entries before it handles new input. Default: 1,000.
    /// </summary>
    public long TurnMicroseconds { get; init; } = 1000;

    /// <summary>
    /// The target size of the data shards' WAL batches in one fsync. Those of system shards are always included.
    /// Default: 2 MiB.
    /// </summary>
    public long SyncBytes { get; init; } = 2 * 1024 * 1024;

    /// <summary>
    /// The limit on the uncommitted bytes of a keyspace with the default weight, on each loop. Default: 8 MiB.
    /// </summary>
    public long KeyspaceWindowBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>
    /// Raft's limits, and its timeouts in ticks. Default: a heartbeat of 100 ms and an election timeout of 1 s, as in
    /// etcd.
    /// </summary>
    public RaftOptions Raft { get; init; } = new() { HeartbeatTicks = 10, ElectionTicks = 100 };

    /// <summary>Sizes of the write-ahead log.</summary>
    public WalOptions Wal { get; init; } = new();

    /// <summary>Sizes of the engines.</summary>
    public EngineOptions Engine { get; init; } = new();

    /// <summary>
    /// The size of the block cache, which all shards share. Writes use it too, because each reads its key's last
    /// version. Default: 64 MiB.
    /// </summary>
    public long BlockCacheBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>The memory budget for all memtables. The in-memory logs get the same amount. 0: no limit.</summary>
    public long WriteMemoryBytes { get; init; }

    /// <summary>The rate at which the tables of all shards are scrubbed in the background. Default: 0, never.</summary>
    public long ScrubBytesPerSecond { get; init; }

    /// <summary>The ticks between the end of one scrub pass and the next. Default: 360,000 (one hour).</summary>
    public long ScrubTicks { get; init; } = 360_000;

    /// <summary>
    /// The length of a tick. Default: 10, a tenth of a heartbeat interval, so that the randomized timeouts of nodes
    /// differ.
    /// </summary>
    public int TickMilliseconds { get; init; } = 10;

    /// <summary>The timeout of a request. Default: 700 (7 s), etcd's 5 s plus two election timeouts.</summary>
    public int RequestTicks { get; init; } = 700;

    /// <summary>Ticks that an fsync of the log may take before the disk counts as stalled. Default: 500.</summary>
    public int StallTicks { get; init; } = 500;

    /// <summary>
    /// The maximum ticks for which a restarted member waits to learn whether a forced recovery has declared it lost,
    /// before it campaigns. Default: 0, it does not wait.
    /// </summary>
    public long StartWaitTicks { get; init; }

    /// <summary>
    /// True if one voter of each new group campaigns until a quorum answers. Default: false; the groups of
    /// <see cref="Bootstrap"/> then wait for an election timeout, and a voter of the others tries once.
    /// </summary>
    public bool CampaignsOnCreation { get; init; }

    /// <summary>
    /// True if a member keeps transferring its leaderships while its disk is nearly full. Default: true. It is false in
    /// the simulator's recorded seeds.
    /// </summary>
    public bool TransfersLeadershipWhileFull { get; init; } = true;

    /// <summary>
    /// The maximum bytes of commands in one entry. A larger command gets its own entry. Default: 1 MiB.
    /// </summary>
    public int MaxEntryBytes { get; init; } = 1024 * 1024;

    /// <summary>
    /// The bytes of committed entries that a replica applies before it yields to other work. Default: 256 KiB, about a
    /// millisecond of work, so that heartbeats are not delayed.
    /// </summary>
    public long SliceBytes { get; init; } = 256 * 1024;

    /// <summary>
    /// The maximum bytes of pending commands per shard. Further commands are refused. Default: 64 MiB.
    /// </summary>
    public long MaxWaitingBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// The bytes per second that a shard's leader proposes once flushes or compactions begin to fall behind. The rate
    /// drops to an eighth as they fall further behind. Default: 16 MiB.
    /// </summary>
    public long ThrottledBytesPerSecond { get; init; } = 16L * 1024 * 1024;

    /// <summary>The maximum number of pending reads per shard. Further reads are refused. Default: 100,000.</summary>
    public int MaxWaitingReads { get; init; } = 100_000;

    /// <summary>The bytes of flushed entries that each log retains for slow followers. Default: 16 MiB.</summary>
    public long LogRetainBytes { get; init; } = 16L * 1024 * 1024;

    /// <summary>
    /// The total size that the in-memory logs may reach while they retain entries for followers that receive snapshots.
    /// Each shard may always retain <see cref="ShardCatchUpLogBytes"/>. Default: 0, only that amount.
    /// </summary>
    public long CatchUpLogBytes { get; init; }

    /// <summary>
    /// Eight times <see cref="LogRetainBytes"/>, capped by <see cref="CatchUpLogBytes"/> if that is set.
    /// </summary>
    internal long ShardCatchUpLogBytes =>
        CatchUpLogBytes > 0 ? Math.Min(8 * LogRetainBytes, CatchUpLogBytes) : 8 * LogRetainBytes;

    /// <summary>
    /// The number of entries after which a shard is flushed even if its memtable is not full, like etcd's
    /// --snapshot-count. Default: 100,000.
    /// </summary>
    public int FlushEntries { get; init; } = 100_000;

    /// <summary>The deduplication window, in entries. Default: 10,000, a few seconds at full load.</summary>
    public int DedupeEntries { get; init; } = 10_000;

    /// <summary>The ticks between the starts of two consistency checks of a shard. Default: 0, never.</summary>
    public long CheckTicks { get; init; }

    /// <summary>
    /// The interval between consistency checks if the state machine has discarded data since the last one. Default: 0,
    /// never.
    /// </summary>
    public long CheckTicksAfterDiscard { get; init; }

    /// <summary>Whether each replica requests a consistency check after it starts. Default: false.</summary>
    public bool ChecksAtStart { get; init; }

    /// <summary>
    /// The bytes that a consistency check reads per tick. Default: 1 MiB. That is about a millisecond of work and at
    /// most 100 MB/s, which leaves disk bandwidth for flushes and compactions.
    /// </summary>
    public long CheckSliceBytes { get; init; } = 1024 * 1024;

    /// <summary>
    /// The node's settings for replica placement. Default: null, it neither reports its load nor plans.
    /// </summary>
    public PlacementConfig? Placement { get; init; }

    /// <summary>
    /// The ticks for which a replica must have slept (been quiescent) before it closes its files and releases its
    /// caches. Default: 1,000 (10 s).
    /// </summary>
    public long IdleCloseTicks { get; init; } = 1_000;

    /// <summary>
    /// The ticks between two checks for garbage in a shard's files, or a fifth of that while the disk is nearly full.
    /// Default: 1,000 (10 s).
    /// </summary>
    public long GarbageCheckTicks { get; init; } = 1_000;

    /// <summary>The ticks of sleep after which a replica flushes its memtable. Default: 60,000 (ten minutes).</summary>
    public long FlushAsleepTicks { get; init; } = 60_000;

    /// <summary>
    /// Runs independent actions, returns when all are done, and rethrows a failure. A host with threads may run them in
    /// parallel. Default: sequentially.
    /// </summary>
    public Action<IReadOnlyList<Action>> RunInParallel { get; init; } = static actions =>
    {
        foreach (Action work in actions) { work(); }
    };

    /// <summary>
    /// Returns true if a nearly full disk still has room for the writes of the keyspace <c>default</c>. Any thread.
    /// Default: false.
    /// </summary>
    public Func<bool> HasSpaceForDefault { get; init; } = static () => false;

    /// <summary>Wraps the data directory for <see cref="INodeVolumes.Files"/>. Default: it is used as it is.</summary>
    public Func<IFileSystem, IFileSystem> VolumeFiles { get; init; } = static files => files;

    /// <summary>
    /// True if a background job renames damaged files, because the file system refuses the rename while a read view has
    /// them open. Default: false, they are renamed at once.
    /// </summary>
    public bool DefersQuarantine { get; init; }

    /// <summary>The simulator's fault injection. Default: null, as in production.</summary>
    public Buggify? Buggify { get; init; }

    /// <summary>True in simulations and tests, so that a late read of a payload fails. Default: false.</summary>
    public bool OverwritesFreedPayloads { get; init; }

    /// <summary>
    /// True in simulations and tests: a replica recounts its queues of commands and reads, and compares the results
    /// with its counters. Default: false.
    /// </summary>
    public bool VerifiesCounters { get; init; }

    /// <summary>
    /// For the simulator, whose nodes exist before they become members: returns the id of the next member to add, which
    /// must never have been used. Default: null, ids are random.
    /// </summary>
    public Func<NodeId>? NewNodeId { get; init; }

    /// <summary>The size of a snapshot chunk on the wire. Default: 256 KiB.</summary>
    public int SnapshotChunkBytes { get; init; } = 256 * 1024;
}

/// <summary>The outcome of a request. The numbers are sent between members, and must never change.</summary>
public enum RequestOutcome
{
    /// <summary>The command was applied, or the view may be read.</summary>
    Done,

    /// <summary>No leader was found in time. Nothing happened.</summary>
    NoLeader,

    /// <summary>Too many requests are pending. Nothing happened.</summary>
    TooBusy,

    /// <summary>The disk is nearly full. Nothing happened.</summary>
    NoSpace,

    /// <summary>This node has no such shard. Nothing happened.</summary>
    NoShard,

    /// <summary>The node is stopping. Nothing happened.</summary>
    Stopping,

    /// <summary>
    /// The request timed out or the node stopped after the command was sent. It may still take effect.
    /// </summary>
    Unknown,

    /// <summary>The keyspace has reached its quota. Nothing happened.</summary>
    OverQuota,
}

/// <summary>
/// Identifies a command in its shard's log, so that it takes effect at most once, whichever members send it.
/// </summary>
/// <param name="Session">The run of the node that admitted the command.</param>
/// <param name="Sequence">The command's number within that session.</param>
/// <param name="First">That node's commit index at admission. Only a later entry can hold the command.</param>
/// <param name="Level">That node's feature level. See <see cref="FeatureLevel.FloorOf"/>.</param>
public readonly record struct CommandIdentity(
    ulong Session, ulong Sequence, LogIndex First, int Level = FeatureLevel.First);

/// <summary>
/// A pending command. The node calls <see cref="Complete"/> exactly once, on its loop, unless another member takes the
/// command over (<see cref="TryHandOff"/>).
/// </summary>
public abstract class ProposeRequest
{
    /// <summary>The shard.</summary>
    public required ShardId Shard { get; set; }

    /// <summary>
    /// The command. It is not copied, so it must not change until completion, or ever if
    /// <see cref="IsStillReferenced"/>.
    /// </summary>
    public required ReadOnlyMemory<byte> Command { get; set; }

    /// <summary>
    /// True if the node's queues still refer to this request or its command, as they do if it was resent while its
    /// entry was being applied. The caller must then reuse neither. Valid within <see cref="Complete"/>.
    /// </summary>
    public bool IsStillReferenced => IsQueued || LeaderQueueReferences > 0;

    /// <summary>
    /// The index of the entry that held the command; zero if none did or it is unknown. Valid within
    /// <see cref="Complete"/>.
    /// </summary>
    public LogIndex Entry { get; internal set; }

    /// <summary>The identity of a command that another member has admitted before; null for a new command.</summary>
    public CommandIdentity? Identity { get; set; }

    /// <summary>The ordered stream of commands that this one belongs to; null if it may be reordered.</summary>
    public CommandOrder? Order { get; set; }

    /// <summary>
    /// Called when the shard's replica has left this node. The caller may pass the command to another member, but only
    /// under the given identity.
    /// </summary>
    /// <param name="identity">The identity that the command must keep.</param>
    /// <param name="wasSent">True if the command may already be in the log.</param>
    /// <returns>False if no other member takes over. <see cref="Complete"/> is then called.</returns>
    public virtual bool TryHandOff(in CommandIdentity identity, bool wasSent) => false;

    /// <summary>
    /// False if the caller has no memory for a large reply. The outcome is then Unknown. Must be fast.
    /// </summary>
    public virtual bool AdmitsReply(int bytes) => true;

    /// <summary>Receives the outcome. It must be fast and must not throw.</summary>
    /// <param name="outcome">What happened.</param>
    /// <param name="reply">The state machine's reply, if the outcome is Done. It is valid only in the call.</param>
    public abstract void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply);

    // The node's bookkeeping for a pending request.
    internal ulong Sequence { get; set; }

    internal LogIndex FirstIndex { get; set; }

    internal long DeadlineTick { get; set; }

    internal long SentTick { get; set; }

    internal bool WasSent { get; set; }

    internal bool IsQueued { get; set; }

    // The number of copies of the command in the leader's queues.
    internal int LeaderQueueReferences { get; set; }

    // The sequence number of its predecessor in its order; 0 once that is applied.
    internal ulong Predecessor { get; set; }

    // The sequence number of the next request in its order; 0 if there is none yet.
    internal ulong Successor { get; set; }

    // True while the request is out of the send queue, until its predecessor is sent or completed.
    internal bool IsParked { get; set; }

    // Fails a request that had no effect, and marks its CommandOrder as broken, so that no later request in it takes
    // effect.
    internal void Reject(RequestOutcome outcome)
    {
        Order?.MarkBroken();
        Complete(outcome, default);
    }
}

/// <summary>A pending read. The node calls <see cref="Complete"/> exactly once, on its loop.</summary>
public abstract class ReadRequest
{
    /// <summary>The shard.</summary>
    public required ShardId Shard { get; set; }

    /// <summary>
    /// False if the caller has no memory for a large reply. The outcome is then Unknown. Must be fast.
    /// </summary>
    public virtual bool AdmitsReply(int bytes) => true;

    /// <summary>Receives the outcome. It must be fast and must not throw.</summary>
    /// <param name="outcome">What happened.</param>
    /// <param name="view">The view, which the receiver must dispose; null unless the outcome is Done.</param>
    public abstract void Complete(RequestOutcome outcome, IReadView? view);

    /// <summary>
    /// The consistency level. A bounded read is served as linearizable here, because the caller has already failed to
    /// serve it locally.
    /// </summary>
    public ReadLevel Level { get; set; }

    /// <summary>The consistency level that was provided. It is set before a successful completion.</summary>
    public ServedLevel Served { get; internal set; }

    /// <summary>
    /// This node's estimate of the shard's clock (<see cref="CommittedCommand.Clock"/>), in milliseconds. It is set
    /// before a successful completion. A follower's estimate lags by the replication delay, and keeps advancing without
    /// a leader.
    /// </summary>
    public long Clock { get; internal set; }

    internal long DeadlineTick { get; set; }

    internal long FallbackTick { get; set; }
}

/// <summary>A pending leadership transfer. The node calls <see cref="Complete"/> at most once, on its loop.</summary>
public abstract class LeadershipTransferRequest
{
    /// <summary>The shard.</summary>
    public required ShardId Shard { get; init; }

    /// <summary>The member that should become the leader.</summary>
    public required NodeId To { get; init; }

    /// <summary>
    /// Receives the outcome: true if that member is now the leader. It must be fast and must not throw.
    /// </summary>
    public abstract void Complete(bool isDone);

    internal long DeadlineTick { get; set; }
}

/// <summary>
/// A background job, which has immutable input and touches only files. The host runs it on any thread, and then calls
/// <see cref="ShardLoop.JobDone"/>.
/// </summary>
public abstract class NodeJob
{
    /// <summary>The name for logs and traces.</summary>
    public abstract string Name { get; }

    /// <summary>True for a compaction. Nothing waits for it yet, so requests and other jobs have priority.</summary>
    public virtual bool IsCompaction => false;

    /// <summary>The index of the loop to which the job returns.</summary>
    public int Loop { get; internal set; }

    /// <summary>The shard that the job works for; 0 for the node as a whole.</summary>
    public ShardId Shard { get; set; }

    /// <summary>The first shard of that shard's keyspace. Keyspaces take turns at the job threads.</summary>
    public ShardId Keyspace { get; set; }

    /// <summary>
    /// True for the cluster group and <c>default</c>, whose jobs have priority and reserved capacity.
    /// </summary>
    public bool IsSystem { get; set; }

    /// <summary>Does the work. Exceptions are given to <see cref="ShardLoop.JobDone"/>.</summary>
    public abstract void Run();
}

/// <summary>A change of state that the host logs.</summary>
/// <param name="Shard">The shard; 0 for the node as a whole.</param>
/// <param name="Name">Kebab-case and stable: "became-leader", "leader-changed", "snapshot-installed"...</param>
/// <param name="Detail">Key=value pairs for people and tools.</param>
public sealed record NodeEvent(ShardId Shard, string Name, string Detail)
{
    /// <summary>
    /// The event name for when a peer ignores this node, because it has recorded another data directory for it.
    /// </summary>
    public const string DirectoryMismatch = "disowned";

    /// <summary>The event name for when a forced recovery has declared this node lost, so that it must stop.</summary>
    public const string DeclaredLost = "given-up";

    /// <summary>True if an operator should look at once: data differs, or was lost by a disk.</summary>
    public bool IsAlarming { get; init; }
}

/// <summary>The counts of a shard's consistency checks that this member has applied since it started.</summary>
/// <param name="Rounds">The checks that were begun.</param>
/// <param name="Mismatches">The replicas, on any member, whose state differed from that of a majority.</param>
/// <param name="Undecided">The checks in which no majority agreed.</param>
/// <param name="Repairs">
/// How often this member's replica was quarantined and rebuilt, because it differed or its files were corrupt.
/// </param>
public readonly record struct CheckCounts(long Rounds, long Mismatches, long Undecided, long Repairs);

/// <summary>A shard as this node sees it.</summary>
/// <remarks>
/// DiskBytes is the size of the shard's tables, its unflushed data, and the files of a volume. During the election of a
/// leadership transfer, Leader already names the target; only Role shows that a replica is the leader.
/// </remarks>
public sealed record ShardStatus(
    ShardId Shard, ReplicaId Replica, Role Role, Term Term, ReplicaId Leader, NodeId LeaderNode, LogIndex Commit,
    LogIndex Applied, LogIndex LastIndex, bool IsLearner, long DiskBytes, ImmutableArray<ReplicaLocation> Members)
{
    /// <summary>The size of the obsolete files that open reads still pin.</summary>
    public long HeldBytes { get; init; }

    /// <summary>The part of DiskBytes that is garbage in value files. No quota counts it.</summary>
    public long DeadBytes { get; init; }

    /// <summary>
    /// How far flushes and compactions are behind. Writes are throttled from 500, and refused from 1,000.
    /// </summary>
    public int WritePressure { get; init; }

    /// <summary>The compaction debt: the bytes that must still be compacted even without further writes.</summary>
    public long DebtBytes { get; init; }

    /// <summary>Bytes that flushes have written since the engine was opened.</summary>
    public long FlushedBytes { get; init; }

    /// <summary>Bytes that compactions have written since the engine was opened.</summary>
    public long MergedBytes { get; init; }

    /// <summary>The replica's vote in its current term, or none.</summary>
    public ReplicaId Vote { get; init; }

    /// <summary>The leader changes since the node started. A re-election in a new term counts too.</summary>
    public long LeaderChanges { get; init; }

    /// <summary>The results of the consistency checks.</summary>
    public CheckCounts Checks { get; init; }

    /// <summary>The bytes that scrubs have verified since the node started.</summary>
    public long ScrubbedBytes { get; init; }

    /// <summary>The number of corrupt or unreadable tables that scrubs have found since the node started.</summary>
    public long ScrubDamage { get; init; }

    /// <summary>True if the files in use are known to be corrupt.</summary>
    public bool IsDamaged { get; init; }

    /// <summary>The operations that the state machine has applied since the node started.</summary>
    public OperationCounts Operations { get; init; }

    /// <summary>
    /// The revision that clients see, as of <see cref="Applied"/>; 0 if the keyspace has no revisions.
    /// </summary>
    public long Revision { get; init; }

    /// <summary>The shard's counts of cross-shard transactions.</summary>
    public TransactionCounts Transactions { get; init; }

    /// <summary>The members that are learners, without those in <see cref="Standbys"/>.</summary>
    public ImmutableArray<NodeId> Learners { get; init; } = [];

    /// <summary>
    /// The full members without a vote. Only the cluster group has any, because it limits its voters.
    /// </summary>
    public ImmutableArray<NodeId> Standbys { get; init; } = [];
}
