using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Encodes recovery reports and orders: a format byte, and then the fields in the order in which they are written here.
/// A list is a count followed by its items. The messages are never stored. Their trailing fields are optional, and
/// concern only standby members.
/// </summary>
internal static class RecoveryCodec
{
    private const byte SplitShard = 1;
    private const byte VolumeShard = 2; // Sent only in clusters where all members support volumes.
    private const byte SiteShard = 3; // Sent only in clusters where all members support sites.

    private const byte Format = 1;
    private const int MaxItems = 100_000; // A cluster has at most 10,000 shards.
    private const ulong MaxTerm = 1UL << 61; // Raft's messages carry numbers below 2^62.

    private delegate T Reader<T>(ref ByteReader reader);

    public static byte[] Encode(RecoveryReport report)
    {
        var writer = new ByteWriter();
        writer.U8(Format);
        writer.U64(report.Member.Value);
        Write(writer, report.ReachablePeers);
        Write(writer, report.DeclaredLost);
        writer.VarUInt(report.MapShard.Value);
        writer.VarUInt(report.MapApplied.Value);
        writer.VarUInt(report.NextReplica.Value);
        HostRecords.WriteChangeContext(writer, report.ClusterGroupVoters);
        WriteList(writer, report.Map, Write);
        WriteList(writer, report.Replicas, Write);
        if (report.Standby != StandbyState.None) { writer.U8((byte)report.Standby); }
        if (!report.Rebuildable.IsEmpty || report.Region is not null) { WriteShards(writer, report.Rebuildable); }
        if (report.Region is { } region)
        {
            WriteList(writer, region.Shards, Write);
            Write(writer, region.FullMembers);
            writer.Bool(region.HasPartialMembers);
            writer.U64(region.QuiescentStateHash);
        }

        return writer.ToArray();
    }

    public static RecoveryReport? DecodeReport(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (reader.U8() != Format) { return null; }
        var report = new RecoveryReport(new NodeId(reader.U64()))
        {
            ReachablePeers = ReadNodes(ref reader),
            DeclaredLost = ReadNodes(ref reader),
            MapShard = new(reader.VarUInt()),
            MapApplied = new(reader.VarUInt()),
            NextReplica = new(reader.VarUInt()),
            ClusterGroupVoters = ReadPlaces(ref reader),
            Map = ReadList(ref reader, ReadShard),
            Replicas = ReadList(ref reader, ReadReplica),
            Standby =
                reader.Remaining > 0 ? (StandbyState)reader.ReadCount((int)StandbyState.Sealed) : StandbyState.None,
            Rebuildable = reader.Remaining > 0 ? ReadShards(ref reader) : [],
            Region = reader.Remaining > 0
                ? new(ReadList(ref reader, ReadRegionShard), ReadNodes(ref reader), reader.Bool(), reader.U64())
                : null,
        };
        bool isValid = report.Replicas.All(replica =>
            replica.Place.Node == report.Member && replica.Term.Value < MaxTerm && !replica.Memberships.IsEmpty);
        return reader.AtEnd && isValid ? report : null;
    }

    public static byte[] Encode(RecoveryOrder order)
    {
        var writer = new ByteWriter();
        writer.U8(Format);
        writer.U64(order.Member.Value);
        Write(writer, order.DeclareLost);
        WriteShards(writer, order.WaiveVoteFloors);
        WriteList(writer, order.Elections, Write);
        WriteList(writer, order.Reinstate, Write);
        Write(writer, order.RemoveMembers);
        if (order.MustSeal || !order.Rebuild.IsEmpty) { writer.Bool(order.MustSeal); }
        if (!order.Rebuild.IsEmpty || !order.Survivors.IsEmpty) { WriteShards(writer, order.Rebuild); }
        if (!order.Survivors.IsEmpty)
        {
            writer.U64(order.QuiescentStateHash);
            Write(writer, order.Survivors);
        }

        return writer.ToArray();
    }

