using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>One committed command.</summary>
public readonly ref struct CommittedCommand
{
    /// <summary>Creates the command.</summary>
    public CommittedCommand(
        LogIndex index, HybridTime stampedAt, ReadOnlySpan<byte> payload, long clock = 0, ImmutableArray<ReplicaLocation> voters = default)
    {
        Index = index;
        StampedAt = stampedAt;
        Payload = payload;
        Clock = clock;
        Voters = voters.IsDefault ? [] : voters;
    }

    /// <summary>The index of the entry that carries the command. Several commands may share one entry.</summary>
    public LogIndex Index { get; }

    /// <summary>
    /// The time at which the leader created the entry, according to a majority of the members' wall clocks. The time
    /// can move backward between entries if those clocks were set too far ahead.
    /// </summary>
    public HybridTime StampedAt { get; }

    /// <summary>
    /// The value of the shard's monotonic clock when the leader created the entry. The clock is the sum of the
    /// milliseconds that each leader measured during its own leadership, and does not depend on any wall clock. No
    /// interval counts twice, so the clock runs no faster than real time, apart from clock drift.
    /// </summary>
    public long Clock { get; }

    /// <summary>The bytes that were proposed.</summary>
    public ReadOnlySpan<byte> Payload { get; }

    /// <summary>
    /// The approximate number of keys to write in one step. A command that writes more keys, and is the only command in
    /// its entry, may run in steps (see <see cref="IStateMachine.IsUnfinished"/>). The value may differ between
    /// replicas. <see cref="int.MaxValue"/> means that the command must complete in one step.
    /// </summary>
    public int MaxKeysPerStep { get; init; } = int.MaxValue;

    /// <summary>
    /// True if a caller on this node waits for the reply. Otherwise the replica keeps the reply only if it is short, in
    /// order to answer a retry, so the machine may leave a reply empty if it would exceed
    /// <see cref="ShortReplyBytes"/>. A large reply is thus built only on the member that received the request, and
    /// never during log replay.
    /// </summary>
    public bool IsAwaited { get; init; } = true;

    /// <summary>
    /// The payload of the log entry, which contains <see cref="Payload"/> and stays valid until the command is
    /// complete. Empty if the caller does not provide it.
    /// </summary>
    public ReadOnlyMemory<byte> Entry { get; init; }

    /// <summary>Lets the machine apply the command in steps. Null if the command must be applied in one step.</summary>
    public ICommandSteps? Steps { get; init; }

    /// <summary>The maximum size of a reply that the machine must build even if no caller waits for it.</summary>
    public const int ShortReplyBytes = 512;

    /// <summary>
    /// The <see cref="FeatureLevel"/> that all members of the group supported when the entry was created. The level is
    /// the same on every replica.
    /// </summary>
    public int Level { get; init; } = FeatureLevel.Newest;

    /// <summary>
    /// The shard's voters as of the entry, sorted by id. In joint consensus, these are the voters of the incoming
    /// configuration. The list is the same on every replica.
    /// </summary>
    public ImmutableArray<ReplicaLocation> Voters { get; }
}

/// <summary>
/// The replicated state machine to which a shard's log is applied. The machine must be deterministic: the same state
/// and command produce the same state and reply on every node and in every build. It uses no clock, no randomness, and
/// no I/O except through the store. All its state is in the store, and <see cref="Open"/> rebuilds its in-memory state
/// from the store.
/// </summary>
/// <remarks>
/// The host is the replica that runs the machine. The host periodically publishes the machine's writes, which makes
/// them visible to readers. Commands and keys that begin with byte 0 are reserved for the host. Every method that takes
/// a command, except <see cref="Apply"/>, is also called with the host's commands.
/// </remarks>
public interface IStateMachine
{
    /// <summary>
    /// Sets the hash slots that the shard owned when it was created. The host calls this method before
    /// <see cref="Open"/>, unless the shard stores the whole keyspace. When the machine applies a command for a slot
    /// that it does not own, it rejects the command. After a split, the smaller slot range in the stored state takes
    /// precedence over the initial range.
    /// </summary>
    void SetInitialSlots(SlotRange slots)
    {
    }

    /// <summary>
    /// Loads the in-memory state from the store. The host calls it before the first command, and again after a snapshot
    /// has replaced the store.
    /// </summary>
    void Open(IStoreReader store);

    /// <summary>
    /// Applies one command. A rejection is a reply, never an exception, because every replica must reach the same
    /// result.
    /// </summary>
    /// <param name="command">The command. The machine replies with a rejection if it cannot decode the payload.</param>
    /// <param name="store">The shard's state. Reads see all earlier writes, including those of this command.</param>
    /// <param name="reply">An empty buffer for the reply, which the host returns to the proposer.</param>
    void Apply(in CommittedCommand command, IStoreWriter store, ByteWriter reply);

