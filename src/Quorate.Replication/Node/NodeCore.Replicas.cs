using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>
/// The node's table of replicas, including tombstones (replicas that were removed from their Raft group). Only the
/// system loop (event loop 0) changes the table. To change a replica of another loop (a data loop), the system loop
/// needs a control turn, in which all data loops pause.
/// </summary>
public sealed partial class NodeCore
{
    internal bool HasReplica(ShardId shard) => _replicas.ContainsKey(shard);

    /// <summary>
    /// Finds a replica or tombstone. Thread-safe, but the caller may read only the replica's thread-safe members.
    /// </summary>
    internal Replica? Peek(ShardId shard) => _replicas.GetValueOrDefault(shard);

    /// <summary>Finds a replica or tombstone. A data loop's replica may be used only in a control turn.</summary>
    internal Replica? FindAny(ShardId shard)
    {
        Replica? replica = Peek(shard);
        Invariant.Holds(
            replica is null or { Loop.IsSystem: true } || ControlTurns.AreDataLoopsPaused,
            $"a controller uses {shard} outside a control turn");
        return replica;
    }

    /// <summary>Like <see cref="FindAny"/>, but ignores tombstones.</summary>
    internal Replica? Find(ShardId shard) => FindAny(shard) is { IsTombstoned: false } replica ? replica : null;

    /// <summary>Returns the loop for a replica that is about to be opened.</summary>
    internal ShardLoop AssignLoop(ShardId shard)
    {
        ShardLoop loop = _assignment.Assign(shard, Keyspaces);
        loop.UpdateView(View);
        return loop;
    }

    /// <inheritdoc cref="LoopAssignment.Unassign"/>
    internal void UnassignLoop(ShardId shard) => _assignment.Unassign(shard);

    internal Prng SplitRandom(ulong streamId) => _random.Split(streamId);

    internal void AddReplica(Replica replica)
    {
        _replicas = _replicas.Add(replica.Shard, replica);
        ReplicaChanges++;
        replica.Loop.Add(replica);
    }

    internal void RemoveReplica(Replica replica)
    {
        _replicas = _replicas.Remove(replica.Shard);
        ReplicaChanges++;
        replica.Loop.Remove(replica);
    }

    /// <summary>
    /// Quarantines the files of a damaged replica, and replaces it with an empty replica. See Damage.md.
    /// </summary>
    internal void ReplaceDamaged(Replica replica)
    {
        replica.AwaitsReplacement = false;
        if (!replica.IsDueForReplacement) { return; }
        Probes.Quarantined.Hit();
        (ShardId shard, ShardLoop loop) = (replica.Shard, replica.Loop);
        var mark = new RepairMark(replica.LastGeneration, replica.VoteFloor);
        mark.Write(Files, replica.Directory, replica.Damage!.Message);
        (ShardDescriptor descriptor, ReplicaId self) = ReplicaStore.ReadDescriptor(Files, shard);
        var retained = new RecoveredShard(shard, replica.RetainedHardState, LogPosition.Zero, [], []);
        RemoveReplica(replica);
        var successor = new Replica(loop, descriptor, self, retained, loop.NextUniqueId(), _random.Split(shard.Value));
        successor.InheritCounters(replica);
        AddReplica(successor);
        successor.WalLane.OpenBatch.Records.AddHardState(shard, retained.HardState);
        Report(shard, "replica-set-aside", $"replica={self} promised={replica.VoteFloor}");
    }

    /// <summary>
    /// Creates the missing replica to which a leader or a candidate has sent a message. A candidate may need the
    /// replica's vote, because the leader that added the replica may never have reached this node.
    /// </summary>
    internal Replica? CreateReplicaFor(RaftMessage message)
    {
        if (message is RequestVote) { Probes.JoinedByVote.Hit(); }
        int machine = Config.Bootstrap.FirstOrDefault(bootstrap => bootstrap.Shard == message.Shard)?.Machine ?? 0;
        return message.IsFromLeader || message is RequestVote
            ? CreateJoiningReplica(message.Shard, message.To, machine)
            : null;
    }

    /// <summary>
    /// Creates an empty replica that was added to its shard. Returns null if the creation is refused or deferred. The
    /// peer then resends its message.
    /// </summary>
    internal Replica? CreateJoiningReplica(ShardId shard, ReplicaId self, int machine)
    {
        if (shard != ShardId.First && Config.Bootstrap.All(bootstrap => bootstrap.Shard != shard))
        {
            Reconciler.OnMessageForMissingReplica(shard, self);
            return null;
        }

        // While the cluster group's replica is being repaired, its map may be too old to show which replicas have been
        // removed.
        if (Map.ControlsPlacementOf(shard) || Peek(ShardId.Cluster) is { IsRepaired: false }) { return null; }
        if (HasReplica(shard) || IsStopping || Config.Machines(shard, machine) is null) { return null; }
        if (shard != ShardId.First && !ControlTurns.AreDataLoopsPaused)
        {
            RunWithLoopsPaused(() => CreateJoiningReplica(shard, self, machine));
            return null;
        }

        var descriptor = new ShardDescriptor(shard, machine, []);
        ReplicaStore.Create(Files, descriptor, self);
        var replica =
            new Replica(AssignLoop(shard), descriptor, self, null, incarnation: 0, _random.Split(shard.Value));
        AddReplica(replica);
        Report(shard, "replica-created", $"replica={self}");
        return replica;
    }
}
