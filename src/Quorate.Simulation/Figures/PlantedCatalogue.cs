using System.Collections.Immutable;

namespace Quorate.Simulation.Figures;

/// <summary>A kind of bug that the nets must catch.</summary>
/// <param name="Row">Its number.</param>
/// <param name="What">In a few words.</param>
/// <param name="Missing">Why it cannot be planted yet; null if it can.</param>
public sealed record PlantedRow(int Row, string What, string? Missing = null);

/// <summary>The kinds of bugs that a suite of planted bugs must have: each has cost somebody's system its promises.</summary>
public static class PlantedCatalogue
{
    /// <summary>In order.</summary>
    public static ImmutableArray<PlantedRow> All { get; } =
    [
        new(1, "a write is acknowledged before its fsync"),
        new(2, "a write is acknowledged before a quorum has it"),
        new(3, "the Raft term or vote is not persisted"),
        new(4, "an entry of an earlier term is committed by counting replicas"),
        new(5, "a linearizable read skips the quorum check, or reuses an earlier one"),
        new(6, "a leader lease ignores clock drift", "not applicable: reads use no leader lease"),
        new(7, "a member that lost its disk votes"),
        new(8, "the torn tail of the log is read as data"),
        new(9, "corruption in the middle of the log is mistaken for a torn tail"),
        new(10, "a file or directory is named without an fsync"),
        new(11, "retried commands are not deduplicated, at all or after a restart or snapshot"),
        new(12, "an installed snapshot keeps older state, or replaces newer state"),
        new(13, "a watch misses events during a compaction"),
        new(14, "a progress notification overtakes its events"),
        new(15, "a transaction loses its locks when the leader changes or restarts"),
        new(16, "a read timestamp is ahead of the closed timestamp",
            "not applicable: there are no reads at a timestamp"),
        new(17, "a shard split loses the writes in flight"),
        new(18, "a Kafka producer's epoch is not checked"),
        new(19, "a Kafka offset is reused after a change of leader"),
        new(20, "a TTL follows the wall clock"),
        new(21, "a failed fsync is ignored or retried"),
        new(22, "a duplicate AppendEntries message is applied twice"),
    ];
}
