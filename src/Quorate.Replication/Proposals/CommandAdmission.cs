using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Admission control for the commands of clients and of other members. When flushes and compactions fall behind,
/// commands are refused here, so that memtables and level 0 stay bounded. Committed entries are always applied. An
/// ordered command, which must follow the earlier ones of its connection, is held back instead if possible. A host
/// command is an internal command that the replication layer applies instead of the state machine.
/// </summary>
internal sealed class CommandAdmission
{
    /// <summary>Larger commands are admitted one at a time, because a leader holds many copies of each.</summary>
    public const int HugeBytes = 16 * 1024 * 1024;

    private readonly ShardLoop _loop;
    private readonly Replica _replica;
    private readonly IStateMachine _machine;
    private readonly ProposalQueue _proposals;
    private readonly LeaderQueue _queue;
    private readonly WriteThrottle _throttle;
    private readonly HeldRequests _held;

    public CommandAdmission(
        ShardLoop loop, Replica replica, IStateMachine machine, ProposalQueue proposals, LeaderQueue queue,
        WriteThrottle throttle)
    {
        (_loop, _replica, _machine) = (loop, replica, machine);
        (_proposals, _queue, _throttle) = (proposals, queue, throttle);
        _held = new(Refusal, proposals.Add);
    }

    /// <summary>True if no request waits for admission.</summary>
    public bool IsIdle => _held.IsEmpty;

    /// <summary>
    /// True if the queues are so full that even lease renewals and other commands that extend a deadline are refused.
    /// The shard's clock must then stop, or leases would expire that clients tried to renew. Large commands are not
    /// counted, because none of them extends a deadline.
    /// </summary>
    public bool HasNoRoom =>
        _proposals.Bytes - _proposals.LargeBytes > Config.MaxWaitingBytes ||
        _queue.Bytes - _queue.LargeBytes > Config.MaxWaitingBytes;

    private NodeConfig Config => _loop.Config;

    private bool LacksSpace =>
        _loop.View.DiskNearlyFull && !(_replica.Shard == ShardId.First && Config.HasSpaceForDefault());

    // On a full disk the engine may stay behind until a deletion frees space, so commands that free space are limited
    // by memtable memory, not by write pressure.
    private bool MayDelete =>
        _replica.Engine.UnflushedBytes < (Config.Engine.MaxWaitingMemTables + 2L) * Config.Engine.MemTableBytes;

    /// <summary>Admits, holds or refuses a client's command. It is completed by its deadline at the latest.</summary>
    public void Propose(ProposeRequest request)
    {
        bool isBehindOthers = request.Order is { IsBroken: true } or { Held.Count: > 0 };
        RequestOutcome? refusal = isBehindOthers ? RequestOutcome.TooBusy : Refusal(request);
        if (_loop.Quota.Refuses(_replica, request, _proposals.Bytes + _held.Bytes))
        {
            refusal = RequestOutcome.OverQuota;
        }

        if (refusal is null && _replica.Buggify("too-busy")) { refusal = RequestOutcome.TooBusy; }
        if (refusal is not { } outcome)
        {
            _proposals.Add(request);
        }
        else if (outcome == RequestOutcome.TooBusy && request.Order is { IsBroken: false } order
            && _held.Bytes < Config.MaxWaitingBytes)
        {
            Probes.Held.Hit();
            request.DeadlineTick = _replica.RequestTick + Config.RequestTicks;
            _held.Add(order, request);
            _replica.MarkDirty();
        }
        else
        {
            if (outcome == RequestOutcome.TooBusy) { Probes.TooBusy.Hit(); }
            if (outcome == RequestOutcome.NoSpace) { _loop.RefusedForSpace(); }
            request.Reject(outcome);
        }
    }

    /// <summary>Admits or refuses a batch of forwarded commands that includes ordered ones.</summary>
    public void Forwarded(NodeId origin, ForwardHeader header, List<QueuedCommand> commands)
    {
        _queue.DropGivenUp(header.Session, header.GivenUp);
        Forwarded(origin, commands, isOfOtherTerm: header.Term != _replica.Term);
    }

    /// <summary>Admits or refuses commands that another member forwards to this one as the leader.</summary>
    public void Forwarded(NodeId origin, List<QueuedCommand> commands, bool isOfOtherTerm)
    {
        foreach (QueuedCommand command in commands)
        {
            bool isRefused = Refusal(command.Command, _queue.Bytes, _queue.LargeBytes, more: 0) is not null ||
                _replica.Buggify("refuse-forwarded");
            if (isRefused || isOfOtherTerm || !_queue.TryAddForwarded(command, origin))
            {
                _queue.Refuse(origin, command.Sequence);
            }
        }

        _replica.MarkDirty();
    }

    /// <summary>Admits the held requests for which there is room, and refuses those past their deadline.</summary>
    public void ReleaseHeld() => _held.Release(_replica.RequestTick);

    /// <summary>Admits all held requests, so that closing the replica completes them with the pending ones.</summary>
    public void AdmitAllHeld() => _held.AdmitAll();

    private RequestOutcome? Refusal(ProposeRequest request) => Refusal(
        request.Command, _proposals.Bytes, Math.Max(_proposals.LargeBytes, _queue.LargeBytes), request.Command.Length);

    // Returns the reason to refuse a command, or null. The state machine classifies the command only during a shortage.
    private RequestOutcome? Refusal(ReadOnlyMemory<byte> command, long waiting, long large, int more)
    {
        bool isBusy = IsTooMuch(waiting, large, more, command.Length) || _replica.Pressure >= 1000;
        bool lacksSpace = LacksSpace;
        if (!isBusy && !lacksSpace) { return null; }

        // Host commands free space: they move replicas off full disks, and trim shards after a split.
        CommandUrgency urgency = RestoreStep.IsWrite(command.Span) ? CommandUrgency.Ordinary
            : HostCommand.Is(command.Span) ? CommandUrgency.FreesSpace
            : _machine.Transactions?.UrgencyOf(command.Span) ?? _machine.UrgencyOf(command.Span);
        if (lacksSpace && urgency == CommandUrgency.Ordinary) { return RequestOutcome.NoSpace; }
        bool isUrgent = urgency == CommandUrgency.MovesDeadline || (lacksSpace && MayDelete);
        bool isTaken = isUrgent ? !HasNoRoom : !isBusy;
        return isTaken ? null : RequestOutcome.TooBusy;
    }

    // While writes are throttled, the queues may hold what can be written in 250 ms (small commands) or 1 s (large
    // ones). Further commands would only time out in the queue.
    private bool IsTooMuch(long waiting, long large, int more, int command)
    {
        if (waiting + more > Config.MaxWaitingBytes) { return true; }
        if (command > HugeBytes && large + _queue.UncommittedBytes > HugeBytes) { return true; }
        if (!_throttle.IsSlowed) { return false; }
        long rate = _throttle.SlowedRate;
        return command > LeaderQueue.MaxSmallBytes ? large > rate : waiting - large > rate / 4;
    }
}
