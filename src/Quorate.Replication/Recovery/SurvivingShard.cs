using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Evaluates the surviving replicas of one shard for a recovery from quorum loss: whether they form a quorum, which has
/// the most up-to-date log (the best log), and which will vote afterwards.
/// </summary>
internal sealed class SurvivingShard
{
    private readonly ReplicaSurvey[] _logs; // The replicas that have a log, the most up-to-date first.

    /// <summary>Evaluates a shard.</summary>
    /// <param name="mapped">What the newest map says about it.</param>
    /// <param name="replicas">Its replicas on the survivors, without those that the map has dropped.</param>
    public SurvivingShard(MappedShard mapped, IEnumerable<ReplicaSurvey> replicas)
    {
        Mapped = mapped;
        All = [.. replicas];
        Live = [.. All.Where(static replica => !replica.Is(ReplicaStates.Removed))];
        _logs =
        [
            .. Live.Where(static replica => replica.HasLog).OrderByDescending(static replica =>
                (Rank(replica.Last), !replica.Is(ReplicaStates.Halted), replica.Commit)),
        ];
        Best = _logs.FirstOrDefault();
        HasQuorum = Best is not null && !Best.Is(ReplicaStates.Interrupted) && Best.Memberships.All(CanElect)
            && CanCampaign(_logs.First(replica => Best.Memberships[0].IsVoter(replica.Id)));
    }

    public MappedShard Mapped { get; }

    public ShardId Shard => Mapped.Shard;

    /// <summary>Its replicas, including removed ones.</summary>
    public ImmutableArray<ReplicaSurvey> All { get; }

    /// <summary>Its replicas that were not removed.</summary>
    public ImmutableArray<ReplicaSurvey> Live { get; }

    /// <summary>The replica with the most up-to-date log; null if none has a log.</summary>
    public ReplicaSurvey? Best { get; }

    /// <summary>True if the survivors are a quorum now, and after every change that the best log holds.</summary>
    public bool HasQuorum { get; }

    /// <summary>
    /// True if a survivor has yet to create an initial replica, so that the shard cannot be evaluated yet.
    /// </summary>
    public bool IsBeingCreated { get; set; }

    /// <inheritdoc cref="RecoveryPlan.IsTakeover"/>
    public bool IsTakeover { get; init; }

    /// <summary>The nodes of all replicas that belong to the group, now or later in the best log.</summary>
    public IEnumerable<NodeId> Nodes =>
        (Best?.Places ?? []).Select(static place => place.Node).Where(static node => node != NodeId.None);

    /// <summary>The surviving replicas that belong to the group at the end of the best log.</summary>
    public IEnumerable<ReplicaSurvey> Staying =>
        Live.Where(replica => Best?.Memberships[^1].Contains(replica.Id) == true);

    /// <summary>
    /// True while a forced membership change is in progress, or a quorum has yet to persist that it is committed.
    /// </summary>
    public bool IsForcing => Live.Any(static replica => replica.Is(ReplicaStates.Forcing)) ||
        (HasQuorum && Staying.Any(static replica => replica.Is(ReplicaStates.Settling)));

    /// <summary>The best replica, and every other one with a log that belongs to the group now or later.</summary>
    public ImmutableArray<ReplicaSurvey> Electorate =>
        [.. _logs.Where(replica => replica == Best || Best!.Memberships.Any(known => known.Contains(replica.Id)))];

    /// <summary>
    /// The voters after a forced change: the surviving voters, or else the best learner. A takeover by the standby
    /// region gives all standby members a vote in the cluster group. The map then does the same for the other shards.
    /// </summary>
    public ImmutableArray<ReplicaPlace> NewVoters
    {
        get
        {
            Membership last = Best!.Memberships[^1];
            bool allVote = IsTakeover && Shard == ShardId.Cluster;
            ReplicaSurvey[] voters = [.. _logs.Where(one => allVote ? last.Contains(one.Id) : last.IsVoter(one.Id))];
            if (voters.Length == 0) { voters = [_logs.FirstOrDefault(replica => last.Contains(replica.Id), Best)]; }
            return [.. voters.Select(static voter => voter.Place)];
        }
    }

    /// <summary>A term that no survivor has entered.</summary>
    public Term NextTerm => All.Max(static replica => replica.Term).Next;

    public ShardRecovery Describe()
    {
        var lost = new ShardRecovery(Shard, Mapped.Keyspace)
        {
            Voters = Mapped.Wanted.Count(static wanted => wanted.Part == ReplicaPart.Voter),
            MayLoseWrites = true,
        };
        if (Best is null) { return lost; }
        Membership now = Best.Memberships[0];
        return lost with
        {
            Source = Best.Place.Node,
            Voters = IsTakeover
                ? now.All.Union(_logs.Select(static replica => replica.Id)).Count()
                : now.All.Count(now.IsVoter),
            SurvivingVoters = _logs.Count(replica => IsTakeover || now.IsVoter(replica.Id)),
            LastIndex = Best.Last.Index,
            Commit = Best.Commit,
            LastWriteUnixMilliseconds = Best.LastStamp.UnixMilliseconds,
            Revision = Best.Revision,
            MayLoseWrites = Best.Memberships.Any(known => IsQuorum(known, voter => !HoldsItsEntries(voter))),
        };
    }

    private static (Term, LogIndex) Rank(LogPosition last) => (last.Term, last.Index);

    private static bool IsQuorum(Membership membership, Func<ReplicaId, bool> counts) =>
        2 * membership.Voters.Count(counts) > membership.Voters.Length &&
        (!membership.IsJoint || 2 * membership.Outgoing.Count(counts) > membership.Outgoing.Length);

    // True if the log reaches the last entry that the voter is known to have acknowledged.
    private static bool Reaches(ReplicaSurvey log, ReplicaSurvey voter) =>
        Rank(log.Last).CompareTo(Rank(voter.Promised)) >= 0;

    // A replica that lost its files votes only for a log that has all that it once acknowledged.
    private bool CanElect(Membership membership) =>
        _logs.FirstOrDefault(replica => membership.IsVoter(replica.Id)) is { } candidate &&
        IsQuorum(membership, voter => Live.Any(replica => replica.Id == voter && Reaches(candidate, replica)));

    // It may be that only a learner knows that the last change is committed. Candidates request no votes from learners,
    // so the most up-to-date voter must also be able to win in the membership that it knows.
    private bool CanCampaign(ReplicaSurvey voter) =>
        !voter.Is(ReplicaStates.Interrupted) && voter.Memberships[0].IsVoter(voter.Id)
        && CanElect(voter.Memberships[0]);

    // True if the voter survives, and the best log reaches the last entry that it acknowledged.
    private bool HoldsItsEntries(ReplicaId voter) =>
        Live.Any(replica => replica.Id == voter && Reaches(Best!, replica));
}
