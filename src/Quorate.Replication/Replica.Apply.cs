using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>Commands: from a client's request to an entry, and from a committed entry to the reply.</summary>
internal sealed partial class Replica
{
    private const int MostKeptBytes = 1024 * 1024; // A larger answer leaves no large buffer behind.
    private const int StepKeys = 10_000; // Some tens of milliseconds.
    private const int ForgetAtPart = 8; // Records of applied commands go when there are so much more than are needed.

    private readonly PendingRequests _pending = new();
    private readonly UnsentRequests _unsent;
    private readonly HeldRequests _held;
    private readonly OrderGate _order;
    private readonly Queue<(QueuedCommand Command, NodeId Origin)> _queue = [];
    private readonly Queue<(QueuedCommand Command, NodeId Origin)> _largeQueue = []; // Small ones need not wait for them.
    private readonly List<QueuedCommand> _chunk = [];
    private readonly SessionTable _sessions = new();
    private readonly Queue<(LogIndex Index, long Bytes)> _logMarks = [];
    private readonly ByteWriter _entry = new();
    private readonly PayloadRoom _payloads;
    private readonly ByteWriter _reply = new();
    private readonly ByteWriter _replies = new();
    private readonly ByteWriter _record = new();
    private readonly List<(ProposeRequest Request, int Start, int Length)> _applied = [];
    private HybridTime _lastStamp;
    private long _queueBytes;
    private long _largeQueueBytes; // The part of the large ones.
    private long _markBytes;
    private uint _recordCount;
    private LogIndex _firstRecord; // Records of applied commands before it are deleted.
    private bool _isRemoved;
    private int _level; // The highest of all entries applied.
    private LogIndex _steppedAt; // The entry whose command was not done after a step.

    /// <summary>Takes a client's command; it is completed in any case, by its deadline at the latest.</summary>
    public void Propose(ProposeRequest request)
    {
        bool isBehindOthers = request.Order is { IsBroken: true } or { Held.Count: > 0 };
        RequestOutcome? refusal = isBehindOthers ? RequestOutcome.TooBusy : Refusal(request);
        if (refusal is null && Buggify("too-busy")) { refusal = RequestOutcome.TooBusy; }
        if (refusal is not { } outcome)
        {
            Admit(request);
        }
        else if (outcome == RequestOutcome.TooBusy && request.Order is { IsBroken: false } order
            && _held.Bytes < Config.MaxWaitingBytes)
        {
            Probes.Held.Hit();
            request.DeadlineTick = Now + Config.RequestTicks;
            _held.Add(order, request);
            MarkDirty();
        }
        else
        {
            if (outcome == RequestOutcome.TooBusy) { Probes.TooBusy.Hit(); }
            request.Reject(outcome);
        }
    }

    private RequestOutcome? Refusal(ProposeRequest request) => Refusal(
        request.Command, _pending.Bytes, Math.Max(_pending.LargeBytes, _largeQueueBytes), request.Command.Length);

    private void Admit(ProposeRequest request)
    {
        request.FirstIndex = request.Identity?.First ?? _raft.HeardCommit; // Not what is applied: after a start that may be far behind, and the command would be too old at once.
        request.DeadlineTick = Now + Config.RequestTicks;
        (request.WasSent, request.Entry) = (request.Identity is not null, LogIndex.Zero); // Its owner may have used it before.
        _pending.Add(request);
        if (request.Identity is { } known) { AddGuest(known, request); }
        _unsent.AddNew(request);
        MarkDirty();
    }

    /// <summary>Takes forwarded commands, of which some are ordered.</summary>
    public void Forwarded(NodeId origin, ForwardHeader header, List<QueuedCommand> commands)
    {
        DropGivenUp(header.Session, header.GivenUp);
        Forwarded(origin, commands, isOfOtherTerm: header.Term != _raft.Term);
    }

