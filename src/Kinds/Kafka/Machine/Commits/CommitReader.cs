using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Kafka.Machine.Commits;

/// <summary>Runs the parts of a Kafka shard that only read and compare committed offsets.</summary>
internal sealed class CommitReader : IPartReader
{
    /// <inheritdoc/>
    public ITransactionParts? Open(in CommittedCommand command, IStoreWriter store, SlotRange slots)
    {
        var machine = new KafkaMachine();
        machine.SetInitialSlots(slots);
        return machine.OpenForRead(store);
    }
}
