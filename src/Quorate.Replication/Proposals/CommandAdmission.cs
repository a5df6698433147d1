using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Admission control for the commands of clients and of other members. When flushes and compactions fall behind,
/// commands are refused here, so that memtables and level 0 stay bounded. Committed entries are always applied. An
/// ordered command, which must follow the earlier commands of its connection, is held instead of refused if possible. A
/// host command is an internal command that the replication layer applies instead of the state machine.
/// </summary>
internal sealed class CommandAdmission
{
    /// <summary>
    /// Larger commands are admitted one at a time, because a leader holds many copies of each command.
    /// </summary>
    public const int HugeCommandBytes = 16 * 1024 * 1024;

    private readonly ShardLoop _loop;
    private readonly Replica _replica;
    private readonly IStateMachine _machine;
    private readonly ProposalQueue _proposals;
    private readonly LeaderQueue _leaderQueue;
    private readonly WriteThrottle _throttle;
    private readonly HeldRequests _held;

    public CommandAdmission(
        ShardLoop loop, Replica replica, IStateMachine machine, ProposalQueue proposals, LeaderQueue queue,
        WriteThrottle throttle)
    {
        (_loop, _replica, _machine) = (loop, replica, machine);
        (_proposals, _leaderQueue, _throttle) = (proposals, queue, throttle);
        _held = new(GetRejection, proposals.Add);
    }

    /// <summary>True if no request waits for admission.</summary>
    public bool IsIdle => _held.IsEmpty;

    /// <summary>
    /// True if the queues are so full that even lease renewals and other commands that extend a deadline are refused.
    /// The shard's clock must then stop, or leases would expire although clients tried to renew them. Large commands
    /// are not counted, because none of them extends a deadline.
    /// </summary>
    public bool IsSaturated =>
        _proposals.Bytes - _proposals.LargeBytes > Config.MaxWaitingBytes ||
        _leaderQueue.Bytes - _leaderQueue.LargeBytes > Config.MaxWaitingBytes;

    private NodeConfig Config => _loop.Config;

    private bool IsDiskFull =>
        _loop.View.DiskNearlyFull && !(_replica.Shard == ShardId.First && Config.HasSpaceForDefault());

    // On a full disk the engine's flushes and compactions may stay behind until a deletion frees space, so commands
    // that free space are limited by memtable memory, not by write pressure.
    private bool HasMemoryForDeletions =>
        _replica.Engine.UnflushedBytes < (Config.Engine.MaxWaitingMemTables + 2L) * Config.Engine.MemTableBytes;

    /// <summary>
    /// Admits, holds or refuses a client's command. The request is completed by its deadline at the latest.
    /// </summary>
    public void Propose(ProposeRequest request)
    {
        bool isBlockedByPredecessor = request.Order is { IsBroken: true } or { AwaitingAdmission.Count: > 0 };
        RequestOutcome? rejection = isBlockedByPredecessor ? RequestOutcome.TooBusy : GetRejection(request);
        if (_loop.Quota.Refuses(_replica, request, _proposals.Bytes + _held.Bytes))
        {
            rejection = RequestOutcome.OverQuota;
        }

        if (rejection is null && _replica.Buggify("too-busy")) { rejection = RequestOutcome.TooBusy; }
        if (rejection is not { } outcome)
        {
            _proposals.Add(request);
        }
        else if (outcome == RequestOutcome.TooBusy && request.Order is { IsBroken: false } order
            && _held.Bytes < Config.MaxWaitingBytes)
        {
            Probes.AwaitsAdmission.Hit();
            request.DeadlineTick = _replica.RequestTick + Config.RequestTicks;
            _held.Add(order, request);
            _replica.MarkDirty();
        }
        else
        {
            if (outcome == RequestOutcome.TooBusy) { Probes.TooBusy.Hit(); }
            if (outcome == RequestOutcome.NoSpace) { _loop.RecordNoSpaceRejection(); }
            request.Reject(outcome);
        }
    }

