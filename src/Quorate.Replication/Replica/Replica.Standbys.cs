using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Every member of the cluster has a replica of the cluster's own group, and a few votes suffice there (<see cref="ClusterVotes"/>). A full member without one stands by: Raft takes it
/// for a learner, and nobody else does. Members.md.
/// </summary>
internal sealed partial class Replica
{
    private ImmutableSortedSet<ReplicaId> _standbys = [];

    /// <summary>True if some members have no vote since a few suffice.</summary>
    public bool HasStandbys => !_standbys.IsEmpty;

    /// <summary>True of a full member of the group, whether it votes or stands by.</summary>
    public bool IsFull(ReplicaId replica) => _raft.Membership.IsVoter(replica) || _standbys.Contains(replica);

    /// <summary>Has an entry say what all members can do by now: an older build cannot follow from there on.</summary>
    public void TellLevel()
    {
        _clock.WantsEntry = true;
        MarkDirty();
    }

    // Nobody takes a promotion back: whoever loses its vote here stands by, until it gets it again or is removed.
    private void NoteStandbys(Membership before, JointTransition transition)
    {
        if (!KeepsMap) { return; }
        ImmutableSortedSet<ReplicaId> standbys = [.. _raft.Membership.Learners.Where(replica => _standbys.Contains(replica) || before.IsVoter(replica))];

        // The exception is a planned switch, which turns full members into learners of the standby region.
        if (transition != JointTransition.Forced && _cluster!.Placements is { } table && !AwaitsPromotion(table))
        {
            standbys = standbys.Except(
                standbys.Where(replica => table.TraitsOf(PlaceOf(replica)).Standby == StandbyRole.Demoting));
        }

        if (standbys.SetEquals(_standbys)) { return; }
        _standbys = standbys;
        if (standbys.IsEmpty)
        {
            _engine.Delete(HostRecords.StandbysKey);
            return;
        }

        _scratch.Clear();
        HostRecords.WriteStandbys(_scratch, standbys);
        _engine.Put(HostRecords.StandbysKey, _scratch.Written);
    }

    // False from the switch's own change on. The entry that ends its joint membership finds nobody left to promote.
    private bool AwaitsPromotion(PlacementTable table) => table.Traits.Values.Any(
        member => member.Standby == StandbyRole.Promoting && !_raft.Membership.IsVoter(ReplicaOn(member.Node)));

    // Before a voter is removed, its vote goes to one that stands by; if none can take it yet, the others must be a majority without it.
    private bool IsHeirDue(NodeId leaving)
    {
        ReplicaId replica = ReplicaOn(leaving);
        if (_standbys.IsEmpty || !_raft.Membership.Voters.Contains(replica)) { return false; }
        ReplicaId[] others = [.. _raft.Membership.Voters.Where(voter => voter != replica)];
        return _loop.ShareVotes(this, without: leaving) || 2 * others.Count(voter => voter == Id || IsHeard(voter)) <= others.Length;
    }
}