    /// <summary>
    /// True if the last command was the only command in its entry and is not complete. The replica continues its other
    /// work, and calls <see cref="Apply"/> with the same command until the command completes. The writes of each step
    /// are published, and the machine records its progress in the store, so the progress survives a crash. A command of
    /// any size thus needs only bounded memory.
    /// </summary>
    bool IsUnfinished => false;

    /// <summary>
    /// The size of the last command's reply, plus any other memory that the machine charges to that command. The value
    /// must be the same on every replica. Replies stay in memory until their entry is published. Once the total for an
    /// entry exceeds a limit, the host therefore skips the entry's remaining commands, and their proposers retry them.
    /// A machine whose clients rely on the order of concurrent commands must return 0.
    /// </summary>
    long ReplyBytes => 0;

    /// <summary>
    /// True if the leader should put the command into a separate log entry, because the command may run in steps.
    /// </summary>
    bool NeedsOwnEntry(ReadOnlySpan<byte> command) => false;

    /// <summary>
    /// Prefetches the keys that <see cref="Apply"/> will read for a command that is not yet committed. The disk reads
    /// of all such commands then overlap with the log's fsync. This method changes no state, and may do nothing.
    /// </summary>
    void PrefetchFor(ReadOnlySpan<byte> command, IStoreWriter store)
    {
    }

    /// <summary>
    /// Releases memory that the machine does not need, especially memory shared with other machines. The host calls it
    /// when the replica becomes idle or closes.
    /// </summary>
    void TrimMemory()
    {
    }

    /// <summary>
    /// Classifies a command for admission control. Any node may call this method before the command is in the log.
    /// Reads no state.
    /// </summary>
    /// <param name="command">
    /// The command. A command that the machine cannot decode is classified as <see cref="CommandUrgency.Ordinary"/>.
    /// </param>
    CommandUrgency UrgencyOf(ReadOnlySpan<byte> command) => CommandUrgency.Ordinary;

    /// <summary>
    /// True if the machine enforces the storage quota itself, like etcd with its NOSPACE alarm. The host then does not
    /// enforce the quota.
    /// </summary>
    bool HasQuotaAlarm => false;

    /// <summary>True if the host refuses this command while the keyspace is over its quota. Reads no state.</summary>
    bool NeedsQuota(ReadOnlySpan<byte> command) => UrgencyOf(command) == CommandUrgency.Ordinary;

    /// <summary>
    /// See <see cref="IClusterMachine.ChangesMembers"/>. False if the machine is not an <see cref="IClusterMachine"/>.
    /// </summary>
    bool ChangesMembers(ReadOnlySpan<byte> command) => this is IClusterMachine cluster && cluster.ChangesMembers(command);

    /// <summary>
    /// See <see cref="IClusterMachine.ValidateMemberChange"/>. Null if the machine is not an
    /// <see cref="IClusterMachine"/>.
    /// </summary>
    MemberVerdict? ValidateMemberChange(ReadOnlySpan<byte> command, ImmutableArray<MemberHealth> members, NodeId newMemberId, IStoreReader store) =>
        (this as IClusterMachine)?.ValidateMemberChange(command, members, newMemberId, store);

    /// <summary>
    /// The time of the machine's next timer on the shard's clock, or null if there is no timer. The value may be
    /// earlier than the actual deadline, but never later. Every replica tracks the value, because any replica may
    /// become leader. Only <see cref="Open"/>, <see cref="Apply"/>, <see cref="OnEntryTime"/> and
    /// <see cref="ApplyTimer(LogIndex, long, int, IStoreWriter)"/> change it.
    /// </summary>
    long? NextDeadline => null;

    /// <summary>
    /// The background tasks that delete expired rows, for rows that need not be deleted promptly. Log entries identify
    /// each task by its index in this list.
    /// </summary>
    ImmutableArray<Cleanup> Cleanups => [];

    /// <summary>
    /// Passes an entry's clock and timestamp to a machine whose deadlines are wall-clock times. The host calls it for
    /// every entry, after the commands and before the timer.
    /// </summary>
    /// <param name="clock">See <see cref="CommittedCommand.Clock"/>.</param>
    /// <param name="stamp">See <see cref="CommittedCommand.StampedAt"/>.</param>
    /// <param name="level">See <see cref="CommittedCommand.Level"/>.</param>
    /// <param name="store">The shard's state.</param>
    void OnEntryTime(long clock, HybridTime stamp, int level, IStoreWriter store)
    {
    }

