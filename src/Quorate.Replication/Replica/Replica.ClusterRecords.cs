using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>Whether this group keeps the records of members and keyspaces. Commands about them are taken only there; see ClusterMove.md.</summary>
internal sealed partial class Replica
{
    private ClusterRecordsPlace _records = null!; // Read with the store.
    private readonly SortedSet<ReplicaId> _promoted = []; // To whom the first shard's group may not have given a vote yet.
    private bool _isMoveAsked;
    private bool _isFlushWanted;

    /// <summary>Where they are, as far as this group knows.</summary>
    public ClusterRecordsPlace ClusterRecords => _records;

    /// <summary>The frozen records, for the group that takes them over.</summary>
    public ReadOnlyMemory<byte> Adoption => HostCommand.Adopt(_engine, _cluster!.ClusterRecords.Lower.Span, _cluster.ClusterRecords.Upper.Span);

    /// <summary>True while replies must wait until the first shard has followed a change of members.</summary>
    public bool HoldsReplies => NeedsRemoved || LacksPromoted;

    /// <summary>Proposes a step of the move. One at a time: whoever compares again finds out what has become of it.</summary>
    public void AskToMove(ReadOnlyMemory<byte> step)
    {
        if (_isMoveAsked) { return; }
        _isMoveAsked = true;
        Propose(new HostRequest(_ => _isMoveAsked = false) { Shard = Shard, Command = step });
    }

    // While they are on their way, commands about them wait with the leader: for a moment, and clients hear nothing of it.
    private bool WaitsForMove => _records.State is ClusterRecordsState.Frozen or ClusterRecordsState.Awaited;

    private bool IsKeptElsewhere(ReadOnlySpan<byte> command) =>
        _records.State != ClusterRecordsState.Kept && _cluster is not null && _cluster.IsAboutCluster(command);

    private void ReadClusterRecords()
    {
        _records = ClusterRecordsPlace.Read(Shard, _engine);
        if (Shard == ShardId.Cluster) { _standbys = HostRecords.ReadStandbys(_engine); }
    }

    private void ApplyMove(ReadOnlySpan<byte> command)
    {
        ClusterRecordsPlace after = HostCommand.Apply(command, Voters, _records, _engine);
        if (ReferenceEquals(after, _records)) { return; }
        bool isAdopted = _records.State == ClusterRecordsState.Awaited;
        _records = after;
        _scratch.Clear();
        after.Write(_scratch);
        _engine.Put(HostRecords.ClusterKey, _scratch.Written);
        if (isAdopted)
        {
            // In files at once: a node that starts again must know of keyspaces that are deleted before it opens their replicas.
            _machine.Open(_engine);
            _isFlushWanted = true;
        }

        _loop.Report(Shard, "cluster-records", $"state={after.State.ToString().ToLowerInvariant()}");
    }

    // The cluster's own group has the records, so it also has the map.
    private bool KeepsMap => Shard == ShardId.Cluster && _records.State == ClusterRecordsState.Kept;

    // The first shard's replica here, if this group keeps the records, so that the other follows it.
    private Replica? Follower => KeepsMap ? _loop.Find(ShardId.First) : null;

    // Who is removed may be switched off as soon as that is answered: by then the first shard must not need its vote any more.
    private bool NeedsRemoved => Follower is { } first && (first.Membership.IsJoint || first.Membership.Voters.Any(replica => ReplicaOn(first.PlaceOf(replica)).IsNone));

    // And once a promotion is answered, another member may be switched off.
    private bool LacksPromoted
    {
        get
        {
            if (_promoted.Count == 0 || Follower is not { } first) { return false; }
            _promoted.RemoveWhere(replica => !IsFull(replica) || !HoldsFirst(replica) || first.Membership.IsVoter(first.ReplicaOn(PlaceOf(replica))));
            return _promoted.Count > 0;
        }
    }

    // Not all members have a copy of the first shard, if it is wanted on some alone.
    private bool HoldsFirst(ReplicaId member) =>
        _loop.Map.WantedOf(ShardId.First) is not { IsDefault: false } wanted || wanted.Any(placement => placement.Node == PlaceOf(member) && placement.Part != ReplicaPart.None);

    private void NotePromoted(Membership before)
    {
        if (Shard == ShardId.Cluster) { _promoted.UnionWith(_raft.Membership.Voters.Where(replica => before.Learners.Contains(replica) && !_standbys.Contains(replica))); }
    }

    // Whether a learner may vote depends on how much it holds of the keys, which their leader knows: so that one judges, and leads here too.
    private bool LeavesJudgementToFirstShard()
    {
        if (Follower is not { } first || first.Role == Role.Leader) { return false; }
        ReplicaId judge = first.Leader.IsNone ? ReplicaId.None : ReplicaOn(first.PlaceOf(first.Leader));
        if (_standbys.Contains(judge)) { _loop.ShareVotes(this, with: PlaceOf(judge)); }
        else if (_raft.Membership.IsVoter(judge) && _raft.Status.Transferee.IsNone) { TransferLeadership(judge); }
        return true;
    }
}
