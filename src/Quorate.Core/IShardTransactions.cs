namespace Quorate.Core;

/// <summary>
/// A shard's statistics of cross-shard transactions. They use two-phase commit, and a transaction's work on one shard
/// is called a part. See Transactions/DESIGN.md in Quorate.StateMachines.
/// </summary>
/// <param name="Prepared">The parts that hold locks and wait for a decision.</param>
/// <param name="Locks">The locks of those parts.</param>
/// <param name="Records">The commit records that the shard keeps as a coordinator.</param>
public readonly record struct TransactionCounts(int Prepared, int Locks, long Records)
{
    /// <summary>
    /// The shard's monotonic clock at the last periodic check of the age of unfinished transactions. The check runs
    /// twice a second while there are any.
    /// </summary>
    public long AgesCheckedAt { get; init; }

    /// <summary>The parts that were older than 2 s at the last check. Recovery asks for their outcome.</summary>
    public int Stale { get; init; }

    /// <summary>The parts that were older than 10 s at the last check.</summary>
    public int Overdue { get; init; }

    /// <summary>
    /// The number of active barriers (gates) that reject new parts, so that existing locks are released. Blocked
    /// requests, splits, backups and keyspace deletions set them.
    /// </summary>
    public int ClosedGates { get; init; }

    /// <summary>
    /// True while the shard refuses all new parts for a moment, so that all locks are released. See
    /// <see cref="IShardTransactions.BeginDrain"/>.
    /// </summary>
    public bool IsDraining { get; init; }

    /// <summary>
    /// The parts whose results at commit differed from those computed when they were prepared, since the node started.
    /// </summary>
    public long Mismatches { get; init; }

    /// <summary>The keys with the latest conflicts; null if the replica has seen none.</summary>
    public Contention? Contention { get; init; }
}

/// <summary>
/// A condition on another shard's progress, for which a standby replica waits before it applies a command. Standby
/// replicas are learners in a second region. They apply the steps of a transaction in order across shards, so that a
/// failover keeps it atomic. Once the condition holds, it stays true.
/// </summary>
/// <param name="Applied">The index that the shard must have applied.</param>
/// <param name="Step">
/// A code for the step of two-phase commit that the shard must also have applied, or 0 for none. See
/// <see cref="IShardTransactions.HasStep"/>.
/// </param>
/// <param name="Driver">The id of the driver, which runs the transaction on the member that received it.</param>
/// <param name="Sequence">The driver's sequence number for this attempt at the transaction.</param>
public readonly record struct ShardDependency(LogIndex Applied, byte Step = 0, ulong Driver = 0, ulong Sequence = 0);

/// <summary>Access to the standby region's replicas of the other shards.</summary>
public interface IStandbyShards
{
    /// <summary>
    /// True if the condition holds on the shard's standby replica, or if the caller need not wait for it, for example
    /// because the shard was deleted.
    /// </summary>
    bool IsSatisfied(ShardId shard, ShardDependency fact);
}

/// <summary>
/// The interface through which a replica inspects and controls its state machine's cross-shard transactions.
/// </summary>
public interface IShardTransactions
{
    /// <summary>The current counts.</summary>
    TransactionCounts Counts { get; }

    /// <summary>
    /// The time, by the shard's clock, until which a backup has paused writes; 0 if there is no such pause.
    /// </summary>
    long WritesPausedUntil { get; }

    /// <summary>Records that an entry has applied a non-transactional write during such a pause.</summary>
    void RecordWriteDuringPause(LogIndex entry, IStoreWriter store);

    /// <summary>
    /// The admission control class of a transaction command; null for any other command. Reads no state.
    /// </summary>
    CommandUrgency? UrgencyOf(ReadOnlySpan<byte> command);

    /// <summary>
    /// True if the command is a Prepare or Decide that may add data, and so is subject to the quota. Reads no state.
    /// </summary>
    bool NeedsQuota(ReadOnlySpan<byte> command);

    /// <summary>
    /// False if a standby replica must delay the command, because it depends on an earlier step of its transaction that
    /// another shard has not applied yet.
    /// </summary>
    /// <param name="command">Any committed command that is about to be applied.</param>
    /// <param name="store">The shard's state before the command's entry.</param>
    /// <param name="others">The other shards.</param>
    bool AreDependenciesMet(ReadOnlySpan<byte> command, IStoreReader store, IStandbyShards others);

    /// <summary>True if a snapshot of this shard contains the step that another shard waits for. Thread-safe.</summary>
    bool HasStep(ShardDependency fact, IReadView view);

    /// <summary>
    /// Rejects new parts for 2 s, so that all locks are released. It does nothing if a part is already older than 2 s,
    /// because that part's locks would probably outlast the pause.
    /// </summary>
    void BeginDrain(long clock, IStoreWriter store);

    /// <summary>Accepts new parts again.</summary>
    void EndDrain(IStoreWriter store);
}
