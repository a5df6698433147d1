using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Applies the commands of one entry, each at most once, and passes their replies to the requests that wait for them.
/// To keep the event loop responsive, it may stop between two commands when the time budget of the loop's turn (one
/// iteration) is spent, or between the steps of a long command. It then continues in a later turn.
/// </summary>
internal sealed class EntryApplier(
    Replica replica, IStateMachine machine, ReplicaClock clock, CommandSteps steps, LeaderQueue queue,
    AppliedCommands applied, ProposalQueue proposals, ReplyQueue replies, ShardRestore restore)
{
    private const int DefaultKeysPerStep = 10_000; // A step with this many keys takes tens of milliseconds.
    private const long MaxEntryReplyBytes = 8 * 1024 * 1024; // This value must be the same in all releases.

    private readonly ByteWriter _reply = new();

    // Invariant: at most one of _deferredCommand and _appliedBeforePause is set, and it refers to the entry at
    // _interruptedIndex.
    private LogIndex _interruptedIndex; // The last entry that was interrupted. Its elapsed time is counted only once.
    // The command that is being applied in steps. Number is its 1-based position in the entry, or 0 if there is no such
    // command.
    private (int Number, bool IsAwaited) _deferredCommand;

    // The number of the current entry's commands that had been applied when the time budget ran out.
    private int _appliedBeforePause;

    // The size of the replies that the current entry has produced so far.
    private long _entryReplyBytes;

    /// <summary>True if the time budget ran out between two commands of an entry.</summary>
    public bool IsPaused => _appliedBeforePause > 0;

    /// <summary>Applies an entry, or continues it.</summary>
    /// <returns>
    /// False if a command is incomplete or the time budget has run out. The caller must then pass the same entry again.
    /// </returns>
    public bool TryApply(in LogEntry entry, TurnBudget? turnBudget)
    {
        Invariant.Holds(
            _deferredCommand.Number + _appliedBeforePause == 0
                || (_interruptedIndex == entry.Index && (_deferredCommand.Number == 0 || !IsPaused)),
            $"entry {entry.Index} resumes {_interruptedIndex} at command {_deferredCommand.Number} "
            + $"or after {_appliedBeforePause}");
        var reader = new EntryPayload.Reader(entry.Payload.Span);
        if (_interruptedIndex != entry.Index) { clock.Set(clock.Applied + reader.Elapsed); }
        int appliedCount = _appliedBeforePause;
        _appliedBeforePause = 0;
        if (_deferredCommand.Number + appliedCount == 0)
        {
            _entryReplyBytes = 0;
            replica.BeginEntry(entry.Term, reader.Stamp, reader.Level);
            if (reader.Outage > 0)
            {
                machine.OnOutage(clock.Applied, reader.Stamp.UnixMilliseconds, reader.Outage, replica.Engine);
            }
        }

        int maxKeysPerStep =
            reader.Remaining > 1 ? int.MaxValue : replica.Buggify("small-steps") ? 2 : DefaultKeysPerStep;
        steps.WorkPerStep = maxKeysPerStep < DefaultKeysPerStep ? 2 : CommandSteps.DefaultWork;
        int commandNumber = 0;
        while (reader.TryNext(
            out ulong session, out ulong sequence, out LogIndex firstIndex, out ReadOnlySpan<byte> command))
        {
            if (++commandNumber <= appliedCount) { continue; }
            if (commandNumber <= _deferredCommand.Number)
            {
                if (commandNumber < _deferredCommand.Number) { continue; }
                _entryReplyBytes += machine.ReplyBytes;
                EndCommand(entry.Index, session, sequence, _deferredCommand.IsAwaited);
                _deferredCommand = default;
                continue;
            }

            if (commandNumber > appliedCount + 1 && turnBudget?.IsExhaustedAfterStep() == true)
            {
                Probes.PausedInEntry.Hit();
                (_interruptedIndex, _appliedBeforePause) = (entry.Index, commandNumber - 1);
                return false;
            }

            queue.OnApplying(session, sequence);
            if (applied.IsTooOld(firstIndex, entry.Index))
            {
                // The deduplication table no longer shows whether an earlier entry has applied the command.
                Probes.OutsideDedupeWindow.Hit();
                proposals.CompleteUnknown(session, sequence);
                continue;
            }

            if (applied.Contains(session, sequence))
            {
                Probes.Retried.Hit();
                proposals.CompleteFromRecord(session, sequence, firstIndex);
                continue;
            }

            if (restore.RefusesCommands && !HostCommand.IsHostCommand(command))
            {
                proposals.RemoveApplied(session, sequence, entry.Index)?.Reject(RequestOutcome.NoShard);
                continue;
            }

            // Once the entry's replies are too large, every replica skips its remaining commands, and the members that
            // admitted those commands resend them. Commands that extend a deadline still run, or the entry's timer (its
            // instruction to expire what is due) could expire a lease that a client has renewed.
            if (_entryReplyBytes > MaxEntryReplyBytes && !HostCommand.IsHostCommand(command) &&
                (machine.Transactions?.UrgencyOf(command) ?? machine.UrgencyOf(command))
                    != CommandUrgency.MovesDeadline)
            {
                proposals.Resend(session, sequence);
                continue;
            }

            bool isAwaited = proposals.Find(session, sequence) is not null;
            if (!ApplyCommand(entry, reader.Stamp, command, reader.Level, maxKeysPerStep, isAwaited))
            {
                _interruptedIndex = entry.Index;
                if (steps.IsActive) { _deferredCommand = (commandNumber, isAwaited); }
                return false;
            }

            EndCommand(entry.Index, session, sequence, isAwaited);
        }

        machine.OnEntryTime(clock.Applied, reader.Stamp, reader.Level, replica.Engine);
        if (reader.TimerTime > 0) { machine.ApplyTimer(entry.Index, reader.TimerTime, reader.Level, replica.Engine); }
        applied.EndRecord(replica.Engine, entry.Index, clock.Applied);
        return true;
    }

    /// <summary>Applies the command that a membership entry carries.</summary>
    public void ApplyWithMembership(in LogEntry entry, in QueuedCommand command)
    {
        applied.BeginRecord(default);
        bool isAwaited = proposals.Find(command.Session, command.Sequence) is not null;
        ApplyCommand(entry, default, command.Command.Span, FeatureLevel.First, int.MaxValue, isAwaited);
        EndCommand(entry.Index, command.Session, command.Sequence, isAwaited);
        applied.EndRecord(replica.Engine, entry.Index, clock.Applied);
    }

    /// <summary>Discards the position within a partly applied entry.</summary>
    public void Abandon() => (_deferredCommand, _appliedBeforePause) = (default, 0);

    /// <summary>Releases the buffer if it is larger than the given size.</summary>
    public void TrimBuffer(int maxRetainedBytes) => _reply.Clear(maxRetainedBytes);

    // Returns false if the command needs further steps.
    private bool ApplyCommand(
        in LogEntry entry, HybridTime stamp, ReadOnlySpan<byte> command, int level, int maxKeysPerStep, bool isAwaited)
    {
        LogIndex index = entry.Index;
        _reply.Clear();
        if (!replica.TryApplyInternal(index, command, level, _reply))
        {
            if (machine.Transactions is { WritesPausedUntil: > 0 } transactions && replica.IsPausable(command))
            {
                transactions.RecordWriteDuringPause(index, replica.Engine);
            }

            var committed = new CommittedCommand(index, stamp, command, clock.Applied, replica.Members.Voters)
            {
                Level = level,
                MaxKeysPerStep = maxKeysPerStep,
                IsAwaited = isAwaited,
                Steps = steps,
                Entry = entry.Payload,
            };
            machine.Apply(committed, replica.Engine, _reply);
            if (steps.IsActive) { return false; }
            _entryReplyBytes += machine.ReplyBytes;
        }

        if (machine.IsUnfinished) { Probes.AppliedInSteps.Hit(); }
        return !machine.IsUnfinished;
    }

    private void EndCommand(LogIndex index, ulong session, ulong sequence, bool isAwaited)
    {
        applied.Add(session, sequence, index, _reply.Written, isAwaited);
        if (isAwaited && proposals.RemoveApplied(session, sequence, index) is { } request)
        {
            replies.Add(request, _reply.Written);
        }

        _reply.Clear(ReplyQueue.MaxRetainedBytes);
    }
}
