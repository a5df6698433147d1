using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>A shard as it was created; the same on every node that creates it.</summary>
/// <param name="Shard">Its id.</param>
/// <param name="Machine">Id of its state machine in the catalog.</param>
/// <param name="Voters">The first voters. Empty on a node that joins later: it learns the members from their leader.</param>
public sealed record ShardDescriptor(ShardId Shard, int Machine, ImmutableArray<ReplicaPlace> Voters)
{
    /// <summary>The keys that it has, if its keyspace is spread over several. Default: all.</summary>
    public SlotRange Slots { get; init; }
}

/// <summary>Whose data a directory holds.</summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="Node">The node.</param>
/// <param name="HasData">False: no more is there than its name. It was to join a cluster, and no leader has reached it yet.</param>
public sealed record DirectoryOwner(ClusterId Cluster, NodeId Node, bool HasData);

/// <summary>What a node is and how it behaves. Read once, when it starts.</summary>
public sealed record NodeConfig
{
    /// <summary>The maximum of <see cref="Loops"/>.</summary>
    public const int MaxLoops = 32;

    /// <summary>The cluster it belongs to.</summary>
    public required ClusterId Cluster { get; init; }

    /// <summary>Its id.</summary>
    public required NodeId Node { get; init; }

    /// <summary>Shards to create if the data directory does not hold them yet.</summary>
    public required ImmutableArray<ShardDescriptor> Bootstrap { get; init; }

    /// <summary>Makes the state machine of a catalog id for a shard; null if this build does not know it. Any thread.</summary>
    public required Func<ShardId, int, IStateMachine?> Machines { get; init; }

    /// <summary>
    /// Catalog id of the machine for the cluster's own group, which takes over the records of members and keyspaces once all members know how. Default: 0, the first shard
    /// keeps them.
    /// </summary>
    public int ClusterMachine { get; init; }

    /// <summary>The number of loops, including the system loop. It may change at any start. Default: 1.</summary>
    public int Loops { get; init; } = 1;

    /// <summary>The time for which a turn applies entries before it serves other shards. Default: 1,000.</summary>
    public long TurnMicroseconds { get; init; } = 1000;

    /// <summary>The bytes of other batches that one fsync takes beside the system shards'. Default: 2 MiB.</summary>
    public long SyncBytes { get; init; } = 2 * 1024 * 1024;

    /// <summary>The uncommitted bytes of a keyspace with the default weight, on each loop. Default: 8 MiB.</summary>
    public long KeyspaceWindowBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>Raft's timers, in ticks of <see cref="TickMilliseconds"/>, and limits. Default: 100 ms and 1 s, as in etcd.</summary>
    public RaftOptions Raft { get; init; } = new() { HeartbeatTicks = 10, ElectionTicks = 100 };

    /// <summary>Sizes of the write-ahead log.</summary>
    public WalOptions Wal { get; init; } = new();

    /// <summary>Sizes of the engines.</summary>
    public EngineOptions Engine { get; init; } = new();

    /// <summary>Bytes of blocks kept in memory, shared by all shards. Default: 64 MiB; our own choice: a write reads its key's last version.</summary>
    public long BlockCacheBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>Bytes for the memtables of all shards. Their logs get as many again. 0: no limit.</summary>
    public long WriteMemoryBytes { get; init; }

    /// <summary>Bytes of tables a second that are read and checked in the background, of all shards together. Default: 0, none.</summary>
    public long ScrubBytesPerSecond { get; init; }

    /// <summary>Ticks from the end of one reading of all tables to the beginning of the next. Default: 360,000, an hour.</summary>
    public long ScrubTicks { get; init; } = 360_000;

    /// <summary>Milliseconds of a tick. Default: 10; a tenth of a heartbeat, so that timeouts differ between nodes.</summary>
    public int TickMilliseconds { get; init; } = 10;

    /// <summary>Ticks until a request is given up. Default: 700 (7 s), etcd's 5 s plus two election timeouts.</summary>
    public int RequestTicks { get; init; } = 700;

    /// <summary>Ticks that an fsync of the log may take before the disk counts as stalled. Default: 500.</summary>
    public int StallTicks { get; init; } = 500;

    /// <summary>
    /// The maximum ticks for which a restarted member waits to learn whether a recovery has given it up, before it
    /// campaigns. Default: 0, it does not wait.
    /// </summary>
    public long StartWaitTicks { get; init; }

