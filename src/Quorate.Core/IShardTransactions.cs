namespace Quorate.Core;

/// <summary>A shard's statistics of cross-shard transactions.</summary>
/// <param name="Prepared">The parts that hold locks and wait for a decision.</param>
/// <param name="Locks">The locks of those parts.</param>
/// <param name="Records">The commit records that the shard keeps as a coordinator.</param>
public readonly record struct TransactionCounts(int Prepared, int Locks, long Records)
{
    /// <summary>The shard's clock at the last review. Reviews happen twice a second while there is work.</summary>
    public long ReviewedAt { get; init; }

    /// <summary>The parts that were older than 2 s at the last review. Recovery asks for their outcome.</summary>
    public int Stale { get; init; }

    /// <summary>The parts that were older than 10 s at the last review.</summary>
    public int Overdue { get; init; }

    /// <summary>The gates that are closed.</summary>
    public int ClosedGates { get; init; }

    /// <summary>True while the shard refuses all new parts for a moment, so that its locks drain.</summary>
    public bool IsDraining { get; init; }

    /// <summary>The parts whose results at commit differed from their trial run, since the node started.</summary>
    public long Mismatches { get; init; }

    /// <summary>The keys with the latest conflicts; null if the replica has seen none.</summary>
    public Contention? Contention { get; init; }
}

/// <summary>A statement about a shard's state, which stays true once it is true.</summary>
/// <param name="Applied">The shard has applied this entry.</param>
/// <param name="Step">If it is not 0, <see cref="IShardTransactions.HasStep"/> also holds.</param>
/// <param name="Driver">The driver of the step's attempt.</param>
/// <param name="Sequence">The number of that attempt.</param>
public readonly record struct ShardFact(LogIndex Applied, byte Step = 0, ulong Driver = 0, ulong Sequence = 0);

/// <summary>Access to the standby region's replicas of the other shards.</summary>
public interface IOtherShards
{
    /// <summary>True if the fact holds on the shard's replica, or if waiting for it is pointless.</summary>
    bool Shows(ShardId shard, ShardFact fact);
}

/// <summary>What the host of a state machine needs to know about the machine's transactions.</summary>
public interface IShardTransactions
{
    /// <summary>The current counts.</summary>
    TransactionCounts Counts { get; }

    /// <summary>When the last gate that pauses writes opens, by the shard's clock; 0 if there is none.</summary>
    long WritesPausedUntil { get; }

    /// <summary>Records that an entry applies a plain write although such a gate is closed.</summary>
    void NoteWrite(LogIndex entry, IStoreWriter store);

    /// <summary>The urgency of a transaction command; null for any other command. Reads no state.</summary>
    CommandUrgency? UrgencyOf(ReadOnlySpan<byte> command);

    /// <summary>
    /// True if the command is a Prepare or Decide that may add data, and so is subject to the quota. Reads no state.
    /// </summary>
    bool NeedsQuota(ReadOnlySpan<byte> command);

    /// <summary>False if the command follows a step of its transaction that another shard has yet to apply.</summary>
    /// <param name="command">Any committed command that is about to be applied.</param>
    /// <param name="store">The shard's state before the command's entry.</param>
    /// <param name="others">The other shards.</param>
    bool IsInTurn(ReadOnlySpan<byte> command, IStoreReader store, IOtherShards others);

    /// <summary>True if a view of this shard contains the step that another shard waits for. Thread-safe.</summary>
    bool HasStep(ShardFact fact, IReadView view);

    /// <summary>Refuses new parts for 2 s, unless a part is stale: then the locks would not drain anyway.</summary>
    void BeginDrain(long clock, IStoreWriter store);

    /// <summary>Accepts new parts again.</summary>
    void EndDrain(IStoreWriter store);
}
