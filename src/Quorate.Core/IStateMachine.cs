using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>One committed command.</summary>
public readonly ref struct CommittedCommand
{
    /// <summary>Creates the command.</summary>
    public CommittedCommand(
        LogIndex index, HybridTime stampedAt, ReadOnlySpan<byte> payload, long clock = 0, ImmutableArray<ReplicaPlace> voters = default)
    {
        Index = index;
        StampedAt = stampedAt;
        Payload = payload;
        Clock = clock;
        Voters = voters.IsDefault ? [] : voters;
    }

    /// <summary>The entry it came in. Several commands may share one entry.</summary>
    public LogIndex Index { get; }

    /// <summary>The agreed time at which the leader made the entry. It goes back if the clocks were ahead.</summary>
    public HybridTime StampedAt { get; }

    /// <summary>
    /// The shard's clock when the leader made the entry: milliseconds that leaders have measured, each for the time it led, with
    /// no wall clock. Never goes back. It counts no time twice, so it is never faster than real time but for clock drift.
    /// </summary>
    public long Clock { get; }

    /// <summary>The bytes that were proposed.</summary>
    public ReadOnlySpan<byte> Payload { get; }

    /// <summary>
    /// Keys that may be written at once, about: a command that writes more, and is alone in its entry, may be done in steps; see <see cref="IStateMachine.IsUnfinished"/>.
    /// <see cref="int.MaxValue"/>: it must be done at once. Another number on each replica.
    /// </summary>
    public int MostAtOnce { get; init; } = int.MaxValue;

    /// <summary>
    /// True if somebody on this node waits for the reply. If not, it is remembered only if it is short, in case that the command comes again: the machine need not
    /// make one of more than <see cref="ShortReplyBytes"/>, and leaves it empty then. So what members hold and read for an answer is the asker's alone, and none is
    /// made when the log is replayed.
    /// </summary>
    public bool IsAwaited { get; init; } = true;

    /// <summary>
    /// Memory that holds <see cref="Payload"/> until the command is complete; empty if there is none.
    /// </summary>
    public ReadOnlyMemory<byte> Entry { get; init; }

    /// <summary>Lets the machine apply the command in steps; null if it must be applied at once.</summary>
    public ICommandSteps? Steps { get; init; }

    /// <summary>Longest reply that is made though nobody waits for it.</summary>
    public const int ShortReplyBytes = 512;

    /// <summary>What all members of the group could do when the entry was made; see <see cref="FeatureLevel"/>. The same for every replica.</summary>
    public int Level { get; init; } = FeatureLevel.Newest;

    /// <summary>The shard's voters as of the entry, in order of their ids; of a joint membership those to come. The same for every replica.</summary>
    public ImmutableArray<ReplicaPlace> Voters { get; }
}

/// <summary>
/// What a shard's log is applied to. Equal states and equal commands give equal states and replies, on every node and in
/// every build: no clock, no randomness, no I/O but the store. All its state is in the store; what it keeps in memory
/// can be read back by <see cref="Open"/>.
/// </summary>
/// <remarks>
/// No command of a machine begins with 0, and no key: those are the host's. Whatever takes a command but <see cref="Apply"/> is asked about the host's too.
/// </remarks>
public interface IStateMachine
{
    /// <summary>
    /// Says which keys of its keyspace the shard had when it was made. Called before all else, if these are not all: the machine refuses others where it applies their commands. If the state
    /// says that it has fewer by now, that counts.
    /// </summary>
    void Hold(SlotRange slots)
    {
    }

    /// <summary>Reads what it keeps in memory. Called before the first command, and again after a snapshot replaced the store.</summary>
    void Open(IStoreReader store);

    /// <summary>Applies one command. A refusal is a reply, never an exception: every replica must come to it alike.</summary>
    /// <param name="command">The command. A payload this machine cannot read gets a refusal as its reply.</param>
    /// <param name="store">Reads and writes; read-your-writes within and across commands.</param>
    /// <param name="reply">Empty; the machine writes its reply, which goes back to whoever proposed.</param>
    void Apply(in CommittedCommand command, IStoreWriter store, ByteWriter reply);

