using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Detects a split brain after a forced recovery. It keeps contacting the members that the recovery declared lost, and
/// finds out whether this member was itself declared lost. Those members may have removed the survivors, or declared
/// them lost in a recovery of their own, and would then never contact them. A side is a set of members that continue
/// the cluster together. The host sends the requests and replies, and runs a round every second.
/// </summary>
/// <remarks>
/// A member trusts a <see cref="ClusterSide"/> only from an address that it has on record, where TLS authenticates the
/// responder. An incoming request can only trigger requests from this member. A request is: u8 (0x47) | u8 (1) |
/// cluster u64 | the lost member that the sender expects u64, or 0.
/// </remarks>
/// <param name="files">The data directory.</param>
public sealed class SideWatch(IFileSystem files)
{
    private const byte Kind = 0x47;
    private const byte Format = 1;

    private readonly KnownMembers _known = new(files);

    // For each peer, the number of this side's lost members that its last reply listed.
    private readonly Dictionary<NodeId, int> _compared = [];
    private volatile ClusterSide? _side;

    // Set when a request claims that this member was declared lost. The next round then contacts all known members.
    private volatile bool _isPrompted;

    /// <summary>
    /// Replies to another member's request; null if the bytes are a different kind of request. Thread-safe.
    /// </summary>
    public byte[]? Answer(ReadOnlySpan<byte> question)
    {
        if (question is not [Kind, Format, ..]) { return null; }
        var reader = new ByteReader(question[2..]);
        (ClusterId cluster, NodeId givenUp) = (new(reader.U64()), new(reader.U64()));
        if (!reader.AtEnd || _side is not { } side || cluster != side.Cluster) { return []; }
        if (givenUp == side.Node) { _isPrompted = true; }
        return side.Write();
    }

    /// <summary>Begins a round with what this member knows now.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="self">This member.</param>
    /// <param name="peers">The other members.</param>
    /// <param name="givenUp">The members that this one has declared lost.</param>
    /// <param name="givenUpAt">
    /// Returns the Unix time in milliseconds at which it declared the last of them lost.
    /// </param>
    public void Describe(
        ClusterId cluster, NodeId self, IReadOnlyList<KnownMember> peers, ImmutableSortedSet<NodeId> givenUp,
        Func<long> givenUpAt)
    {
        foreach (KnownMember peer in peers) { _known.Note(peer); }
        foreach (NodeId member in givenUp.Where(member => _side?.HasGivenUp(member) != true))
        {
            _known.Note(new(member, Math.Max(1, givenUpAt()), ""));
        }

        ImmutableArray<NodeId> members = [self, .. peers.Select(static one => one.Id).Except(givenUp)];
        _known.Save(members);
        _side = new(cluster, self, members, [.. _known.All.Where(one => givenUp.Contains(one.Id))]);
    }

    /// <summary>
    /// Processes a reply. If this member must stop, returns the member that replied, and all members that must stop.
    /// </summary>
    public (NodeId By, ImmutableArray<NodeId> Members)? Take(ReadOnlySpan<byte> answer)
    {
        if (_side is not { } side || ClusterSide.Read(answer) is not { } other || other.Cluster != side.Cluster)
        {
            return null;
        }

        // Members that joined this side after the recovery must stop too, although the other side does not know them.
        if (side.YieldsTo(other)) { return (other.Node, [.. side.Members.Except(other.Members)]); }
        if (!side.Members.Contains(other.Node)) { return null; }

        // Members of the same side merge their records, so that all use the earliest times and new members learn the
        // addresses.
        foreach (KnownMember one in other.GivenUp.Where(one => side.HasGivenUp(one.Id))) { _known.Note(one); }
        _compared[other.Node] = other.GivenUp.Count(one => side.HasGivenUp(one.Id));
        return null;
    }

    /// <summary>Ends a round. Returns the members to contact, each with its request.</summary>
    public List<(KnownMember Member, byte[] Question)> Questions()
    {
        List<(KnownMember, byte[])> questions = [];
        bool isPrompted = _isPrompted;
        if (isPrompted) { _isPrompted = false; }
        if (_side is not { } side) { return questions; }
        foreach (KnownMember member in _known.All)
        {
            bool isGivenUp = side.HasGivenUp(member.Id);
            bool mayKnowMore = side.Members.Contains(member.Id)
                && _compared.GetValueOrDefault(member.Id) < side.GivenUp.Length;
            if (!(isPrompted || isGivenUp || mayKnowMore)) { continue; }
            var question = new ByteWriter();
            question.Raw([Kind, Format]);
            question.U64(side.Cluster.Value);
            question.U64(isGivenUp ? member.Id.Value : NodeId.None.Value);
            questions.Add((member, question.ToArray()));
        }

        return questions;
    }
}
