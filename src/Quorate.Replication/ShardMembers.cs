using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>A member of a shard's group.</summary>
/// <param name="Node">The node that holds the member's replica.</param>
/// <param name="IsLearner">
/// True for a learner. A full member without a vote in the cluster group is not reported as a learner; see Members.md.
/// </param>
public readonly record struct ShardMember(NodeId Node, bool IsLearner);

/// <summary>Reads a group's membership from a view of the shard, as of the view's applied index.</summary>
public static class ShardMembers
{
    /// <summary>
    /// Returns the members in order of node id; empty if the replica does not know the membership yet.
    /// </summary>
    public static ImmutableArray<ShardMember> Read(IStoreReader view)
    {
        ArgumentNullException.ThrowIfNull(view);
        var nodeByReplica = new SortedList<ReplicaId, NodeId>();
        bool hasRecord = view.TryGet(HostRecords.MembershipKey, out ReadOnlySpan<byte> record);
        if (!hasRecord || !HostRecords.TryReadMembership(record, out Membership? membership, nodeByReplica) || membership is null) { return []; }
        ImmutableSortedSet<ReplicaId> standbys = HostRecords.ReadStandbys(view);
        return
        [
            .. membership.All.Where(nodeByReplica.ContainsKey)
                .Select(replica => new ShardMember(nodeByReplica[replica], membership.IsLearner(replica) && !standbys.Contains(replica))).OrderBy(member => member.Node),
        ];
    }
}