    /// <summary>
    /// True if the last command was alone and is not done: its replica goes on living, and calls <see cref="Apply"/> with it again, until it is. Each step is published,
    /// and the machine finds in the store how far it has come, after a crash too. So a command may be as large as it likes, and memory is not.
    /// </summary>
    bool IsUnfinished => false;

    /// <summary>
    /// The size of the last command's reply, which every replica must count alike. Replies stay in memory until their
    /// entry is published, so the host skips the rest of an entry whose replies are large, and the members send those
    /// commands again. A machine whose clients rely on the order of concurrent commands must return 0.
    /// </summary>
    long ReplyBytes => 0;

    /// <summary>True if a leader should give the command an entry of its own, since it may take steps.</summary>
    bool StandsAlone(ReadOnlySpan<byte> command) => false;

    /// <summary>
    /// Tells the store what <see cref="Apply"/> will look up for a command that is not committed yet: then the disk works while the
    /// log is synced, for all commands at once. Changes nothing, and may tell nothing.
    /// </summary>
    void PrefetchFor(ReadOnlySpan<byte> command, IStoreWriter store)
    {
    }

    /// <summary>Gives back memory that it can do without, above all what it shares with others: nothing is asked of it for a while, or ever again.</summary>
    void Rest()
    {
    }

    /// <summary>What is at stake if this command is refused for now. Asked on any node before the command is in the log; reads no state.</summary>
    /// <param name="command">The command; one that this machine cannot read is ordinary.</param>
    CommandUrgency UrgencyOf(ReadOnlySpan<byte> command) => CommandUrgency.Ordinary;

    /// <summary>True if the machine's protocol enforces the quota by an alarm, so the host does not.</summary>
    bool HasQuotaAlarm => false;

    /// <summary>True if the host refuses this command while the keyspace is over its quota. Reads no state.</summary>
    bool NeedsQuota(ReadOnlySpan<byte> command) => UrgencyOf(command) == CommandUrgency.Ordinary;

    /// <summary>As <see cref="IClusterMachine.ChangesMembers"/>; false for a machine that is none.</summary>
    bool ChangesMembers(ReadOnlySpan<byte> command) => this is IClusterMachine cluster && cluster.ChangesMembers(command);

    /// <summary>As <see cref="IClusterMachine.JudgeMembers"/>; null from a machine that is none.</summary>
    MemberVerdict? JudgeMembers(ReadOnlySpan<byte> command, ImmutableArray<MemberFact> members, NodeId fresh, IStoreReader store) =>
        (this as IClusterMachine)?.JudgeMembers(command, members, fresh, store);

    /// <summary>
    /// When the machine has something to do by itself, as a time of the shard's clock; null if never. It may be too early, never
    /// too late. Any replica may lead next, so each knows it; it changes with <see cref="Open"/>, <see cref="Apply"/>,
    /// <see cref="NoteTime"/> and <see cref="ApplyTimer(LogIndex, long, int, IStoreWriter)"/> only.
    /// </summary>
    long? NextDeadline => null;

    /// <summary>What frees the rows that expire without a deadline. The log names each by its place here.</summary>
    ImmutableArray<Cleanup> Cleanups => [];

    /// <summary>
    /// Gives both times of an entry to a machine whose deadlines are dates. The host calls it for every entry, after
    /// the commands and before the timer.
    /// </summary>
    /// <param name="clock">As <see cref="CommittedCommand.Clock"/>.</param>
    /// <param name="stamp">As <see cref="CommittedCommand.StampedAt"/>.</param>
    /// <param name="level">As <see cref="CommittedCommand.Level"/>.</param>
    /// <param name="store">Reads and writes.</param>
    void NoteTime(long clock, HybridTime stamp, int level, IStoreWriter store)
    {
    }

