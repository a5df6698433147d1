using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin;

/// <summary>The names and URLs of the members, as this member knows them without a quorum.</summary>
internal sealed class RecoveryMembers(IReadOnlyList<MemberRecord> records)
{
    /// <summary>All members that are not known to be removed.</summary>
    public IEnumerable<RecoveryMember> All => records.Select(record => Describe(new(record.Id)));

    /// <summary>Reads the applied records, and adds the members that were only named to this one.</summary>
    public static async ValueTask<RecoveryMembers> ReadAsync(
        INodeClient node, IPeerDirectory? peers, CancellationToken stop)
    {
        ReadResult read = await node.ReadAsync(node.ClusterShard, ReadLevel.Local, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        IEnumerable<MemberRecord> named =
            (peers?.Named ?? []).Where(one => view is null || !MemberQueries.IsRemoved(view, new(one.Id)));
        IEnumerable<MemberRecord> applied = view is null ? [] : MemberQueries.All(view);
        return new([.. applied.Concat(named).OrderBy(static one => one.ClientUrls.IsEmpty).DistinctBy(one => one.Id)]);
    }

    /// <summary>Describes a member. One that has never started has its ID as its name.</summary>
    public RecoveryMember Describe(NodeId member)
    {
        MemberRecord? record = records.FirstOrDefault(one => one.Id == member.Value);
        return new()
        {
            Id = member.Value,
            Name = record is { Name.Length: > 0 } ? record.Name : $"{member.Value:x}",
            ClientUrls = { record?.ClientUrls ?? [] },
            PeerUrls = { record?.PeerUrls ?? [] },
        };
    }

    /// <summary>Replaces the IDs in a sentence of the planner with names.</summary>
    public string WithNames(string text) => records.Select(static record => new NodeId(record.Id)).Aggregate(
        text, (named, member) => named.Replace(member.ToString(), Describe(member).Name, StringComparison.Ordinal));
}
