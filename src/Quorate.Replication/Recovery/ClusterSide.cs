using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>The members with which one member continues the cluster, and those that they have given up.</summary>
/// <remarks>
/// Format: u8 (1) | cluster u64 | node u64 | count varuint | members, each u64 | given-up members to the end, each
/// id u64, time varint, peer URLs text.
/// </remarks>
/// <param name="Cluster">The cluster.</param>
/// <param name="Node">The member that reports this.</param>
/// <param name="Members">Its side, including itself.</param>
/// <param name="GivenUp">The members that this side has given up.</param>
internal sealed record ClusterSide(
    ClusterId Cluster, NodeId Node, ImmutableArray<NodeId> Members, ImmutableArray<KnownMember> GivenUp)
{
    private const byte Format = 1;

    /// <summary>Reads what <see cref="Write"/> wrote; null if it is empty or malformed.</summary>
    public static ClusterSide? Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        (byte format, ClusterId cluster, NodeId node) = (reader.U8(), new(reader.U64()), new(reader.U64()));
        var members = new NodeId[reader.Count(bytes.Length / sizeof(ulong))];
        for (int i = 0; i < members.Length; i++) { members[i] = new(reader.U64()); }
        List<KnownMember> givenUp = [];
        while (reader.Remaining > 0 && !reader.Failed)
        {
            givenUp.Add(new(new(reader.U64()), reader.VarInt(), reader.Text().ReplaceLineEndings(" ")));
        }

        bool isValid = format == Format && reader.AtEnd && node != NodeId.None;
        return isValid ? new(cluster, node, [.. members], [.. givenUp]) : null;
    }

    /// <summary>Encodes the record.</summary>
    public byte[] Write()
    {
        var writer = new ByteWriter();
        writer.U8(Format);
        writer.U64(Cluster.Value);
        writer.U64(Node.Value);
        writer.VarUInt((ulong)Members.Length);
        foreach (NodeId member in Members) { writer.U64(member.Value); }
        foreach (KnownMember member in GivenUp)
        {
            writer.U64(member.Id.Value);
            writer.VarInt(member.GivenUpAt);
            writer.Text(member.PeerUrls);
        }

        return writer.ToArray();
    }

    /// <summary>True if this side has given the member up.</summary>
    public bool HasGivenUp(NodeId member) => GivenUp.Any(one => one.Id == member);

    /// <summary>
    /// True if this member must stop. If the sides have given up each other, the one that has given up fewer members
    /// continues, or else the one that recovered first. Both sides come to the same result.
    /// </summary>
    public bool YieldsTo(ClusterSide other) => other.Cluster == Cluster && other.HasGivenUp(Node)
        && other.RankAgainst(this).CompareTo(RankAgainst(other)) < 0;

    // The present sizes do not count, because a member that joins or leaves could make both sides stop.
    // A member that both sides have given up is on neither side, so the id breaks every tie.
    private (int Losses, long Time, ulong Id) RankAgainst(ClusterSide other) => GivenUp
        .Where(one => other.Members.Contains(one.Id)).Select(one => (GivenUp.Length, one.GivenUpAt, one.Id.Value))
        .DefaultIfEmpty((int.MaxValue, 0L, 0UL)).Min();
}
