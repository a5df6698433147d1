using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// The commands that wait at the leader to be appended, both its own and forwarded ones. The queue packs them into
/// entries, small commands before large ones. Membership commands wait separately until they are validated. The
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

    // Invariant: Bytes is the size of the commands in all three queues, and LargeBytes that of those in _large.
    private readonly Queue<Item> _small = [];
    private readonly Queue<Item> _large = [];
    private readonly Queue<Item> _members = [];
    private readonly List<(NodeId Origin, ulong Sequence)> _refused = [];
    private readonly ByteWriter _head = new(); // The header of an entry or of one command.

    // A membership change that fails validation (a refusal) enters the log as an ordinary command. Until that is
    // applied, a retry of the change is not recognized as a duplicate, so it must not be validated again, possibly with
    // another result. These fields track the refusal: first in the queue, then in the log.
    private bool _isRefusalQueued;
    private LogIndex _refusedAt;

    /// <summary>The size of all commands that wait.</summary>
    public long Bytes { get; private set; }

    /// <summary>The size of the commands in the large queue.</summary>
    public long LargeBytes { get; private set; }

    /// <summary>The size of the commands that have left the queues and are not committed yet.</summary>
    public long UncommittedBytes => raft.UncommittedBytes;

    /// <summary>True if no command waits, and no refusal is left to send.</summary>
    public bool IsIdle => _small.Count + _large.Count + _members.Count + _refused.Count == 0;

    /// <summary>True while a refused change of members is in the log, but not applied.</summary>
    public bool IsRefusalInLog => replica.Applied < _refusedAt;

    /// <summary>True while a refused change of members is queued or in the log, but not applied.</summary>
    public bool IsRefusalPending => _isRefusalQueued || IsRefusalInLog;

    private bool IsPaused => machine.Transactions is { WritesPausedUntil: > 0 and var until } && clock.Estimate < until;

    /// <summary>Clears the refused membership change of an earlier term.</summary>
    public void BeginTerm() => (_isRefusalQueued, _refusedAt) = (false, LogIndex.Zero);

    /// <summary>Queues the commands of this node's own requests.</summary>
    public void AddUnsent()
    {
        DropGivenUp(loop.Session, proposals.GivenUp);
        while (proposals.TryTakeUnsent(out ProposeRequest? request))
        {
            QueuedCommand command = proposals.NamedCommand(request);
            if (!order.Allows(command))
            {
                proposals.SendAgainSoon(request);
                continue;
            }

            // The command goes into the local log, so only a change of leader can lose it.
            request.SentTick = long.MaxValue / 2;
            if (order.Has(command)) { continue; }
            request.Copies++;
            Enqueue(new(command, NodeId.None, request));
            if (request is not HostRequest { GoesFirst: true }) { continue; }
            for (int i = 1; i < _small.Count; i++) { _small.Enqueue(_small.Dequeue()); }
        }
    }

    /// <summary>Queues a forwarded command, unless a copy of it is here already.</summary>
    /// <returns>False if this replica cannot propose it, or if it would be out of order.</returns>
    public bool TryAddForwarded(in QueuedCommand command, NodeId origin)
    {
        if (raft.Role != Role.Leader || replica.IsHalted || !order.Allows(command)) { return false; }
        if (order.Has(command)) { return true; }

        // The command is copied, because it outlives the connection's frame buffer.
        Enqueue(new(command with { Command = ByteArrays.Copy(command.Command.Span) }, origin, Request: null));
        return true;
    }

    /// <summary>Refuses a forwarded command. The member sends it again after <see cref="SendRefusals"/>.</summary>
    public void Refuse(NodeId origin, ulong sequence) => _refused.Add((origin, sequence));

    /// <summary>
    /// Keeps a command that has timed out at its member from entering the log after later ones. If such a command is
    /// queued, all commands are returned to their senders, which send the others again.
    /// </summary>
    public void DropGivenUp(ulong session, ulong sequence)
    {
        if (!order.GiveUp(session, sequence)) { return; }
        if (_small.Concat(_large).Any(queued => order.IsGivenUp(queued.Command))) { GiveBack(); }
    }

    /// <summary>Stops tracking the location of a command whose entry is being applied.</summary>
    public void Applying(ulong session, ulong sequence) => order.Forget(session, sequence);

    /// <summary>Returns the oldest membership command, or null.</summary>
    public QueuedCommand? PeekMemberCommand() => _members.TryPeek(out Item queued) ? queued.Command : null;

    /// <summary>The number of waiting membership commands.</summary>
    public int MemberCommandCount => _members.Count;

    /// <summary>Moves the oldest membership command to the end of its queue.</summary>
    public void PostponeMemberCommand() => _members.Enqueue(_members.Dequeue());

    /// <summary>Removes the oldest membership command, which was appended in a membership entry.</summary>
    public void RemoveMemberCommand() => Bytes -= _members.Dequeue().Command.Command.Length;

    /// <summary>Replaces the oldest membership command with an ordinary command that changes no member.</summary>
    public void RefuseMemberCommand(in QueuedCommand ordinary)
    {
        Item refused = _members.Peek();
        RemoveMemberCommand();
        Enqueue(refused with { Command = ordinary }, isOrdinary: true);
        _isRefusalQueued = true;
    }

    /// <summary>
    /// Appends as many entries to the log as Raft, the throttle and the keyspace's limit on uncommitted bytes allow.
    /// </summary>
    public void Propose()
    {
        CheckSizes();
        if (loop.AwaitsTime || clock.AwaitsTick) { return; }
        long share = loop.Windows.ShareOf(replica, Bytes + raft.UncommittedBytes);
        bool hasRoom = raft.UncommittedBytes < share;

        // A timer, a refusal and a pause each wait until the small commands are in the log, so in those cases the small
        // commands ignore the limit.
        bool mustDrain = clock.WantsEntry || _isRefusalQueued || IsPaused;
        if (!(hasRoom || mustDrain) || !ProposeFrom(_small, mustDrain ? long.MaxValue : share)) { return; }
        if (hasRoom && _large.Count > 0 && !IsPaused) { ProposeFrom(_large, share); }
    }

    /// <summary>Empties the queues. The members that admitted the commands send them again.</summary>
    public void GiveBack()
    {
        while (_small.TryDequeue(out Item queued) || _large.TryDequeue(out queued) || _members.TryDequeue(out queued))
        {
            ReleaseCopy(queued.Request);
            if (queued.Origin != NodeId.None)
            {
                Refuse(queued.Origin, queued.Command.Sequence);
            }
            else if (proposals.Find(queued.Command.Session, queued.Command.Sequence) is { } request)
            {
                proposals.SendAgainSoon(request);
            }
        }

        (Bytes, LargeBytes) = (0, 0);
        order.ForgetPlaces();
        _isRefusalQueued = false;
    }

    /// <summary>Sends each member the sequence numbers of its commands that were refused.</summary>
    public void SendRefusals()
    {
        for (int i = 0; i < _refused.Count;)
        {
            NodeId origin = _refused[i].Origin;
            var sequences = new List<ulong>();
            for (; i < _refused.Count && _refused[i].Origin == origin; i++) { sequences.Add(_refused[i].Sequence); }
            PeerFrame.AddForwardRefused(replica.FrameTo(origin), replica.Shard, CollectionsMarshal.AsSpan(sequences));
        }

        _refused.Clear();
    }

    private static void ReleaseCopy(ProposeRequest? request)
    {
        if (request is null) { return; }
        Invariant.Holds(request.Copies > 0, $"request {request.Sequence} has no queued copy");
        request.Copies--;
    }

    private void CheckSizes()
    {
        int count = _small.Count + _large.Count + _members.Count;
        Invariant.Holds(
            LargeBytes >= 0 && LargeBytes <= Bytes && (count > 0 || Bytes == 0),
            $"{count} queued commands have {Bytes} bytes, {LargeBytes} in the large queue");
        if (loop.Config.VerifiesCounters && count > 0) { VerifySizes(); }
    }

    private void VerifySizes()
    {
        long large = _large.Sum(static item => (long)item.Command.Command.Length);
        long bytes = large + _small.Concat(_members).Sum(static item => (long)item.Command.Command.Length);
        Invariant.Holds((bytes, large) == (Bytes, LargeBytes), $"found {(bytes, large)}, kept {(Bytes, LargeBytes)}");
    }

    private void Enqueue(in Item item, bool isOrdinary = false)
    {
        QueuedCommand command = item.Command;
        bool isMemberCommand = !isOrdinary && replica.MemberChanges.IsMemberCommand(command.Command);
        bool isHeld = !isOrdinary && IsPaused && replica.IsPausable(command.Command.Span);
        bool isLarge = !isMemberCommand &&
            (isHeld || command.Command.Length > MaxSmallBytes || order.Follows(command, CommandPlace.LargeQueue));
        order.Place(command, isLarge ? CommandPlace.LargeQueue : CommandPlace.SmallQueue);
        (isMemberCommand ? _members : isLarge ? _large : _small).Enqueue(item);
        Bytes += command.Command.Length;
        if (isLarge) { LargeBytes += command.Command.Length; }
    }

    // Returns false if Raft takes no more entries. Each queue may add one entry, so neither starves the other.
    private bool ProposeFrom(Queue<Item> queue, long share)
    {
        bool isLarge = queue == _large;
        while ((queue.Count > 0 || (clock.WantsEntry && !isLarge)) && throttle.HasRoom(isLarge))
        {
            int count = CountForEntry(queue, isLarge, share);
            if (isLarge && count == 0) { return true; } // The predecessor of the first command is throttled.
            HybridTime stamp = clock.NextStamp(loop.StampMilliseconds, loop.View.Clock.IsConfirmed);

            // A queued command may extend a deadline, so the timer goes only into the entry that empties the small
            // queue. No large command extends a deadline.
            bool isLast = !isLarge && count == queue.Count;
            ReadOnlyMemory<byte> entry = WriteEntry(queue, count, stamp, withTimer: isLast);
            ProposeOutcome outcome = raft.Propose(entry, out LogPosition position);
            if (outcome == ProposeOutcome.TooMuchUncommitted) { return false; }
            if (outcome != ProposeOutcome.Appended)
            {
                GiveBack();
                return false;
            }

            payloads.Keep(position.Index);
            throttle.NoteProposed(entry.Length, isLarge);
            clock.Proposed(position.Index, stamp, withTimer: isLast);
            if (isLast && _isRefusalQueued) { (_isRefusalQueued, _refusedAt) = (false, position.Index); }
            for (int i = 0; i < count; i++)
            {
                (QueuedCommand command, _, ProposeRequest? request) = queue.Dequeue();
                order.Place(command, CommandPlace.Log);
                Bytes -= command.Command.Length;
                if (isLarge) { LargeBytes -= command.Command.Length; }
                ReleaseCopy(request);
            }

            if (raft.UncommittedBytes >= share) { break; }
        }

        return true;
    }

    private int CountForEntry(Queue<Item> queue, bool isLarge, long share)
    {
        int count = 0;
        long bytes = 0;
        long limit = replica.Buggify("one-command-per-entry") ? 0 : Math.Min(share, loop.Config.MaxEntryBytes);
        foreach ((QueuedCommand command, _, _) in queue)
        {
            if (isLarge && order.Follows(command, CommandPlace.SmallQueue)) { break; }
            bytes += command.Command.Length + EntryPayload.CommandOverhead;
            bool isAlone = machine.StandsAlone(command.Command.Span) || HostCommand.IsSplit(command.Command.Span)
                || RestoreStep.Is(command.Command.Span);
            if (count > 0 && (bytes > limit || isAlone)) { break; }
            count++;
            if (isAlone) { break; }
        }

        return count;
    }

    // Builds the entry in the memory where the log keeps it.
    private Memory<byte> WriteEntry(Queue<Item> queue, int count, HybridTime stamp, bool withTimer)
    {
        _head.Clear();
        (long elapsed, long due) = clock.TimeForEntry(withTimer);
        int level = replica.Buggify("first-level") ? FeatureLevel.FloorOf(loop.Level) : loop.Level;
        EntryPayload.Begin(_head, stamp, elapsed, due, level, count, clock.Outage);
        Memory<byte> entry = payloads.Place(_head.Length + SizeOf(queue, count));
        Span<byte> rest = Append(entry.Span, _head.Written);
        foreach ((QueuedCommand command, _, _) in queue)
        {
            if (count-- == 0) { break; }
            _head.Clear();
            EntryPayload.AddHead(_head, command);
            rest = Append(Append(rest, _head.Written), command.Command.Span);
        }

        Invariant.Holds(rest.IsEmpty, $"{rest.Length} bytes of an entry were not written");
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
    private static Span<byte> Append(Span<byte> room, ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(room);
        return room[bytes.Length..];
    }

    // Origin is the sender of a forwarded command. Request is the owner of a local command's buffer. It cannot be
    // looked up by session and sequence number, because a command that another member hands over twice replaces its
    // first request under the same identity.
    private readonly record struct Item(QueuedCommand Command, NodeId Origin, ProposeRequest? Request);
}
