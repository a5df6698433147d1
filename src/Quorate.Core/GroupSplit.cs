using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>How far the split of a group has come, as the cluster's map has been told.</summary>
public enum SplitStage : byte
{
    /// <summary>It is wanted. The group may have done it already.</summary>
    Begun = 0,

    /// <summary>The new group has a leader: the slots are its own.</summary>
    Made = 1,

    /// <summary>Each voter of the new group has what it began with: the old one may forget that.</summary>
    Held = 2,

    /// <summary>The old one has forgotten it. The next split may begin.</summary>
    Done = 3,

    /// <summary>The old group has refused it, for good: its members were changing, or its state cannot be parted. The map forgets it.</summary>
    Refused = 4,
}

/// <summary>What the leader of a growing keyspace's first shard asks of the map. The numbers are logged.</summary>
public enum GrowthStep : byte
{
    /// <summary>Record the <see cref="Keyspace.ConvertedPercent"/>.</summary>
    Progress = 0,

    /// <summary>Begin the next split, or end the growth if there are enough shards.</summary>
    Advance = 1,

    /// <summary>Place the first shard on all members, because it has dropped the rows of the others.</summary>
    PlaceEverywhere = 2,

    /// <summary>End the growth, because the state cannot be split.</summary>
    Abandon = 3,
}

/// <summary>A group of a spread keyspace gives the upper part of its slots to a new one. All of this is fixed when it begins, and never chosen again.</summary>
/// <param name="Parent">The shard that has the slots.</param>
/// <param name="Child">The new one, and the slots that it begins with.</param>
/// <param name="Voters">The new group's first voters, on the nodes of the old one's. None once all have what
/// it began with, unless the cluster has standby members, which may reach the split much later.</param>
public sealed record GroupSplit(ShardId Parent, KeyspaceGroup Child, ImmutableArray<ReplicaPlace> Voters)
{
    /// <summary>How far it has come.</summary>
    public SplitStage Stage { get; init; }
}

/// <summary>What a machine does whose state can be split between two slots.</summary>
public interface ISplitMachine
{
    /// <summary>
    /// Roughly how much of an unsharded state lies in its slots. At 100, where it stays, the machine can be split as if
    /// it had all slots. That split makes it a sharded one.
    /// </summary>
    int ConvertedPercent => 100;

    /// <summary>Moves a bounded number of rows into their slots. The machine stays an unsharded one.</summary>
    void ConvertRows(in CommittedCommand command, IStoreWriter store)
    {
    }

    /// <summary>Where the rows of a slot begin; of the one behind the last: where those of all slots end.</summary>
    /// <remarks>It is a prefix that all slots share, and then the slot as two bytes, big-endian.</remarks>
    ReadOnlyMemory<byte> RowsOf(int slot);

    /// <summary>Begins to find out what it must know to be split before a slot, and goes on by its timers. Asked again, it changes nothing.</summary>
    void PrepareSplit(int slot, in CommittedCommand command, IStoreWriter store);

    /// <summary>True since it was told to prepare for this slot.</summary>
    bool IsPreparing(int slot);

    /// <summary>True once it can be split there, in no time.</summary>
    bool CanSplit(int slot);

    /// <summary>False if its state has something that cannot be parted.</summary>
    bool MaySplit(IStoreReader store);

    /// <summary>
    /// Gives away all slots from one on. Their rows stay in the store, and the machine never looks at them again. It is opened anew afterwards.
    /// </summary>
    /// <returns>The rows beside those of its slots with which another machine goes on with them.</returns>
    ImmutableArray<(byte[] Key, byte[] Value)> Split(int slot, IStoreWriter store);

    /// <summary>The same, for a machine that needs the time or the feature level of the split.</summary>
    ImmutableArray<(byte[] Key, byte[] Value)> Split(int slot, in CommittedCommand command, IStoreWriter store) =>
        Split(slot, store);
}
