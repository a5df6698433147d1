using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Names all groups, at their coordinator.</summary>
internal static class ListGroupsApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        if (call.Version >= 1) { call.Answer.Int32(0); }
        (StreamError error, bool isListed) = Listings.Decide(call, view);
        call.WriteError(error);
        List<(string Name, GroupState State)> groups = isListed ? GroupQueries.All(view!) : [];
        if (isListed && !call.May(view!, AclResource.Cluster, Acl.Cluster))
        {
            groups.RemoveAll(group => !call.May(view!, AclResource.Group, group.Name));
        }

        call.Answer.List(groups, static (to, group) =>
        {
            to.String(group.Name);
            to.String(group.State.ProtocolType);
        });
    }
}
