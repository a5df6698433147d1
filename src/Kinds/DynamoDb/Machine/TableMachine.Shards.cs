using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.DynamoDb.Machine.Transactions;
using Quorate.StateMachines.Transactions;

namespace Quorate.DynamoDb.Machine;

/// <summary>Connects the machine to splits and to transactions across shards.</summary>
public sealed partial class TableMachine : ISplitMachine
{
    /// <inheritdoc/>
    protected override Func<int, byte[]> OutcomesOfSlot => static slot => TableRows.InSlot(slot, RowKind.Outcome);

    /// <inheritdoc/>
    protected override ITransactionParts Parts =>
        field ??= new ItemPartRunner(_state, () => RefusesWrites, bytes => ReplyBytes += bytes);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> SlotStartKey(int slot) => TableRows.SlotStart(slot);

    /// <inheritdoc/>
    public void PrepareSplit(int slot, in CommittedCommand command, IStoreWriter store)
    {
        // The machine keeps no counts that a split would have to divide.
    }

    /// <inheritdoc/>
    public bool IsPreparing(int slot) => true;

    /// <inheritdoc/>
    public bool IsReadyToSplit(int slot) => slot > Math.Max(1, _state.Head.Slots.First) && slot <= _state.Head.LastSlot;

    /// <inheritdoc/>
    public bool IsSplittable(IStoreReader store) => true;

    /// <inheritdoc/>
    public ImmutableArray<(byte[] Key, byte[] Value)> Split(int slot, IStoreWriter store) =>
        Split(slot, command: default, store);

    /// <inheritdoc/>
    public ImmutableArray<(byte[] Key, byte[] Value)> Split(int slot, in CommittedCommand command, IStoreWriter store)
    {
        _state.Begin(store, command);
        return ShardSplit.Split(_state, slot);
    }
}