    /// <summary>Takes commands that another node forwards to this one as the leader.</summary>
    public void Forwarded(NodeId origin, List<QueuedCommand> commands, bool isOfOtherTerm = false)
    {
        foreach (QueuedCommand command in commands)
        {
            bool isRefused = Refusal(command.Command, _queueBytes, _largeQueueBytes, more: 0) is not null || Buggify("refuse-forwarded");
            isRefused |= isOfOtherTerm || !_order.Allows(command);
            if (isRefused || _raft.Role != Role.Leader || IsHalted) { _refused.Add((origin, command.Sequence)); }
            else if (!_order.Has(command))
            {
                // The frame's buffer is the connection's; the command waits longer than that.
                Enqueue(command with { Command = command.Command.ToArray() }, origin);
            }
        }

        MarkDirty();
    }

    // A command that was given up must not enter the log behind later ones. The others in the queues are sent again.
    private void DropGivenUp(ulong session, ulong sequence)
    {
        if (!_order.GiveUp(session, sequence)) { return; }
        if (_queue.Concat(_largeQueue).Any(queued => _order.IsGivenUp(queued.Command))) { GiveBackQueue(); }
    }

    // Why a command is not taken now, here or from another node; null if it is. Machines look at a command only if there is need.
    private RequestOutcome? Refusal(ReadOnlyMemory<byte> command, long waiting, long large, int more)
    {
        bool isTooMuch = IsTooMuch(waiting, large, more, command.Length);
        if (!isTooMuch && !_engine.IsOverloaded && !_node.DiskNearlyFull) { return null; }
        CommandUrgency urgency = HostCommand.Is(command.Span) ? CommandUrgency.FreesSpace : _machine.UrgencyOf(command.Span); // By them copies leave full disks, and groups forget what they gave away.
        if (_node.DiskNearlyFull && urgency == CommandUrgency.Ordinary) { return RequestOutcome.NoSpace; }
        bool isTaken = urgency == CommandUrgency.MovesDeadline ? !HasNoRoom : !isTooMuch && !_engine.IsOverloaded;
        return isTaken ? null : RequestOutcome.TooBusy;
    }

    // Not even a command that moves a deadline is taken, so time must not pass either: see TickClock. It asks for no length, since
    // the clock cannot know the next one's. No large command moves one.
    private bool HasNoRoom =>
        _pending.Bytes - _pending.LargeBytes > Config.MaxWaitingBytes || _queueBytes - _largeQueueBytes > Config.MaxWaitingBytes;

    private readonly List<(NodeId Origin, ulong Sequence)> _refused = [];

    /// <summary>The node we forwarded these to does not lead, or has no room: after a heartbeat they go out again.</summary>
    public void ForwardRefused(List<ulong> sequences)
    {
        foreach (ulong sequence in sequences)
        {
            if (_pending.Find(sequence) is { } request)
            {
                Probes.ForwardRefused.Hit();
                SendAgainSoon(request);
            }
        }
    }

    // The log is forgotten in steps of about so many bytes.
    private int LogStepBytes => (int)Math.Min(256 * 1024, Config.LogRetainBytes / 4);

    private int ResendTicks => 2 * Config.Raft.ElectionTicks;

    private void SendAgainSoon(ProposeRequest request) =>
        request.SentTick = Now - ResendTicks + Config.Raft.HeartbeatTicks;

    private void Enqueue(in QueuedCommand command, NodeId origin, bool isOrdinary = false)
    {
        bool changesMembers = !isOrdinary && _cluster is not null &&
            (HostCommand.IsFreeze(command.Command.Span) || HostCommand.IsPlacement(command.Command.Span) || _cluster.ChangesMembers(command.Command.Span) || (WaitsForMove && _cluster.IsAboutCluster(command.Command.Span)));
        bool isLarge = !changesMembers &&
            (command.Command.Length > LargeBytes || _order.Follows(command, CommandPlace.LargeQueue));
        _order.Place(command, isLarge ? CommandPlace.LargeQueue : CommandPlace.SmallQueue);
        (changesMembers ? _memberQueue : isLarge ? _largeQueue : _queue).Enqueue((command, origin));
        _queueBytes += command.Command.Length;
        if (isLarge) { _largeQueueBytes += command.Command.Length; }
    }

