using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>Describes a stopped node's replica of a shard.</summary>
/// <param name="UnconfirmedEntries">The number of replayed entries that the node did not know to be committed.</param>
/// <param name="WasRemoved">True if the replica had been removed from its shard, so its state may be stale.</param>
/// <param name="IsOnlyVoter">True if this replica is the only voter, so it has every committed entry.</param>
public readonly record struct StoppedReplica(ulong UnconfirmedEntries, bool WasRemoved, bool IsOnlyVoter)
{
    /// <summary>
    /// The last applied index, if the replay stopped because the next entry needed damaged data; otherwise null.
    /// </summary>
    public LogIndex? StoppedAfter { get; init; }
}

/// <summary>
/// Opens the data of a stopped node offline, and applies every entry in its log. That includes the entries that the
/// node did not know to be committed, because a follower may learn of a commit later than the client. Nothing is
/// proposed or sent.
/// </summary>
public sealed class StoppedNode : IDisposable
{
    private readonly Host _host;
    private readonly NodeCore _node;
    private readonly SortedDictionary<ShardId, StoppedReplica> _replicas = [];

    private StoppedNode(Host host, NodeCore node) => (_host, _node) = (host, node);

    /// <summary>The keyspaces and their placement, according to the node's last known state.</summary>
    public ShardMap Map => _node.Map;

    /// <summary>The shards for which <see cref="Find"/> returns a replica.</summary>
    public IEnumerable<ShardId> Shards => _replicas.Keys;

    /// <summary>Reads the log, and applies it to a copy of the replicas.</summary>
    /// <param name="directory">The data directory, which is not modified.</param>
    /// <param name="copy">
    /// A writable copy of the data directory's shards and of its file "peers". The existing table and value files in
    /// the copy are not modified.
    /// </param>
    /// <param name="config">The node's ids and state machines.</param>
    /// <param name="newFiber">Creates the fiber for a long command.</param>
    /// <param name="beforeBatch">
    /// Called before each batch of a shard's entries is applied. The callback may throw to cancel the replay.
    /// </param>
    /// <param name="added">Entries to apply after the log, built by <see cref="NextEntry"/> in an earlier call.</param>
    /// <param name="skipsDamage">True to end the replay of a shard before an entry that needs damaged data.</param>
    /// <exception cref="CorruptFileException">
    /// The log is damaged, or a table that an entry needs is damaged.
    /// </exception>
    public static StoppedNode Open(
        IFileSystem directory, IFileSystem copy, NodeConfig config, Func<Action, IFiber> newFiber,
        Action<ShardId> beforeBatch, IReadOnlyDictionary<ShardId, LogEntry> added, bool skipsDamage = false)
    {
        // Apply one entry per batch, because only a whole batch becomes visible to readers.
        if (skipsDamage) { config = config with { ApplyBatchBytes = 1 }; }
        ReplicaStore.CheckHasLog(directory, NodeCore.WalDirectory);
        WalRecovery log = WriteAheadLog.Read(directory, NodeCore.WalDirectory);
        ImmutableArray<RecoveredShard> committed =
        [
            .. log.Shards
                .Select(shard => added.TryGetValue(shard.Shard, out LogEntry next) ? Append(shard, next) : shard)
                .Select(static shard => shard.Entries is [.., var last]
                    ? shard with { HardState = shard.HardState with { Commit = last.Index } }
                    : shard),
        ];
        var knownCommits = log.Shards.ToDictionary(static shard => shard.Shard, static shard => shard.HardState.Commit);
        var host = new Host(newFiber);
        var stopped = new StoppedNode(host, NodeCore.OpenStopped(copy, config, host, log with { Shards = committed }));
        try
        {
            foreach (ShardId shard in stopped._node.Shards)
            {
                stopped.Replay(
                    stopped._node.FindAny(shard)!, knownCommits.GetValueOrDefault(shard), added.ContainsKey(shard),
                    beforeBatch,
                    skipsDamage);
            }
        }
        catch
        {
            stopped.Dispose();
            throw;
        }

        return stopped;
    }

    /// <summary>Describes the node's replica of a shard; null if the replica is missing, damaged or empty.</summary>
    public StoppedReplica? Find(ShardId shard) =>
        _replicas.TryGetValue(shard, out StoppedReplica replica) ? replica : null;

