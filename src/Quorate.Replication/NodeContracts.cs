using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>A shard's configuration at its creation.</summary>
/// <param name="Shard">The shard's id.</param>
/// <param name="Machine">The catalog ID of the shard's state machine.</param>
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
    /// <summary>The maximum value of <see cref="Loops"/>.</summary>
    public const int MaxLoops = 32;

    /// <summary>The id of the node's cluster.</summary>
    public required ClusterId Cluster { get; init; }

    /// <summary>The node's id.</summary>
    public required NodeId Node { get; init; }

    /// <summary>Shards to create if the data directory does not hold them yet.</summary>
    public required ImmutableArray<ShardDescriptor> Bootstrap { get; init; }

    /// <summary>
    /// Creates a shard's state machine from a catalog ID. Returns null if this build does not support that ID. The
    /// function must be thread-safe.
    /// </summary>
    public required Func<ShardId, int, IStateMachine?> Machines { get; init; }

    /// <summary>
    /// The catalog id of the cluster group's state machine. That group takes over the member and keyspace records once
    /// all members support the cluster group. Default: 0, which means that the records stay in the first shard.
    /// </summary>
    public int ClusterMachine { get; init; }

    /// <summary>
    /// The number of event loops. Loop 0, the system loop, serves the system shards: the cluster group (the Raft group
    /// of the cluster's metadata) and <c>default</c>. The count may change between restarts. Default: 1.
    /// </summary>
    public int Loops { get; init; } = 1;

    /// <summary>
    /// The time budget for applying entries in one iteration of an event loop, after which the loop handles new input.
    /// Default: 1,000 microseconds.
    /// </summary>
    public long ApplyBudgetMicroseconds { get; init; } = 1000;

    /// <summary>
    /// The target for the total size of the data shards' WAL batches in one fsync. The batches of the system shards are
    /// always included. Default: 2 MiB.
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

    /// <summary>The size settings of the write-ahead log.</summary>
    public WalOptions Wal { get; init; } = new();

    /// <summary>The size settings of the storage engines.</summary>
    public EngineOptions Engine { get; init; } = new();

    /// <summary>
    /// The size of the block cache, which all shards share. Writes use the cache too, because each write reads the
    /// latest version of its key. Default: 64 MiB.
    /// </summary>
    public long BlockCacheBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// The memory budget for all memtables. The in-memory logs have a separate budget of the same size. Default: 0,
    /// which means no limit.
    /// </summary>
    public long WriteMemoryBytes { get; init; }

    /// <summary>
    /// The rate at which the tables of all shards are scrubbed in the background. Default: 0, which disables scrubbing.
    /// </summary>
    public long ScrubBytesPerSecond { get; init; }

    /// <summary>
    /// The ticks between the end of one scrub pass and the start of the next pass. Default: 360,000 (one hour).
    /// </summary>
    public long ScrubTicks { get; init; } = 360_000;

    /// <summary>
    /// The length of a tick. Default: 10 ms, a tenth of a heartbeat interval, so that the nodes' randomized timeouts
    /// have enough resolution to differ.
    /// </summary>
    public int TickMilliseconds { get; init; } = 10;

    /// <summary>
    /// The timeout of a request, in ticks. Default: 700 (7 s), which is etcd's 5 s plus two election timeouts.
    /// </summary>
    public int RequestTicks { get; init; } = 700;

    /// <summary>Ticks that an fsync of the log may take before the disk counts as stalled. Default: 500.</summary>
    public int StallTicks { get; init; } = 500;

    /// <summary>
    /// The maximum ticks for which a restarted member waits to learn whether a forced recovery has declared it lost,
    /// before it campaigns. Default: 0, which means that the member does not wait.
    /// </summary>
    public long StartWaitTicks { get; init; }

    /// <summary>
    /// True if one voter of each new group campaigns repeatedly until a quorum answers. Default: false. The groups of
    /// <see cref="Bootstrap"/> then wait for an election timeout, and in other groups, one voter campaigns once.
    /// </summary>
    public bool CampaignsOnCreation { get; init; }

    /// <summary>
    /// True if a member keeps transferring its leaderships while its disk is nearly full. Default: true. The simulator
    /// sets this to false for older recorded seeds, so that their runs stay reproducible.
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
    public long ApplyBatchBytes { get; init; } = 256 * 1024;

    /// <summary>
    /// The maximum bytes of pending commands per shard. Further commands are refused. Default: 64 MiB.
    /// </summary>
    public long MaxWaitingBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// The bytes of commands that a replica may send beyond those that it has applied in the last half second.
    /// Further commands wait. Default: 128 KiB.
    /// </summary>
    public long MinWindowBytes { get; init; } = 128 * 1024;

    /// <summary>
    /// The rate, in bytes per second, to which a shard's leader throttles proposals once flushes or compactions begin
    /// to fall behind. The rate drops to an eighth of this value as the flushes or compactions fall further behind.
    /// Default: 16 MiB.
    /// </summary>
    public long ThrottledBytesPerSecond { get; init; } = 16L * 1024 * 1024;

    /// <summary>The maximum number of pending reads per shard. Further reads are refused. Default: 100,000.</summary>
    public int MaxWaitingReads { get; init; } = 100_000;

    /// <summary>The bytes of flushed entries that each log retains for slow followers. Default: 16 MiB.</summary>
    public long LogRetainBytes { get; init; } = 16L * 1024 * 1024;

    /// <summary>
    /// The total size that the in-memory logs may reach while they retain entries for followers that receive snapshots.
    /// Each shard may always retain <see cref="ShardCatchUpLogBytes"/>. Default: 0, which allows each shard only that
    /// amount.
    /// </summary>
    public long CatchUpLogBytes { get; init; }

    /// <summary>
    /// The log size that each shard may always retain for a follower that receives a snapshot: eight times
    /// <see cref="LogRetainBytes"/>, capped by <see cref="CatchUpLogBytes"/> if that limit is set.
    /// </summary>
    internal long ShardCatchUpLogBytes =>
        CatchUpLogBytes > 0 ? Math.Min(8 * LogRetainBytes, CatchUpLogBytes) : 8 * LogRetainBytes;

    /// <summary>
    /// The number of entries after which a shard is flushed even if its memtable is not full, like etcd's
    /// --snapshot-count. Default: 100,000.
    /// </summary>
    public int FlushEntries { get; init; } = 100_000;

    /// <summary>The deduplication window, in entries. Default: 10,000, a few seconds at full load.</summary>
    public int DeduplicationEntries { get; init; } = 10_000;

    /// <summary>
    /// The ticks between the starts of two consistency checks of a shard. Default: 0, which disables the periodic
    /// checks.
    /// </summary>
    public long CheckTicks { get; init; }

    /// <summary>
    /// The ticks between two consistency checks if the state machine has discarded data since the last check. Default:
    /// 0, which disables these checks.
    /// </summary>
    public long CheckTicksAfterDiscard { get; init; }

    /// <summary>Whether each replica requests a consistency check after it starts. Default: false.</summary>
    public bool ChecksAtStart { get; init; }

    /// <summary>
    /// The bytes that a consistency check reads per tick. Default: 1 MiB. That is about a millisecond of work and at
    /// most 100 MB/s, which leaves disk bandwidth for flushes and compactions.
    /// </summary>
    public long CheckBytesPerTick { get; init; } = 1024 * 1024;

    /// <summary>
    /// The node's settings for replica placement. Default: null, which means that the node neither reports its load nor
    /// plans moves.
    /// </summary>
    public PlacementConfig? Placement { get; init; }

    /// <summary>
    /// The ticks for which a replica must have slept (been quiescent) before it closes its files and releases its
    /// caches. Default: 1,000 (10 s).
    /// </summary>
    public long IdleCloseTicks { get; init; } = 1_000;

    /// <summary>
    /// The ticks between two checks for garbage in a shard's files. The checks run five times as often while disk space
    /// is short. Default: 1,000 (10 s).
    /// </summary>
    public long GarbageCheckTicks { get; init; } = 1_000;

    /// <summary>The ticks of sleep after which a replica flushes its memtable. Default: 60,000 (ten minutes).</summary>
    public long FlushAsleepTicks { get; init; } = 60_000;

    /// <summary>
    /// Runs independent actions, returns when all actions are done, and rethrows a failure. A multithreaded host may
    /// run the actions in parallel. By default, they run sequentially.
    /// </summary>
    public Action<IReadOnlyList<Action>> RunInParallel { get; init; } = static actions =>
    {
        foreach (Action work in actions) { work(); }
    };

    /// <summary>
    /// Returns true if a nearly full disk still has room for the writes of the keyspace <c>default</c>. The function
    /// must be thread-safe. The default function returns false.
    /// </summary>
    public Func<bool> HasSpaceForDefault { get; init; } = static () => false;

    /// <summary>
    /// Wraps the data directory for <see cref="INodeVolumes.Files"/>. By default, the directory is not wrapped.
    /// </summary>
    public Func<IFileSystem, IFileSystem> VolumeFiles { get; init; } = static files => files;

    /// <summary>
    /// True if a background job renames damaged files, because the file system refuses the rename while a read view has
    /// the files open. Default: false, which means that the files are renamed immediately.
    /// </summary>
    public bool DefersQuarantine { get; init; }

    /// <summary>The simulator's fault injection. Default: null, as in production.</summary>
    public Buggify? Buggify { get; init; }

    /// <summary>
    /// True to overwrite freed payload buffers, so that a use after free is detected. For simulations and tests.
    /// Default: false.
    /// </summary>
    public bool OverwritesFreedPayloads { get; init; }

    /// <summary>
    /// True in simulations and tests: a replica recounts its queues of commands and reads, and compares the results
    /// with its counters. Default: false.
    /// </summary>
    public bool VerifiesCounters { get; init; }

    /// <summary>
    /// For the simulator, whose nodes exist before they become members: returns the id of the next member to add, which
    /// must never have been used. Default: null, which means that the IDs are random.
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

    /// <summary>No leader was found in time. The request had no effect.</summary>
    NoLeader,

    /// <summary>Too many requests are pending. The request had no effect.</summary>
    TooBusy,

    /// <summary>The disk is nearly full. The request had no effect.</summary>
    NoSpace,

    /// <summary>This node has no such shard. The request had no effect.</summary>
    NoShard,

    /// <summary>The node is stopping. The request had no effect.</summary>
    Stopping,

    /// <summary>
    /// The request timed out or the node stopped after the command was sent. The command may still take effect.
    /// </summary>
    Unknown,

    /// <summary>The keyspace has reached its quota. The request had no effect.</summary>
    OverQuota,
}

