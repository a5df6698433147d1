using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Lists the groups, at their coordinator.</summary>
internal static class ListGroupsApi
{
    /// <summary>Serves the request.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        ListGroupsRequest request = call.Read<ListGroupsRequest>();
        using IReadView? view =
            await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        (StreamError error, bool isListed) = Listings.Decide(call, view);
        bool seesAll = isListed && call.May(view!, AclResource.Cluster, Acl.Cluster);
        (Predicate<string> hasState, Predicate<string> hasType) = (Filter(request.States), Filter(request.Types));
        IEnumerable<ListGroupsResponse.Group> groups = (isListed ? GroupQueries.All(view!) : [])
            .Where(each => seesAll || call.May(view!, AclResource.Group, each.Name))
            .Select(static each => new ListGroupsResponse.Group
            {
                GroupId = each.Name,
                ProtocolType = each.State.ProtocolType,
                State = GroupNames.StateOf(each.State),
                Type = GroupNames.TypeOf(each.State),
            })
            .Where(group => hasState(group.State) && hasType(group.Type));
        call.Reply(new ListGroupsResponse { Error = error, Groups = [.. groups] });
    }

    private static Predicate<string> Filter(IReadOnlyList<string> wanted)
    {
        HashSet<string> names = wanted.Select(static name => name.Trim()).ToHashSet(StringComparer.OrdinalIgnoreCase);
        return name => names.Count == 0 || names.Contains(name);
    }
}
