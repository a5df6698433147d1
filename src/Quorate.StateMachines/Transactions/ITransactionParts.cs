using Quorate.Core;

namespace Quorate.StateMachines.Transactions;

/// <summary>Why a part runs.</summary>
public enum PartMode
{
    /// <summary>At Prepare: check the conditions and compute the results, but leave no change behind.</summary>
    Trial,

    /// <summary>At Decide: check the conditions, and execute if they hold.</summary>
    Decide,

    /// <summary>At Settle: execute with the trial's results. No right, quota, alarm or lock may refuse it.</summary>
    Settle,
}

/// <summary>
/// What the results of a part may depend on, besides its locked keys. Settle gets the trial's values.
/// </summary>
/// <param name="Mode">Why the part runs.</param>
/// <param name="Clock">The shard's clock.</param>
/// <param name="StampedAt">The leader's wall clock.</param>
/// <param name="Seed">For random choices.</param>
public readonly record struct PartRun(PartMode Mode, long Clock, HybridTime StampedAt, ulong Seed)
{
    /// <summary>At Settle, the trial's results, in which a kind can pin anything else that they depend on.</summary>
    public ReadOnlyMemory<byte> TrialResults { get; init; }
}

/// <summary>What a state machine supplies so that its shards can take part in transactions.</summary>
/// <remarks>
/// Both methods must refuse any bytes that they cannot read, and must change nothing when they refuse. The machine's
/// other commands and timers must respect the locks (<see cref="LockTable"/>).
/// </remarks>
public interface ITransactionParts
{
    /// <summary>The revision that a part's result reports; 0 if the kind has no revisions.</summary>
    long Revision => 0;

    /// <summary>True if a client id counts as new after ten minutes, even if its row is still there.</summary>
    bool ExpiresOutcomes => false;

    /// <summary>
    /// The first bytes of the rows in which a coordinator keeps the outcomes of client ids. A kind that can be split
    /// returns a prefix among the rows of the slot, and keeps its own commands away from it.
    /// </summary>
    byte[] OutcomePrefix(int slot) => TransactionRows.Outcomes.ToArray();

    /// <summary>False for a part that only reads or deletes, which works over the quota. Reads no state.</summary>
    bool NeedsQuota(ReadOnlyMemory<byte> part) => true;

    /// <summary>Returns the lock of a condition that has just failed, for <see cref="Contention"/>; or null.</summary>
    /// <param name="part">The part that has run.</param>
    /// <param name="position">The first number of its results, which may be anything.</param>
    byte[]? LockOfCondition(ReadOnlyMemory<byte> part, int position) => null;

    /// <summary>Checks the part's form, the shard's slots, the sender's rights and the alarms, in this order.</summary>
    /// <param name="command">The command that brought the part.</param>
    /// <param name="part">The part.</param>
    /// <param name="store">The shard's state.</param>
    /// <param name="locks">Gets the locks that the part needs.</param>
    /// <param name="results">Gets the details of a refusal.</param>
    /// <returns>Done, Invalid, Moved, Denied, NoSpace, or Conflict if the part may succeed a moment later.</returns>
    TransactionStatus Admit(
        in CommittedCommand command, ReadOnlyMemory<byte> part, IStoreWriter store, LockSet locks, ByteWriter results);

    /// <summary>Runs an admitted part. No other transaction holds a conflicting lock.</summary>
    /// <param name="command">The command that is being applied.</param>
    /// <param name="part">The part.</param>
    /// <param name="run">Why it runs, and with which clock.</param>
    /// <param name="store">The shard's state.</param>
    /// <param name="results">Empty. Gets the results, or the details of a refusal.</param>
    /// <returns>Done, ConditionFailed, Invalid, Denied or NoSpace.</returns>
    TransactionStatus Run(
        in CommittedCommand command, ReadOnlyMemory<byte> part, in PartRun run, IStoreWriter store, ByteWriter results);
}