/// <summary>
/// Identifies a command in its shard's log, so that the command takes effect at most once, regardless of which members
/// send it.
/// </summary>
/// <param name="Session">Identifies the incarnation of the node that admitted the command.</param>
/// <param name="Sequence">The command's number within that session.</param>
/// <param name="First">That node's commit index at admission. Only a later entry can hold the command.</param>
/// <param name="Level">That node's feature level. See <see cref="FeatureLevel.FloorOf"/>.</param>
public readonly record struct CommandIdentity(
    ulong Session, ulong Sequence, LogIndex First, int Level = FeatureLevel.First);

/// <summary>
/// A pending command. The node calls <see cref="Complete"/> exactly once, on the shard's event loop, unless the command
/// is forwarded to another member (<see cref="TryHandOff"/>).
/// </summary>
public abstract class ProposeRequest
{
    /// <summary>The shard.</summary>
    public required ShardId Shard { get; set; }

    /// <summary>
    /// The command. The bytes are not copied, so they must not change until the request completes. If
    /// <see cref="IsStillReferenced"/> is true at completion, the bytes must never change.
    /// </summary>
    public required ReadOnlyMemory<byte> Command { get; set; }

    /// <summary>
    /// True if the node's queues still refer to this request or its command. That happens if the command was resent
    /// while its entry was being applied. The caller must then reuse neither the request nor the command's buffer.
    /// Valid within <see cref="Complete"/>.
    /// </summary>
    public bool IsStillReferenced => IsQueued || LeaderQueueReferences > 0;