    /// <summary>
    /// Called with the last applied index whenever the host publishes the state, including after it installs a
    /// snapshot. Replicas publish at different entries, so replicated state must not depend on this call.
    /// </summary>
    void OnPublished(LogIndex index, IStoreReader store)
    {
    }

    /// <summary>
    /// True if a leader must propose the command from <see cref="EncodeReachability"/> when it is elected, and whenever
    /// a member becomes unreachable.
    /// </summary>
    bool TracksReachability => false;

    /// <summary>
    /// Returns a command that tells the machine which members are reachable. All other members may have failed. Reads
    /// no state.
    /// </summary>
    ReadOnlyMemory<byte> EncodeReachability(IEnumerable<NodeId> reachable) => default;

    /// <summary>True if leaders must record outages in the log, for <see cref="OnOutage"/>.</summary>
    bool CountsOutages => false;

    /// <summary>
    /// Reports that the shard's clock was stopped, because the shard had no leader, was paused, or was restored from a
    /// backup. The host calls this method before the next command.
    /// </summary>
    /// <param name="clock">See <see cref="CommittedCommand.Clock"/>.</param>
    /// <param name="now">The Unix time in milliseconds.</param>
    /// <param name="maxMilliseconds">An upper bound on the length of the outage.</param>
    /// <param name="store">The shard's state.</param>
    void OnOutage(long clock, long now, long maxMilliseconds, IStoreWriter store)
    {
    }

    /// <summary>
    /// Runs the timers that are due, or a bounded number of them. Like a command, this method runs on every replica at
    /// the same log position. The host proposes a timer entry some time after <see cref="NextDeadline"/>, and proposes
    /// further timer entries while that deadline is in the past.
    /// </summary>
    /// <param name="index">The index of the timer entry. The timers run after that entry's commands.</param>
    /// <param name="due">
    /// A time on the shard's clock. A timer is due if and only if its deadline is at or before this time.
    /// </param>
    /// <param name="level">See <see cref="CommittedCommand.Level"/>.</param>
    /// <param name="store">The shard's state.</param>
    void ApplyTimer(LogIndex index, long due, int level, IStoreWriter store) => ApplyTimer(index, due, store);

    /// <summary>The overload for a machine whose timers do not depend on the feature level.</summary>
    void ApplyTimer(LogIndex index, long due, IStoreWriter store)
    {
    }

    /// <summary>
    /// See <see cref="IClusterMachine.Keyspaces"/>. Empty if the machine is not an <see cref="IClusterMachine"/>.
    /// </summary>
    KeyspaceList Keyspaces => (this as IClusterMachine)?.Keyspaces ?? KeyspaceList.Empty;

    /// <summary>
    /// The version of the cluster's users and permissions that this machine has applied. While the cluster-wide lock
    /// against anonymous clients is set, the host serves a keyspace only if this version includes that lock.
    /// </summary>
    AccessVersion Access => AccessVersion.None;

    /// <summary>
    /// True for a command that updates the machine's copy of the cluster's users or of the cluster-wide lock. Reads no
    /// state.
    /// </summary>
    bool ChangesAccess(ReadOnlySpan<byte> command) => false;

    /// <summary>
    /// Writes the changes that the machine buffered across several commands to the store. The host calls this method
    /// before it publishes the effects of those commands.
    /// </summary>
    void FlushBufferedWrites(IStoreWriter store);

    /// <summary>
    /// The number of leading bytes of a key that go into the SST files' filters, as with RocksDB's prefix extractor.
    /// See <see cref="IStoreReader.TryGetFirst"/>.
    /// </summary>
    int FilterPrefixLength(ReadOnlySpan<byte> key);

    /// <summary>
    /// True if each key under one filter prefix is written only once, and newer keys sort before older keys. The keys
    /// of a prefix in a memtable then precede all keys of that prefix in SST files, so
    /// <see cref="IStoreReader.TryGetFirst"/> can skip the SST files if it finds a match in a memtable.
    /// </summary>
    bool SortsNewestFirst => false;

    /// <summary>
    /// Returns a sequence number that increases with the time at which a key was written, or 0 if the key does not
    /// encode such a number. It is used only if <see cref="SortsNewestFirst"/> is true. Under one filter prefix, either
    /// all keys have a sequence number or none does, and higher numbers sort first.
    /// <see cref="IStoreReader.TryGetFirst"/> can thus skip SST files that are older than the best match found so far.
    /// </summary>
    ulong WriteSequenceOf(ReadOnlySpan<byte> key) => 0;

