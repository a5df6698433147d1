using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Operations on one shard. An operation without a result is posted to the shard's event loop. An operation with a
/// result needs a control turn, in which all loops except loop 0 pause.
/// </summary>
public sealed partial class NodeCore
{
    /// <summary>
    /// Posts a command to its shard's loop. A multithreaded host passes commands to that loop directly instead.
    /// </summary>
    public void Propose(ProposeRequest request)
    {
        ShardLoop loop = LoopOf(request.Shard) ?? SystemLoop;
        loop.RunOnLoop(() => loop.Propose(request));
    }

    /// <summary>
    /// Posts a read to its shard's loop. A multithreaded host passes reads to that loop directly instead.
    /// </summary>
    public void Read(ReadRequest request)
    {
        ShardLoop loop = LoopOf(request.Shard) ?? SystemLoop;
        loop.RunOnLoop(() => loop.Read(request));
    }

    /// <summary>
    /// Starts a ReadIndex round in the background, so that later bounded-staleness reads can be served without waiting.
    /// </summary>
    public void RenewReadProof(ShardId shard)
    {
        if (!IsStopping) { RunOnReplica(shard, static replica => replica.RefreshReadProof()); }
    }

    /// <summary>Transfers the leadership of a shard to another replica, if this node leads the shard.</summary>
    public void TransferLeadership(ShardId shard, ReplicaId to) =>
        RunOnReplica(shard, replica => replica.TransferLeadership(to));

    /// <summary>
    /// Transfers leadership at an operator's request, and reports the outcome. If leader balancing is enabled, the new
    /// leader is pinned, so that the planner does not move the leadership again.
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

    /// <summary>
    /// Starts an election for a shard within one heartbeat interval, unless the shard has a leader by then.
    /// </summary>
    public void CampaignSoon(ShardId shard) => RunOnReplica(shard, static replica => replica.CampaignSoon());

    /// <summary>
    /// Reports corruption that the reader of a view has found, so that the peers rebuild the replica.
    /// </summary>
    /// <param name="shard">The shard. The call is ignored if this node has no replica of the shard.</param>
    /// <param name="damage">
    /// The corruption that was found. Damage in files that are no longer in use is ignored.
    /// </param>
    public void ReportCorruption(ShardId shard, CorruptFileException damage) =>
        RunOnReplica(shard, replica => replica.Loop.OnReadCorruption(shard, damage));

    /// <summary>Proposes a change of a shard's membership, if this node leads the shard.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="change">The change. This method sets the change's context.</param>
    /// <param name="locations">The nodes of the replicas that the change adds.</param>
    public ProposeOutcome ChangeMembership(
        ShardId shard, MembershipChange change, ImmutableArray<ReplicaLocation> locations) =>
        Find(shard)?.MemberChanges.Propose(change, locations) ?? ProposeOutcome.NotLeader;

    /// <summary>
    /// Advances a shard's clock if this node leads the shard, so that users' tests can let leases expire.
    /// </summary>
    /// <param name="shard">The shard.</param>
    /// <param name="until">The minimum value of <see cref="CommittedCommand.Clock"/>, in milliseconds.</param>
    /// <param name="date">
    /// The Unix time in milliseconds that the timestamps of the shard's entries must also reach.
    /// </param>
    /// <returns>
    /// True once both times are reached and all timers that were due have fired. Otherwise, call this method again.
    /// </returns>
    public bool AdvanceClock(ShardId shard, long until, long date) => Find(shard)?.PassTime(until, date) ?? false;

    /// <summary>The time on a shard's clock; null unless this node leads the shard.</summary>
    public long? ClockOf(ShardId shard) => FindUnchecked(shard)?.LeaderClock;

    /// <summary>The state of a shard; null if this node has no such shard.</summary>
    public ShardStatus? StatusOf(ShardId shard) => FindUnchecked(shard)?.Status();

    /// <summary>The followers and the last entries of a shard; null if this node has no such shard.</summary>
    public ShardDetail? DetailOf(ShardId shard, int entries) =>
        FindUnchecked(shard)?.Detail(entries, SystemLoop.Liveness);

    /// <summary>True if this node has a replica of the shard, and that replica is asleep.</summary>
    public bool IsAsleep(ShardId shard) => FindUnchecked(shard) is { IsAsleep: true };

    /// <summary>
    /// Returns the hash of a shard's logical state, and the shard's applied index. The call reads all of the shard's
    /// data.
    /// </summary>
    public (LogIndex Applied, ulong Hash) HashOf(ShardId shard) => _replicas[shard].Hash();

    /// <summary>True while a replica has applied only a part of an entry, so that its state matches no index.</summary>
    public bool HasPartialEntry(ShardId shard) => _replicas[shard].IsEntryPartlyApplied;

    /// <summary>Runs an action on the shard's loop, if the shard still has a replica when the action runs.</summary>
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
