using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>Builds the initial state of a Raft core from the node's WAL and the replica's files.</summary>
internal static class RaftRecovery
{
    /// <summary>The state of a replica that has lost its files: only its term and its vote.</summary>
    public static RaftState Blank(RecoveredShard? recovered) => new(
        (recovered?.HardState ?? default) with { Commit = LogIndex.Zero },
        new SnapshotMeta(LogPosition.Zero, Membership.Empty), [], LogIndex.Zero);

    /// <summary>
    /// Returns the state of a replica whose storage engine holds the state of its last flush. The later entries come
    /// from the WAL.
    /// </summary>
    /// <param name="recovered">The replica's records in the node's WAL.</param>
    /// <param name="flushed">The log position of the engine's last flush.</param>
    /// <param name="membership">The members as of that position.</param>
    /// <param name="resetLogAt">
    /// Set if the node crashed after it installed a snapshot and before the WAL recorded the installation. The engine
    /// is then ahead of the log. The engine's state is committed, so the log must restart after this position.
    /// </param>
    public static RaftState Resume(
        RecoveredShard? recovered, LogPosition flushed, Membership membership, out LogPosition? resetLogAt)
    {
        HardState hardState = recovered?.HardState ?? default;
        ImmutableArray<LogEntry> entries = recovered?.Entries ?? [];
        bool logMatchesEngine = flushed.Index == LogIndex.Zero;
        foreach (LogEntry entry in entries)
        {
            if (entry.Index == flushed.Index) { logMatchesEngine = entry.Term == flushed.Term; }
        }

        logMatchesEngine |= recovered is not null && recovered.Released == flushed;
        entries = logMatchesEngine ? [.. entries.SkipWhile(entry => entry.Index <= flushed.Index)] : [];
        resetLogAt = logMatchesEngine ? null : flushed;
        if (!logMatchesEngine) { Probes.EngineAhead.Hit(); }

        if (hardState.Term < flushed.Term) { hardState = new(flushed.Term, ReplicaId.None, hardState.Commit); }
        LogIndex last = entries.IsEmpty ? flushed.Index : entries[^1].Index;
        hardState = hardState with { Commit = LogIndex.Min(last, LogIndex.Max(hardState.Commit, flushed.Index)) };
        return new(hardState, new(flushed, membership), entries, flushed.Index);
    }
}
