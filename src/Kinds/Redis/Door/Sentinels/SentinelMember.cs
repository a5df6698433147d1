using Quorate.Core;

namespace Quorate.Redis.Door;

/// <summary>The addresses of a member for the Sentinel clients of one scheme.</summary>
/// <param name="Node">The member.</param>
/// <param name="Data">Its standalone port, if it has one.</param>
/// <param name="Sentinel">Its port of the clients' own scheme, if it has one.</param>
internal sealed record SentinelMember(NodeId Node, ClusterNode? Data, ClusterNode? Sentinel)
{
    /// <summary>Describes this member.</summary>
    public static SentinelMember Own(RedisKeyspace keyspace, string scheme)
    {
        NodeId node = keyspace.Node.Node;
        return new(node, Find(scheme.Split('+')[0]), Find(scheme));

        ClusterNode? Find(string wanted) => keyspace.AddressOf(wanted) is var (host, port)
            ? new(ClusterNode.IdOf(node), host, port)
            : null;
    }

    /// <summary>Reads what another member's <see cref="Encode"/> wrote. A malformed address counts as absent.</summary>
    public static SentinelMember Decode(NodeId node, ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        return new(node, Read(node, ref reader), Read(node, ref reader));
    }

    /// <summary>Writes both addresses: host text | port varuint, which is 0 for an absent address.</summary>
    public byte[] Encode()
    {
        var to = new ByteWriter();
        foreach (ClusterNode? address in (ReadOnlySpan<ClusterNode?>)[Data, Sentinel])
        {
            to.Text(address?.Host ?? "");
            to.VarUInt((ulong)(address?.Port ?? 0));
        }

        return to.ToArray();
    }

    private static ClusterNode? Read(NodeId node, ref ByteReader reader)
    {
        var address = new ClusterNode(ClusterNode.IdOf(node), reader.Text(), reader.ReadCount(ushort.MaxValue));
        return reader.Failed || address.Port == 0 ? null : address;
    }
}
