using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin;

/// <summary>The names and URLs of the members, as this member knows them without a quorum.</summary>
internal sealed class RecoveryMembers(IReadOnlyList<MemberRecord> records)
{
    /// <summary>Reads them.</summary>
    public static async ValueTask<RecoveryMembers> ReadAsync(INodeClient node, CancellationToken stop)
    {
        ReadResult read = await node.ReadAsync(node.ClusterShard, ReadLevel.Local, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        return new(view is null ? [] : MemberQueries.All(view));
    }

    /// <summary>Describes a member. One that has never started has its ID as its name.</summary>
    public RecoveryMember Describe(NodeId member)
    {
        MemberRecord? record = records.FirstOrDefault(one => one.Id == member.Value);
        string name = record is { Name.Length: > 0 } ? record.Name : $"{member.Value:x}";
        return new() { Id = member.Value, Name = name, ClientUrls = { record?.ClientUrls ?? [] } };
    }

    /// <summary>Replaces the IDs in a sentence of the planner with names.</summary>
    public string WithNames(string text) => records.Select(static record => new NodeId(record.Id)).Aggregate(
        text, (named, member) => named.Replace(member.ToString(), Describe(member).Name, StringComparison.Ordinal));
}
