using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Detects a split brain after a forced recovery. It keeps contacting the members that the recovery declared lost, and
/// finds out whether this member was itself declared lost. The lost members may have removed the survivors, or declared
/// the survivors lost in a recovery of their own, and would then never contact the survivors. A side is a set of
/// members that continue the cluster together. The server (or the simulator) sends the requests and replies, and runs a
/// round every second.
/// </summary>
/// <remarks>
/// A member trusts a <see cref="ClusterSide"/> only from an address that it has on record, where TLS authenticates the
/// responder. An incoming request can only trigger requests from this member. A request is: u8 (0x47) | u8 (1) |
/// cluster u64 | the lost member that the sender expects u64, or 0.
/// </remarks>
/// <param name="files">The data directory.</param>
public sealed class SplitBrainDetector(IFileSystem files)
{
    private const byte Kind = 0x47;
    private const byte Format = 1;

    private readonly KnownMembers _known = new(files);

    // For each peer, the number of this side's lost members that the peer's last reply listed.
    private readonly Dictionary<NodeId, int> _lostCountByPeer = [];
    private volatile ClusterSide? _side;

    // Set when a request claims that this member was declared lost. The next round then contacts all known members.
    private volatile bool _mayBeLost;

    /// <summary>
    /// Replies to another member's request; null if the bytes are a different kind of request. Thread-safe.
    /// </summary>
    public byte[]? HandleRequest(ReadOnlySpan<byte> request)
    {
        if (request is not [Kind, Format, ..]) { return null; }
        var reader = new ByteReader(request[2..]);
        (ClusterId cluster, NodeId lost) = (new(reader.U64()), new(reader.U64()));
        if (!reader.AtEnd || _side is not { } side || cluster != side.Cluster) { return []; }
        if (lost == side.Node) { _mayBeLost = true; }
        return side.Write();
    }

    /// <summary>Begins a round with what this member knows now.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="self">This member.</param>
    /// <param name="peers">The other members.</param>
    /// <param name="lost">The members that this member has declared lost.</param>
    /// <param name="declaredLostAt">
    /// Returns the Unix time in milliseconds at which this member last declared a member lost.
    /// </param>
    public void BeginRound(
        ClusterId cluster, NodeId self, IReadOnlyList<KnownMember> peers, ImmutableSortedSet<NodeId> lost,
        Func<long> declaredLostAt)
    {
        foreach (KnownMember peer in peers) { _known.Merge(peer); }
        foreach (NodeId member in lost.Where(member => _side?.HasDeclaredLost(member) != true))
        {
            _known.Merge(new(member, Math.Max(1, declaredLostAt()), ""));
        }

        ImmutableArray<NodeId> members = [self, .. peers.Select(static known => known.Id).Except(lost)];
        _known.Save(members);
        _side = new(cluster, self, members, [.. _known.All.Where(known => lost.Contains(known.Id))]);
    }

    /// <summary>
    /// Processes a reply. If this member must stop, returns the member that replied, and all members that must stop.
    /// </summary>
    public (NodeId By, ImmutableArray<NodeId> Members)? HandleReply(ReadOnlySpan<byte> reply)
    {
        if (_side is not { } side || ClusterSide.Read(reply) is not { } other || other.Cluster != side.Cluster)
        {
            return null;
        }

        // Members that joined this side after the recovery must stop too, although the other side does not know them.
        if (side.YieldsTo(other)) { return (other.Node, [.. side.Members.Except(other.Members)]); }
        if (!side.Members.Contains(other.Node)) { return null; }

        // Members of the same side merge their records, so that they all use the earliest times of loss, and so that
        // new members learn the addresses of the lost members.
        foreach (KnownMember known in other.DeclaredLost.Where(known => side.HasDeclaredLost(known.Id)))
        {
            _known.Merge(known);
        }

        _lostCountByPeer[other.Node] = other.DeclaredLost.Count(known => side.HasDeclaredLost(known.Id));
        return null;
    }

    /// <summary>Ends a round. Returns the members to contact, each with its request.</summary>
    public List<(KnownMember Member, byte[] Question)> BuildRequests()
    {
        List<(KnownMember, byte[])> requests = [];
        bool mayBeLost = _mayBeLost;
        if (mayBeLost) { _mayBeLost = false; }
        if (_side is not { } side) { return requests; }
        foreach (KnownMember member in _known.All)
        {
            bool isLost = side.HasDeclaredLost(member.Id);
            bool mayLackLostRecords = side.Members.Contains(member.Id)
                && _lostCountByPeer.GetValueOrDefault(member.Id) < side.DeclaredLost.Length;
            if (!(mayBeLost || isLost || mayLackLostRecords)) { continue; }
            var request = new ByteWriter();
            request.Raw([Kind, Format]);
            request.U64(side.Cluster.Value);
            request.U64(isLost ? member.Id.Value : NodeId.None.Value);
            requests.Add((member, request.ToArray()));
        }

        return requests;
    }
}
