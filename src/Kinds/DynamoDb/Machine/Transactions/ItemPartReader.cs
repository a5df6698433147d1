using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.DynamoDb.Machine.Transactions;

/// <summary>Runs the parts of a DynamoDB shard that have only conditions and gets.</summary>
internal sealed class ItemPartReader : IPartReader
{
    /// <inheritdoc/>
    public ITransactionParts? Open(in CommittedCommand command, IStoreWriter store, SlotRange slots)
    {
        var machine = new TableMachine();
        machine.SetInitialSlots(slots);
        return machine.OpenForRead(store);
    }
}
