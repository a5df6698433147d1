using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Splits a shard: the upper part of its hash slots moves to a new shard, the child. The parent keeps the rows of those
/// slots (the child's half) until the child's voters have the rows, and then deletes (trims) them. The cluster's
/// placement map requests a split. The steps of a split (prepare, split, trim) are host commands: internal commands in
/// the parent's log. The decision to make or reject the split is part of the replicated state, so any leader can
/// continue. See Splits.md.
/// </summary>
internal sealed class ReplicaSplits(ShardLoop loop, Replica replica, IStateMachine machine, ReplicaClock clock)
{
    private const int BusyPressure = 400; // On the scale of write pressure, where throttling begins at 500.

    // The last decision, or null. Invariant: this field equals the record in the store. Another split replaces the
    // decision only if that split has a higher child id, and never before the earlier split is trimmed or rejected.
    private ShardSplit? _lastDecision;

    // The tick since which only prepared transactions have delayed the split into that child. This value is not
    // replicated, so it may affect only what a leader proposes.
    private (ShardId Child, long Tick) _readySince;

    // The tick before which this leader proposes no further step of the conversion to a sharded keyspace.
    private long _nextConversionTick;

    // The tick at which the state machine last reported that the shard cannot be split; null if the shard can be split.
    private long? _foundUnsplittableTick;

    /// <summary>The child of the last split that was made or rejected.</summary>
    public ShardId LastChild => _lastDecision?.Child ?? default;

    /// <summary>True while the store keeps the rows of a child.</summary>
    public bool RetainsChildRows => _lastDecision is { RetainsChildRows: true };

    /// <summary>
    /// True while the parent's membership must not change, because no replica of the child is known to have the child's
    /// rows yet. A quorum could otherwise leave with those rows. This lasts only until the child has a leader.
    /// </summary>
    public bool BlocksMembershipChanges => _lastDecision is { RetainsChildRows: true } split
        && loop.Keyspaces.Find(replica.Shard)?.SplitThatCreated(split.Child) is { Stage: SplitStage.Begun };

    /// <summary>True if a recent step found that the state machine cannot be split. This is not replicated.</summary>
    public bool IsUnsplittable => loop.Now - _foundUnsplittableTick <= loop.Config.Raft.ElectionTicks;

    private StorageEngine Engine => replica.Engine;

    // While a transaction is prepared in this shard, a Split command only blocks new prepares. Proposing the command is
    // useless if new prepares are blocked already, or if a prepared transaction is stuck.
    private bool AwaitsTransactions =>
        machine.Transactions?.Counts is { Prepared: > 0 } counts && (counts.IsDraining || counts.Stale > 0);

    /// <summary>Reads the last decision from the store.</summary>
    public void Load() => _lastDecision = ShardSplit.Read(Engine);

    /// <summary>
    /// True if the slots from the map still belong to this shard, and nothing shows that a split would fail.
    /// </summary>
    public bool MayPropose(SlotRange slots)
    {
        if (slots.Last <= slots.First) { return false; }
        if (replica.IsHalted) { return false; }
        if (machine is not ISplitMachine) { return false; }
        if (replica.Transactions.Stale != 0) { return false; }
        if (_lastDecision is null or { State: SplitState.Refused }) { return true; }
        return !_lastDecision.RetainsChildRows && _lastDecision.FirstSlot > slots.Last;
    }

    /// <summary>True if the replica has made the split, and still has the child's half.</summary>
    public bool HasSplitOff(ShardId child) => UntrimmedSplitInto(child) is not null;

    /// <summary>
    /// True if this replica still has the child's rows: it has not applied the split yet, or has not trimmed the rows.
    /// Thread-safe.
    /// </summary>
    public bool HasRowsOf(ShardId child) => LastChild.Value < child.Value || HasSplitOff(child);

    /// <summary>True if the replica can supply the child's half, now or once it has reached the split.</summary>
    public bool CanSupplyRowsOf(ShardId child) => !replica.IsUninitialized && !replica.IsHalted && HasRowsOf(child);

    /// <summary>True if the flushed files have all the data with which a replica of the child starts.</summary>
    public bool HasFlushedRowsOf(ShardId child) =>
        UntrimmedSplitInto(child) is { } split && Engine.Flushed.Index >= split.Position.Index
        && replica is { IsBlank: false, IsHalted: false, IsTombstoned: false };

    /// <summary>
    /// Opens the initial state of the child's replica on this node; null if the child's rows are not flushed yet.
    /// </summary>
    public SplitChildState? OpenChildState(ShardId child) =>
        HasFlushedRowsOf(child)
            ? new(_lastDecision!, Engine.OpenCheckpoint(), Engine.OpenReadView(), replica.AppliedLevel)
            : null;

