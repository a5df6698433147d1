using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Operations on one shard. Those without a result are passed to the shard's event loop. Those with a result need a
/// control turn, in which all loops except loop 0 pause.
/// </summary>
public sealed partial class NodeCore
{
    /// <summary>Passes a command to its shard's loop. A host with threads gives it to that loop directly.</summary>
    public void Propose(ProposeRequest request)
    {
        ShardLoop loop = LoopOf(request.Shard) ?? SystemLoop;
        loop.RunOnLoop(() => loop.Propose(request));
    }

    /// <summary>Passes a read to its shard's loop. A host with threads gives it to that loop directly.</summary>
    public void Read(ReadRequest request)
    {
        ShardLoop loop = LoopOf(request.Shard) ?? SystemLoop;
        loop.RunOnLoop(() => loop.Read(request));
    }

    /// <summary>Starts a ReadIndex round that no read waits for, so that later reads need not wait either.</summary>
    public void RenewReadProof(ShardId shard)
    {
        if (!IsStopping) { RunOnReplica(shard, static replica => replica.RefreshReadProof()); }
    }

    /// <summary>Transfers the leadership of a shard to another replica, if this node leads it.</summary>
    public void TransferLeadership(ShardId shard, ReplicaId to) =>
        RunOnReplica(shard, replica => replica.TransferLeadership(to));

    /// <summary>
    /// Transfers leadership for an operator. It reports the outcome, and pins the leader so that the planner does not
    /// move it.
    /// </summary>
    public void TransferAndPinLeadership(LeadershipTransferRequest request)
    {
        ShardLoop loop = LoopOf(request.Shard) ?? SystemLoop;
        loop.RunOnLoop(() =>
        {
            if (loop.Find(request.Shard) is { } replica && !loop.View.IsStopping)
            {
                replica.LeadershipTransfers.Add(request);
            }
            else { request.Complete(false); }
        });
    }

    /// <summary>Starts to reclaim the disk space of a shard's obsolete records on this node.</summary>
    public void Reclaim(ShardId shard, ValueErasure erasure = ValueErasure.All) =>
        RunOnReplica(shard, replica => replica.Reclaim(erasure));

    /// <summary>Campaigns for a shard soon, unless it has a leader by then.</summary>
    public void CampaignSoon(ShardId shard) => RunOnReplica(shard, static replica => replica.CampaignSoon());

    /// <summary>
    /// Reports corruption that the reader of a view has found, so that the peers rebuild the replica.
    /// </summary>
    /// <param name="shard">The shard. One that this node does not have is ignored.</param>
    /// <param name="damage">What was found. Damage of files that are no longer in use is ignored.</param>
    public void ReportCorruption(ShardId shard, CorruptFileException damage) =>
        RunOnReplica(shard, replica => replica.Loop.OnReadCorruption(shard, damage));

    /// <summary>Proposes a change of a shard's membership, if this node leads it.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="change">The change; its context is filled in here.</param>
    /// <param name="places">The members of the replicas that the change adds.</param>
    public ProposeOutcome ChangeMembership(
        ShardId shard, MembershipChange change, ImmutableArray<ReplicaLocation> places) =>
        Find(shard)?.MemberChanges.Propose(change, places) ?? ProposeOutcome.NotLeader;

    /// <summary>Advances a shard's clock if this node leads it, so that users' tests can let leases expire.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="until">The minimum value of <see cref="CommittedCommand.Clock"/>, in milliseconds.</param>
    /// <param name="date">The Unix time in milliseconds that the shard's stamps must have reached too.</param>
    /// <returns>True once both are reached and all that was due has been done. Otherwise call it again.</returns>
    public bool AdvanceClock(ShardId shard, long until, long date) => Find(shard)?.PassTime(until, date) ?? false;

    /// <summary>The time on a shard's clock; null unless this node leads it.</summary>
    public long? ClockOf(ShardId shard) => FindUnchecked(shard)?.LeaderClock;

    /// <summary>The state of a shard; null if this node has no such shard.</summary>
    public ShardStatus? StatusOf(ShardId shard) => FindUnchecked(shard)?.Status();

    /// <summary>The followers and the last entries of a shard; null if this node has no such shard.</summary>
    public ShardDetail? DetailOf(
        ShardId shard, int entries) => FindUnchecked(shard)?.Detail(entries, SystemLoop.Liveness);

    /// <summary>True if there is a replica of the shard, and it sleeps.</summary>
    public bool IsAsleep(ShardId shard) => FindUnchecked(shard) is { IsAsleep: true };

    /// <summary>The hash of a shard's logical state, and the index that it has applied. It reads all data.</summary>
    public (LogIndex Applied, ulong Hash) HashOf(ShardId shard) => _replicas[shard].Hash();

    /// <summary>True while a replica has applied only a part of an entry, so that its state matches no index.</summary>
    public bool HasPartialEntry(ShardId shard) => _replicas[shard].IsEntryPartlyApplied;

    /// <summary>Runs an action on the shard's loop, if the shard has a replica then.</summary>
    internal void RunOnReplica(ShardId shard, Action<Replica> action)
    {
        ShardLoop? loop = LoopOf(shard);
        loop?.RunOnLoop(() =>
        {
            if (loop.Find(shard) is { } replica) { action(replica); }
        });
    }

    // The simulator observes replicas between any two turns, so this does not assert a control turn.
    private Replica? FindUnchecked(ShardId shard) => Peek(shard) is { IsTombstoned: false } replica ? replica : null;
}
