using Quorate.Core;

namespace Quorate.Replication;

/// <summary>The stage of a shard's restore from a backup (a dump). The numeric values are persisted.</summary>
public enum RestoreStage : byte
{
    /// <summary>Records are arriving.</summary>
    Loading = 1,

    /// <summary>
    /// All records have arrived, and the state machine is rebuilding the data that derives from them.
    /// </summary>
    Sealed = 2,

    /// <summary>The derived data is complete. The shard has yet to be opened to clients.</summary>
    Derived = 3,

    /// <summary>The dump had invalid records.</summary>
    Failed = 4,

    /// <summary>The restore is complete.</summary>
    Done = 5,

    /// <summary>The shard is unused, and is about to be deleted in favor of a restored keyspace.</summary>
    Closed = 6,
}

/// <summary>
/// The progress of a shard's restore, which the replication layer keeps in the shard's store. Key: 00 'R'. Value:
/// format u8 (1) | stage u8 | id u64 | source u64 | batches varuint | partial bytes varuint | sealed at varuint |
/// revision, compacted, clock varint | kept users u8.
/// </summary>
/// <param name="Stage">The current stage.</param>
/// <param name="Id">See <see cref="KeyspaceRestore.Id"/>.</param>
/// <param name="Source">See <see cref="KeyspaceRestore.Source"/>.</param>
public sealed record RestoreState(RestoreStage Stage, ulong Id, ulong Source)
{
    private const byte Format = 1;

    /// <summary>True if a restore has begun and is not complete, so that the store may hold a partial dump.</summary>
    public bool IsInProgress => Stage < RestoreStage.Done;

    /// <summary>The number of batches that were written.</summary>
    internal ulong Batches { get; init; }

    /// <summary>The bytes stored so far of a large record that spans several batches.</summary>
    internal int PartialBytes { get; init; }

    /// <summary>The index of the first Seal command, which follows the last batch of records.</summary>
    internal LogIndex SealedAt { get; init; }

    /// <summary>The revisions and the clock of the dump.</summary>
    internal RestorePoint Point { get; init; }

    /// <summary>True if the shard kept its existing users instead of the users in the dump.</summary>
    internal bool KeptUsers { get; init; }

    /// <summary>
    /// Reads a shard's restore state; null if no restore has begun, or the last restore was canceled.
    /// </summary>
    public static RestoreState? Read(IStoreReader store)
    {
        ArgumentNullException.ThrowIfNull(store);
        if (!store.TryGet(HostRecords.RestoreKey, out ReadOnlySpan<byte> value)) { return null; }
        var reader = new ByteReader(value);
        byte format = reader.U8();
        var state = new RestoreState((RestoreStage)reader.U8(), reader.U64(), reader.U64())
        {
            Batches = reader.VarUInt(),
            PartialBytes = reader.ReadCount(int.MaxValue),
            SealedAt = new(reader.VarUInt()),
            Point = new(reader.VarInt(), reader.VarInt(), reader.VarInt()),
            KeptUsers = reader.Bool(),
        };
        Invariant.Holds(reader.AtEnd && format == Format, $"a restore of {value.Length} bytes, format {format}");
        return state;
    }

    /// <summary>
    /// True if the shard is being restored, and this replica has not applied the end of that restore.
    /// </summary>
    /// <param name="keyspace">The keyspace, as the map has it.</param>
    /// <param name="shard">One of the keyspace's shards.</param>
    /// <param name="store">The replica's state.</param>
    public static bool IsIncomplete(Keyspace keyspace, ShardId shard, IStoreReader store)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        return Read(store) is { } state ? state.IsInProgress : IsRestoreTarget(keyspace, shard);
    }

    /// <summary>
    /// True if a shard gets its initial state from a restore, instead of from a split or by starting empty.
    /// </summary>
    internal static bool IsRestoreTarget(Keyspace keyspace, ShardId shard) =>
        keyspace.Restore is not null && keyspace.SplitThatCreated(shard) is null
            && keyspace.RoleOf(shard).IsRestoredFromDump;

    internal void Write(IStoreWriter store)
    {
        var value = new ByteWriter(96);
        value.U8(Format);
        value.U8((byte)Stage);
        value.U64(Id);
        value.U64(Source);
        value.VarUInt(Batches);
        value.VarUInt((ulong)PartialBytes);
        value.VarUInt(SealedAt.Value);
        value.VarInt(Point.Revision);
        value.VarInt(Point.Compacted);
        value.VarInt(Point.Clock);
        value.Bool(KeptUsers);
        store.Put(HostRecords.RestoreKey, value.Written);
    }
}