    // Whoever leads gets the commands: we ourselves, or the leader we know. Without one they wait.
    private void FeedCommands()
    {
        _held.Release(Now);
        if (_raft.Role == Role.Leader && !IsHalted) { ProposeQueued(); }
        else { GiveBackQueue(); }
        if (_raft.Role != Role.Leader) { ForwardUnsent(); }
        SendRefusals();
    }

    private void ProposeQueued()
    {
        DropGivenUp(_node.Session, _pending.GivenUp);
        while (_unsent.TryTake(leaderKeepsOrder: true, out ProposeRequest? request))
        {
            QueuedCommand command = NamedCommand(request);
            if (!_order.Allows(command))
            {
                SendAgainSoon(request);
                continue;
            }

            request.SentTick = long.MaxValue / 2; // It is in our own log; only a change of leader can lose it.
            if (_order.Has(command)) { continue; }
            request.Copies++;
            Enqueue(command, NodeId.None);
        }

        BeginTerm();
        ProposeMembers();
        if (ProposeFrom(_queue)) { ProposeFrom(_largeQueue); }
    }

    // False if there is no use in going on.
    private bool ProposeFrom(Queue<(QueuedCommand Command, NodeId Origin)> queue)
    {
        bool isLarge = queue == _largeQueue;
        while ((queue.Count > 0 || (_wantsEntry && !isLarge)) && HasSlowedRoom(isLarge))
        {
            int count = 0;
            long bytes = 0;
            long limit = Buggify("one-command-per-entry") ? 0 : Config.MaxEntryBytes;
            foreach ((QueuedCommand command, _) in queue)
            {
                if (isLarge && _order.Follows(command, CommandPlace.SmallQueue)) { break; }
                bytes += command.Command.Length + EntryPayload.CommandOverhead;
                bool isAlone = _machine.StandsAlone(command.Command.Span) || HostCommand.IsSplit(command.Command.Span);
                if (count > 0 && (bytes > limit || isAlone)) { break; }
                count++;
                if (isAlone) { break; }
            }

            if (isLarge && count == 0) { return true; } // Its predecessor is throttled.
            HybridTime stamp = _lastStamp.Advance(_node.UnixMilliseconds);
            // What waits here came before the timer, so that may not overtake it into an earlier entry. No large command moves a deadline.
            bool isLast = !isLarge && count == queue.Count;
            _entry.Clear();
            (long elapsed, long due) = TimeToTell(withTimer: isLast);
            EntryPayload.Begin(_entry, stamp, elapsed, due, Buggify("first-level") ? FeatureLevel.First : _node.Level, count);
            int left = count;
            foreach ((QueuedCommand command, _) in queue)
            {
                if (left-- == 0) { break; }
                EntryPayload.Add(_entry, command);
            }

            ProposeOutcome outcome = _raft.Propose(_payloads.Place(_entry.Written), out LogPosition position);
            if (outcome == ProposeOutcome.TooMuchUncommitted) { return false; }
            if (outcome != ProposeOutcome.Appended)
            {
                GiveBackQueue();
                return false;
            }

            _payloads.Keep(position.Index);
            NoteProposed(_entry.Length, isLarge);
            _lastStamp = stamp;
            TimeTold(position.Index, withTimer: isLast);
            if (isLast && _isRefusalQueued) { (_isRefusalQueued, _refusedAt) = (false, position.Index); }
            for (int i = 0; i < count; i++)
            {
                (QueuedCommand command, NodeId origin) = queue.Dequeue();
                _order.Place(command, CommandPlace.Log);
                _queueBytes -= command.Command.Length;
                if (isLarge) { _largeQueueBytes -= command.Command.Length; }
                if (origin == NodeId.None && Find(command.Session, command.Sequence) is { } request) { request.Copies--; }
            }
        }

        return true;
    }

    private void GiveBackQueue()
    {
        while (_queue.TryDequeue(out (QueuedCommand Command, NodeId Origin) queued) || _largeQueue.TryDequeue(out queued) || _memberQueue.TryDequeue(out queued))
        {
            if (queued.Origin != NodeId.None)
            {
                _refused.Add((queued.Origin, queued.Command.Sequence));
            }
            else if (Find(queued.Command.Session, queued.Command.Sequence) is { } request)
            {
                request.Copies--;
                SendAgainSoon(request);
            }
        }

        (_queueBytes, _largeQueueBytes) = (0, 0);
        _order.ForgetPlaces();
        _isRefusalQueued = false;
    }

