using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// A replica whose files are damaged is filled anew by its peers. First it goes on with what is sound, its log and its vote, until they
/// hold all that it holds (RaftCore.Sparing). Then the damaged generation is set aside, and the replica begins anew without log and
/// state, but with its term, its vote and the place where its log ended, by which it goes on judging candidates. It gets a snapshot like
/// any that joins. Its part of the node's log stays until that is installed.
/// </summary>
internal sealed partial class Replica
{
    /// <summary>What was found in its files; null if nothing was, or they are not in use any more.</summary>
    public CorruptFileException? Damage { get; private set; }

    /// <summary>True if its state is wrong, or cannot be carried on. Nobody reads it, and it applies nothing; log and vote go on.</summary>
    public bool IsHalted { get; private set; }

    /// <summary>
    /// True if its files may be given up. A leader hands over first. One that is halted keeps its log in memory: if that gets too much,
    /// whoever leads can fill it anew, and it waits no longer.
    /// </summary>
    public bool CanBeReplaced => _raft.Role != Role.Leader && !_quarantine.HasJob
        && (_raft.CanBeSpared || (IsHalted && _raft.LogBytes > Config.MaxWaitingBytes));

    /// <summary>True if it is damaged, and <see cref="CanBeReplaced"/>.</summary>
    public bool IsDueForReplacement => !IsTombstoned && Damage is not null && CanBeReplaced;

    /// <summary>True while it waits for the control turn that replaces it.</summary>
    public bool AwaitsReplacement { get; set; }

    /// <summary>True while it has no state to be read: what was there is damaged, and the snapshot is not here yet.</summary>
    public bool IsBlank { get; private set; }

    /// <summary>False while it is filled anew, and may yet be behind what it had known.</summary>
    public bool IsMended => _quarantine.Mark is null;

    /// <summary>The last number of a generation that is in use, or about to be.</summary>
    public int LastGeneration => _snapshots.LastGeneration;

    /// <summary>What it stands by whatever happens to its files.</summary>
    public HardState KeptState => new(_raft.Term, _raft.Vote, LogIndex.Zero);

    /// <summary>The same, of its log.</summary>
    public LogPosition Promises => _raft.Promises;

    /// <summary>True if it has a sound state, and its log holds all that it had promised.</summary>
    public bool IsRefilled => !IsBlank && Damage is null && _raft.HoldsWhatItPromised;

    /// <summary>True if the file belongs to the state that is in use.</summary>
    public bool Uses(string path) =>
        path.StartsWith(ReplicaStore.Generation(Directory, _generation) + "/", StringComparison.Ordinal);

    /// <summary>Its files are damaged; see <see cref="ShardLoop.FoundDamage"/>.</summary>
    public void NoteDamage(CorruptFileException damage, bool canGoOn)
    {
        if (Damage is null) { _raft.AskToBeSpared(_loop.NextStream()); }
        Damage ??= damage;
        MarkDirty();
        if (canGoOn || IsHalted) { return; }
        IsHalted = true;
        AbandonCommand();
        _check.EndHash();
    }

    /// <inheritdoc cref="ReplicaReports.NoteLastingDamage"/>
    public void NoteLastingDamage() => _reports.NoteLastingDamage();

    /// <summary>Takes the place of a replica in the same run of the node: what that one asked is not mistaken for ours.</summary>
    public void Replace(Replica damaged)
    {
        _proposals.ContinueAfter(damaged._proposals.Numbers);
        _reads.ContinueAfter(damaged._reads.LastContext);
        _check.ContinueAfter(damaged._check);
        (ScrubbedBytes, ScrubDamage) = (damaged.ScrubbedBytes, damaged.ScrubDamage);
    }

    /// <summary>What another replica of the shard must not use again, if one comes to this node in the same run.</summary>
    public UsedNumbers Used => new(_proposals.Numbers, _reads.LastContext, LastGeneration, _engine.Applied.Index);

    /// <summary>Goes on with the numbers of the replica that was here before. Nothing waits here yet.</summary>
    public void ContinueAfter(in UsedNumbers used)
    {
        _proposals.ContinueAfter(used.Requests!);
        _reads.ContinueAfter(used.Context);
    }

    // The files that hold it are not in use any more.
    private void ForgetDamage() => (Damage, IsHalted, _reports.HasLastingDamage) = (null, false, false);

    private void TickRepair()
    {
        if (Damage is not null && Now % Config.Raft.HeartbeatTicks == 0) { TransferToBest(_raft.CanTakeOver); }
        _quarantine.Tick();
    }
}

/// <summary>
/// Numbers that replicas of a shard have used in this run of the node: commands that were sent are recognized by them, questions answered, and late jobs find their files.
/// </summary>
/// <param name="Requests">Numbered commands.</param>
/// <param name="Context">The last question for an index.</param>
/// <param name="Generation">The last of its directories.</param>
/// <param name="Applied">What the last of them had applied.</param>
internal readonly record struct UsedNumbers(PendingRequests? Requests, ulong Context, int Generation, LogIndex Applied);
