using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Detects a stalled disk, on which a WAL write or fsync does not finish, and transfers this node's leaderships to
/// other members. A leader with a stalled disk still sends heartbeats, so no follower would replace it. Leaderships are
/// also transferred while the disk is nearly full, or a background job hangs.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="placement">
/// Exchanges load reports with the other members; null if the node does not take part in placement.
/// </param>
internal sealed class DiskStallDetector(NodeCore node, PlacementRunner? placement)
{
    private readonly LogLane[] _lanes =
        [.. node.Loops.SelectMany(static loop => new[] { loop.SystemLog, loop.DataLog })];
    // For each lane (ordered stream of WAL batches): the number of batches submitted by _waitStartTick.
    private readonly long[] _awaitedBatchCounts = new long[2 * node.Loops.Length];
    private long _waitStartTick;
    private long _nextTransferTick;
    private bool _isUnfit; // The node can still vote, but should not lead.

    /// <summary>
    /// True from the time when a WAL batch exceeds the time limit, until a batch completes within the limit or no batch
    /// is pending. Thread-safe.
    /// </summary>
    public bool IsStalled { get; private set; }

    /// <summary>Checks the progress of the log, and transfers leaderships if the disk is stalled or full.</summary>
    public void Tick()
    {
        bool isLate = node.Now - _waitStartTick >= node.Config.StallTicks;
        if (AreAwaitedDurable())
        {
            for (int i = 0; i < _lanes.Length; i++) { _awaitedBatchCounts[i] = _lanes[i].Submitted; }
            _waitStartTick = node.Now;
            if (IsStalled && (AreAwaitedDurable() || !isLate)) { SetStalled(isStalled: false); }
        }
        else if (isLate && !IsStalled)
        {
            SetStalled(isStalled: true);
        }

        if (_isUnfit != (node.HasStalledJob || (node.DiskNearlyFull && node.Config.TransfersLeadershipWhileFull)))
        {
            _isUnfit = !_isUnfit;
            placement?.ReportLoadSoon();
            _nextTransferTick = node.Now + node.Config.Raft.ElectionTicks;
        }

        if ((IsStalled || _isUnfit) && node.Now >= _nextTransferTick) { node.RunWithLoopsPaused(TransferLeaderships); }
    }

    private bool AreAwaitedDurable()
    {
        for (int i = 0; i < _lanes.Length; i++)
        {
            if (_lanes[i].Durable < _awaitedBatchCounts[i]) { return false; }
        }

        return true;
    }

    private void SetStalled(bool isStalled)
    {
        IsStalled = isStalled;
        placement?.ReportLoadSoon();
        if (!isStalled)
        {
            node.Report(default, "disk-recovered", "effect=\"the log is written again\"");
            return;
        }

        // Delay the transfers. If all members share the stalled storage, their load reports arrive within this time,
        // and no leadership is transferred to them.
        _nextTransferTick = node.Now + node.Config.Raft.ElectionTicks;
        long waited = (node.Now - _waitStartTick) * node.Config.TickMilliseconds;
        node.ReportAlarming(
            default, "disk-stalled",
            $"waited-ms={waited} effect=\"an fsync of the log has not returned; other members take over leadership\"");
    }

    private void TransferLeaderships()
    {
        // A failed transfer blocks proposals for one election timeout, so the attempts are spaced further apart.
        _nextTransferTick = node.Now + (3L * node.Config.Raft.ElectionTicks);

        // A member whose disk is full too, or that is in maintenance mode, would transfer the leadership back.
        NodeId[] eligibleNodes = placement?.EligibleLeaders() ?? [];
        foreach (ShardId shard in node.Shards)
        {
            if (node.Find(shard) is not { CanTransferLeadership: true } replica) { continue; }
            if (!IsStalled)
            {
                replica.TransferToBestVoter(
                    voter => CanLead(replica, voter) && eligibleNodes.Contains(replica.NodeOf(voter)));
                continue;
            }

            ReplicaId[] candidates = [.. replica.Membership.Voters.Where(voter => CanLead(replica, voter))];

            // This member cannot persist a vote, so the new leader needs a quorum of the other voters. Without that
            // quorum, the shard would have no leader and could not serve reads either.
            if (2 * candidates.Length > replica.Membership.Voters.Length)
            {
                replica.TransferToBestVoter(candidates.Contains);
            }
        }
    }

    private bool CanLead(Replica leader, ReplicaId voter) =>
        voter != leader.Id && leader.Peers.IsCaughtUp(voter) && placement?.RefusesWrites(leader.NodeOf(voter)) != true;
}