    /// <summary>
    /// True if one voter of each new group campaigns until a quorum answers. Default: false; the groups of
    /// <see cref="Bootstrap"/> then wait for an election timeout, and a voter of the others tries once.
    /// </summary>
    public bool ElectsAtOnce { get; init; }

    /// <summary>
    /// True if a member keeps handing leaderships over while its disk is nearly full. Default: true. It is false in the
    /// simulator's recorded seeds.
    /// </summary>
    public bool HandsOverWhileFull { get; init; } = true;

    /// <summary>Most bytes of commands in one entry; a single larger command still goes alone. Default: 1 MiB.</summary>
    public int MaxEntryBytes { get; init; } = 1024 * 1024;

    /// <summary>
    /// Bytes of committed entries that are applied before the node looks what else there is to do. Default: 256 KiB, about a
    /// millisecond's work, so that heartbeats are never late.
    /// </summary>
    public long SliceBytes { get; init; } = 256 * 1024;

    /// <summary>Most bytes of commands that wait on this node, per shard, before it refuses more. Default: 64 MiB.</summary>
    public long MaxWaitingBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// Bytes a second that a leader proposes, per shard, when flushes or merges begin to fall behind; less the further they are,
    /// down to an eighth. Default: 16 MiB; our own choice.
    /// </summary>
    public long SlowedWriteBytes { get; init; } = 16L * 1024 * 1024;

    /// <summary>Most linearizable reads that wait on this node, per shard, before it refuses more. Default: 100,000.</summary>
    public int MaxWaitingReads { get; init; } = 100_000;

    /// <summary>Bytes of flushed entries kept in the log, per shard, for followers that lag a little. Default: 16 MiB.</summary>
    public long LogRetainBytes { get; init; } = 16L * 1024 * 1024;

    /// <summary>
    /// Bytes that the logs of all shards may have in memory while followers get snapshots: what they need behind
    /// them is kept. A shard may keep <see cref="ShardCatchUpLogBytes"/> in any case. Default: 0, no more than that.
    /// </summary>
    public long CatchUpLogBytes { get; init; }

    /// <summary>Eight times <see cref="LogRetainBytes"/>, but at most a set <see cref="CatchUpLogBytes"/>.</summary>
    internal long ShardCatchUpLogBytes =>
        CatchUpLogBytes > 0 ? Math.Min(8 * LogRetainBytes, CatchUpLogBytes) : 8 * LogRetainBytes;

    /// <summary>Entries after which a shard is flushed though its memtable is not full, as etcd's --snapshot-count. Default: 100,000.</summary>
    public int FlushEntries { get; init; } = 100_000;

    /// <summary>Entries for which retried commands are recognized. Default: 10,000; some seconds of full load.</summary>
    public int DedupeEntries { get; init; } = 10_000;

    /// <summary>Ticks from the beginning of one comparison of a shard's replicas to that of the next. Default: 0, never.</summary>
    public long CheckTicks { get; init; }

    /// <summary>Ticks after which replicas are compared if the machine has forgotten something since they were. Default: 0, never.</summary>
    public long ForgottenCheckTicks { get; init; }

    /// <summary>Whether each replica asks for a comparison once it has started. Default: false.</summary>
    public bool ChecksAtStart { get; init; }

    /// <summary>
    /// Bytes of a state that a comparison reads in one tick. Default: 1 MiB, at most 100 MB a second: a part of what a disk gives,
    /// and a millisecond's work, so that flushes and compactions are not held up.
    /// </summary>
    public long CheckSliceBytes { get; init; } = 1024 * 1024;

    /// <summary>How this node takes part in placing copies. Default: null, it does not: what it holds is nobody's concern but its own.</summary>
    public PlacementConfig? Placement { get; init; }

    /// <summary>Ticks that a group has to sleep until it closes its files, and gives back the memory that it can fill again. Default: 1,000 (10 s).</summary>
    public long RestTicks { get; init; } = 1_000;

    /// <summary>
    /// Ticks between two looks for garbage in a shard's files; a fifth of it while the disk is nearly full. Default:
    /// 1,000 (10 s).
    /// </summary>
    public long GarbageTicks { get; init; } = 1_000;

    /// <summary>Ticks that a group has to sleep until what only memory and the log have of it goes to files. Default: 60,000, ten minutes.</summary>
    public long FlushAsleepTicks { get; init; } = 60_000;

