using Quorate.Core;
using Quorate.DynamoDb.Machine.Expiry;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine;

/// <summary>Drops expired invocations and the rows of deleted owners from compactions, hashes and dumps.</summary>
/// <param name="store">The store.</param>
/// <param name="head">The head, if it is newer than the stored one.</param>
internal sealed class LiveRows(IStoreReader store, TableHead? head = null) : ICompactionFilter
{
    private readonly TableHead _head = head ?? TableHead.Read(store);
    private readonly HashSet<long> _owners = [.. TableQueries.All(store).SelectMany(static table => table.Owners)];

    /// <summary>True to keep the slots that a split has given away, from which new replicas are still made.</summary>
    public bool IsCompaction { get; init; }

    /// <inheritdoc/>
    public bool Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isBottommost)
    {
        if (IsCompaction && IsGivenAway(key)) { return true; }
        if (TableRows.KindOf(key) == RowKind.Invocation) { return !InvocationBook.HasExpired(value, _head); }
        if (ExpiryIndex.HasMoved(key, _head)) { return false; }

        // The rows of a new index can arrive from another shard before its definition does.
        long owner = TableRows.OwnerOf(TableRows.KindOf(key) == RowKind.Feed ? value : key);
        return owner <= TableDefinition.BuiltInId || owner > _head.Revision || _owners.Contains(owner);
    }

    /// <summary>Writes all state that <see cref="Keep"/> uses, except for the clock.</summary>
    public void Describe(ByteWriter state)
    {
        state.VarInt(_head.Slots.First);
        state.VarInt(_head.Slots.Last);
        state.VarInt(_head.Revision);
        foreach (long owner in _owners.Order()) { state.VarInt(owner); }
    }

    private bool IsGivenAway(ReadOnlySpan<byte> row) =>
        row is [TableRows.OfSlot, _, _, ..] && TableRows.SlotIn(row) > _head.LastSlot;
}
