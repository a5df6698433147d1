using System.Buffers.Binary;
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// The records that the replication layer keeps in a shard's store, under keys that start with 0. They are flushed and
/// sent in snapshots atomically with the state machine's data.
/// </summary>
internal static class HostRecords
{
    /// <summary>Key of the membership as of the applied index.</summary>
    public static ReadOnlySpan<byte> MembershipKey => [0, (byte)'M'];

    /// <summary>Key of the highest feature level among the applied entries. The value is a varuint.</summary>
    public static ReadOnlySpan<byte> LevelKey => [0, (byte)'L'];

    /// <summary>
    /// Key of the last consistency check between the replicas. The value is a <see cref="StateCheck"/>.
    /// </summary>
    public static ReadOnlySpan<byte> CheckKey => [0, (byte)'C'];

    /// <summary>Key of the <see cref="ClusterRecordsLocation"/>.</summary>
    public static ReadOnlySpan<byte> ClusterKey => [0, (byte)'B'];

    /// <summary>
    /// Key of the cluster group's non-voting full members, which are unrelated to the standby region. The value is: n
    /// varuint, n x replica u64. The key is absent if there are no such members.
    /// </summary>
    public static ReadOnlySpan<byte> StandbysKey => [0, (byte)'S'];

    /// <summary>Key of the last decision about a split: a <see cref="ShardSplit"/>.</summary>
    public static ReadOnlySpan<byte> SplitKey => [0, (byte)'H'];

    /// <summary>
    /// The exclusive upper bound of the keys that start with <see cref="SplitKey"/>. Those keys hold the initial
    /// records of a split's new shard that belong to no hash slot.
    /// </summary>
    public static ReadOnlySpan<byte> SplitUpper => [0, (byte)'H' + 1];

    /// <summary>Key of the shard's <see cref="RestoreState"/>.</summary>
    public static ReadOnlySpan<byte> RestoreKey => [0, (byte)'R'];

    /// <summary>
    /// The exclusive upper bound of <see cref="RestoreKey"/> and of the keys after it, which hold the pieces of a large
    /// record.
    /// </summary>
    public static ReadOnlySpan<byte> RestoreUpper => [0, (byte)'R' + 1];

    private const int AppliedKeyBytes = 10;

    /// <summary>Lower bound of the records of applied commands.</summary>
    public static ReadOnlySpan<byte> AppliedLower => [0, (byte)'D'];

    /// <summary>Upper bound of the records of applied commands.</summary>
    public static ReadOnlySpan<byte> AppliedUpper => [0, (byte)'D' + 1];

    /// <summary>Returns the key of the record that lists the commands which the entry at this index applied.</summary>
    public static ReadOnlySpan<byte> AppliedKey(LogIndex index, Span<byte> buffer)
    {
        buffer[0] = 0;
        buffer[1] = (byte)'D';
        BinaryPrimitives.WriteUInt64BigEndian(buffer[2..], index.Value);
        return buffer[..AppliedKeyBytes];
    }

    /// <summary>Reads the index from a key of <see cref="AppliedKey"/>.</summary>
    public static LogIndex AppliedIndexOf(ReadOnlySpan<byte> key) => new(BinaryPrimitives.ReadUInt64BigEndian(key[2..]));

    /// <summary>
    /// Encodes the membership record: version u8 | n varuint, n x (replica u64, node u64) | Raft membership.
    /// </summary>
    public static void WriteMembership(ByteWriter writer, Membership membership, IReadOnlyDictionary<ReplicaId, NodeId> locations)
    {
        // The dictionary also maps former members and unknown senders to their nodes, so that replies can reach them.
        // Those mappings differ between replicas, so they are not stored.
        List<KeyValuePair<ReplicaId, NodeId>> members =
            [.. locations.Where(location => membership.Contains(location.Key))];
        writer.U8(1);
        writer.VarUInt((ulong)members.Count);
        foreach ((ReplicaId replica, NodeId node) in members)
        {
            writer.U64(replica.Value);
            writer.U64(node.Value);
        }

        MembershipCodec.Encode(membership, writer);
    }

    /// <summary>
    /// Decodes the record that <see cref="WriteMembership"/> has encoded. Returns false if the record is malformed.
    /// </summary>
    public static bool TryReadMembership(
        ReadOnlySpan<byte> bytes, out Membership? membership, SortedList<ReplicaId, NodeId> locations)
    {
        membership = null;
        var reader = new ByteReader(bytes);
        if (reader.U8() != 1) { return false; }
        int count = reader.ReadCount(reader.Remaining / 16);
        for (int i = 0; i < count; i++) { locations[new(reader.U64())] = new(reader.U64()); }
        return MembershipCodec.TryDecode(ref reader, out membership) && reader.AtEnd;
    }

    /// <summary>Reads the cluster group's non-voting full members. The result is empty for other groups.</summary>
    public static ImmutableSortedSet<ReplicaId> ReadStandbys(IStoreReader store)
    {
        if (!store.TryGet(StandbysKey, out ReadOnlySpan<byte> record)) { return []; }
        var reader = new ByteReader(record);
        var standbys = new ReplicaId[reader.ReadCount(reader.Remaining / 8)];
        for (int i = 0; i < standbys.Length; i++) { standbys[i] = new(reader.U64()); }
        Invariant.Holds(reader.AtEnd, $"the standbys have {record.Length} bytes");
        return [.. standbys];
    }

    /// <summary>Encodes the record under <see cref="StandbysKey"/>.</summary>
    public static void WriteStandbys(ByteWriter writer, ImmutableSortedSet<ReplicaId> standbys)
    {
        writer.VarUInt((ulong)standbys.Count);
        foreach (ReplicaId standby in standbys) { writer.U64(standby.Value); }
    }

    /// <summary>
    /// Encodes the context of a membership change: the nodes of the added replicas. The command that requested the
    /// change may follow.
    /// </summary>
    public static void WriteChangeContext(ByteWriter writer, ImmutableArray<ReplicaLocation> locations)
    {
        writer.VarUInt((ulong)locations.Length);
        foreach (ReplicaLocation location in locations)
        {
            writer.U64(location.Replica.Value);
            writer.U64(location.Node.Value);
        }
    }

    /// <summary>Reads a context into <paramref name="locations"/>. An empty context adds nothing.</summary>
    /// <returns>
    /// The command that requested the change, which is applied together with the change; null if there is no such
    /// command.
    /// </returns>
    public static QueuedCommand? ReadChangeContext(
        ReadOnlyMemory<byte> context, SortedList<ReplicaId, NodeId> locations)
    {
        if (context.IsEmpty) { return null; }
        var reader = new ByteReader(context.Span);
        int count = reader.ReadCount(reader.Remaining / 16);
        for (int i = 0; i < count; i++) { locations[new(reader.U64())] = new(reader.U64()); }
        if (reader.AtEnd) { return null; }
        ulong session = reader.U64();
        ulong sequence = reader.VarUInt();
        var firstIndex = new LogIndex(reader.VarUInt());
        int length = reader.Bytes().Length;
        Invariant.Holds(reader.AtEnd, $"context of {context.Length} bytes");
        return new QueuedCommand(session, sequence, firstIndex, context.Slice(context.Length - length, length));
    }
}