    /// <summary>
    /// True if the key's value is large, and rarely changed or read. The engine then writes the value once to a value
    /// file (a blob file, in RocksDB's terms), and compactions move only a reference. The result must depend on the key
    /// alone, and must never change. Older releases cannot open a store that has value files, so only machine types
    /// that do not exist in those releases may return true.
    /// </summary>
    bool UsesValueFile(ReadOnlySpan<byte> key) => false;

    /// <summary>
    /// Allows the engine to keep a large value in a value file, and returns the length of the prefix that must stay in
    /// the SST file as the value's <see cref="ValueHead"/>. Returns null to keep the whole value in the SST file.
    /// Background flushes and compactions call this method, so it must read no state.
    /// </summary>
    int? HeadLength(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => null;

    /// <summary>
    /// Creates the filter that selects the records that a compaction may drop, or returns null to keep all records. The
    /// engine calls this method when a compaction starts.
    /// </summary>
    /// <param name="store">The current state. It is valid only during this call.</param>
    ICompactionFilter? CreateCompactionFilter(IStoreReader store);

    /// <summary>
    /// A counter that increases by about one for each record that becomes garbage for compaction filters. It never
    /// decreases. The host uses it to decide when a compaction is worthwhile.
    /// </summary>
    long GarbageCount => 0;

    /// <summary>The machine's operation counters.</summary>
    OperationCounts Operations => default;

    /// <summary>The client-visible revision after the last command, or 0 if the protocol has no revisions.</summary>
    long Revision => 0;

    /// <summary>
    /// Creates the hasher for consistency checks. Replicas that have applied the same entries get the same hash,
    /// regardless of their file layout. The default hashes all records that the filter from
    /// <see cref="CreateCompactionFilter"/> would keep.
    /// </summary>
    IStateHasher NewHasher() => new RecordHasher(CreateCompactionFilter);

    /// <summary>
    /// Reports that a consistency check found no majority with the same state, so the correct state is unknown. Every
    /// replica calls this method at the same log position, before <see cref="FlushBufferedWrites"/>.
    /// </summary>
    void MarkDiverged(IStoreWriter store)
    {
    }

    /// <summary>
    /// The rules for restoring a dump (a logical backup) into a running shard, or null if the machine does not support
    /// such a restore.
    /// </summary>
    IRestoreRules? Restore => null;

    /// <summary>The machine's interface for cross-shard transactions, or null if it does not support them.</summary>
    IShardTransactions? Transactions => null;

    /// <summary>
    /// False if a standby replica (a learner in a second region) must delay one of the machine's own commands, because
    /// the command depends on an entry that another shard has not applied yet. That entry must have been committed
    /// before the command was proposed.
    /// </summary>
    bool AreDependenciesMet(ReadOnlySpan<byte> command, IStandbyShards others) => true;

    /// <summary>
    /// The machine's own consistency checks, which are used while the cluster's feature level is below
    /// <see cref="FeatureLevel.HostChecks"/>, or null if there are none.
    /// </summary>
    ILegacyChecks? LegacyChecks => null;
}

/// <summary>
/// Drops records that no reader can request any more. The filter is called once for each key of the merged input, in
/// key order. Each instance is used by a single compaction, which may run on any thread.
/// </summary>
public interface ICompactionFilter
{
    /// <summary>True to keep the record.</summary>
    /// <param name="key">The key, which is greater than the key of the previous call.</param>
    /// <param name="value">
    /// The key's newest value, or only the <see cref="ValueHead"/> if the value is in a value file.
    /// </param>
    /// <param name="isBottommost">
    /// True only if the compaction includes every older record under the key's filter prefix
    /// (<see cref="IStateMachine.FilterPrefixLength"/>). It is not enough that no older SST file overlaps the
    /// compaction's key range. A tombstone written by the machine hides records that sort after it, and those records
    /// may lie beyond that key range, in the next SST file of the same level or in an older SST file.
    /// </param>
    bool Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isBottommost);
}

/// <summary>
/// The admission control class of a command, which decides whether the command is admitted when resources are scarce.
/// </summary>
public enum CommandUrgency
{
    /// <summary>
    /// Rejected while the disk is nearly full, and while the storage engine is behind with its background work.
    /// </summary>
    Ordinary,

    /// <summary>
    /// The command frees space, or needs almost no space and completes work that other operations wait for. It is
    /// admitted while the disk is nearly full, and uses the reserved space.
    /// </summary>
    FreesSpace,

    /// <summary>
    /// The command extends a deadline, such as that of a lease, and needs almost no space. It is admitted while the
    /// disk is nearly full or the storage engine is behind with its background work. The shard's clock keeps running in
    /// those conditions, so a lease would otherwise expire although its owner renewed it in time.
    /// </summary>
    MovesDeadline,
}