    /// <summary>
    /// Does pieces of work that know nothing of each other, and returns when all are done; what one of them throws is thrown again. Default: one after another. A host with threads may do some at once.
    /// </summary>
    public Action<IReadOnlyList<Action>> Together { get; init; } = static works =>
    {
        foreach (Action work in works) { work(); }
    };

    /// <summary>
    /// Returns true if a nearly full disk still has room for the writes of <c>default</c>. Any thread. Default: false.
    /// </summary>
    public Func<bool> HasSpaceForDefault { get; init; } = static () => false;

    /// <summary>Wraps the data directory for <see cref="INodeVolumes.Files"/>. Default: it is used as it is.</summary>
    public Func<IFileSystem, IFileSystem> VolumeFiles { get; init; } = static files => files;

    /// <summary>
    /// True if a job renames damaged files, because the disk refuses that while a view has them open. Default: false,
    /// they are renamed at once.
    /// </summary>
    public bool DefersQuarantine { get; init; }

    /// <summary>For simulated runs. Default: null, as in production.</summary>
    public Buggify? Buggify { get; init; }

    /// <summary>True in simulations and tests, so that a late read of a payload fails. Default: false.</summary>
    public bool OverwritesFreedPayloads { get; init; }

    /// <summary>
    /// For simulated runs, whose machines are there before they are members: the id of the next one to be added, never one that
    /// was a member. Default: null, random ids.
    /// </summary>
    public Func<NodeId>? FreshNode { get; init; }

    /// <summary>Bytes of one piece of a snapshot on the wire. Default: 256 KiB.</summary>
    public int SnapshotChunkBytes { get; init; } = 256 * 1024;
}

/// <summary>What became of a request, as far as the client must know. Members tell each other the numbers: they never change.</summary>
public enum RequestOutcome
{
    /// <summary>Done: the command was applied, or the view may be read.</summary>
    Done,

    /// <summary>No leader was found in time. Nothing happened.</summary>
    NoLeader,

    /// <summary>Too much is waiting already. Nothing happened.</summary>
    TooBusy,

    /// <summary>The disk is nearly full. Nothing happened.</summary>
    NoSpace,

    /// <summary>This node has no such shard. Nothing happened.</summary>
    NoShard,

    /// <summary>The node is stopping. Nothing happened.</summary>
    Stopping,

    /// <summary>Time ran out, or the node stops, after the command was sent: it may have happened, or may happen yet.</summary>
    Unknown,

    /// <summary>The keyspace has reached its quota. Nothing happened.</summary>
    OverQuota,
}

/// <summary>By what a command is known in its shard's log: it takes effect once, however often it is sent, and by whichever member.</summary>
/// <param name="Session">The run of the node that took it from its client.</param>
/// <param name="Sequence">Its number there.</param>
/// <param name="First">What that node knew to be committed when it took it: no earlier entry can hold it.</param>
/// <param name="Level">That node's feature level. See <see cref="FeatureLevel.FloorOf"/>.</param>
public readonly record struct CommandIdentity(
    ulong Session, ulong Sequence, LogIndex First, int Level = FeatureLevel.First);

/// <summary>A command on its way. The node calls <see cref="Complete"/> exactly once, on its loop, unless it goes on elsewhere (<see cref="TryGoOn"/>).</summary>
public abstract class ProposeRequest
{
    /// <summary>The shard.</summary>
    public required ShardId Shard { get; set; }

    /// <summary>The command; not copied, unchanged until completion, and after it if <see cref="IsHeld"/>.</summary>
    public required ReadOnlyMemory<byte> Command { get; set; }

    /// <summary>
    /// To be asked within <see cref="Complete"/>: true if queues of the node still refer to this request or to its command, as they do when it is sent
    /// again while its entry is applied. Then neither may ever be used for another one.
    /// </summary>
    public bool IsHeld => IsQueued || Copies > 0;

    /// <summary>The entry of the shard's log that had the command; to be asked within <see cref="Complete"/>. Zero if it was in none, or that is not known.</summary>
    public LogIndex Entry { get; internal set; }

    /// <summary>Of a command that another member has taken before; null: it gets one here.</summary>
    public CommandIdentity? Identity { get; set; }

    /// <summary>The commands among which it keeps its place; null if it may overtake and be overtaken.</summary>
    public CommandOrder? Order { get; set; }