    /// <summary>Admits or refuses a batch of forwarded commands that includes ordered commands.</summary>
    public void AdmitForwarded(NodeId origin, ForwardHeader header, List<QueuedCommand> commands)
    {
        _leaderQueue.DropExpired(header.Session, header.GivenUp);
        AdmitForwarded(origin, commands, isTermMismatch: header.Term != _replica.Term);
    }

    /// <summary>
    /// Admits or refuses commands that another member forwards to this member, which it believes to be the leader.
    /// </summary>
    public void AdmitForwarded(NodeId origin, List<QueuedCommand> commands, bool isTermMismatch)
    {
        foreach (QueuedCommand command in commands)
        {
            bool isRefused = GetRejection(
                command.Command, _leaderQueue.Bytes, _leaderQueue.LargeBytes, addedBytes: 0) is not null ||
                _replica.Buggify("refuse-forwarded");
            if (isRefused || isTermMismatch || !_leaderQueue.TryAddForwarded(command, origin))
            {
                _leaderQueue.Refuse(origin, command.Sequence);
            }
        }

        _replica.MarkDirty();
    }

    /// <summary>Admits the held requests for which there is room, and refuses those past their deadline.</summary>
    public void ReleaseHeld() => _held.Release(_replica.RequestTick);

    /// <summary>
    /// Admits all held requests, so that closing the replica completes them together with the pending requests.
    /// </summary>
    public void AdmitAllHeld() => _held.AdmitAll();

    private RequestOutcome? GetRejection(ProposeRequest request) => GetRejection(
        request.Command, _proposals.Bytes, Math.Max(_proposals.LargeBytes, _leaderQueue.LargeBytes),
        request.Command.Length);

    // Returns the reason to refuse a command, or null. The state machine classifies the command only if the replica is
    // busy or the disk is nearly full.
    private RequestOutcome? GetRejection(
        ReadOnlyMemory<byte> command, long queuedBytes, long queuedLargeBytes, int addedBytes)
    {
        bool isBusy =
            ExceedsQueueLimits(queuedBytes, queuedLargeBytes, addedBytes, command.Length) || _replica.Pressure >= 1000;
        bool isDiskFull = IsDiskFull;
        if (!isBusy && !isDiskFull) { return null; }

        // Host commands free space: they move replicas off full disks, and trim shards after a split.
        CommandUrgency urgency = RestoreStep.IsWrite(command.Span) ? CommandUrgency.Ordinary
            : HostCommand.IsHostCommand(command.Span) ? CommandUrgency.FreesSpace
            : _machine.Transactions?.UrgencyOf(command.Span) ?? _machine.UrgencyOf(command.Span);
        if (isDiskFull && urgency == CommandUrgency.Ordinary) { return RequestOutcome.NoSpace; }
        bool isUrgent = urgency == CommandUrgency.MovesDeadline || (isDiskFull && HasMemoryForDeletions);
        bool isAdmitted = isUrgent ? !IsSaturated : !isBusy;
        return isAdmitted ? null : RequestOutcome.TooBusy;
    }

    // While writes are throttled, the queues may hold what can be written in 250 ms (small commands) or 1 s (large
    // commands). Further commands would only time out in the queue.
    private bool ExceedsQueueLimits(long queuedBytes, long queuedLargeBytes, int addedBytes, int commandBytes)
    {
        if (queuedBytes + addedBytes > Config.MaxWaitingBytes) { return true; }
        if (commandBytes > HugeCommandBytes && queuedLargeBytes + _leaderQueue.UncommittedBytes > HugeCommandBytes)
        {
            return true;
        }

        if (!_throttle.IsThrottled) { return false; }
        long rate = _throttle.ThrottledRate;
        return commandBytes > LeaderQueue.MaxSmallBytes
            ? queuedLargeBytes > rate
            : queuedBytes - queuedLargeBytes > rate / 4;
    }
}
