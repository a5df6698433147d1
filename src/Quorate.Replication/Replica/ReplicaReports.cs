using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Reports a replica's status, log progress and role changes to the host (the server or simulator that runs the node).
/// </summary>
internal sealed class ReplicaReports(
    ShardLoop loop, Replica replica, RaftCore raft, IStateMachine machine, ReplicaCheck check)
{
    private (Term Term, ReplicaId Leader, Role Role) _reportedRole;
    private (LogIndex Last, LogIndex Durable, LogIndex Commit) _reportedProgress;
    private long _leaderChanges;
    private StatusKey _statusKey;
    private bool _hasReportedRecall;

    /// <summary>The most recently built status; null until a status has been built.</summary>
    public ShardStatus? LastStatus { get; private set; }

    /// <summary>True if the recall has ended, and its result has yet to be logged. See Recall.md.</summary>
    public bool HasRecallToReport => !_hasReportedRecall && raft.RecallResult is not null;

    /// <summary>True if the role or the log has changed since it was last reported.</summary>
    public bool HasUnreportedChanges => _reportedRole != (raft.Term, raft.Leader, raft.Role)
        || _reportedProgress != (raft.LastIndex, raft.DurableIndex, raft.Commit);

    /// <summary>Logs the result of the recall, a check for lost votes and entries after a restart.</summary>
    public void ReportRecall()
    {
        if (_hasReportedRecall || raft.RecallResult is not { } recalled) { return; }
        _hasReportedRecall = true;
        string detail = $"replica={replica.Id} term={recalled.Term} log={recalled.Last} others={recalled.Floor}";
        string name = recalled.Missing == 0 ? "promises-recalled" : "promises-not-recalled";
        loop.Report(replica.Shard, name, recalled.Missing == 0
            ? detail
            : $"{detail} missing={recalled.Missing} reason=\"some members could not confirm this member's votes and "
                + "log; if its data directory is an outdated copy, acknowledged writes may be lost\"");
    }

    private bool IsDamaged => replica.Damage is not null || replica.Unrepairable.IsPresent;

    // Protocol front ends refuse some requests at once if there is no leader. During a transfer, those requests must
    // wait instead.
    private ReplicaId Leader =>
        loop.Config.Placement is { Limits.BalancesLeaders: true } ? raft.ExpectedLeader : raft.Leader;

    /// <summary>
    /// Returns the replica's status. The node polls often, so the object is cached until something changes.
    /// </summary>
    public ShardStatus Status(int replicaCount, IEnumerable<ReplicaId> standbys)
    {
        StorageEngine engine = replica.Engine;
        var key = new StatusKey(
            raft.Role, raft.Term, raft.Vote, Leader, raft.Commit, raft.LogBytes, engine.Applied.Index,
            raft.Membership, engine.DiskBytes + engine.UnflushedBytes, engine.ObsoleteBytes, _leaderChanges,
            replicaCount,
            replica.Pressure, engine.CompactedBytes, check.Counts, replica.ScrubbedBytes, replica.ScrubDamage,
            IsDamaged, replica.IsReceivingSnapshot);
        if (LastStatus is { } cached && key == _statusKey) { return cached; }
        _statusKey = key;
        return LastStatus = MakeStatus(engine, standbys);
    }

    /// <summary>See <see cref="NodeCore.DetailOf"/>.</summary>
    public ShardDetail Detail(int entries, PeerLiveness liveness) => new(
        raft.Role != Role.Leader ? [] : [.. raft.Status.Followers.Select(follower => DetailOf(follower, liveness))],
        [.. raft.Tail(entries).Select(static entry => new EntryDetail(entry.Index, entry.Term, entry.Payload.Length))]);

    /// <summary>Reports the last, durable and commit indexes to the host, if they have changed.</summary>
    public void ReportProgress()
    {
        if (_reportedProgress == (raft.LastIndex, raft.DurableIndex, raft.Commit)) { return; }
        _reportedProgress = (raft.LastIndex, raft.DurableIndex, raft.Commit);
        Invariant.Holds(replica.Applied <= raft.Commit, $"applied {replica.Applied}, committed {raft.Commit}");
        loop.Host.Progressed(
            replica.Shard, _reportedProgress.Last, _reportedProgress.Durable, _reportedProgress.Commit);
    }

    /// <summary>Logs a change of the term, the leader or the role. Returns false if nothing has changed.</summary>
    public bool ReportRole(out bool hasNewLeader)
    {
        bool leaderChanged = raft.Leader != _reportedRole.Leader || raft.Term != _reportedRole.Term;
        bool roleChanged = raft.Role != _reportedRole.Role;
        hasNewLeader = leaderChanged && !raft.Leader.IsNone;
        if (!leaderChanged && !roleChanged) { return false; }
        if (hasNewLeader) { _leaderChanges++; }
        Invariant.Holds(raft.Term >= _reportedRole.Term, $"the term falls from {_reportedRole.Term} to {raft.Term}");
        _reportedRole = (raft.Term, raft.Leader, raft.Role);
        (ShardId shard, string detail) = (replica.Shard, $"term={raft.Term} replica={replica.Id}");
        if (roleChanged && raft.Role == Role.Leader) { loop.Report(shard, "became-leader", detail); }
        else if (hasNewLeader) { loop.Report(shard, "follows-leader", $"{detail} leader={raft.Leader}"); }
        else if (roleChanged && raft.Role == Role.Candidate) { loop.Report(shard, "campaigns", detail); }
        else if (leaderChanged && raft.Role == Role.Follower) { loop.Report(shard, "lost-leader", detail); }
        return true;
    }

    private FollowerDetail DetailOf(FollowerProgress follower, PeerLiveness liveness)
    {
        NodeId node = replica.NodeOf(follower.Id);
        long? silence = liveness.MillisecondsSinceLastFrame(node);
        return new(node, follower.Match, follower.Next, follower.State, follower.InflightBytes, silence);
    }

    private ShardStatus MakeStatus(StorageEngine engine, IEnumerable<ReplicaId> standbys)
    {
        RaftStatus raftStatus = raft.Status;
        return new(
            replica.Shard, replica.Id, raftStatus.Role, raftStatus.Term, Leader, replica.NodeOf(Leader),
            raftStatus.Commit,
            engine.Applied.Index, raftStatus.LastIndex,
            raftStatus.Membership.IsLearner(replica.Id) && !replica.Members.IsFullMember(replica.Id),
            engine.DiskBytes + engine.UnflushedBytes + (replica.Volume?.FileBytes ?? 0),
            [.. raftStatus.Membership.All.Select(member => new ReplicaLocation(member, replica.NodeOf(member)))])
        {
            Vote = raftStatus.Vote,
            LeaderChanges = _leaderChanges,
            PinnedObsoleteBytes = engine.ObsoleteBytes,
            DeadBytes = engine.DeadValueBytes,
            Checks = check.Counts,
            ScrubbedBytes = replica.ScrubbedBytes,
            ScrubDamage = replica.ScrubDamage,
            IsDamaged = IsDamaged,
            IsReceivingSnapshot = replica.IsReceivingSnapshot,
            Operations = machine.Operations,
            Transactions = replica.Transactions,
            Revision = replica.IsBlank ? 0 : replica.Revision,
            WritePressure = replica.Pressure,
            CompactionDebtBytes = engine.CompactionDebtBytes,
            FlushedBytes = engine.FlushedBytes,
            CompactedBytes = engine.CompactedBytes,
            Learners = [.. raftStatus.Membership.All.Where(member => !replica.Members.IsFullMember(member)).Select(
                replica.NodeOf)],
            Standbys = [.. standbys.Select(replica.NodeOf)],
        };
    }

    // The values whose change invalidates the cached status. The log's size stands in for its last index, because the
    // last index cannot change unless the size changes.
    private readonly record struct StatusKey(
        Role Role, Term Term, ReplicaId Vote, ReplicaId Leader, LogIndex Commit, long LogBytes, LogIndex Applied,
        Membership Membership, long DiskBytes, long PinnedObsoleteBytes, long LeaderChanges, int ReplicaCount,
        int Pressure,
        long CompactedBytes, CheckCounts Checks, long ScrubbedBytes, long ScrubDamage, bool IsDamaged,
        bool IsReceivingSnapshot);
}
