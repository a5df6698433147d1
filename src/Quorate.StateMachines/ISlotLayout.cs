using Quorate.Core;

namespace Quorate.StateMachines;

/// <summary>What shared code must know of a kind whose keys are spread over several shards by their slots.</summary>
public interface ISlotLayout
{
    /// <summary>The first row behind all rows that belong to a slot. Those are sorted by their slots.</summary>
    ReadOnlySpan<byte> EndOfSlots { get; }

    /// <summary>False if the first shard of a sharded keyspace has only metadata.</summary>
    bool FirstShardHasData => true;

    /// <summary>True if an unsharded keyspace must rewrite its rows before its first split.</summary>
    bool RewritesRows => true;

    /// <summary>The slot that a row belongs to; null if it belongs to none.</summary>
    int? SlotOf(ReadOnlySpan<byte> row);

    /// <summary>The slots that a shard holds; null if it has not recorded them yet.</summary>
    SlotRange? SlotsOf(IStoreReader shard);

    /// <summary>False if the shard would refuse a split.</summary>
    bool MaySplit(IStoreReader shard);
}