    /// <summary>
    /// The index of the entry that held the command; zero if there was no such entry or the entry is unknown. Valid
    /// within <see cref="Complete"/>.
    /// </summary>
    public LogIndex Entry { get; internal set; }

    /// <summary>The identity of a command that another member has admitted before; null for a new command.</summary>
    public CommandIdentity? Identity { get; set; }

    /// <summary>The ordered sequence to which this command belongs; null if the command may be reordered.</summary>
    public CommandOrder? Order { get; set; }

    /// <summary>
    /// Called when the shard's replica has been removed from this node. The implementation may forward the command to
    /// another member, but only under the given identity.
    /// </summary>
    /// <param name="identity">The identity that the command must keep.</param>
    /// <param name="wasSent">True if the command may already be in the log.</param>
    /// <returns>False if the command is not forwarded. The node then calls <see cref="Complete"/>.</returns>
    public virtual bool TryHandOff(in CommandIdentity identity, bool wasSent) => false;

    /// <summary>
    /// Returns false if the requester has no memory for a large reply. The outcome is then Unknown. Must return
    /// quickly.
    /// </summary>
    public virtual bool AdmitsReply(int bytes) => true;

    /// <summary>Receives the outcome. Must return quickly, and must not throw.</summary>
    /// <param name="outcome">The request's outcome.</param>
    /// <param name="reply">
    /// The state machine's reply, if the outcome is Done. The span is valid only during the call.
    /// </param>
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

