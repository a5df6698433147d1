using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Repairs a replica with corrupt files. The replica keeps its log and vote until its peers hold all its entries. A
/// blank replica then replaces it, keeps the term, the vote and the last log position for elections, and receives a
/// snapshot. The old records stay in the node's WAL until that snapshot is installed. See Damage.md.
/// </summary>
internal sealed partial class Replica
{
    /// <summary>The corruption that was found in the files in use, or null.</summary>
    public CorruptFileException? Damage { get; private set; }

    /// <summary>The corruption that was found while the member had no peers, also before a restart.</summary>
    public UnrepairableDamage Unrepairable { get; }

    /// <summary>True if the state is unusable. The replica serves and applies nothing, but still votes.</summary>
    public bool IsHalted { get; private set; }

    /// <summary>
    /// True if the replica's files may be discarded. A leader must transfer leadership first. A halted replica stops
    /// waiting for its peers once its in-memory log is too large, which proves that a leader exists to rebuild it.
    /// </summary>
    public bool CanBeReplaced => _raft.Role != Role.Leader && !_quarantine.HasJob
        && (_raft.CanBeDiscarded || (IsHalted && _raft.LogBytes > Config.MaxWaitingBytes));

    /// <summary>True if the replica is damaged and <see cref="CanBeReplaced"/>.</summary>
    public bool IsDueForReplacement => !IsTombstoned && Damage is not null && CanBeReplaced;

    /// <summary>True while the replica waits to be replaced, which needs the data loops to pause.</summary>
    public bool AwaitsReplacement { get; set; }

    /// <summary>True from the quarantine of the replica's corrupt files until a snapshot is installed.</summary>
    public bool IsBlank { get; private set; }

    /// <summary>False during a repair, when the replica may be behind its earlier state.</summary>
    public bool IsRepaired => _quarantine.Marker is null;

    /// <summary>The highest generation (numbered engine directory) in use or reserved for a snapshot.</summary>
    public int LastGeneration => _snapshots.LastGeneration;

    /// <summary>The term and the vote, which survive the loss of the engine's files.</summary>
    public HardState RetainedHardState => new(_raft.Term, _raft.Vote, LogIndex.Zero);

    /// <summary>The log position that a candidate must have reached to get the replacement replica's vote.</summary>
    public LogPosition VoteFloor => _raft.MaxAcknowledged;

    /// <summary>True if the state is intact, and the log has every entry that the replica ever acknowledged.</summary>
    public bool IsRebuilt => !IsBlank && Damage is null && _raft.HasReachedVoteFloor;

    /// <summary>True if the file belongs to the state that is in use.</summary>
    public bool Uses(string path) =>
        path.StartsWith(ReplicaStore.Generation(Directory, _generation) + "/", StringComparison.Ordinal);

    /// <summary>Records that the files are corrupt; see <see cref="ShardLoop.MarkDamaged"/>.</summary>
    public void MarkDamaged(CorruptFileException damage, bool canContinue)
    {
        if (Damage is null) { _raft.BeginDiscardCheck(_loop.NextUniqueId()); }
        Damage ??= damage;
        MarkDirty();
        if (canContinue || IsHalted) { return; }
        IsHalted = true;
        AbandonCommand();
        _consistencyCheck.EndHash();
    }

    /// <summary>Continues the counters of a damaged replica, so that late replies to it are not misread.</summary>
    public void InheritCounters(Replica damaged)
    {
        _proposals.ContinueAfter(damaged._proposals.SequenceSource);
        _reads.ContinueAfter(damaged._reads.LastContext);
        _consistencyCheck.ContinueAfter(damaged._consistencyCheck);
        (ScrubbedBytes, ScrubDamage) = (damaged.ScrubbedBytes, damaged.ScrubDamage);
    }

    /// <summary>The ids that a later replica of this shard must not reuse in this incarnation of the node.</summary>
    public UsedReplicaIds UsedIdentifiers =>
        new(_proposals.SequenceSource, _reads.LastContext, LastGeneration, _engine.Applied.Index);

    /// <summary>Continues after the ids that the previous replica used. No request may be pending yet.</summary>
    public void ContinueAfter(in UsedReplicaIds used)
    {
        _proposals.ContinueAfter(used.Requests!);
        _reads.ContinueAfter(used.Context);
    }

    private void TickRepair()
    {
        if (Damage is not null && Now % Config.Raft.HeartbeatTicks == 0) { TransferToBestVoter(_raft.CanTakeOver); }
        _quarantine.Tick();
    }
}

/// <summary>Ids that a shard's replicas used since the node started. Late replies and jobs may carry them.</summary>
/// <param name="Requests">The source of the sequence numbers of commands.</param>
/// <param name="Context">The context of the last ReadIndex request.</param>
/// <param name="Generation">The highest generation number.</param>
/// <param name="Applied">The applied index of the last replica.</param>
internal readonly record struct UsedReplicaIds(
    PendingRequests? Requests, ulong Context, int Generation, LogIndex Applied);