    public static RecoveryOrder? DecodeOrder(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (reader.U8() != Format) { return null; }
        var order = new RecoveryOrder(new NodeId(reader.U64()))
        {
            DeclareLost = ReadNodes(ref reader),
            WaiveVoteFloors = ReadShards(ref reader),
            Elections = ReadList(ref reader, ReadElection),
            Reinstate = ReadList(ref reader, ReadReinstate),
            RemoveMembers = ReadNodes(ref reader),
            MustSeal = reader.Remaining > 0 && reader.Bool(),
            Rebuild = reader.Remaining > 0 ? ReadShards(ref reader) : [],
            QuiescentStateHash = reader.Remaining > 0 ? reader.U64() : 0,
            Survivors = reader.Remaining > 0 ? ReadNodes(ref reader) : [],
        };
        return reader.AtEnd && !order.DeclareLost.Contains(NodeId.None) && order.Elections.All(IsValid) ? order : null;
    }

    public static void Write(ByteWriter writer, ImmutableArray<NodeId> nodes) =>
        WriteList(writer, nodes, static (to, node) => to.U64(node.Value));

    public static ImmutableArray<NodeId> ReadNodes(ref ByteReader reader) =>
        ReadList(ref reader, static (ref from) => new NodeId(from.U64()));

    public static void Write(ByteWriter writer, PlacementChange.Reinstate change)
    {
        writer.VarUInt(change.Shard.Value);
        writer.VarUInt(change.DesiredAt.Value);
        Placement.WriteAll(writer, change.Replicas);
    }

    public static PlacementChange.Reinstate ReadReinstate(ref ByteReader reader) =>
        new(new(reader.VarUInt()), new(reader.VarUInt()), Placement.ReadAll(ref reader));

    private static void Write(ByteWriter writer, RegionShard shard)
    {
        writer.VarUInt(shard.Shard.Value);
        writer.VarUInt((ulong)shard.Replicas);
        writer.VarUInt(shard.Applied.Value);
        writer.Bool(shard.IsVerified);
        writer.VarUInt(shard.LastUnchecked.Value);
        HostRecords.WriteChangeContext(writer, shard.Learners);
        writer.VarUInt(shard.Awaited.Shard.Value);
        writer.VarUInt(shard.Awaited.DeniedAt.Value);
    }

    private static RegionShard ReadRegionShard(ref ByteReader from) =>
        new(new(from.VarUInt()), from.ReadCount(MaxItems))
        {
            Applied = new(from.VarUInt()),
            IsVerified = from.Bool(),
            LastUnchecked = new(from.VarUInt()),
            Learners = ReadPlaces(ref from),
            Awaited = (new(from.VarUInt()), new(from.VarUInt())),
        };

    private static void WriteShards(ByteWriter writer, ImmutableArray<ShardId> shards) =>
        WriteList(writer, shards, static (to, shard) => to.VarUInt(shard.Value));

    private static ImmutableArray<ShardId> ReadShards(ref ByteReader reader) =>
        ReadList(ref reader, static (ref from) => new ShardId(from.VarUInt()));

    private static bool IsValid(ForcedElection election) =>
        election.Term.Value <= MaxTerm && election.Electorate.Length <= MembershipCodec.MaxMembers &&
        election.Electorate.All(static place => !place.Replica.IsNone && place.Node != NodeId.None) &&
        election.Electorate.DistinctBy(static place => place.Replica).Count() == election.Electorate.Length &&
        !election.Voters.IsEmpty && election.Voters.Intersect(election.Electorate).Count() == election.Voters.Length;

    private static void Write(ByteWriter writer, ForcedElection election)
    {
        writer.VarUInt(election.Shard.Value);
        writer.VarUInt(election.Term.Value);
        HostRecords.WriteChangeContext(writer, election.Electorate);
        HostRecords.WriteChangeContext(writer, election.Voters);
    }

    private static ForcedElection ReadElection(ref ByteReader reader) =>
        new(new(reader.VarUInt()), new(reader.VarUInt()), ReadPlaces(ref reader), ReadPlaces(ref reader));

