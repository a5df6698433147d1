using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Schedules the application of committed entries, and handles the corruption that replicas find. See Damage.md.
/// </summary>
public sealed partial class ShardLoop
{
    /// <summary>
    /// Handles corruption that a reader has found. A member without peers keeps serving the data that it can still
    /// read.
    /// </summary>
    internal void OnReadCorruption(ShardId shard, CorruptFileException damage)
    {
        if (Find(shard) is not { IsBlank: false } replica || !replica.Uses(damage.FilePath)) { return; }
        if (View.HasPeers) { MarkDamaged(replica, damage, canContinue: true); }
        else { replica.Unrepairable.Record(); }
    }

    /// <summary>
    /// Marks a replica as damaged. The replica is rebuilt as soon as the other replicas have all of its entries.
    /// </summary>
    /// <param name="replica">The replica.</param>
    /// <param name="damage">The corruption that was found.</param>
    /// <param name="canContinue">
    /// False if the replica's state is wrong, or the replica cannot apply further entries.
    /// </param>
    /// <exception cref="CorruptFileException">The member has no peer that could repair the replica.</exception>
    internal void MarkDamaged(Replica replica, CorruptFileException damage, bool canContinue)
    {
        if (!View.HasPeers) { throw damage; }
        if (replica.Damage is null) { ReportDamage(replica.Shard, damage.Message); }
        replica.MarkDamaged(damage, canContinue);
    }

    internal void ReportDamage(ShardId shard, string damage)
    {
        Probes.FoundDamage.Hit();
        ReportAlarming(
            shard, "replica-damaged",
            $"reason=\"{damage}\" next=\"once the other replicas hold all its entries, its files are set aside and "
            + "replaced by a snapshot\"");
    }

    /// <summary>
    /// Applies a size-limited batch of a replica's committed entries. The records of a backup may be inconsistent, so
    /// if the state machine of a restored shard throws, only that replica halts and the node keeps running. The first
    /// shard is the exception, because no node can serve without the default keyspace.
    /// </summary>
    internal void ApplySlice(Replica replica, TurnBudget? time)
    {
        try
        {
            replica.ApplyCommitted(Config.ApplyBatchBytes, time);
        }
        catch (Exception failure)
            when (replica.IsRestored && replica.Shard != ShardId.First && MalformedRecord.MayCause(failure))
        {
            string reason = $"{failure.GetType().Name}: {failure.Message}".Replace('"', '\'').ReplaceLineEndings(" ");
            ReportAlarming(
                replica.Shard, "replica-damaged",
                $"reason=\"a command failed in a restored keyspace, whose backup may have had invalid records "
                + $"({reason})\" next=\"if the keyspace stays unavailable, delete it and restore another backup\"");
            replica.MarkDamaged(new(replica.Directory, 0, reason), canContinue: false);
        }
    }

    // Each system shard (the cluster group and "default") has its own time budget. All other shards share one budget.
    private void Apply(List<Replica> dirty)
    {
        IsBusy = false;
        foreach (Replica replica in dirty)
        {
            if (!replica.IsSystem) { continue; }
            if (replica.HasCommitted) { _budget.Begin(); }
            ApplyAndCheck(replica);
        }

        foreach (Replica replica in dirty)
        {
            if (replica.IsSystem) { continue; }
            if (replica.HasCommitted) { _applyQueue.Add(replica, Keyspaces); }
            else { ApplyAndCheck(replica); }
        }

        if (_applyQueue.IsEmpty) { return; }
        long start = _budget.Begin();
        do
        {
            ApplyAndCheck(_applyQueue.Dequeue());
            long end = _budget.ReadClock();
            _applyQueue.Charge(end - start);
            start = end;
        }
        while (!_applyQueue.IsEmpty && !_budget.IsExhausted);
        IsBusy |= _budget.IsExhausted;
    }

    private void ApplyAndCheck(Replica replica)
    {
        try
        {
            replica.PrefetchAppended();
            if (replica.HasCommitted)
            {
                ApplySlice(replica, _budget);
                IsBusy |= _budget.IsExhausted;
            }

            Quota.OnApplied(replica);
            if (replica.FindDivergence() is { } difference) { MarkDamaged(replica, difference, canContinue: false); }
        }
        catch (CorruptFileException damage)
        {
            MarkDamaged(replica, damage, canContinue: false);
        }

        if (replica.IsDueForReplacement && !replica.AwaitsReplacement) { RequestReplacement(replica); }
    }

    private void RequestReplacement(Replica replica)
    {
        replica.AwaitsReplacement = true;
        if (IsSystem) { _member.ReplaceDamaged(replica); }
        else { RunOnSystemLoop(() => _member.RunWithLoopsPaused(() => _member.ReplaceDamaged(replica))); }
    }
}