    /// <summary>
    /// Names the last entry that the state includes, after a snapshot and whenever views advance. Replicas get it at
    /// different entries, so no state may depend on it.
    /// </summary>
    void NoteApplied(LogIndex index, IStoreReader store)
    {
    }

    /// <summary>True if a leader must propose a <see cref="ReachNotice"/> when it may have lost a member.</summary>
    bool WatchesMembers => false;

    /// <summary>Returns the command that says that all but these members may have failed. Reads no state.</summary>
    ReadOnlyMemory<byte> ReachNotice(IEnumerable<NodeId> reachable) => default;

    /// <summary>True if leaders must record outages in the log, for <see cref="NoteOutage"/>.</summary>
    bool CountsOutages => false;

    /// <summary>
    /// Says that the shard's clock has stood still: without a leader, during a pause, or since a backup. The host calls
    /// it before the next command.
    /// </summary>
    /// <param name="clock">As <see cref="CommittedCommand.Clock"/>.</param>
    /// <param name="now">The Unix time in milliseconds.</param>
    /// <param name="maxMilliseconds">The outage was no longer than this.</param>
    /// <param name="store">Reads and writes.</param>
    void NoteOutage(long clock, long now, long maxMilliseconds, IStoreWriter store)
    {
    }

    /// <summary>
    /// Does what was due, or the first part of it: as a command, a step of every replica at the same place of the log. The host
    /// sends one some time after <see cref="NextDeadline"/> has come, and the next as long as that is not later.
    /// </summary>
    /// <param name="index">The entry it came in, after the commands of that entry.</param>
    /// <param name="due">All that was to be done by this time of the shard's clock is due, and nothing else.</param>
    /// <param name="level">As <see cref="CommittedCommand.Level"/>.</param>
    /// <param name="store">Reads and writes.</param>
    void ApplyTimer(LogIndex index, long due, int level, IStoreWriter store) => ApplyTimer(index, due, store);

    /// <summary>The same, for a machine that does the same at every level.</summary>
    void ApplyTimer(LogIndex index, long due, IStoreWriter store)
    {
    }

    /// <summary>As <see cref="IClusterMachine.Keyspaces"/>; none in a machine that is none.</summary>
    KeyspaceList Keyspaces => (this as IClusterMachine)?.Keyspaces ?? KeyspaceList.Empty;

    /// <summary>
    /// The copy of the cluster's users that it has applied. While the cluster is locked, the host serves a keyspace
    /// only if this says so too.
    /// </summary>
    AccessMark Access => AccessMark.None;

    /// <summary>True for a command that brings the cluster's users or its lock. Reads no state.</summary>
    bool ChangesAccess(ReadOnlySpan<byte> command) => false;

    /// <summary>Writes what it kept back while it applied several commands. Called before their effects are published.</summary>
    void Finish(IStoreWriter store);

    /// <summary>How many leading bytes of a key go into the filters of files; see <see cref="IStoreReader.TryGetFirst"/>.</summary>
    int FilterPrefixLength(ReadOnlySpan<byte> key);

    /// <summary>
    /// True if of the keys under one filter prefix each is written only once, and one written later sorts before those written earlier.
    /// What memory holds of a prefix then comes before all that files hold, and <see cref="IStoreReader.TryGetFirst"/> need not ask them.
    /// </summary>
    bool SortsNewestFirst => false;

    /// <summary>
    /// Only asked if <see cref="SortsNewestFirst"/>: when a key was written, as a number that grows; 0 if the key does not tell. Under one filter prefix all keys tell or none does, and the one with the greater number sorts
    /// first: so <see cref="IStoreReader.TryGetFirst"/> need not ask files in which all is older than what it has found.
    /// </summary>
    ulong WrittenAt(ReadOnlySpan<byte> key) => 0;

