using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Gives the last of its slots to a new group, and keeps what belongs to them until that group's members have it. What was decided is state, so whoever leads finds out where the split is.
/// Splits.md.
/// </summary>
internal sealed partial class Replica
{
    private ShardSplit? _split; // The last one that was decided.
    private (Term Term, HybridTime Stamp) _applying; // Of the entry whose commands are applied.
    private (ShardId Child, long Tick) _splitReady; // Since when that split has been possible but for transactions.

    /// <summary>The new shard of the last split that it has made or rejected.</summary>
    public ShardId LastSplit => _split?.Child ?? default;

    /// <summary>True if the map's slots are its own, and nothing shows yet that a split would fail or hang.</summary>
    public bool MayProposeSplit(SlotRange slots) =>
        slots.Last > slots.First && !IsHalted && _machine is ISplitMachine && Transactions.Stale == 0
        && (_split is null or { State: SplitState.Refused } || (!_split.IsOpen && _split.Slot > slots.Last));

    /// <summary>True if its files have all that a replica of the new group begins with.</summary>
    public bool HasHalfOf(ShardId child) =>
        _split is { IsOpen: true } split && split.Child == child && _engine.Flushed.Index >= split.At.Index && !IsBlank && !IsHalted && !IsTombstoned;

    /// <summary>True if it has made the split and still has the new shard's half, or has yet to reach it.</summary>
    public bool MayGiveHalfOf(ShardId child) => !KnowsNoMembers && !IsHalted && HasRowsOf(child);

    /// <summary>True if its state has yet to reach the split, or to trim the new shard's half. Any thread.</summary>
    public bool HasRowsOf(ShardId child) => LastSplit.Value < child.Value || HasSplitOff(child);

    /// <summary>True if it has made the split, and still has the new shard's half.</summary>
    public bool HasSplitOff(ShardId child) => _split is { IsOpen: true } split && split.Child == child;

    /// <summary>What a replica of the new group on this node is made of; null if this one does not have it, or not yet.</summary>
    public ShardHalf? OpenHalf(ShardId child) => HasHalfOf(child) ? new(_split!, _engine.OpenCheckpoint(), _engine.OpenReadView(), _level) : null;

    /// <summary>
    /// True while its members must stay, since the new group has none yet that are known to have what was given away: most of them could leave with it. A lost one may be replaced a moment
    /// later.
    /// </summary>
    public bool IsGivingAway => _split is { IsOpen: true } split && _loop.Keyspaces.Find(Shard)?.SplitInto(split.Child) is { Stage: SplitStage.Begun };

    /// <summary>True if it leads, and each other voter has confirmed a part of its log: so each has a state to which that belongs.</summary>
    public bool IsHeldByAll => CanChangeMembers && _raft.Status is { } status && status.Followers.All(follower => !status.Membership.IsVoter(follower.Id) || follower.Match > LogIndex.Zero);

    // While a part is prepared, a Split only closes the gate to new parts. That is of no use if the gate is closed
    // already, or if a part is stuck.
    private bool AwaitsTransactions =>
        _machine.Transactions?.Counts is { Prepared: > 0 } counts && (counts.IsDraining || counts.Stale > 0);

    /// <summary>Proposes the next step of a split that the map wants of it, if it leads. Steps come one at a time, and whoever compares again finds out what has become of them.</summary>
    /// <returns>What the map is to be told; null: nothing.</returns>
    public SplitStage? GoOnWith(GroupSplit wanted)
    {
        if (_raft.Role != Role.Leader || IsHalted || _machine is not ISplitMachine machine) { return null; }
        (ShardId child, int slot) = (wanted.Child.Shard, wanted.Child.Slots.First);
        if (_split is { } decided && decided.Child == child)
        {
            if (decided.State == SplitState.Refused) { return SplitStage.Refused; }
            if (decided.IsOpen && wanted.Stage >= SplitStage.Held) { AskFor(SplitStepKind.Trim); }
            return decided.State == SplitState.Trimmed ? SplitStage.Done : null;
        }

        // A recovery has kept a log that ends before the split. The map counts on it, so it is made again.
        bool isLost = wanted.Stage != SplitStage.Begun && CanChangeMembers && !_loop.View.GivenUp.Members.IsEmpty;
        bool isMapOld = _split?.Child.Value > child.Value;
        if ((wanted.Stage != SplitStage.Begun && !isLost) || isMapOld) { return null; }
        if (!machine.IsPreparing(slot)) { AskFor(SplitStepKind.Prepare); }
        else if (machine.CanSplit(slot) && CanChangeMembers)
        {
            if (IsOverdue(wanted)) { AskToMove(HostCommand.Split(new(SplitStepKind.Split, child, slot, []))); }
            else if (!AwaitsTransactions) { AskFor(SplitStepKind.Split); }
        }

        return null;

        void AskFor(SplitStepKind kind)
        {
            ImmutableArray<ReplicaPlace> voters = wanted.Stage == SplitStage.Begun || kind == SplitStepKind.Trim
                ? wanted.Voters
                : Voters;
            AskToMove(HostCommand.Split(new(kind, child, slot, [.. voters.Select(static voter => voter.Node)])));
        }
    }