    // The tick at which the request passed the admission window.
    internal long AdmittedTick { get; set; }

    // The sequence number of the previous request in the same CommandOrder; 0 once that request is applied.
    internal ulong Predecessor { get; set; }

    // The sequence number of the next request in the same CommandOrder; 0 if there is no such request yet.
    internal ulong Successor { get; set; }

    // True while the request is kept out of the send queue, because its predecessor must be sent or completed first.
    internal bool IsParked { get; set; }

    // Fails a request that had no effect, and marks its CommandOrder as broken, so that no later request in that
    // sequence takes effect.
    internal void Reject(RequestOutcome outcome)
    {
        Order?.MarkBroken();
        Complete(outcome, default);
    }
}

/// <summary>A pending read. The node calls <see cref="Complete"/> exactly once, on the shard's event loop.</summary>
public abstract class ReadRequest
{
    /// <summary>The shard.</summary>
    public required ShardId Shard { get; set; }

    /// <summary>Receives the outcome. Must return quickly, and must not throw.</summary>
    /// <param name="outcome">The read's outcome.</param>
    /// <param name="view">The view, which the receiver must dispose; null unless the outcome is Done.</param>
    public abstract void Complete(RequestOutcome outcome, IReadView? view);

    /// <summary>
    /// The consistency level. A bounded-staleness read is served as a linearizable read here, because the caller has
    /// already failed to serve the read locally.
    /// </summary>
    public ReadLevel Level { get; set; }

    /// <summary>The consistency level that was provided. Set before a successful completion.</summary>
    public ServedLevel Served { get; internal set; }

    /// <summary>
    /// This node's estimate of the shard's clock (<see cref="CommittedCommand.Clock"/>), in milliseconds. The estimate
    /// is set before a successful completion. A follower's estimate lags by the replication delay, and keeps advancing
    /// without a leader.
    /// </summary>
    public long Clock { get; internal set; }

    internal long DeadlineTick { get; set; }

    internal long FallbackTick { get; set; }
}

/// <summary>
/// A pending leadership transfer. The node calls <see cref="Complete"/> at most once, on the shard's event loop.
/// </summary>
public abstract class LeadershipTransferRequest
{
    /// <summary>The shard.</summary>
    public required ShardId Shard { get; init; }

    /// <summary>The member that should become the leader.</summary>
    public required NodeId To { get; init; }

    /// <summary>
    /// Receives the outcome: true if that member is now the leader. Must return quickly, and must not throw.
    /// </summary>
    public abstract void Complete(bool isDone);

    internal long DeadlineTick { get; set; }
}

/// <summary>
/// A background job, which has immutable input and touches only files. The host runs the job on an arbitrary thread,
/// and then calls <see cref="ShardLoop.JobDone"/>.
/// </summary>
public abstract class NodeJob
{
    /// <summary>The name for logs and traces.</summary>
    public abstract string Name { get; }

