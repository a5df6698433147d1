using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Schedules the applying of committed entries, and handles the corruption that replicas find. See Damage.md.
/// </summary>
public sealed partial class ShardLoop
{
    /// <summary>Handles corruption that a reader has found. A member without peers keeps serving what it can.</summary>
    internal void Damaged(ShardId shard, CorruptFileException damage)
    {
        if (Find(shard) is not { IsBlank: false } replica || !replica.Uses(damage.FilePath)) { return; }
        if (View.HasPeers) { FoundDamage(replica, damage, canContinue: true); }
        else { replica.NoteLastingDamage(); }
    }

    /// <summary>
    /// Marks a replica as damaged. It is replaced as soon as the other replicas have all of its entries.
    /// </summary>
    /// <param name="replica">The replica.</param>
    /// <param name="damage">The corruption that was found.</param>
    /// <param name="canContinue">False if the replica's state is wrong, or it cannot apply further entries.</param>
    /// <exception cref="CorruptFileException">The member has no peer that could repair the replica.</exception>
    internal void FoundDamage(Replica replica, CorruptFileException damage, bool canContinue)
    {
        if (!View.HasPeers) { throw damage; }
        if (replica.Damage is null) { ReportDamage(replica.Shard, damage.Message); }
        replica.NoteDamage(damage, canContinue);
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
    /// Applies a slice of a replica's entries. The records of a backup may contradict each other, so a failure of a
    /// restored shard's machine halts that replica and not the node. No node can serve without the default keyspace.
    /// </summary>
    internal void ApplySlice(Replica replica, TurnBudget? time)
    {
        try
        {
            replica.ApplySlice(Config.SliceBytes, time);
        }
        catch (Exception defect)
            when (replica.IsRestored && replica.Shard != ShardId.First && MalformedRecord.MayCause(defect))
        {
            string reason = $"{defect.GetType().Name}: {defect.Message}".Replace('"', '\'').ReplaceLineEndings(" ");
            ReportAlarming(
                replica.Shard, "replica-damaged",
                $"reason=\"a command failed in a restored keyspace, whose backup may have had invalid records "
                + $"({reason})\" next=\"if the keyspace stays unavailable, delete it and restore another backup\"");
            replica.NoteDamage(new(replica.Directory, 0, reason), canContinue: false);
        }
    }

    // Each system shard (the cluster group and "default") has its own time budget. All other shards share one.
    private void Apply(List<Replica> dirty)
    {
        IsBusy = false;
        foreach (Replica replica in dirty)
        {
            if (!replica.IsSystem) { continue; }
            if (replica.HasCommitted) { _budget.Begin(); }
            Visit(replica);
        }

        foreach (Replica replica in dirty)
        {
            if (replica.IsSystem) { continue; }
            if (replica.HasCommitted) { _applies.Add(replica, Keyspaces); }
            else { Visit(replica); }
        }

        if (_applies.IsEmpty) { return; }
        long began = _budget.Begin();
        do
        {
            Visit(_applies.Take());
            long ended = _budget.ReadClock();
            _applies.Charge(ended - began);
            began = ended;
        }
        while (!_applies.IsEmpty && !_budget.IsSpent);
        IsBusy |= _budget.IsSpent;
    }

    private void Visit(Replica replica)
    {
        try
        {
            replica.PrefetchFor();
            if (replica.HasCommitted)
            {
                ApplySlice(replica, _budget);
                IsBusy |= _budget.IsSpent;
            }

            Quota.Applied(replica);
            if (replica.FindDivergence() is { } difference) { FoundDamage(replica, difference, canContinue: false); }
        }
        catch (CorruptFileException damage)
        {
            FoundDamage(replica, damage, canContinue: false);
        }

        if (replica.IsDueForReplacement && !replica.AwaitsReplacement) { AskForReplacement(replica); }
    }

    private void AskForReplacement(Replica replica)
    {
        replica.AwaitsReplacement = true;
        if (IsSystem) { _member.Replace(replica); }
        else { Note(() => _member.Control(() => _member.Replace(replica))); }
    }
}