    /// <summary>
    /// True if the key's value is large, seldom changed and read little: it is then written to files once, and merges move only its place. The key alone decides, and always alike. Builds that do
    /// not know such files cannot open the store: only for machines that they do not know either.
    /// </summary>
    bool IsBulk(ReadOnlySpan<byte> key) => false;

    /// <summary>
    /// Allows the engine to keep a large value in a value file, and returns how many of its first bytes must stay in
    /// the table, as its <see cref="ValueHead"/>. Null forbids it. Jobs call this, so it reads no state.
    /// </summary>
    int? HeadLength(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => null;

    /// <summary>Says which records a compaction may drop, or null to keep all. Called when a compaction starts.</summary>
    /// <param name="store">The store as of now; read what is needed before returning.</param>
    ICompactionFilter? CreateCompactionFilter(IStoreReader store);

    /// <summary>
    /// A count that grows by about one with each record that compaction filters may drop from now on; never goes back. By it the host
    /// tells when files are worth rewriting.
    /// </summary>
    long Forgotten => 0;

    /// <summary>What it has done so far; see <see cref="OperationCounts"/>.</summary>
    OperationCounts Operations => default;

    /// <summary>The number by which its clients know the state as of the last command; 0 if they know none.</summary>
    long Revision => 0;

    /// <summary>
    /// What replicas of this machine are compared by: hashes that are equal if they have applied the same entries, whatever their files look like. By default of all
    /// records that <see cref="CreateCompactionFilter"/> would keep.
    /// </summary>
    IStateHasher NewHasher() => new RecordHasher(CreateCompactionFilter);

    /// <summary>
    /// Replicas were compared, and no majority has the same state: nobody can tell whose is right. A step of every replica at the same place of the log; called before
    /// <see cref="Finish"/>, as after a command.
    /// </summary>
    void MarkDiverged(IStoreWriter store)
    {
    }

    /// <summary>How a running shard of this machine is filled from a dump; null if it cannot be.</summary>
    IRestoreRules? Restore => null;

    /// <summary>Its share of transactions that span shards; null if it takes no part in them.</summary>
    IShardTransactions? Transactions => null;

    /// <summary>
    /// False if a standby member must not apply one of the machine's own commands yet, because it follows an entry that
    /// another shard has yet to apply. That entry must have been committed before the command was proposed.
    /// </summary>
    bool IsInTurn(ReadOnlySpan<byte> command, IOtherShards others) => true;

    /// <summary>How members that do not all have <see cref="FeatureLevel.HostChecks"/> compare replicas; null if they cannot.</summary>
    IOldChecks? OldChecks => null;
}

/// <summary>Drops records that no reader can ask for any more. Sees each merged key once, in order; one use, any thread.</summary>
public interface ICompactionFilter
{
    /// <summary>True to keep the record.</summary>
    /// <param name="key">Greater than the key before.</param>
    /// <param name="value">Its newest value, or only the <see cref="ValueHead"/> if it is in a value file.</param>
    /// <param name="isBottommost">
    /// True only if every older record under the key's filter prefix (<see cref="IStateMachine.FilterPrefixLength"/>) takes part
    /// in this compaction. No older file in the range of its keys is not enough: a tombstone of a machine hides records that
    /// sort after it, and these may lie behind the last key of the compaction, in the next file of the level or in an older one.
    /// </param>
    bool Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isBottommost);
}

/// <summary>Under which shortages a command is still taken.</summary>
public enum CommandUrgency
{
    /// <summary>Refused while the disk is nearly full, and while the store is behind with its work.</summary>
    Ordinary,

    /// <summary>Gives back space, or takes next to none and ends what others wait for: taken while the disk is nearly full, from the reserve that is kept for it.</summary>
    FreesSpace,

    /// <summary>
    /// Moves a deadline, and hardly needs space: taken while the disk is nearly full and while the store is behind. A machine's
    /// time goes on meanwhile, so what its owners hold on to would end although they ask in time.
    /// </summary>
    MovesDeadline,
}