    /// <summary>
    /// Tells the node to create the child's replica if its rows are flushed, or else requests that flush.
    /// </summary>
    public void CreateChildWhenFlushed()
    {
        if (_lastDecision is not { RetainsChildRows: true } split) { return; }
        if (HasFlushedRowsOf(split.Child)) { loop.RequestReconcile(split.Child); }
        else if (Engine.Flushed.Index < split.Position.Index) { replica.RequestFlush(); }
    }

    /// <summary>
    /// Proposes the next step of a split that the map requests, if this replica leads. One step is in flight at a time,
    /// and a later call reads the step's outcome from the replicated state.
    /// </summary>
    /// <returns>The stage to report to the map, or null.</returns>
    public SplitStage? Advance(GroupSplit requested)
    {
        if (replica.Role != Role.Leader) { return null; }
        if (replica.IsHalted) { return null; }
        if (machine is not ISplitMachine splitter) { return null; }
        (ShardId child, int slot) = (requested.Child.Shard, requested.Child.Slots.First);
        if (_lastDecision?.Child == child)
        {
            if (_lastDecision.State == SplitState.Refused) { return SplitStage.Refused; }
            if (_lastDecision.State == SplitState.Trimmed) { return SplitStage.Done; }
            if (requested.Stage >= SplitStage.Held) { Propose(SplitStepKind.Trim, requested.Voters); }
            return null;
        }

        if (!NeedsDecision(requested)) { return null; }
        if (splitter.ConvertedPercent < 100)
        {
            ConvertRows(); // A recovery from quorum loss has truncated the log in the middle of the conversion.
            return null;
        }

        if (!splitter.IsPreparing(slot))
        {
            Propose(SplitStepKind.Prepare, VotersFor(requested));
            return null;
        }

        if (!splitter.IsReadyToSplit(slot)) { return null; }
        if (!replica.CanChangeMembers) { return null; }
        if (_readySince.Child != child) { _readySince = (child, loop.Now); }
        if (IsOverdue(requested)) { Propose(SplitStepKind.Split, []); } // A split without voters is rejected.
        else if (!AwaitsTransactions) { Propose(SplitStepKind.Split, VotersFor(requested)); }
        return null;

        void Propose(SplitStepKind kind, ImmutableArray<ReplicaLocation> voters) => replica.ProposeStep(
            HostCommand.Split(new(kind, child, slot, [.. voters.Select(static voter => voter.Node)])));
    }

    /// <summary>
    /// Proposes the next step of the conversion to a sharded keyspace, unless a step is in flight. Under write pressure
    /// it proposes at most one step per heartbeat interval. It proposes no step while disk space is short.
    /// </summary>
    public void ConvertRows()
    {
        if (replica.Role != Role.Leader || replica.IsHalted || loop.Now < _nextConversionTick) { return; }
        if (loop.View.DiskNearlyFull || loop.View.Space == SpaceLevel.Scarce) { return; }
        if (machine is not ISplitMachine { ConvertedPercent: < 100 }) { return; }
        _nextConversionTick = loop.Now + (replica.Pressure >= BusyPressure ? loop.Config.Raft.HeartbeatTicks : 1);
        replica.ProposeStep(HostCommand.ConvertRows());
    }

    /// <summary>Applies a host command, if it is a step of a split.</summary>
    public void Apply(ReadOnlySpan<byte> command, LogIndex index, int level)
    {
        if (machine is not ISplitMachine splitter) { return; }
        var entry = new CommittedCommand(
            index, replica.CurrentEntry.Stamp, command, clock.Applied, replica.Members.Voters)
        {
            Level = level,
        };
        if (HostCommand.IsConvertRows(command)) { ApplyConversion(splitter, entry); }
        if (HostCommand.ReadSplit(command) is not { } step || splitter.ConvertedPercent < 100) { return; }
        switch (step.Kind)
        {
            case SplitStepKind.Prepare:
                splitter.PrepareSplit(step.Slot, entry, Engine);
                replica.FlushAfterPublish(); // The split itself then has little left to flush.
                break;
            case SplitStepKind.Split when CanDecide(step.Child):
                ApplySplit(step, splitter, entry);
                break;
            case SplitStepKind.Trim when UntrimmedSplitInto(step.Child) is { } untrimmed:
                Trim(untrimmed, splitter);
                break;
            default: break; // The step was applied before.
        }
    }

    private ShardSplit? UntrimmedSplitInto(ShardId child) =>
        _lastDecision is { RetainsChildRows: true } split && split.Child == child ? split : null;

    private bool CanDecide(ShardId child) =>
        _lastDecision is null || (!_lastDecision.RetainsChildRows && _lastDecision.Child.Value < child.Value);

