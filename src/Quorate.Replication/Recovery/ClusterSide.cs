using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// One member's view of the cluster after a forced recovery from quorum loss. Its side is the set of members with which
/// it continues the cluster. The recovery declared the other members permanently lost.
/// </summary>
/// <remarks>
/// Format: u8 (1) | cluster u64 | node u64 | count varuint | members, each u64 | lost members to the end, each
/// id u64, time varint, peer URLs text.
/// </remarks>
/// <param name="Cluster">The cluster.</param>
/// <param name="Node">The member whose view this record describes.</param>
/// <param name="Members">The members on that member's side, including the member itself.</param>
/// <param name="DeclaredLost">The members that this side declared lost.</param>
internal sealed record ClusterSide(
    ClusterId Cluster, NodeId Node, ImmutableArray<NodeId> Members, ImmutableArray<KnownMember> DeclaredLost)
{
    private const byte Format = 1;

    /// <summary>Reads what <see cref="Write"/> wrote; null if the input is empty or malformed.</summary>
    public static ClusterSide? Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        (byte format, ClusterId cluster, NodeId node) = (reader.U8(), new(reader.U64()), new(reader.U64()));
        var members = new NodeId[reader.ReadCount(bytes.Length / sizeof(ulong))];
        for (int i = 0; i < members.Length; i++) { members[i] = new(reader.U64()); }
        List<KnownMember> lost = [];
        while (reader.Remaining > 0 && !reader.Failed)
        {
            lost.Add(new(new(reader.U64()), reader.VarInt(), reader.Text().ReplaceLineEndings(" ")));
        }

        bool isValid = format == Format && reader.AtEnd && node != NodeId.None;
        return isValid ? new(cluster, node, [.. members], [.. lost]) : null;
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
        foreach (KnownMember member in DeclaredLost)
        {
            writer.U64(member.Id.Value);
            writer.VarInt(member.DeclaredLostAt);
            writer.Text(member.PeerUrls);
        }

        return writer.ToArray();
    }

    /// <summary>True if this side declared the member lost.</summary>
    public bool HasDeclaredLost(NodeId member) => DeclaredLost.Any(lost => lost.Id == member);

    /// <summary>
    /// True if this member must stop because the other side declared it lost. If each side declared the other lost, the
    /// side that declared fewer members lost continues. If the counts are equal, the side that recovered first
    /// continues. Both sides compute the same result.
    /// </summary>
    public bool YieldsTo(ClusterSide other) => other.Cluster == Cluster && other.HasDeclaredLost(Node)
        && other.RankAgainst(this).CompareTo(RankAgainst(other)) < 0;

    // Current member counts are ignored, because a member that joins or leaves could make both sides stop. Only lost
    // members that are on the other side are compared. The two sides have no such member in common, so the member id
    // breaks every tie.
    private (int Losses, long Time, ulong Id) RankAgainst(ClusterSide other) => DeclaredLost
        .Where(lost => other.Members.Contains(lost.Id)).Select(
            lost => (DeclaredLost.Length, lost.DeclaredLostAt, lost.Id.Value))
        .DefaultIfEmpty((int.MaxValue, 0L, 0UL)).Min();
}
