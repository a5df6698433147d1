using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// The commands that wait at the leader to be appended, both local and forwarded commands. The queue packs them into
/// entries, small commands before large commands. Membership commands wait separately until they are validated. The
/// <see cref="OrderGate"/> keeps the commands of each connection in order. A timer is a field of an entry that makes
/// the state machine expire what is due, such as leases.
/// </summary>
/// <remarks>
/// While a backup pauses writes, the paused commands join the queue of large commands, and that queue waits. The rules
/// that keep a connection's commands in order across the two queues then cover the pause too.
/// </remarks>
internal sealed class LeaderQueue(
    ShardLoop loop, Replica replica, RaftCore raft, IStateMachine machine, ProposalQueue proposals, OrderGate order,
    WriteThrottle throttle, ReplicaClock clock, PayloadArena payloads)
{
    /// <summary>The size above which a command counts as large.</summary>
    public const int MaxSmallBytes = 64 * 1024;

    // Invariant: Bytes is the size of the commands in all three queues, and LargeBytes is the size of the commands in
    // _large.
    private readonly Queue<Item> _small = [];
    private readonly Queue<Item> _large = [];
    private readonly Queue<Item> _membershipCommands = [];
    private readonly List<(NodeId Origin, ulong Sequence)> _refusedForwards = [];
    private readonly ByteWriter _header = new(); // The header of an entry or of one command.

    // A membership change that fails validation (a refusal) enters the log as an ordinary command. Until that command
    // is applied, a retry of the change is not recognized as a duplicate. The retry must not be validated meanwhile,
    // because the result could differ. These fields track the refusal: first in the queue, then in the log.
    private bool _isRefusedChangeQueued;
    private LogIndex _refusedChangeIndex;

    /// <summary>The size of all commands that wait.</summary>
    public long Bytes { get; private set; }

    /// <summary>The size of the commands in the large queue.</summary>
    public long LargeBytes { get; private set; }

    /// <summary>The size of the commands that have left the queues and are not committed yet.</summary>
    public long UncommittedBytes => raft.UncommittedBytes;

    /// <summary>
    /// True if no command waits, and no member remains to be told that its forwarded command was refused.
    /// </summary>
    public bool IsIdle => _small.Count + _large.Count + _membershipCommands.Count + _refusedForwards.Count == 0;

    /// <summary>True while a refused membership change is in the log, but not applied.</summary>
    public bool IsRefusedChangeInLog => replica.Applied < _refusedChangeIndex;

    /// <summary>True while a refused membership change is queued or in the log, but not applied.</summary>
    public bool IsRefusedChangePending => _isRefusedChangeQueued || IsRefusedChangeInLog;

    private bool AreWritesPaused =>
        machine.Transactions is { WritesPausedUntil: > 0 and var until } && clock.Estimate < until;

    /// <summary>Clears the refused membership change of an earlier term.</summary>
    public void BeginTerm() => (_isRefusedChangeQueued, _refusedChangeIndex) = (false, LogIndex.Zero);

    /// <summary>Queues the commands of this node's own requests.</summary>
    public void AddUnsent()
    {
        DropExpired(loop.Session, proposals.ExpiredThrough);
        while (proposals.TryTakeUnsent(out ProposeRequest? request))
        {
            QueuedCommand command = proposals.ToQueuedCommand(request);
            if (!order.Allows(command))
            {
                proposals.ScheduleResend(request);
                continue;
            }

            // The command goes into the local log, so only a change of leader can lose it.
            request.SentTick = long.MaxValue / 2;
            if (order.IsDuplicate(command)) { continue; }
            request.LeaderQueueReferences++;
            Enqueue(new(command, NodeId.None, request));
            if (request is not HostRequest { HasPriority: true }) { continue; }
            for (int i = 1; i < _small.Count; i++) { _small.Enqueue(_small.Dequeue()); }
        }
    }

    /// <summary>Queues a forwarded command, unless a duplicate is already queued or in the log.</summary>
    /// <returns>False if this replica cannot propose the command, or if the command would be out of order.</returns>
    public bool TryAddForwarded(in QueuedCommand command, NodeId origin)
    {
        if (raft.Role != Role.Leader || replica.IsHalted || !order.Allows(command)) { return false; }
        if (order.IsDuplicate(command)) { return true; }

        // The command is copied, because it outlives the connection's frame buffer.
        Enqueue(new(command with { Command = ByteArrays.Copy(command.Command.Span) }, origin, Request: null));
        return true;
    }

    /// <summary>Refuses a forwarded command. The member sends it again after <see cref="SendRefusals"/>.</summary>
    public void Refuse(NodeId origin, ulong sequence) => _refusedForwards.Add((origin, sequence));

    /// <summary>
    /// Keeps a command that has timed out at its sender from entering the log after later commands. If such a command
    /// is queued, all queued commands are returned to their senders, which resend the commands that have not timed out.
    /// </summary>
    public void DropExpired(ulong session, ulong sequence)
    {
        if (!order.ExpireThrough(session, sequence)) { return; }
        if (_small.Concat(_large).Any(queued => order.IsExpired(queued.Command))) { ReturnToSenders(); }
    }

    /// <summary>Stops tracking the location of a command whose entry is being applied.</summary>
    public void OnApplying(ulong session, ulong sequence) => order.RemoveLocation(session, sequence);

    /// <summary>Returns the oldest membership command, or null.</summary>
    public QueuedCommand? PeekMembershipCommand() =>
        _membershipCommands.TryPeek(out Item queued) ? queued.Command : null;

    /// <summary>The number of waiting membership commands.</summary>
    public int MembershipCommandCount => _membershipCommands.Count;

    /// <summary>Moves the oldest membership command to the end of its queue.</summary>
    public void PostponeMembershipCommand() => _membershipCommands.Enqueue(_membershipCommands.Dequeue());

    /// <summary>Removes the oldest membership command, which was appended in a membership entry.</summary>
    public void RemoveMembershipCommand() => Bytes -= _membershipCommands.Dequeue().Command.Command.Length;

    /// <summary>Replaces the oldest membership command with an ordinary command that changes no member.</summary>
    public void RefuseMembershipCommand(in QueuedCommand ordinary)
    {
        Item refused = _membershipCommands.Peek();
        RemoveMembershipCommand();
        Enqueue(refused with { Command = ordinary }, isOrdinary: true);
        _isRefusedChangeQueued = true;
    }

    /// <summary>
    /// Appends as many entries to the log as Raft, the throttle and the keyspace's limit on uncommitted bytes allow.
    /// </summary>
    public void Propose()
    {
        CheckSizes();
        if (loop.AwaitsAgreedTime || clock.AwaitsTick) { return; }
        long maxUncommittedBytes = loop.Windows.ShareOf(replica, Bytes + raft.UncommittedBytes);
        bool hasRoom = raft.UncommittedBytes < maxUncommittedBytes;

        // A timer, a refused membership change and a backup's write pause each wait until the small commands are in the
        // log, so in those cases the small commands ignore the limit.
        bool mustDrain = clock.WantsEntry || _isRefusedChangeQueued || AreWritesPaused;
        if (!(hasRoom || mustDrain) || !ProposeFrom(_small, mustDrain ? long.MaxValue : maxUncommittedBytes))
        {
            return;
        }

        if (hasRoom && _large.Count > 0 && !AreWritesPaused) { ProposeFrom(_large, maxUncommittedBytes); }
    }

    /// <summary>Empties the queues. The members that admitted the commands send them again.</summary>
    public void ReturnToSenders()
    {
        while (_small.TryDequeue(out Item queued) || _large.TryDequeue(out queued)
            || _membershipCommands.TryDequeue(out queued))
        {
            ReleaseBufferReference(queued.Request);
            if (queued.Origin != NodeId.None)
            {
                Refuse(queued.Origin, queued.Command.Sequence);
            }
            else if (proposals.Find(queued.Command.Session, queued.Command.Sequence) is { } request)
            {
                proposals.ScheduleResend(request);
            }
        }

        (Bytes, LargeBytes) = (0, 0);
        order.ClearLocations();
        _isRefusedChangeQueued = false;
    }

    /// <summary>Sends each member the sequence numbers of its commands that were refused.</summary>
    public void SendRefusals()
    {
        for (int i = 0; i < _refusedForwards.Count;)
        {
            NodeId origin = _refusedForwards[i].Origin;
            var sequences = new List<ulong>();
            for (; i < _refusedForwards.Count && _refusedForwards[i].Origin == origin; i++)
            {
                sequences.Add(_refusedForwards[i].Sequence);
            }

            PeerFrame.AddForwardRefused(replica.FrameTo(origin), replica.Shard, CollectionsMarshal.AsSpan(sequences));
        }

        _refusedForwards.Clear();
    }

    private static void ReleaseBufferReference(ProposeRequest? request)
    {
        if (request is null) { return; }
        Invariant.Holds(request.LeaderQueueReferences > 0, $"request {request.Sequence} has no queued copy");
        request.LeaderQueueReferences--;
    }

    private void CheckSizes()
    {
        int count = _small.Count + _large.Count + _membershipCommands.Count;
        Invariant.Holds(
            LargeBytes >= 0 && LargeBytes <= Bytes && (count > 0 || Bytes == 0),
            $"{count} queued commands have {Bytes} bytes, {LargeBytes} in the large queue");
        if (loop.Config.VerifiesCounters && count > 0) { VerifySizes(); }
    }

    private void VerifySizes()
    {
        long large = _large.Sum(static item => (long)item.Command.Command.Length);
        long bytes = large + _small.Concat(_membershipCommands).Sum(static item => (long)item.Command.Command.Length);
        Invariant.Holds((bytes, large) == (Bytes, LargeBytes), $"found {(bytes, large)}, kept {(Bytes, LargeBytes)}");
    }

    private void Enqueue(in Item item, bool isOrdinary = false)
    {
        QueuedCommand command = item.Command;
        bool isMemberCommand = !isOrdinary && replica.MemberChanges.IsMemberCommand(command.Command);
        bool isPausedWrite = !isOrdinary && AreWritesPaused && replica.IsPausable(command.Command.Span);
        bool isLarge = !isMemberCommand &&
            (isPausedWrite || command.Command.Length > MaxSmallBytes
                || order.HasPredecessorIn(command, CommandLocation.LargeQueue));
        order.SetLocation(command, isLarge ? CommandLocation.LargeQueue : CommandLocation.SmallQueue);
        (isMemberCommand ? _membershipCommands : isLarge ? _large : _small).Enqueue(item);
        Bytes += command.Command.Length;
        if (isLarge) { LargeBytes += command.Command.Length; }
    }

    // Returns false if Raft takes no more entries. A call may append one entry even beyond maxUncommittedBytes, so
    // neither queue starves the other.
    private bool ProposeFrom(Queue<Item> queue, long maxUncommittedBytes)
    {
        bool isLarge = queue == _large;
        while ((queue.Count > 0 || (clock.WantsEntry && !isLarge)) && throttle.HasBudget(isLarge))
        {
            int count = CountForEntry(queue, isLarge, maxUncommittedBytes);
            if (isLarge && count == 0) { return true; } // The predecessor of the first command is throttled.
            HybridTime stamp = clock.NextStamp(loop.StampMilliseconds, loop.View.Clock.IsConfirmed);

            // A queued command may extend a deadline, so the timer goes only into the entry that empties the small
            // queue. No large command extends a deadline.
            bool drainsSmallQueue = !isLarge && count == queue.Count;
            ReadOnlyMemory<byte> entry = WriteEntry(queue, count, stamp, withTimer: drainsSmallQueue);
            ProposeOutcome outcome = raft.Propose(entry, out LogPosition position);
            if (outcome == ProposeOutcome.TooMuchUncommitted) { return false; }
            if (outcome != ProposeOutcome.Appended)
            {
                ReturnToSenders();
                return false;
            }

            payloads.Commit(position.Index);
            throttle.Consume(entry.Length, isLarge);
            clock.OnProposed(position.Index, stamp, withTimer: drainsSmallQueue);
            if (drainsSmallQueue && _isRefusedChangeQueued)
            {
                (_isRefusedChangeQueued, _refusedChangeIndex) = (false, position.Index);
            }

            for (int i = 0; i < count; i++)
            {
                (QueuedCommand command, _, ProposeRequest? request) = queue.Dequeue();
                order.SetLocation(command, CommandLocation.Log);
                Bytes -= command.Command.Length;
                if (isLarge) { LargeBytes -= command.Command.Length; }
                ReleaseBufferReference(request);
            }

            if (raft.UncommittedBytes >= maxUncommittedBytes) { break; }
        }

        return true;
    }

    private int CountForEntry(Queue<Item> queue, bool isLarge, long maxUncommittedBytes)
    {
        int count = 0;
        long bytes = 0;
        long limit =
            replica.Buggify("one-command-per-entry") ? 0 : Math.Min(maxUncommittedBytes, loop.Config.MaxEntryBytes);
        foreach ((QueuedCommand command, _, _) in queue)
        {
            if (isLarge && order.HasPredecessorIn(command, CommandLocation.SmallQueue)) { break; }
            bytes += command.Command.Length + EntryPayload.CommandOverhead;
            bool needsOwnEntry = machine.NeedsOwnEntry(command.Command.Span)
                || HostCommand.NeedsOwnEntry(command.Command.Span)
                || RestoreStep.IsRestoreStep(command.Command.Span);
            if (count > 0 && (bytes > limit || needsOwnEntry)) { break; }
            count++;
            if (needsOwnEntry) { break; }
        }

        return count;
    }

    // Builds the entry in the memory where the log keeps it.
    private Memory<byte> WriteEntry(Queue<Item> queue, int count, HybridTime stamp, bool withTimer)
    {
        _header.Clear();
        (long elapsed, long due) = clock.TimeForEntry(withTimer);
        int level = replica.Buggify("first-level") ? FeatureLevel.FloorOf(loop.Level) : loop.Level;
        EntryPayload.WriteHeader(_header, stamp, elapsed, due, level, count, clock.Outage);
        Memory<byte> entry = payloads.Allocate(_header.Length + SizeOf(queue, count));
        Span<byte> remaining = Append(entry.Span, _header.Written);
        foreach ((QueuedCommand command, _, _) in queue)
        {
            if (count-- == 0) { break; }
            _header.Clear();
            EntryPayload.WriteCommandHeader(_header, command);
            remaining = Append(Append(remaining, _header.Written), command.Command.Span);
        }

        Invariant.Holds(remaining.IsEmpty, $"{remaining.Length} bytes of an entry were not written");
        return entry;
    }

    private static int SizeOf(Queue<Item> queue, int count)
    {
        int bytes = 0;
        foreach ((QueuedCommand command, _, _) in queue)
        {
            if (count-- == 0) { break; }
            bytes += EntryPayload.SizeOf(command);
        }

        return bytes;
    }

    // Returns the rest of the buffer.
    private static Span<byte> Append(Span<byte> destination, ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(destination);
        return destination[bytes.Length..];
    }

    // Origin is the sender of a forwarded command. Request is the owner of a local command's buffer. The request cannot
    // be looked up by session and sequence number, because a command that another member hands over twice replaces its
    // first request under the same identity.
    private readonly record struct Item(QueuedCommand Command, NodeId Origin, ProposeRequest? Request);
}