    private static void Write(ByteWriter writer, MappedShard shard)
    {
        writer.VarUInt(shard.Shard.Value);
        writer.Text(shard.Keyspace);
        HostRecords.WriteChangeContext(writer, shard.InitialVoters);
        writer.VarUInt(shard.Parent.Value);
        writer.U8(shard.IsRedundant ? SiteShard : shard.KeepsFiles ? VolumeShard
            : shard.DependsOnSplit ? SplitShard : (byte)0);
        Placement.WriteAll(writer, shard.Desired);
        writer.VarUInt(shard.DesiredAt.Value);
        writer.VarUInt(shard.MembersAt.Value);
    }

    private static MappedShard ReadShard(ref ByteReader reader)
    {
        var shard = new MappedShard(new(reader.VarUInt()), reader.Text())
        {
            InitialVoters = ReadPlaces(ref reader),
            Parent = new(reader.VarUInt()),
        };
        int shardType = reader.ReadCount(SiteShard);
        return shard with
        {
            DependsOnSplit = shardType == SplitShard,
            KeepsFiles = shardType == VolumeShard,
            IsRedundant = shardType == SiteShard,
            Desired = Placement.ReadAll(ref reader),
            DesiredAt = new(reader.VarUInt()),
            MembersAt = new(reader.VarUInt()),
        };
    }

    private static void Write(ByteWriter writer, RecoveryReplica replica)
    {
        writer.VarUInt(replica.Shard.Value);
        writer.U64(replica.Id.Value);
        writer.U64(replica.Place.Node.Value);
        writer.VarUInt(replica.Term.Value);
        Write(writer, replica.Last);
        writer.VarUInt(replica.Commit.Value);
        Write(writer, replica.VoteFloor);
        WriteList(writer, replica.Memberships, static (to, membership) => MembershipCodec.Encode(membership, to));
        HostRecords.WriteChangeContext(writer, replica.Places);
        writer.U64(replica.LastStamp.Value);
        writer.VarInt(replica.Revision);
        writer.U8((byte)replica.States);
    }

    private static RecoveryReplica ReadReplica(ref ByteReader reader) => new(
        new(reader.VarUInt()), ReadPlace(ref reader), new(reader.VarUInt()), ReadPosition(ref reader),
        new(reader.VarUInt()))
    {
        VoteFloor = ReadPosition(ref reader),
        Memberships = ReadList(ref reader, ReadMembership),
        Places = ReadPlaces(ref reader),
        LastStamp = new(reader.U64()),
        Revision = reader.VarInt(),
        States = (ReplicaStates)reader.U8(),
    };

    private static Membership ReadMembership(ref ByteReader reader)
    {
        if (MembershipCodec.TryDecode(ref reader, out Membership? membership)) { return membership; }
        reader.Raw(reader.Remaining + 1); // Reading past the end marks the reader as failed.
        return Membership.Empty;
    }

    private static void Write(ByteWriter writer, LogPosition position)
    {
        writer.VarUInt(position.Index.Value);
        writer.VarUInt(position.Term.Value);
    }

    private static LogPosition ReadPosition(ref ByteReader reader) => new(new(reader.VarUInt()), new(reader.VarUInt()));

    private static ReplicaLocation ReadPlace(ref ByteReader reader) => new(new(reader.U64()), new(reader.U64()));

    private static ImmutableArray<ReplicaLocation> ReadPlaces(ref ByteReader reader) => ReadList(ref reader, ReadPlace);

    private static void WriteList<T>(ByteWriter writer, ImmutableArray<T> items, Action<ByteWriter, T> write)
    {
        writer.VarUInt((ulong)items.Length);
        foreach (T item in items) { write(writer, item); }
    }

    // The count is untrusted, so the list is not preallocated from it.
    private static ImmutableArray<T> ReadList<T>(ref ByteReader reader, Reader<T> read)
    {
        ImmutableArray<T>.Builder items = ImmutableArray.CreateBuilder<T>();
        for (int left = reader.ReadCount(MaxItems); left > 0 && !reader.Failed; left--) { items.Add(read(ref reader)); }
        return items.ToImmutable();
    }
}