    private bool NeedsDecision(GroupSplit requested)
    {
        if (LastChild.Value > requested.Child.Shard.Value) { return false; } // This node's map is out of date.
        if (requested.Stage == SplitStage.Begun) { return true; }

        // A recovery from quorum loss has truncated the log before the split. The map already assumes the split, so the
        // split is repeated.
        return replica.CanChangeMembers && !loop.View.LostMembers.Members.IsEmpty;
    }

    private ImmutableArray<ReplicaLocation> VotersFor(GroupSplit requested) =>
        requested.Stage == SplitStage.Begun ? requested.Voters : replica.Members.Voters;

    // A keyspace has one split at a time, so a transaction that is stuck in this shard would keep the keyspace's other
    // shards from being split.
    private bool IsOverdue(GroupSplit requested) => requested.Stage == SplitStage.Begun
        && machine.Transactions is { Counts.Prepared: > 0 }
        && loop.Now - _readySince.Tick > loop.Config.Placement?.CooldownTicks
        && loop.Level >= FeatureLevel.AutomaticSplits
        && loop.Keyspaces.Find(replica.Shard) is { AutoSplit.IsEnabled: true };

    private bool MaySplit(ISplitMachine splitter)
    {
        _foundUnsplittableTick = splitter.IsSplittable(Engine) ? null : loop.Now;
        return _foundUnsplittableTick is null;
    }

    private void ApplyConversion(ISplitMachine splitter, in CommittedCommand entry)
    {
        if (entry.Level < FeatureLevel.KeyspaceGrowth) { return; }
        machine.FlushBufferedWrites(Engine);
        if (splitter.ConvertedPercent == 100 || !MaySplit(splitter)) { return; }
        splitter.ConvertRows(entry, Engine);
        machine.FlushBufferedWrites(Engine);
    }

    private void ApplySplit(SplitStep step, ISplitMachine splitter, in CommittedCommand entry)
    {
        if (!splitter.IsReadyToSplit(step.Slot)) { return; }
        bool isAbandoned = step.Nodes.IsEmpty && entry.Level >= FeatureLevel.AutomaticSplits;
        if (isAbandoned) { Decide(step, splitter, entry); }
        else if (machine.Transactions is { Counts.Prepared: > 0 } transactions)
        {
            transactions.BeginDrain(clock.Applied, Engine);
        }
        else { Decide(step, splitter, entry); }
    }

    // The child's voters must be this shard's voters, because only those voters are sure to have the child's rows. A
    // rejection is permanent, because the map may have dropped the split by the time the split becomes possible.
    private void Decide(SplitStep step, ISplitMachine splitter, in CommittedCommand entry)
    {
        bool isPossible = MaySplit(splitter) && !replica.Membership.IsJoint
            && replica.Members.Voters.Select(static voter => voter.Node).Order().SequenceEqual(step.Nodes.Order());
        machine.Transactions?.EndDrain(Engine);
        if (isPossible) { Split(step.Slot, splitter, entry); }
        SplitState state = isPossible ? SplitState.Done : SplitState.Refused;
        (Term term, HybridTime stamp) = replica.CurrentEntry;
        Store(new(state, step.Child, step.Slot, new(entry.Index, term), stamp, clock.Applied));
    }

    private void Split(int slot, ISplitMachine splitter, in CommittedCommand entry)
    {
        Probes.Split.Hit();
        machine.FlushBufferedWrites(Engine);
        foreach ((byte[] key, byte[] value) in splitter.Split(slot, entry, Engine))
        {
            Engine.Put([.. HostRecords.SplitKey, .. key], value);
        }

        machine.Open(Engine);
        replica.ResetObsoleteCount();
        replica.FlushAfterPublish();
    }

    private void Trim(ShardSplit split, ISplitMachine splitter)
    {
        Engine.DeleteRange(HostRecords.SplitKey, HostRecords.SplitUpper);
        Engine.DeleteRange(splitter.SlotStartKey(split.FirstSlot).Span, splitter.SlotStartKey(SlotRange.Count).Span);
        Store(split with { State = SplitState.Trimmed });
        loop.Reclaim(split.Child); // Compact the child, whose files and snapshots still contain the parent's rows.
    }

    private void Store(ShardSplit split)
    {
        Invariant.Holds(
            _lastDecision is null || (_lastDecision.RetainsChildRows
                ? split.Child == _lastDecision.Child
                : split.Child.Value > _lastDecision.Child.Value),
            $"the split into {split.Child} replaces {_lastDecision}");
        _lastDecision = split;
        split.Write(Engine);
        string state = split.State.ToString().ToLowerInvariant();
        string detail = $"child={split.Child.Value} slot={split.FirstSlot} index={split.Position.Index} state={state}";
        loop.Report(replica.Shard, "shard-split", detail);
    }
}