    // A keyspace has one split at a time, so a transaction that is stuck here would keep its other shards from growing.
    private bool IsOverdue(GroupSplit wanted)
    {
        if (_splitReady.Child != wanted.Child.Shard) { _splitReady = (wanted.Child.Shard, Now); }
        return wanted.Stage == SplitStage.Begun && _machine.Transactions is { Counts.Prepared: > 0 }
            && Now - _splitReady.Tick > Config.Placement?.RestTicks && _loop.Level >= FeatureLevel.AutomaticSplits
            && _loop.Keyspaces.Find(Shard) is { AutoSplit.IsOn: true };
    }

    private void ReadSplit() => _split = ShardSplit.Read(_engine);

    private void ApplySplit(SplitStep step, LogIndex index, ReadOnlySpan<byte> command, int level)
    {
        if (_machine is not ISplitMachine machine) { return; }
        var entry = new CommittedCommand(index, _applying.Stamp, command, _clock.Applied, Voters) { Level = level };
        switch (step.Kind)
        {
            case SplitStepKind.Prepare:
                machine.PrepareSplit(step.Slot, entry, _engine);
                _isFlushWanted = true; // Then little is left to be written when it comes to the split.
                break;
            case SplitStepKind.Split when _split is null || (!_split.IsOpen && _split.Child.Value < step.Child.Value):
                if (!machine.CanSplit(step.Slot)) { break; }
                bool isGivenUp = step.Nodes.IsEmpty && level >= FeatureLevel.AutomaticSplits;
                if (isGivenUp || _machine.Transactions is not { Counts.Prepared: > 0 }) { Split(step, machine, entry); }
                else { _machine.Transactions.BeginDrain(_clock.Applied, _engine); }
                break;
            case SplitStepKind.Trim when _split is { IsOpen: true } open && open.Child == step.Child:
                _engine.DeleteRange(HostRecords.SplitKey, HostRecords.SplitUpper);
                _engine.DeleteRange(machine.RowsOf(open.Slot).Span, machine.RowsOf(SlotRange.Count).Span);
                Decide(open with { State = SplitState.Trimmed });
                _loop.Reclaim(step.Child); // Its files, and so its snapshots, still have the parent's half.
                break;
            default: break; // It was done before.
        }
    }

    // Who is no voter here has nothing with which it could be one there. A refusal is for good: the map may have given it up by the time that it would do.
    private void Split(SplitStep step, ISplitMachine machine, in CommittedCommand entry)
    {
        bool isPossible = machine.MaySplit(_engine) && !_raft.Membership.IsJoint && Voters.Select(static voter => voter.Node).Order().SequenceEqual(step.Nodes.Order());
        _machine.Transactions?.EndDrain(_engine);
        if (isPossible)
        {
            Probes.Split.Hit();
            _machine.Finish(_engine);
            foreach ((byte[] key, byte[] value) in machine.Split(step.Slot, entry, _engine)) { _engine.Put([.. HostRecords.SplitKey, .. key], value); }
            _machine.Open(_engine);
            _forgottenBefore = _machine.Forgotten;
            _isFlushWanted = true;
        }

        Decide(new(isPossible ? SplitState.Done : SplitState.Refused, step.Child, step.Slot, new(entry.Index, _applying.Term), _applying.Stamp, _clock.Applied));
    }

    private void Decide(ShardSplit split)
    {
        _split = split;
        split.Write(_engine);
        _loop.Report(Shard, "shard-split", $"child={split.Child.Value} slot={split.Slot} index={split.At.Index} state={split.State.ToString().ToLowerInvariant()}");
    }

    // The new group's replica on this node can begin once what it needs is in files.
    private void OfferHalf()
    {
        if (_split is not { IsOpen: true } split) { return; }
        if (HasHalfOf(split.Child)) { _loop.Reconsider(split.Child); }
        else if (_engine.Flushed.Index < split.At.Index) { RequestFlush(); }
    }
}