    private void ForwardUnsent()
    {
        NodeId leader = PlaceOf(_raft.Leader);
        if (_unsent.Count == 0 || leader == NodeId.None || leader == Config.Node) { return; }
        _chunk.Clear();
        long bytes = 0;
        bool leaderKeepsOrder = _node.Level >= FeatureLevel.OrderedForwarding;
        bool hasOrder = false;
        while (bytes < Config.MaxEntryBytes && _unsent.TryTake(leaderKeepsOrder, out ProposeRequest? request))
        {
            bytes += request.Command.Length;
            hasOrder |= request.Order is not null;
            request.SentTick = Now;
            _chunk.Add(NamedCommand(request));
        }

        if (_unsent.Count > 0) { MarkDirty(); }
        ReadOnlySpan<QueuedCommand> chunk = System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_chunk);
        if (hasOrder && leaderKeepsOrder)
        {
            var header = new ForwardHeader(Shard, _raft.Term, _node.Session, _pending.GivenUp);
            PeerFrame.AddOrderedForward(FrameTo(leader), header, chunk);
        }
        else if (_chunk.Count > 0)
        {
            PeerFrame.AddForward(FrameTo(leader), Shard, chunk);
        }
    }

    private void SendRefusals()
    {
        for (int i = 0; i < _refused.Count;)
        {
            NodeId origin = _refused[i].Origin;
            var sequences = new List<ulong>();
            for (; i < _refused.Count && _refused[i].Origin == origin; i++) { sequences.Add(_refused[i].Sequence); }
            PeerFrame.AddForwardRefused(
                FrameTo(origin), Shard, System.Runtime.InteropServices.CollectionsMarshal.AsSpan(sequences));
        }

        _refused.Clear();
    }

    // What was sent to the old leader may be lost with it, and may not: it is sent again, and takes effect once.
    private void LeaderChanged()
    {
        if (_raft.Leader.IsNone) { return; }
        _pending.ForEach(request =>
        {
            if (request.WasSent) { _unsent.Add(request); }
        });
        RetryReads();
        MarkDirty();
    }

    private void TickRequests()
    {
        while (_pending.Oldest is { } oldest && oldest.DeadlineTick <= Now)
        {
            Remove(oldest);
            if (oldest is { Order: not null, WasSent: true }) { _pending.GivenUp = oldest.Sequence; }
            oldest.Complete(oldest.WasSent ? RequestOutcome.Unknown : RequestOutcome.NoLeader, default);
        }

        if (Now % Config.Raft.HeartbeatTicks != 0) { return; }
        _pending.ForEach(request =>
        {
            if (request.WasSent && (Now - request.SentTick >= ResendTicks || Buggify("send-again"))) { _unsent.Add(request); }
        });
    }

    /// <summary>Lets the disk begin with what the entries that are on their way to the log will look up.</summary>
    public void PrefetchFor()
    {
        if (IsHalted) { _foreseen.Clear(); } // It applies nothing, and the damage may be what it would look at.
        foreach (LogEntry entry in _foreseen)
        {
            var reader = new EntryPayload.Reader(entry.Payload.Span);
            while (reader.TryNext(out _, out _, out _, out ReadOnlySpan<byte> command)) { _machine.PrefetchFor(command, _engine); }
        }

        _foreseen.Clear();
    }

    /// <summary>Applies committed entries until the budget of bytes is used up or none is left.</summary>
    public void ApplySlice(long budget)
    {
        LogPosition position = default;
        if (Buggify("apply-one-entry")) { budget = 1; }

        // What steps write must not pile up in memory; the end of a flush, or a tick, comes back to it.
        if (_machine.IsUnfinished && _engine.UnflushedBytes > Config.Engine.MaxWaitingMemTables * (long)Config.Engine.MemTableBytes)
        {
            StartEngineJobs();
            return;
        }

        while (budget > 0 && _committed.TryPeek(out LogEntry entry))
        {
            Invariant.Holds(
                entry.Index == (position == default ? _engine.Applied.Index : position.Index).Next,
                $"entry {entry.Index} comes after {_engine.Applied.Index}, {position}");
            budget -= 64 + entry.Payload.Length;
            _markBytes += 64 + entry.Payload.Length;
            if (_markBytes >= LogStepBytes)
            {
                _logMarks.Enqueue((entry.Index, _markBytes));
                _markBytes = 0;
            }

            switch (entry.Kind)
            {
                case EntryKind.Empty: NoteTermBegins(entry.Term); break;
                case EntryKind.Command:
                    if (ApplyCommands(entry)) { break; }
                    Publish(position == default ? _engine.Applied : position);
                    StartEngineJobs();
                    MarkDirty();
                    return;
                case EntryKind.Membership:
                    if (position != default) { Publish(position); }
                    ApplyMembership(entry);
                    break;
                default: throw Invariant.Unreachable(entry.Kind);
            }

            _committed.Dequeue();
            position = entry.Position;
            AppliedBytes += entry.Payload.Length;
            if (_engine.IsMemTableFull) { budget = 0; } // A short command may write much, and only a publish gives the memory to a flush.
            if (IsCheckBegunAt(entry.Index))
            {
                // A view shows what is published: all replicas must hash the state at this very entry.
                Publish(position);
                position = default;
                BeginHash();
            }
        }

        if (position != default) { Publish(position); }
        if (_engine.Applied.Index - LogIndex.Max(_engine.Flushed.Index, _flushAskedFor) > Config.FlushEntries || _isFlushWanted || Buggify("flush-early")) { RequestFlush(); }
        _isFlushWanted = false;
        if (Buggify("compact-all")) { _engine.RequestCompaction(); }
        StartEngineJobs();
        MarkDirty();
    }

    /// <summary>Bytes of entries that it has applied since it was opened.</summary>
    public long AppliedBytes { get; private set; }

    /// <summary>True while its machine has done a part of a command.</summary>
    public bool IsUnfinished => _machine.IsUnfinished;

    /// <summary>Asks for a flush of all that is applied. At most one at a time.</summary>
    public void RequestFlush()
    {
        if (_flushAskedFor > _engine.Flushed.Index) { return; }
        _flushAskedFor = _engine.Applied.Index;
        _engine.RequestFlush();
        StartEngineJobs();
    }

    private void Publish(LogPosition position)
    {
        _machine.Finish(_engine);
        _engine.Publish(position);
        _raft.Applied(position.Index);
        PublishMap();
        ReclaimIfWorthIt();

        // Only now: who is told of a write must find it in the next view.
        foreach ((ProposeRequest request, int start, int length) in _applied)
        {
            Answer(request, _replies.Written.Slice(start, length));
        }

        _applied.Clear();
        _replies.Clear(MostKeptBytes);
        _node.Applied(Shard, position.Index);
        ServeReads();
        _node.Published(Shard);
    }

    private void PublishMap()
    {
        bool isKeeper = Shard == _node.Map.Keeper ? _records.State is ClusterRecordsState.Kept or ClusterRecordsState.Frozen
            : Shard == ShardId.Cluster && _records.State == ClusterRecordsState.Kept;
        if (isKeeper) { _node.MapPublished(Shard, _cluster?.Keyspaces ?? KeyspaceList.Empty, KeepsMap ? _cluster?.Placements : null, Placements, _engine.Applied.Index); }
    }

    // False: its only command is not done, and comes again.
    private bool ApplyCommands(in LogEntry entry)
    {
        var reader = new EntryPayload.Reader(entry.Payload.Span);
        if (_steppedAt != entry.Index) { SetClock(_clock + reader.Elapsed); }
        BeginRecord(reader.Stamp);
        _applying = (entry.Term, reader.Stamp);
        NoteLevel(reader.Level);
        int mostAtOnce = reader.Remaining > 1 ? int.MaxValue : Buggify("small-steps") ? 2 : StepKeys;
        while (reader.TryNext(out ulong session, out ulong sequence, out LogIndex firstIndex, out ReadOnlySpan<byte> command))
        {
            _order.Forget(session, sequence);
            if (entry.Index.Value > firstIndex.Value + (ulong)Config.DedupeEntries)
            {
                // Nobody can tell any more whether an earlier entry has applied it.
                Probes.TooOld.Hit();
                Take(session, sequence)?.Complete(RequestOutcome.Unknown, default);
                continue;
            }

            if (_sessions.Contains(session, sequence))
            {
                Probes.Retried.Hit();
                CompleteFromRecord(session, sequence, firstIndex);
                continue;
            }

            if (!ApplyCommand(entry.Index, reader.Stamp, session, sequence, command, reader.Level, mostAtOnce))
            {
                _steppedAt = entry.Index;
                return false;
            }
        }

        if (reader.Due > 0) { _machine.ApplyTimer(entry.Index, reader.Due, reader.Level, _engine); }
        NoteStampApplied(reader.Stamp);
        EndRecord(entry.Index);
        return true;
    }

    // What all members could do once is not forgotten by whoever leads next, though a member may be away and cannot be asked.
    private void NoteLevel(int level)
    {
        if (level <= _level) { return; }
        _level = level;
        _scratch.Clear();
        _scratch.VarUInt((ulong)level);
        _engine.Put(HostRecords.LevelKey, _scratch.Written);
        RaiseLevel();
    }

    private void RaiseLevel() => _node.Level = Math.Max(_node.Level, _level);

    private bool ApplyCommand(
        LogIndex index, HybridTime stamp, ulong session, ulong sequence, ReadOnlySpan<byte> command, int level, int mostAtOnce)
    {
        _reply.Clear(MostKeptBytes);
        bool isAwaited = Find(session, sequence) is not null;
        if (HostCommand.Is(command)) { ApplyHostCommand(index, command, level); }
        else if (IsKeptElsewhere(command)) { _cluster!.RefuseElsewhere(_reply); }
        else { _machine.Apply(new(index, stamp, command, _clock, Voters) { Level = level, MostAtOnce = mostAtOnce, IsAwaited = isAwaited }, _engine, _reply); }
        if (_machine.IsUnfinished)
        {
            Probes.TookSteps.Hit();
            return false;
        }

        _sessions.Add(session, sequence, index);
        WriteAppliedCommand(session, sequence, isAwaited);
        _recordCount++;
        if (isAwaited && Take(session, sequence) is { } request)
        {
            _unsent.Applied(request);
            request.Entry = index;
            _applied.Add((request, _replies.Length, _reply.Length));
            _replies.Raw(_reply.Written);
        }

        return true;
    }

    private void BeginRecord(HybridTime stamp)
    {
        _record.Clear();
        _record.U64(stamp.Value);
        _record.U32(0);
        _recordCount = 0;
    }

    private void EndRecord(LogIndex index)
    {
        System.Buffers.Binary.BinaryPrimitives.WriteUInt32LittleEndian(_record.Patch(8, 4), _recordCount);
        _record.VarUInt((ulong)_clock);
        Span<byte> key = stackalloc byte[16];
        _engine.Put(HostRecords.AppliedKey(index, key), _record.Written);
        if (index - _firstRecord >= Config.DedupeEntries + (Config.DedupeEntries / ForgetAtPart)) { ForgetRecords(new(index.Value - (ulong)Config.DedupeEntries), key); }
    }

    // Many at once: that is one record in the store, where a deletion of each would double what an entry costs there.
    private void ForgetRecords(LogIndex before, Span<byte> key)
    {
        Span<byte> first = stackalloc byte[key.Length];
        _engine.DeleteRange(HostRecords.AppliedKey(_firstRecord, first), HostRecords.AppliedKey(before, key));
        _sessions.ForgetThrough(before);
        _firstRecord = before;
    }

    private void WriteAppliedCommand(ulong session, ulong sequence, bool isAwaited)
    {
        _record.U64(session);
        _record.VarUInt(sequence);
        bool isKept = _reply.Length <= CommittedCommand.ShortReplyBytes && (isAwaited || _reply.Length > 0);
        _record.VarUInt(isKept ? (ulong)_reply.Length + 1 : 0);
        if (isKept) { _record.Raw(_reply.Written); }
    }

    private void ReadAppliedRecords()
    {
        _sessions.Clear();
        _firstRecord = default;
        _level = _engine.TryGet(HostRecords.LevelKey, out ReadOnlySpan<byte> level) ? new ByteReader(level).Count(int.MaxValue) : FeatureLevel.First;
        SetClock(0);
        using ICursor cursor = _engine.OpenCursor(HostRecords.AppliedLower, HostRecords.AppliedUpper);
        for (bool more = cursor.SeekFirst(); more; more = cursor.Next())
        {
            LogIndex index = HostRecords.AppliedIndexOf(cursor.Key);
            if (_firstRecord == LogIndex.Zero) { _firstRecord = index; }
            var record = new AppliedRecord(cursor.Value);
            NoteStampApplied(record.Stamp);
            while (record.TryNext(out ulong session, out ulong sequence, out _, out _)) { _sessions.Add(session, sequence, index); }
            if (record.End(out bool isWhole) is { } clock) { SetClock(clock); }
            if (!isWhole) { throw new CorruptFileException(Directory, 0, $"the record of entry {index} is malformed"); }
        }
    }

    // The entry that applied our command was not applied here one by one: it came in a snapshot.
    private void CompleteFromRecord(ulong whose, ulong wanted, LogIndex firstIndex)
    {
        if (Find(whose, wanted) is not { } request) { return; }
        _unsent.Applied(request);
        Span<byte> from = stackalloc byte[16];
        using ICursor cursor = _engine.OpenCursor(HostRecords.AppliedKey(firstIndex, from), HostRecords.AppliedUpper);
        for (bool more = cursor.SeekFirst(); more; more = cursor.Next())
        {
            var record = new AppliedRecord(cursor.Value);
            while (record.TryNext(out ulong session, out ulong sequence, out bool hasReply, out ReadOnlySpan<byte> reply))
            {
                if (session != whose || sequence != wanted) { continue; }
                Probes.ReplyFromRecord.Hit();
                Take(whose, wanted)?.Complete(hasReply ? RequestOutcome.Done : RequestOutcome.Unknown, reply);
                return;
            }
        }

        Take(whose, wanted)?.Complete(RequestOutcome.Unknown, default);
    }

    // Damage was met between applying these and publishing them.
    private void CompleteUnpublished()
    {
        foreach ((ProposeRequest request, _, _) in _applied) { request.Complete(RequestOutcome.Unknown, default); }
        _applied.Clear();
        _replies.Clear();
    }

    private void NoteStamp(in LogEntry entry)
    {
        if (entry.Kind == EntryKind.Command) { NoteStampApplied(EntryPayload.StampOf(entry.Payload.Span)); }
    }

    private void NoteStampApplied(HybridTime stamp)
    {
        if (stamp.CompareTo(_lastStamp) > 0) { _lastStamp = stamp; }
    }

    // Where the shard lives on, other members go on with its commands.
    private void CompleteAllAtClose()
    {
        CompleteUnpublished();
        AnswerAllAtClose();
        _held.AdmitAll();
        bool goesOn = IsTombstoned && !_node.IsStopping && _node.GoesOnElsewhere(Shard);
        while (_pending.Oldest is { } request)
        {
            QueuedCommand command = NamedCommand(request);
            Remove(request);
            if (goesOn && request.TryGoOn(new(command.Session, command.Sequence, command.FirstIndex), request.WasSent))
            {
                Probes.WentOn.Hit();
                continue;
            }

            request.Complete(request.WasSent ? RequestOutcome.Unknown : RequestOutcome.Stopping, default);
        }

        foreach (HandOverRequest request in _handOvers) { request.Complete(isDone: false); }
        _handOvers.Clear();
        CompleteReadsAtClose(goesOn ? RequestOutcome.NoShard : RequestOutcome.Stopping);
    }
}
