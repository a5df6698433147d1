using Quorate.Core;

namespace Quorate.StateMachines.Transactions;

/// <summary>What a kind supplies so that its parts that only read need no log. Thread-safe.</summary>
public interface IPartReader
{
    /// <summary>True if a part has a script, whose work does not depend on the size of its rows.</summary>
    bool RunsScript(ReadOnlyMemory<byte> part) => false;

    /// <summary>Returns the runner of a new machine that has read no more state than one part needs.</summary>
    /// <param name="command">Has the time and the feature level.</param>
    /// <param name="store">A view of the shard, which refuses writes.</param>
    /// <param name="slots">See <see cref="IStateMachine.SetInitialSlots"/>.</param>
    /// <returns>Null if only the log can answer now.</returns>
    /// <remarks>
    /// Changes to the rows that this method reads are no conflicts. If they can change what a part finds, they must
    /// change <see cref="LayoutOf"/>.
    /// </remarks>
    ITransactionParts? Open(in CommittedCommand command, IStoreWriter store, SlotRange slots);

    /// <summary>Returns a number that changes for good whenever keys get other rows.</summary>
    ulong LayoutOf(IReadView view) => 0;
}
