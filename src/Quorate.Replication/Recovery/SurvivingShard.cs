using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Evaluates the surviving replicas of one shard for a recovery from quorum loss: whether they form a quorum, which
/// replica has the most up-to-date log (the best log), and which replicas will be voters after the recovery.
/// </summary>
internal sealed class SurvivingShard
{
    private readonly RecoveryReplica[] _withLog; // The replicas that have a log, the most up-to-date first.

    /// <summary>Evaluates a shard.</summary>
    /// <param name="mapped">What the newest map says about the shard.</param>
    /// <param name="replicas">
    /// The shard's replicas on the survivors, except the replicas that the map has dropped.
    /// </param>
    public SurvivingShard(MappedShard mapped, IEnumerable<RecoveryReplica> replicas)
    {
        Mapped = mapped;
        All = [.. replicas];
        Live = [.. All.Where(static replica => !replica.Is(ReplicaStates.Removed))];
        _withLog =
        [
            .. Live.Where(static replica => replica.HasLog).OrderByDescending(static replica =>
                (Rank(replica.Last), !replica.Is(ReplicaStates.Halted), replica.Commit)),
        ];
        MostUpToDate = _withLog.FirstOrDefault();
        HasQuorum = MostUpToDate is not null && !MostUpToDate.Is(ReplicaStates.Interrupted)
            && MostUpToDate.Memberships.All(CanElect)
            && CanCampaign(_withLog.First(replica => MostUpToDate.Memberships[0].IsVoter(replica.Id)));
    }

    public MappedShard Mapped { get; }

    public ShardId Shard => Mapped.Shard;

    /// <summary>The shard's replicas on the survivors, including removed replicas.</summary>
    public ImmutableArray<RecoveryReplica> All { get; }

    /// <summary>The shard's replicas on the survivors that were not removed.</summary>
    public ImmutableArray<RecoveryReplica> Live { get; }

    /// <summary>The replica with the most up-to-date log; null if none has a log.</summary>
    public RecoveryReplica? MostUpToDate { get; }

    /// <summary>
    /// True if the survivors are a quorum now, and after every membership change that the best log holds.
    /// </summary>
    public bool HasQuorum { get; }

    /// <summary>
    /// True if a survivor has yet to create an initial replica, so that the shard cannot be evaluated yet.
    /// </summary>
    public bool IsBeingCreated { get; set; }

    /// <inheritdoc cref="RecoveryPlan.IsTakeover"/>
    public bool IsTakeover { get; init; }

    /// <summary>The nodes of all replicas that belong to the group, now or later in the best log.</summary>
    public IEnumerable<NodeId> Nodes =>
        (MostUpToDate?.Places ?? []).Select(static place => place.Node).Where(static node => node != NodeId.None);

    /// <summary>The surviving replicas that belong to the group at the end of the best log.</summary>
    public IEnumerable<RecoveryReplica> FinalMembers =>
        Live.Where(replica => MostUpToDate?.Memberships[^1].Contains(replica.Id) == true);

    /// <summary>
    /// True while a forced membership change is in progress, or a quorum has yet to persist the fact that the change is
    /// committed.
    /// </summary>
    public bool IsForcing => Live.Any(static replica => replica.Is(ReplicaStates.Forcing)) ||
        (HasQuorum && FinalMembers.Any(static replica => replica.Is(ReplicaStates.Settling)));

    /// <summary>
    /// The replica with the best log, and every other replica that has a log and belongs to the group, now or later in
    /// the best log.
    /// </summary>
    public ImmutableArray<RecoveryReplica> Electorate =>
        [.. _withLog.Where(replica =>
            replica == MostUpToDate || MostUpToDate!.Memberships.Any(membership => membership.Contains(replica.Id)))];

    /// <summary>
    /// The voters after a forced change: the surviving voters, or the most up-to-date learner if no voter survives. A
    /// takeover by the standby region gives all standby members a vote in the cluster group. The placement map then
    /// gives those members a vote in the other shards.
    /// </summary>
    public ImmutableArray<ReplicaLocation> NewVoters
    {
        get
        {
            Membership last = MostUpToDate!.Memberships[^1];
            bool allVote = IsTakeover && Shard == ShardId.Cluster;
            RecoveryReplica[] voters =
                [.. _withLog.Where(replica => allVote ? last.Contains(replica.Id) : last.IsVoter(replica.Id))];
            if (voters.Length == 0)
            {
                voters = [_withLog.FirstOrDefault(replica => last.Contains(replica.Id), MostUpToDate)];
            }

            return [.. voters.Select(static voter => voter.Place)];
        }
    }

    /// <summary>A term that no survivor has entered.</summary>
    public Term NextTerm => All.Max(static replica => replica.Term).Next;

    public ShardRecovery Describe()
    {
        var lost = new ShardRecovery(Shard, Mapped.Keyspace)
        {
            Voters = Mapped.Desired.Count(static wanted => wanted.Role == ReplicaRole.Voter),
            MayLoseWrites = true,
        };
        if (MostUpToDate is null) { return lost; }
        Membership current = MostUpToDate.Memberships[0];
        return lost with
        {
            Source = MostUpToDate.Place.Node,
            Voters = IsTakeover
                ? current.All.Union(_withLog.Select(static replica => replica.Id)).Count()
                : current.All.Count(current.IsVoter),
            SurvivingVoters = _withLog.Count(replica => IsTakeover || current.IsVoter(replica.Id)),
            LastIndex = MostUpToDate.Last.Index,
            Commit = MostUpToDate.Commit,
            LastWriteUnixMilliseconds = MostUpToDate.LastStamp.UnixMilliseconds,
            Revision = MostUpToDate.Revision,
            MayLoseWrites =
                MostUpToDate.Memberships.Any(membership => IsQuorum(membership, voter => !HasAckedEntriesOf(voter))),
        };
    }

    private static (Term, LogIndex) Rank(LogPosition last) => (last.Term, last.Index);

    private static bool IsQuorum(Membership membership, Func<ReplicaId, bool> counts) =>
        2 * membership.Voters.Count(counts) > membership.Voters.Length &&
        (!membership.IsJoint || 2 * membership.Outgoing.Count(counts) > membership.Outgoing.Length);

    // True if the log reaches the last entry that the voter is known to have acknowledged.
    private static bool CoversVoteFloorOf(RecoveryReplica log, RecoveryReplica voter) =>
        Rank(log.Last).CompareTo(Rank(voter.VoteFloor)) >= 0;

    // A replica that lost its files votes only for a candidate whose log has every entry that the replica once
    // acknowledged.
    private bool CanElect(Membership membership) =>
        _withLog.FirstOrDefault(replica => membership.IsVoter(replica.Id)) is { } candidate &&
        IsQuorum(
            membership, voter => Live.Any(replica => replica.Id == voter && CoversVoteFloorOf(candidate, replica)));

    // Possibly only a learner knows that the last membership change is committed. Candidates request no votes from
    // learners, so the most up-to-date voter must also be able to win in the membership that it knows.
    private bool CanCampaign(RecoveryReplica voter) =>
        !voter.Is(ReplicaStates.Interrupted) && voter.Memberships[0].IsVoter(voter.Id)
        && CanElect(voter.Memberships[0]);

    // True if the voter survives, and the best log reaches the last entry that the voter acknowledged.
    private bool HasAckedEntriesOf(ReplicaId voter) =>
        Live.Any(replica => replica.Id == voter && CoversVoteFloorOf(MostUpToDate!, replica));
}
