using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Machine;

/// <summary>
/// How much work one step may do before the rest waits for another. Only simulations change these numbers, and alike on
/// all replicas.
/// </summary>
public sealed record RedisBudgets
{
    /// <summary>The budgets of a server.</summary>
    public static RedisBudgets Default { get; } = new();

    /// <summary>The bytes of commands in one batch.</summary>
    public int BatchBytes { get; init; } = 256 * 1024;

    /// <summary>The consecutive reads among the writes of one batch. Every replica computes their replies.</summary>
    public int RidingReads { get; init; } = 32;

    /// <summary>The rows of one <see cref="RidingRead"/>.</summary>
    public int RidingRows { get; init; } = 1000;

    /// <summary>Its cost, and also the bytes of its reply.</summary>
    public int RidingBytes { get; init; } = 128 * 1024;

    /// <summary>The commands and transactions of a pipeline in one draft.</summary>
    public int DraftedCommands { get; init; } = 1024;

    /// <summary>The bytes of replies from views that are sent before the rest of a batch runs.</summary>
    public int UnsentBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>The commands of several clients that share one draft.</summary>
    public int SharedCommands { get; init; } = 256;

    /// <summary>The pipelines that a member commits across shards before further ones wait for a group.</summary>
    public int UngroupedJobs { get; init; } = 3;

    /// <summary>The longest time that they wait.</summary>
    public int GroupWaitMilliseconds { get; init; } = 10;

    /// <summary>After a failed commit, no groups form for this multiple of its duration.</summary>
    public int GroupPauseFactor { get; init; } = 4;

    /// <summary>The bytes of rows that a draft fetches from another member at once.</summary>
    public int FetchedBytes { get; init; } = RowFetch.MaxAnswerBytes;

    /// <summary>The bytes of messages that one command brings to the first shard.</summary>
    public int RelayedBytes { get; init; } = 256 * 1024;

    /// <summary>The keys that a draft lists. With more, it depends on their shards as a whole.</summary>
    public int ListedKeys { get; init; } = 50_000;

    /// <summary>The keys that a part locks. With more, it locks its whole shard.</summary>
    public int KeyLocks { get; init; } = TransactionLimits.MaxLocks / 5;

    /// <summary>The words from which a command is a <see cref="BulkWrite"/>.</summary>
    public int BulkWords { get; init; } = 20_000;

    /// <summary>The work after which the rest of a pipeline waits for the next entry.</summary>
    public int PipelineCost { get; init; } = 32 * 1024 * 1024;

    /// <summary>The same for the bytes of its replies.</summary>
    public int PipelineReplyBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>The keys or elements that one call of a scan visits, whatever its COUNT is.</summary>
    public int ScannedKeys { get; init; } = 100_000;

    /// <summary>The expired or flushed rows that one timer removes.</summary>
    public int TimerRows { get; init; } = 1000;

    /// <summary>The keys that one timer counts for a split.</summary>
    public int CountedKeys { get; init; } = 10_000;

    /// <summary>The rows, or KiB, that one step of a conversion moves to their slots.</summary>
    public int MovedRows { get; init; } = 1000;

    /// <summary>The bytes of scripts that a split passes on in a converted keyspace.</summary>
    public int ConvertedScriptBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>The expired hash fields that a command removes. It leaves more to timers.</summary>
    public int RemovedFields { get; init; } = 32;

    /// <summary>The keys that the machine evicts for one command.</summary>
    public int EvictedKeys { get; init; } = 1000;

    /// <summary>The keys that the leader chooses for one eviction.</summary>
    public int ChosenEvictions { get; init; } = 64;

    /// <summary>The size of an undo log beyond which it defers deletions.</summary>
    public int UndoCopiedBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>The bytes of members that a command reads before it writes them.</summary>
    public int PieceBytes { get; init; } = 64 * 1024;

    /// <summary>The pending entries of a deleted consumer that are collected at once.</summary>
    public int DroppedPending { get; init; } = 10_000;
}