    /// <summary>Its shard's replica has left this node. Another member may go on with the command, under this identity alone.</summary>
    /// <param name="identity">Its identity from now on.</param>
    /// <param name="wasSent">It may be in the log already.</param>
    /// <returns>False: nobody is asked, and <see cref="Complete"/> follows.</returns>
    public virtual bool TryGoOn(in CommandIdentity identity, bool wasSent) => false;

    /// <summary>False if the caller has no memory for a large reply. The outcome is then Unknown. Quick.</summary>
    public virtual bool AdmitsReply(int bytes) => true;

    /// <summary>Takes the outcome; must be quick and must not throw.</summary>
    /// <param name="outcome">What happened.</param>
    /// <param name="reply">The machine's reply if done. Valid during the call only.</param>
    public abstract void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply);

    // What the node keeps of it while it waits.
    internal ulong Sequence { get; set; }

    internal LogIndex FirstIndex { get; set; }

    internal long DeadlineTick { get; set; }

    internal long SentTick { get; set; }

    internal bool WasSent { get; set; }

    internal bool IsQueued { get; set; }

    // How often its command waits to become part of an entry.
    internal int Copies { get; set; }

    // The sequence number of its predecessor in its order; 0 once that is applied.
    internal ulong After { get; set; }

    // The sequence number of the next request in its order; 0 if there is none yet.
    internal ulong Successor { get; set; }

    // It is queued again when its predecessor is sent or ends.
    internal bool IsParked { get; set; }

    // Nothing has happened, and nothing later in its order will.
    internal void Reject(RequestOutcome outcome)
    {
        Order?.Break();
        Complete(outcome, default);
    }
}

/// <summary>A read on its way. The node calls <see cref="Complete"/> exactly once, on its loop.</summary>
public abstract class ReadRequest
{
    /// <summary>The shard.</summary>
    public required ShardId Shard { get; set; }

    /// <summary>False if the caller has no memory for a large reply. The outcome is then Unknown. Quick.</summary>
    public virtual bool AdmitsReply(int bytes) => true;

    /// <summary>Takes the outcome; must be quick and must not throw.</summary>
    /// <param name="outcome">What happened.</param>
    /// <param name="view">If done: the view, to be disposed by the receiver. Else null.</param>
    public abstract void Complete(RequestOutcome outcome, IReadView? view);

    /// <summary>How fresh its view must be. What is bounded is read as linearizable: who could do with less has found that it is not to be had at once.</summary>
    public ReadLevel Level { get; set; }

    /// <summary>What it was given; set before it is completed as done.</summary>
    public ServedLevel Served { get; internal set; }

    /// <summary>
    /// What the shard's clock (<see cref="CommittedCommand.Clock"/>) shows as far as this node can tell, in milliseconds; set
    /// before a read is completed as done. A follower lags by the time that entries take to it, and runs on without a leader.
    /// </summary>
    public long Clock { get; internal set; }

    internal long DeadlineTick { get; set; }

    internal long PatientTick { get; set; }
}

/// <summary>A transfer of leadership on its way. The node calls <see cref="Complete"/> at most once, on its loop.</summary>
public abstract class HandOverRequest
{
    /// <summary>The shard.</summary>
    public required ShardId Shard { get; init; }

    /// <summary>The member that is to lead it.</summary>
    public required NodeId To { get; init; }

    /// <summary>Takes the outcome: true if that member leads now. Must be quick and must not throw.</summary>
    public abstract void Complete(bool isDone);

    internal long DeadlineTick { get; set; }
}

/// <summary>
/// Long work of the node: immutable input, touches nothing but files. Run on any thread, then given back by
/// <see cref="ShardLoop.JobDone"/>.
/// </summary>
public abstract class NodeJob
{
    /// <summary>For people.</summary>
    public abstract string Name { get; }

    /// <summary>True if nobody waits for it yet: requests and other jobs may go before it.</summary>
    public virtual bool IsMerge => false;

    /// <summary>The index of the loop to which the job returns.</summary>
    public int Loop { get; internal set; }

    /// <summary>The shard that the job works for; 0 for the node as a whole.</summary>
    public ShardId Shard { get; set; }

    /// <summary>The first shard of that shard's keyspace. Keyspaces take turns at the job threads.</summary>
    public ShardId Keyspace { get; set; }

