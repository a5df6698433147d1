using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Proposes the state machine's <see cref="IStateMachine.ReachNotice"/> when this replica becomes the leader, and
/// whenever a member becomes unreachable. The notice lists the reachable members. A member that was left out must
/// announce its own return.
/// </summary>
internal sealed class ReachWatch(ShardLoop loop, Replica replica)
{
    // The inputs of the last check: the term, the tick, and the reachable nodes (compared by reference).
    private (Term Term, long Tick, object? Heard) _checked;

    // The last known leader, and the last tick at which this replica knew of a leader.
    private ReplicaId _lastLeader;
    private long _lastLedAt;
    private long _leadsSince;
    private NodeId[] _reachable = [];

    // The members to list in the next notice; null if no notice is due.
    private NodeId[]? _unreported;

    private bool IsWatching =>
        replica.Role == Role.Leader && !replica.IsHalted && loop.Level >= FeatureLevel.ReachNotices;

    /// <summary>
    /// Runs in a tick in which the event loop would skip this replica. Returns true if <see cref="Check"/> must run.
    /// </summary>
    public bool Tick()
    {
        if (IsWatching && HasChanged()) { return true; }
        NoteLeader();
        return false;
    }

    /// <summary>Runs before the leader fills its next entry.</summary>
    public void Check()
    {
        if (!IsWatching)
        {
            NoteLeader();
            return;
        }

        (Term, long, object?) now = (replica.Term, loop.Now, loop.Hearing.Heard);
        if (now == _checked) { return; }
        bool isNewTerm = replica.Term != _checked.Term;
        (_checked, _leadsSince) = (now, isNewTerm ? loop.Now : _leadsSince);
        NodeId[] reachable =
            [.. replica.Members.Places.Where(place => Hears(place.Key)).Select(static place => place.Value)];
        if (isNewTerm) { _unreported = Array.FindAll(reachable, member => !MayHaveRestarted(member)); }
        else if (!Array.TrueForAll(_reachable, member => reachable.Contains(member))) { Report(reachable); }
        (_reachable, _lastLeader, _lastLedAt) = (reachable, replica.Id, loop.Now);
        if (_unreported is not { } members) { return; }
        _unreported = null;
        replica.Propose(new HostRequest(Completed)
        {
            Shard = replica.Shard,
            Command = replica.Machine.ReachNotice(members),
            GoesFirst = true,
        });

        void Completed(RequestOutcome outcome)
        {
            if (outcome == RequestOutcome.TooBusy) { Report(members); }
        }
    }

    private void NoteLeader()
    {
        if (!replica.Leader.IsNone) { (_lastLeader, _lastLedAt) = (replica.Leader, loop.Now); }
    }

    private bool HasChanged()
    {
        if (replica.Term != _checked.Term || _unreported is not null) { return true; }
        int heard = 0;
        foreach ((ReplicaId other, NodeId member) in replica.Members.Places)
        {
            if (!Hears(other)) { continue; }
            if (heard == _reachable.Length || _reachable[heard++] != member) { return true; }
        }

        return heard != _reachable.Length;
    }

    // If a notice is already pending, only the members that are in both lists count as reachable.
    private void Report(NodeId[] reachable) => _unreported = [.. reachable.Intersect(_unreported ?? reachable)];

    // Followers exchange no messages, so a new leader can at first only check whether their nodes are live.
    private bool Hears(ReplicaId other) => other == replica.Id || (replica.Peers.HearsNodeOf(other)
        && (replica.Peers.Hears(other)
            || (other != _lastLeader && loop.Now - _leadsSince <= loop.Config.Raft.ElectionTicks)));

    // The restart may have happened while no leader was watching. A follower takes up to two election timeouts to
    // notice that its leader is dead.
    private bool MayHaveRestarted(NodeId member) =>
        _lastLeader.IsNone || loop.Hearing.IsBackSince(member, _lastLedAt - (2 * loop.Config.Raft.ElectionTicks));
}
