using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// On a standby member, holds a committed entry back until the region's other shards have applied what the entry
/// depends on. On any other member it admits everything. See Standby.md.
/// </summary>
/// <param name="loop">The replica's loop.</param>
/// <param name="replica">The replica.</param>
/// <param name="raft">Its Raft core.</param>
/// <param name="committed">Its entries that wait to be applied.</param>
internal sealed class StandbyGate(ShardLoop loop, Replica replica, RaftCore raft, Queue<LogEntry> committed)
    : IOtherShards
{
    // The number of election timeouts for which the map waits for the new shard of a split.
    private const int SplitTimeouts = 10;

    // The number of entries that share a round trip to the other members.
    private const int AskedEntries = 64;

    private readonly RemoteFacts _remote = new(loop, replica);

    // The last entry that passed the gate, and the last that skipped it.
    private (LogIndex Last, LogIndex Skipped) _gated;
    private LogIndex _newest; // The last entry that was enqueued.
    private LogIndex _saved = raft.Commit; // The commit index on the disk.
    private LogIndex _admitted; // Entries up to here pass.
    private (LogIndex Through, long Since) _wait; // These entries were committed before that time.
    private long _queuedBytes; // Counted from the moment at which the queue was last empty.
    private long _admittedBytes;
    private (LogIndex Through, long Since) _offered; // Snapshots up to this entry existed before that time.
    private bool _isSaving;

    /// <summary>True if the gate holds entries back.</summary>
    public bool IsOn => loop.View.Standby is StandbyState.CatchingUp or StandbyState.Consistent && !replica.IsVoter;

    /// <summary>True if the replica has a state that others can rely on. Any thread.</summary>
    public bool HasData => replica is { IsBlank: false, IsTombstoned: false, KnowsNoMembers: false };

    /// <summary>The last applied entry that has not passed this gate, such as that of a snapshot.</summary>
    public LogIndex Ungated => replica.Applied > _gated.Last ? replica.Applied : _gated.Skipped;

    /// <summary>True if a restart may not apply again what the replica applied before its gate was on.</summary>
    public bool HasUnsavedCommit =>
        IsOn && !replica.IsHalted && replica.Applied > LogIndex.Max(_saved, replica.Engine.Flushed.Index);

    /// <summary>What the next entry needs from other members, as of the last attempt to apply it.</summary>
    public FactQuestion? Awaited { get => committed.Count > 0 && IsOn ? field : null; private set; }

    /// <summary>Holds back what names chunks; null unless the shard is the index of volumes. Any thread.</summary>
    public ChunkGate? Chunks { get; private set; } = ChunkGateOf(replica);

    /// <summary>True if <see cref="Chunks"/> is in use. Any thread.</summary>
    public bool AwaitsChunks => Chunks is not null && IsOn && loop.Level >= FeatureLevel.StandbyChunks;

    /// <summary>True if the next entry waits, and nothing has happened since that was decided.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>True if the replica must accept no more entries. The leader repeats them or sends a snapshot.</summary>
    public bool IsFull => LacksSpace || (IsOverdue && _queuedBytes - _admittedBytes > loop.Config.LogRetainBytes);

    /// <summary>True if the disk is down to its reserve. The map continues, because it may delete a keyspace.</summary>
    public bool LacksSpace => loop.View.DiskNearlyFull && IsOn && replica.Shard != ShardId.Cluster;

    /// <summary>True if the replica needs a snapshot, and <see cref="AdmitsSnapshot"/> has delayed it.</summary>
    public bool DelaysSnapshot { get; private set; }

    /// <summary>True if an entry has waited for another shard for longer than an election timeout.</summary>
    public bool IsOverdue => IsOn && committed.TryPeek(out LogEntry next) && next.Index <= _wait.Through
        && loop.Milliseconds - _wait.Since > Timeout;

    /// <summary>True if the replica has applied all that it can apply without news from a leader.</summary>
    public bool IsAtRest => !replica.IsUnfinished && !raft.HasReady && replica.ReceivingJobs == 0
        && (!committed.TryPeek(out LogEntry next) || next.Index > Chunks?.Limit
            || (IsOn && next.Index <= _saved && !IsInTurn(next)));

    private long Timeout => (long)loop.Config.Raft.ElectionTicks * loop.Config.TickMilliseconds;

    // With its first volume, an index comes to members that a takeover already relies on.
    private bool JoinsSpreadIndex => loop.View.Standby == StandbyState.Consistent
        && loop.Map.Placements is { SpreadsStandby: true } map && map.Find(replica.Shard) is { Copies: > 0 } placed
        && placed.Copies < map.StandbyMembers.Count();

    // The commit index on the disk never passes an entry that waits for chunks, so it records what was released.
    private LogIndex Savable => Chunks?.Limit ?? _newest;

    /// <summary>Returns the state to store. A restart applies all entries up to its commit index.</summary>
    public HardState ToSave(HardState state)
    {
        if (!AwaitsChunks) { return state; }
        LogIndex released = LogIndex.Max(Savable, LogIndex.Max(_saved, replica.Engine.Applied.Index));
        return new(state.Term, state.Vote, LogIndex.Min(state.Commit, released));
    }

    /// <summary>Queues a committed entry.</summary>
    public void Enqueue(in LogEntry entry)
    {
        Invariant.Holds(committed.Count == 0 || entry.Index == _newest.Next, $"entry {entry.Index} follows {_newest}");
        if (committed.Count == 0) { (_queuedBytes, _admittedBytes) = (0, 0); }
        committed.Enqueue(entry);
        if (AwaitsChunks && entry.Index > _saved) { Chunks!.Add(entry); }
        _newest = entry.Index;
        DelaysSnapshot = false;
        _queuedBytes += entry.Payload.Length;
    }

    /// <summary>True if the replica may apply its next entry. Otherwise the gate closes.</summary>
    public bool Admits(in LogEntry entry)
    {
        if (entry.Index <= _admitted) { return true; }
        if (IsOn && !(IsSaved(entry) && Follows(entry)))
        {
            IsClosed = true;
            return false;
        }

        if (IsOn) { _gated = (entry.Index, entry.Index == _gated.Last.Next ? _gated.Skipped : entry.Index.Previous); }
        _admitted = entry.Index;
        _admittedBytes += entry.Payload.Length;
        return true;
    }

    /// <summary>
    /// True if a snapshot may replace the replica's files. It may lack slots that splits have moved, so the new shards
    /// need their data first. A map that was read after the offer shows those splits. A new shard also waits until the
    /// map gives it its slots, because until then a takeover leaves them to the old shard.
    /// </summary>
    public bool AdmitsSnapshot(LogIndex index)
    {
        if (AwaitsChunks && (!replica.KnowsNoMembers || JoinsSpreadIndex) && !replica.IsHalted
            && index > Chunks!.ReleasedSnapshot && index > replica.Applied)
        {
            Chunks.OfferedSnapshot = index;
            return false;
        }

        GroupSplit? origin = loop.Keyspaces.Find(replica.Shard)?.SplitInto(replica.Shard);

        // An empty new shard counts too, because its parent may hold the only rows of its own new shards.
        // So does an unsharded keyspace, which may have been converted since this member's map.
        bool hasSlots = IsOn && (!replica.KnowsNoMembers || origin is not null) && replica.Machine is ISplitMachine
            && loop.Keyspaces.Find(replica.Shard) is { IsSpread: true } or { HasOneShard: true };
        if (hasSlots && index > _offered.Through) { _offered = (index, loop.Milliseconds); }
        DelaysSnapshot = hasSlots && !(loop.Peek(ShardId.Cluster)?.LastServedRound?.AskedAt > _offered.Since
            && !(replica.KnowsNoMembers && origin?.Stage == SplitStage.Begun)
            && SplitsOf(replica.Shard).All(split => split.Stage < SplitStage.Held || HasSlotsOf(split.Child.Shard)));
        return !DelaysSnapshot;
    }

    /// <summary>The replica begins with a half whose entries have passed the old shard's gate.</summary>
    public void BeginWithHalf() => _gated = (replica.Applied, LogIndex.Zero);

    /// <summary>Enough other members have confirmed a fact.</summary>
    public void Confirm(FactQuestion question)
    {
        _remote.Confirm(question);
        if (question == Awaited) { Reopen(); }
    }

    /// <summary>Makes the replica try its next entry again.</summary>
    public void Reopen()
    {
        if (!IsClosed || replica.IsTombstoned) { return; }
        IsClosed = false;
        replica.MarkDirty();
    }

    /// <summary>
    /// Retries the next entry. A forced change ends the wait, because the awaited entries may be lost.
    /// </summary>
    public void Tick()
    {
        Chunks?.Advance(replica.Applied);
        Chunks?.IsFull = IsFull && !LacksSpace;
        if (loop.Now % loop.Config.Raft.HeartbeatTicks == 0) { _remote.Repeat(); }
        if (!_isSaving && HasUnsavedCommit)
        {
            Save(replica.Applied);
            replica.MarkDirty();
        }

        if (!IsClosed) { return; }
        bool isDue = IsOverdue && loop.Now % loop.Config.Raft.HeartbeatTicks == 0;
        foreach ((LogIndex index, MembershipChange change, _) in isDue ? raft.UnappliedChanges() : [])
        {
            if (change.Transition == JointTransition.Forced && index <= _newest) { _admitted = index; }
        }

        Reopen();
    }

    /// <summary>Drops the entries that are not applied. It needs <see cref="IsAtRest"/>.</summary>
    /// <param name="durable">Runs on the replica's loop once the disk has dropped them too.</param>
    public void Rewind(Action durable)
    {
        Invariant.Holds(!replica.IsUnfinished, $"the entry after {replica.Applied} is half applied");
        replica.AbandonSnapshot();
        Chunks = ChunkGateOf(replica);
        LogPosition applied = replica.Engine.Applied;
        long dropped = raft.LastIndex - applied.Index;
        LogBatch batch = replica.Log.Open;
        if (dropped > 0)
        {
            // Writing an entry again drops all later ones from the log.
            LogEntry? last = raft.DropUnapplied();
            batch.Records.AddHardState(replica.Shard, new(raft.Term, raft.Vote, applied.Index));
            if (applied.Index > replica.Engine.Flushed.Index) { batch.Records.AddEntry(replica.Shard, last!.Value); }
            else { batch.Records.AddReset(replica.Shard, applied); }
            committed.Clear();
            (_newest, _saved, _admitted, _wait) = (applied.Index, applied.Index, applied.Index, default);
            IsClosed = false;
            loop.Report(replica.Shard, "entries-dropped", $"after={applied.Index} count={dropped}");
        }

        batch.Then(durable);

        // A waiting command may rely on an entry of another shard that the takeover loses.
        replica.FailProposals();
        replica.MarkDirty();
    }

    /// <inheritdoc/>
    public bool Shows(ShardId shard, ShardFact fact)
    {
        if (shard == replica.Shard || loop.Keyspaces.IsDeleted(shard)) { return true; }
        if (_remote.Covers(shard))
        {
            Awaited = _remote.IsConfirmed(new(shard, fact)) ? null : new(shard, fact);
            return Awaited is null;
        }

        if (loop.Peek(shard) is not { IsBlank: false } other) { return false; }

        // If the other replica has caught up since the wait began, a recovery has lost the step, or an operator has
        // overruled it.
        bool isWaiting = committed.Peek().Index <= _wait.Through;
        return (isWaiting && other.LastServedRound?.AskedAt > _wait.Since + Timeout) || other.Gate.Has(fact, out _);
    }

    /// <summary>True if this replica's published state, which is that of an entry, shows a fact. Any thread.</summary>
    public bool Has(ShardFact fact, out LogIndex applied)
    {
        applied = LogIndex.Zero;
        try
        {
            using IReadView view = replica.Engine.OpenReadView();
            applied = view.AppliedIndex;
            return applied >= fact.Applied
                && (fact.Step == 0 || replica.Machine.Transactions?.HasStep(fact, view) == true);
        }
        catch (Exception failure) when (failure is ObjectDisposedException or CorruptFileException or DiskException)
        {
            return false; // A snapshot has replaced its files, or its own reads will report the failure.
        }
    }

    private static ChunkGate? ChunkGateOf(Replica owner) =>
        owner.Machine is IChunkIndexMachine index ? new(index) : null;

    // A restart must apply at least as much again, because other shards may have relied on it.
    private bool IsSaved(in LogEntry entry)
    {
        if (!_isSaving && Savable > _saved) { Save(Savable); }
        if (entry.Index > Chunks?.Limit && entry.Index > _wait.Through) { _wait = (_newest, loop.Milliseconds); }
        return entry.Index <= _saved;
    }

    private void Save(LogIndex commit)
    {
        _isSaving = true;
        replica.Log.Open.Records.AddHardState(replica.Shard, new(raft.Term, raft.Vote, commit));
        replica.Log.Open.Then(() =>
        {
            (_isSaving, _saved) = (false, LogIndex.Min(commit, _newest));
            Reopen();
        });
    }

    private bool Follows(in LogEntry entry)
    {
        if (IsInTurn(entry)) { return true; }
        if (entry.Index > _wait.Through) { _wait = (_newest, loop.Milliseconds); }
        if (Awaited is not { } question) { loop.AwaitOthers(replica.Shard); }
        else if (!_remote.IsAsked(question)) { AskAhead(entry.Index, question); }
        return false;
    }

    private void AskAhead(LogIndex next, FactQuestion first)
    {
        _remote.Entry = next;
        _remote.Shows(first.Shard, first.Fact);
        foreach (LogEntry entry in committed.Take(AskedEntries).Where(static one => one.Kind == EntryKind.Command))
        {
            _remote.Entry = entry.Index;
            var reader = new EntryPayload.Reader(entry.Payload.Span);
            while (reader.TryNext(out _, out _, out _, out ReadOnlySpan<byte> command))
            {
                if (!HostCommand.Is(command)) { IsStepInTurn(command, _remote); }
            }
        }

        _remote.Send();
    }

    private bool IsStepInTurn(ReadOnlySpan<byte> command, IOtherShards others) =>
        replica.Machine.IsInTurn(command, others)
        && replica.Machine.Transactions?.IsInTurn(command, replica.Engine, others) != false;

    private bool IsInTurn(in LogEntry entry)
    {
        Awaited = null;
        if (entry.Kind != EntryKind.Command || entry.Index <= _admitted) { return true; }
        var reader = new EntryPayload.Reader(entry.Payload.Span);
        while (reader.TryNext(out _, out _, out _, out ReadOnlySpan<byte> command))
        {
            bool isInTurn = HostCommand.Is(command) ? IsSplitInTurn(command, entry.Index) : IsStepInTurn(command, this);
            if (!isInTurn) { return false; }
        }

        return true;
    }

    // The order is: the map begins the split, the old shard makes it, the member creates the new replica, the rest.
    private bool IsSplitInTurn(ReadOnlySpan<byte> command, LogIndex index)
    {
        if (HostCommand.ReadSplitReport(command) is { Stage: not SplitStage.Refused } reported)
        {
            // The published map must include the beginning of the split. The end of this slice publishes it.
            if (index > replica.Applied.Next) { return false; }
            if (loop.Keyspaces.Find(reported.Child)?.SplitInto(reported.Child) is not { } split || !Lacks(reported.Child))
            {
                return true;
            }

            // A delayed snapshot waits for the map, so the map must not wait for it.
            Replica? awaited = loop.Peek(reported.Child) ?? loop.Peek(split.Parent);
            if (awaited?.Gate.DelaysSnapshot == true) { return true; }

            // A later entry of the map may delete this keyspace, or another one to make space for the new shard.
            return index <= _wait.Through
                && loop.Milliseconds - _wait.Since > SplitTimeouts * Timeout && replica.Peers.HearsLeader;
        }

        return HostCommand.ReadSplit(command) switch
        {
            { Kind: SplitStepKind.Split } step => loop.Keyspaces.Next.Value > step.Child.Value,
            { Kind: SplitStepKind.Trim } step => !replica.Splits.HasSplitOff(step.Child)
                || (HasSlotsOf(step.Child) && !Lacks(step.Child)),
            _ => true,
        };
    }

    private bool Lacks(ShardId child) => loop.Map.Wants(loop.Config.Node, child)
        ? loop.Peek(child) is not { KnowsNoMembers: false }
        : _remote.Covers(child) && !Shows(child, new(LogIndex.Zero));

    // True if the member has data for all slots that the shard began with, even if the shard was split again since.
    private bool HasSlotsOf(ShardId shard)
    {
        if (loop.Keyspaces.Find(shard) is null) { return loop.Keyspaces.IsDeleted(shard); }
        if (!loop.Map.Wants(loop.Config.Node, shard)) { return true; }
        if (loop.Peek(shard) is not { KnowsNoMembers: false } holder) { return false; }
        return holder.Splits.LastChild.Value < loop.Keyspaces.Next.Value && SplitsOf(shard)
            .All(split => holder.Splits.HasRowsOf(split.Child.Shard) || HasSlotsOf(split.Child.Shard));
    }

    // The loop's view may be older than the map that has served a read.
    private IEnumerable<GroupSplit> SplitsOf(ShardId parent) =>
        loop.LatestKeyspaces.Find(parent)?.Splits.Where(split => split.Parent == parent) ?? [];
}
