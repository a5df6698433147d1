using Quorate.Core;

namespace Quorate.Replication;

/// <summary>What a replica of a volume has beyond any other replica. See Volumes.md.</summary>
internal sealed class ReplicaVolume(ShardLoop loop, Replica replica, IVolumeMachine machine)
{
    /// <summary>Its id and the directory of its files.</summary>
    public VolumeReplica Identity { get; } = new(replica.Id, ChunkDirectory.Of(replica.Shard));

    /// <summary>The size by the published state; null while the replica has no state. Any thread.</summary>
    public VolumeSize? Size { get; private set; }

    /// <summary>The size of its files once it has all of them.</summary>
    public long FileBytes { get; private set; }

    /// <summary>True if the ledger counts on none of this replica's files.</summary>
    public bool IsSpare => machine.CanSpare(replica.Id, replica.Membership.Voters, static _ => true);

    /// <summary>Creates the directory of its files durably, unless it exists.</summary>
    public void CreateDirectory()
    {
        if (loop.Files.Exists(Identity.Directory)) { return; }
        loop.Files.CreateDirectory(Identity.Directory);
        loop.Files.SyncDirectory(replica.Directory);
    }

    /// <summary>Readers now see all that was applied.</summary>
    public void Published()
    {
        Size = replica.KnowsNoMembers ? null : new(machine.ContentBytes, machine.ChunkCount);
        FileBytes = machine.ReplicaBytes;
    }

    /// <summary>True if this replica, as the leader, may remove a learner, whose node then deletes its files.</summary>
    public bool CanSpare(ReplicaId learner, Func<NodeId, bool> isAlive)
    {
        // No member can fetch files from a node that has left the cluster.
        NodeId place = replica.PlaceOf(learner);
        if (loop.Map.Members.All(member => member.Node != place)) { return true; }

        // The membership is that of the last applied entry, so the state includes the demotion.
        return replica is { CanChangeMembers: true, IsHalted: false, IsUnfinished: false }
            && !loop.Volumes.HasUnrecordedFiles(replica.Shard)
            && machine.CanSpare(learner, replica.Membership.Voters, other => isAlive(replica.PlaceOf(other)));
    }

    /// <summary>
    /// True if the map should learn the members while a learner still hands over its files. The planner leaves a shard
    /// alone during a move, but the volume lacks another voter, and the move may not end without it.
    /// </summary>
    public bool NeedsPlanner(ShardPlacements known, Func<NodeId, bool> isAlive) =>
        !replica.Members.Placements.SequenceEqual(known.Members)
        && known.Wanted.All(wanted => wanted.Part == ReplicaPart.None || replica.Members.Placements.Contains(wanted))
        && replica.Membership.Voters.Select(replica.PlaceOf).Count(isAlive) < known.Copies;
}
