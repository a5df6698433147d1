using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>The progress of a shard split, as recorded in the cluster's metadata.</summary>
public enum SplitStage : byte
{
    /// <summary>The split has been requested. The parent shard may already have applied the split.</summary>
    Begun = 0,

    /// <summary>The child shard has a leader and owns its slots.</summary>
    Made = 1,

    /// <summary>Every voter of the child has its initial state, so the parent may drop the child's rows.</summary>
    Held = 2,

    /// <summary>The parent has dropped the child's rows. The next split may begin.</summary>
    Done = 3,

    /// <summary>
    /// The parent permanently rejected the split, because its membership was changing or its state cannot be split. The
    /// record of the split is then removed.
    /// </summary>
    Refused = 4,
}

/// <summary>
/// A step in splitting a keyspace until it has the number of shards that an operator requested
/// (<see cref="Keyspace.TargetShardCount"/>). The leader of the keyspace's first shard proposes each step as a change
/// to the cluster's metadata. The numeric values of this enum are stored in the log.
/// </summary>
public enum GrowthStep : byte
{
    /// <summary>Record the <see cref="Keyspace.ConvertedPercent"/>.</summary>
    Progress = 0,

    /// <summary>Begin the next split, or stop splitting if the keyspace has enough shards.</summary>
    Advance = 1,

    /// <summary>
    /// Assign every member a replica of the first shard, after that shard has dropped the rows that moved to other
    /// shards.
    /// </summary>
    PlaceEverywhere = 2,

    /// <summary>Stop splitting, because the state cannot be split.</summary>
    Abandon = 3,
}

/// <summary>
/// A split, in which a shard transfers the upper part of its range of hash slots to a new shard. The parameters of a
/// split are fixed when the split begins.
/// </summary>
/// <param name="Parent">The shard that is split.</param>
/// <param name="Child">The new shard and its initial slots.</param>
/// <param name="Voters">
/// The child's initial voters, which are on the same nodes as the parent's voters. The list is cleared once all these
/// voters have their initial state, unless the cluster has standby members (learners in another region), which may
/// apply the split much later.
/// </param>
public sealed record GroupSplit(ShardId Parent, KeyspaceGroup Child, ImmutableArray<ReplicaLocation> Voters)
{
    /// <summary>The progress of the split.</summary>
    public SplitStage Stage { get; init; }
}

/// <summary>A state machine whose state can be split at a slot boundary.</summary>
public interface ISplitMachine
{
    /// <summary>
    /// The progress, in percent, of converting an unsharded state to the sharded layout, in which each row's key begins
    /// with its hash slot. Once the value reaches 100, it stays at 100. The machine can then be split as if it owned
    /// all slots, and that first split makes the machine sharded.
    /// </summary>
    int ConvertedPercent => 100;

    /// <summary>Converts a bounded number of rows to the sharded layout. The machine stays unsharded.</summary>
    void ConvertRows(in CommittedCommand command, IStoreWriter store)
    {
    }

    /// <summary>
    /// Returns the lower bound of the row keys of a slot. If <paramref name="slot"/> is one past the last slot, the
    /// result is the upper bound of the row keys of all slots.
    /// </summary>
    /// <remarks>The key is a prefix that all slots share, followed by the slot as two big-endian bytes.</remarks>
    ReadOnlyMemory<byte> SlotStartKey(int slot);

    /// <summary>
    /// Starts to collect the data that the machine needs for a split at <paramref name="slot"/>. The machine's timers
    /// continue the work. A repeated call has no effect.
    /// </summary>
    void PrepareSplit(int slot, in CommittedCommand command, IStoreWriter store);

    /// <summary>True once <see cref="PrepareSplit"/> was called for this slot.</summary>
    bool IsPreparing(int slot);

    /// <summary>True once the preparation is complete, so that a split at this slot is immediate.</summary>
    bool IsReadyToSplit(int slot);

    /// <summary>False if the state contains data that cannot be split.</summary>
    bool IsSplittable(IStoreReader store);

    /// <summary>
    /// Gives up ownership of <paramref name="slot"/> and all higher slots. The rows of those slots stay in the store,
    /// but the machine never reads them again. The replica calls <see cref="IStateMachine.Open"/> again afterwards.
    /// </summary>
    /// <returns>The rows that the child's machine needs in addition to the rows of those slots.</returns>
    ImmutableArray<(byte[] Key, byte[] Value)> Split(int slot, IStoreWriter store);

    /// <summary>
    /// Splits the state. A machine implements this overload if it needs the time or the feature level of the split
    /// command.
    /// </summary>
    ImmutableArray<(byte[] Key, byte[] Value)> Split(int slot, in CommittedCommand command, IStoreWriter store) =>
        Split(slot, store);
}