    /// <summary>Opens the state of a shard that <see cref="Find"/> has found.</summary>
    public IReadView OpenView(ShardId shard) => _node.FindAny(shard)!.Engine.OpenReadView();

    /// <summary>
    /// Builds the entry that would follow the shard's log. The entry does not advance the shard's clock.
    /// </summary>
    public LogEntry NextEntry(ShardId shard, ReadOnlyMemory<byte> command)
    {
        Replica replica = _node.FindAny(shard)!;
        var payload = new ByteWriter();
        EntryPayload.WriteHeader(payload, replica.LastStamp, elapsed: 0, timerTime: 0, replica.AppliedLevel, count: 1);
        EntryPayload.WriteCommand(payload, new(Session: ulong.MaxValue, Sequence: 1, replica.Applied, command));
        return new(replica.Applied.Next, replica.Engine.Applied.Term, EntryKind.Command, payload.WrittenMemory);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        // A job keeps its files open until the job is completed, so each pending job is completed with a failure. After
        // this kind of failure, a replica starts no further job.
        var failure = new DiskException(DiskFault.InUse, "run", "a job", "the member is closing");
        foreach (NodeJob job in _host.Jobs.ToArray()) { _node.SystemLoop.JobDone(job, failure); }
        _host.Jobs.Clear();
        _node.Dispose();
    }

    // The log may end before the replica's state, if the replica has installed a snapshot.
    private static RecoveredShard Append(RecoveredShard shard, LogEntry next) =>
        shard.Entries is [.., var last] && last.Index.Next == next.Index && last.Term == next.Term
            ? shard with { Entries = shard.Entries.Add(next) }
            : shard with { Released = new(new(next.Index.Value - 1), next.Term), Entries = [next] };

    private void Replay(
        Replica replica, LogIndex knownCommit, bool hasAddedEntry, Action<ShardId> beforeBatch, bool skipsDamage)
    {
        LogIndex confirmed = LogIndex.Max(knownCommit, replica.Applied);
        for (replica.CollectReady(); replica.HasCommitted; replica.CollectReady())
        {
            beforeBatch(replica.Shard);
            LogIndex before = replica.Applied;
            try
            {
                replica.Loop.ApplySlice(replica, time: null);
                RunJobs(withCompactions: replica.Applied == before);
            }
            catch (CorruptFileException damage) when (skipsDamage)
            {
                replica.MarkDamaged(damage, canContinue: false);
                _replicas[replica.Shard] = new(UnconfirmedEntries: 0, replica.IsTombstoned, IsOnlyVoter(replica))
                {
                    StoppedAfter = replica.Engine.Applied.Index,
                };
                return;
            }
        }

        if (replica.IsBlank || replica.IsHalted || replica.Membership.Voters.IsEmpty) { return; }
        ulong logged = replica.Applied.Value - (hasAddedEntry ? 1UL : 0);
        _replicas[replica.Shard] = new(
            logged - Math.Min(confirmed.Value, logged), replica.IsTombstoned, IsOnlyVoter(replica));
    }

    private static bool IsOnlyVoter(Replica replica) =>
        !replica.IsTombstoned && replica.Membership.Voters.SequenceEqual([replica.Id]);

    // Flushes always run, because they bound memory use. Compactions could rewrite the whole store, so they run only if
    // the replay has made no progress and may be waiting for a compaction.
    private void RunJobs(bool withCompactions)
    {
        while (_host.Jobs.Find(job => withCompactions || !job.IsCompaction) is { } job)
        {
            try
            {
                job.Run();
            }
            catch (CorruptFileException damage)
            {
                _host.Jobs.Remove(job);
                _node.SystemLoop.JobDone(job, damage);
                throw;
            }

            _host.Jobs.Remove(job);
            _node.SystemLoop.JobDone(job, failure: null);
        }
    }

    private sealed class Host(Func<Action, IFiber> newFiber) : INodeHost
    {
        public List<NodeJob> Jobs { get; } = [];

        public void Run(NodeJob job) => Jobs.Add(job);

        public IFiber NewFiber(Action work) => newFiber(work);

        public void Send(NodeId to, ReadOnlyMemory<byte> frame, bool isUrgent)
        {
        }

        public void Persist(LogBatch batch)
        {
        }

        public void Report(NodeEvent change)
        {
        }

        public void Published(ShardId shard)
        {
        }
    }
}
