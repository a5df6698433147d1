using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Whether a Raft group stores the cluster's metadata: the records of its members and keyspaces. These records are
/// initially in the first shard, and are moved once to a dedicated Raft group, the cluster group. See ClusterMove.md.
/// </summary>
internal enum ClusterRecordsState : byte
{
    /// <summary>This group stores the records, and accepts commands that change them.</summary>
    Kept = 0,

    /// <summary>This group stores the records read-only, while they are being copied to the cluster group.</summary>
    Frozen = 1,

    /// <summary>The cluster group stores the records. This group's copy is never read again.</summary>
    Given = 2,

    /// <summary>This is the cluster group, and it has not received the records yet.</summary>
    Awaited = 3,
}

/// <summary>
/// A group's record of where the member and keyspace records are. This record is part of the replicated state. Layout:
/// format u8 (1) | state u8 | n varuint, n x (replica u64 | node u64).
/// </summary>
/// <param name="State">Whether this group stores the records.</param>
/// <param name="ClusterGroupVoters">The initial voters of the cluster group; empty before the move begins.</param>
internal sealed record ClusterRecordsLocation(
    ClusterRecordsState State, ImmutableArray<ReplicaLocation> ClusterGroupVoters)
{
    private const byte Format = 1;

    /// <summary>The value for a group whose store has no such record.</summary>
    public static ClusterRecordsLocation InitialFor(ShardId shard) => new(shard == ShardId.Cluster ? ClusterRecordsState.Awaited : ClusterRecordsState.Kept, []);

    /// <summary>Reads the record from the group's store.</summary>
    public static ClusterRecordsLocation Read(ShardId shard, IStoreReader store)
    {
        if (!store.TryGet(HostRecords.ClusterKey, out ReadOnlySpan<byte> record)) { return InitialFor(shard); }
        var reader = new ByteReader(record);
        byte format = reader.U8();
        var state = (ClusterRecordsState)reader.U8();
        ImmutableArray<ReplicaLocation>.Builder voters =
            ImmutableArray.CreateBuilder<ReplicaLocation>(reader.ReadCount(reader.Remaining / 16));
        while (voters.Count < voters.Capacity) { voters.Add(new(new(reader.U64()), new(reader.U64()))); }
        Invariant.Holds(reader.AtEnd && format == Format, $"{shard}: the place of the cluster's records has {record.Length} bytes, format {format}");
        return new(state, voters.MoveToImmutable());
    }

    /// <summary>Encodes the record.</summary>
    public void Write(ByteWriter record)
    {
        record.U8(Format);
        record.U8((byte)State);
        record.VarUInt((ulong)ClusterGroupVoters.Length);
        foreach ((ReplicaId replica, NodeId node) in ClusterGroupVoters)
        {
            record.U64(replica.Value);
            record.U64(node.Value);
        }
    }
}
