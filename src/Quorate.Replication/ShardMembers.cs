using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>A member of a shard's group.</summary>
/// <param name="Node">Where its replica lives.</param>
/// <param name="IsLearner">It is still learning. Who only stands by in the cluster's own group is a full member: Members.md.</param>
public readonly record struct ShardMember(NodeId Node, bool IsLearner);

/// <summary>Reads the group's membership out of a view of the shard: as of the same entry as all else in the view.</summary>
public static class ShardMembers
{
    /// <summary>The members, in order of id; empty on a replica that has not heard yet who they are.</summary>
    public static ImmutableArray<ShardMember> Read(IStoreReader view)
    {
        ArgumentNullException.ThrowIfNull(view);
        var places = new SortedList<ReplicaId, NodeId>();
        bool isThere = view.TryGet(HostRecords.MembershipKey, out ReadOnlySpan<byte> record);
        if (!isThere || !HostRecords.TryReadMembership(record, out Membership? membership, places) || membership is null) { return []; }
        ImmutableSortedSet<ReplicaId> standbys = HostRecords.ReadStandbys(view);
        return
        [
            .. membership.All.Where(places.ContainsKey)
                .Select(replica => new ShardMember(places[replica], membership.IsLearner(replica) && !standbys.Contains(replica))).OrderBy(member => member.Node),
        ];
    }
}