    /// <summary>True for the cluster's shard and <c>default</c>, whose jobs go first and have a reserve.</summary>
    public bool IsSystem { get; set; }

    /// <summary>Does the work. Exceptions are given to <see cref="ShardLoop.JobDone"/>.</summary>
    public abstract void Run();
}

/// <summary>A change of state worth a line in the log.</summary>
/// <param name="Shard">The shard; 0 for the node as a whole.</param>
/// <param name="Name">Kebab-case and stable: "became-leader", "leader-changed", "snapshot-installed"...</param>
/// <param name="Detail">Key=value pairs for people and tools.</param>
public sealed record NodeEvent(ShardId Shard, string Name, string Detail)
{
    /// <summary>The name of the event that a peer knows this node by another data directory, and ignores it.</summary>
    public const string Disowned = "disowned";

    /// <summary>The name of the event that a recovery has given this node up, so that it must stop.</summary>
    public const string GivenUp = "given-up";

    /// <summary>True if an operator should look at once: data differs, or was lost by a disk.</summary>
    public bool IsAlarming { get; init; }
}

/// <summary>Comparisons of a shard's replicas since the node started, as this member has applied them.</summary>
/// <param name="Rounds">Comparisons begun.</param>
/// <param name="Mismatches">Replicas, of any member, whose state was found to differ from that of a majority.</param>
/// <param name="Undecided">Comparisons in which no majority agreed.</param>
/// <param name="Repairs">Times that this member's replica was set aside, to be filled anew: it differed, or its files were damaged.</param>
public readonly record struct CheckCounts(long Rounds, long Mismatches, long Undecided, long Repairs);

/// <summary>A shard as this node sees it.</summary>
/// <remarks>
/// DiskBytes is what its data takes: its tables, what only the node's log holds until the next flush, and the files of
/// a volume. During the election of a transfer, Leader is already its target; only Role shows that a replica leads.
/// </remarks>
public sealed record ShardStatus(
    ShardId Shard, ReplicaId Replica, Role Role, Term Term, ReplicaId Leader, NodeId LeaderNode, LogIndex Commit,
    LogIndex Applied, LogIndex LastIndex, bool IsLearner, long DiskBytes, ImmutableArray<ReplicaPlace> Members)
{
    /// <summary>Bytes of files that only reads under way still need; they are deleted then.</summary>
    public long HeldBytes { get; init; }

    /// <summary>The part of DiskBytes that is garbage in value files. No quota counts it.</summary>
    public long DeadBytes { get; init; }

    /// <summary>How far flushes and merges are behind, in thousandths: from 500 on writers are slowed, from 1000 on refused.</summary>
    public int WritePressure { get; init; }

    /// <summary>Bytes that merges have yet to bring to their level, though nothing more is written.</summary>
    public long DebtBytes { get; init; }

    /// <summary>Bytes that flushes have written since the engine was opened.</summary>
    public long FlushedBytes { get; init; }

    /// <summary>Bytes that merges have written since the engine was opened.</summary>
    public long MergedBytes { get; init; }

    /// <summary>Whom it voted for in its term, or none.</summary>
    public ReplicaId Vote { get; init; }

    /// <summary>Leaders seen since the node started, the same one again in a new term included.</summary>
    public long LeaderChanges { get; init; }

    /// <summary>What comparisons of the replicas came to.</summary>
    public CheckCounts Checks { get; init; }

    /// <summary>Bytes of tables that were read in the background and found good since the node started.</summary>
    public long ScrubbedBytes { get; init; }

    /// <summary>Tables that were read in the background and not found good since the node started.</summary>
    public long ScrubDamage { get; init; }

    /// <summary>True if the files in use are known to be corrupt.</summary>
    public bool IsDamaged { get; init; }

    /// <summary>What its machine has done since the node started.</summary>
    public OperationCounts Operations { get; init; }

    /// <summary>The number by which its clients know the state, as of <see cref="Applied"/>; 0 if they know none.</summary>
    public long Revision { get; init; }

    /// <summary>What it holds of transactions that span shards.</summary>
    public TransactionCounts Transactions { get; init; }

    /// <summary>Those of the members that are still learning, and have no vote.</summary>
    public ImmutableArray<NodeId> Learners { get; init; } = [];

    /// <summary>Those of the members that have no vote since a few suffice: in the cluster's own group alone.</summary>
    public ImmutableArray<NodeId> Standbys { get; init; } = [];
}