    /// <summary>
    /// True for a low-priority job: a compaction, or a garbage collection job that samples or rewrites tables. Such a
    /// job is not urgent, so requests and other jobs have priority, and the host may throttle the job.
    /// </summary>
    public virtual bool IsCompaction => false;

    /// <summary>
    /// The index of the event loop that started the job, and that is notified when the job completes.
    /// </summary>
    public int Loop { get; internal set; }

    /// <summary>The shard that the job works for; 0 for the node as a whole.</summary>
    public ShardId Shard { get; set; }

    /// <summary>
    /// The first shard of that shard's keyspace. The job threads serve the keyspaces in round-robin order.
    /// </summary>
    public ShardId Keyspace { get; set; }

    /// <summary>
    /// True for the cluster group and <c>default</c>, whose jobs have priority and reserved capacity.
    /// </summary>
    public bool IsSystem { get; set; }

    /// <summary>Runs the job. The host passes any exception to <see cref="ShardLoop.JobDone"/>.</summary>
    public abstract void Run();
}

/// <summary>A change of state that the host logs.</summary>
/// <param name="Shard">The shard; 0 for the node as a whole.</param>
/// <param name="Name">
/// A stable name in kebab-case, such as "became-leader", "leader-changed" or "snapshot-installed".
/// </param>
/// <param name="Detail">Key=value pairs for people and tools.</param>
public sealed record NodeEvent(ShardId Shard, string Name, string Detail)
{
    /// <summary>
    /// The name of the event that is logged when a peer ignores this node, because the peer has recorded a different
    /// data directory ID for this node.
    /// </summary>
    public const string DirectoryMismatch = "disowned";

    /// <summary>
    /// The name of the event that is logged when a forced recovery has declared this node lost. The node must then
    /// stop.
    /// </summary>
    public const string DeclaredLost = "given-up";

    /// <summary>
    /// True if the event needs an operator's immediate attention, for example because replicas differ or a disk has
    /// lost data.
    /// </summary>
    public bool IsAlarming { get; init; }
}

/// <summary>The counts of a shard's consistency checks that this member has applied since it started.</summary>
/// <param name="Rounds">The number of checks that were started.</param>
/// <param name="Mismatches">
/// The number of replicas, on any member, whose state differed from the state of a majority.
/// </param>
/// <param name="Undecided">The number of checks in which no majority agreed.</param>
/// <param name="Repairs">
/// The number of times that this member's replica was quarantined and rebuilt, because its state differed or its files
/// were corrupt.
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
    /// <summary>True while the replica receives a snapshot. It applies no new entry meanwhile.</summary>
    public bool IsReceivingSnapshot { get; init; }

    /// <summary>The size of the obsolete files that open reads still pin.</summary>
    public long PinnedObsoleteBytes { get; init; }

    /// <summary>
    /// The part of DiskBytes that is garbage in value files. These bytes do not count toward a quota.
    /// </summary>
    public long DeadBytes { get; init; }

    /// <summary>
    /// How far flushes and compactions are behind. Writes are throttled at 500 and above, and refused at 1,000 and
    /// above.
    /// </summary>
    public int WritePressure { get; init; }

    /// <summary>The compaction debt: the bytes that must still be compacted even without further writes.</summary>
    public long CompactionDebtBytes { get; init; }

    /// <summary>Bytes that flushes have written since the engine was opened.</summary>
    public long FlushedBytes { get; init; }

    /// <summary>Bytes that compactions have written since the engine was opened.</summary>
    public long CompactedBytes { get; init; }

    /// <summary>The replica's vote in its current term, or none.</summary>
    public ReplicaId Vote { get; init; }

    /// <summary>The number of leader changes since the node started. A re-election in a new term counts too.</summary>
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

    /// <summary>The members that are learners, excluding the members in <see cref="Standbys"/>.</summary>
    public ImmutableArray<NodeId> Learners { get; init; } = [];

    /// <summary>
    /// The full members without a vote, which are unrelated to the standby region. The list is empty except in the
    /// cluster group, which limits its number of voters.
    /// </summary>
    public ImmutableArray<NodeId> Standbys { get; init; } = [];
}
