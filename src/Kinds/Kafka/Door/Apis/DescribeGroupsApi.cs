using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Describes groups of both protocols in the terms of the classic one, for older tools.</summary>
internal static class DescribeGroupsApi
{
    /// <summary>Serves the request.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        DescribeGroupsRequest request = call.Read<DescribeGroupsRequest>();
        using IReadView? view =
            await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        call.Reply(new DescribeGroupsResponse
        {
            Groups = request.Groups.Lazily(name =>
                view is null ? new() { GroupId = name, Error = StreamError.CoordinatorNotAvailable }
                : call.May(view, AclResource.Group, name) ? Describe(call, view, name, request)
                : new() { GroupId = name, Error = StreamError.GroupAuthorizationFailed }),
        });
    }

    private static DescribeGroupsResponse.Group Describe(
        KafkaCall call, IReadView view, string name, DescribeGroupsRequest request)
    {
        GroupState? group = GroupQueries.Find(view, name);
        bool isError = group is null && call.Version >= 6;
        return new()
        {
            Error = isError ? StreamError.GroupIdNotFound : StreamError.None,
            ErrorMessage = isError ? "The group does not exist." : null,
            GroupId = name,
            State = group is null ? "Dead" : GroupNames.ClassicStateOf(group),
            ProtocolType = group?.ProtocolType ?? "",
            Protocol = group?.Phase is GroupPhase.Stable or GroupPhase.Reconciling ? group.Protocol : "",
            Members = group is null ? [] : GroupQueries.Members(view, group.Number)
                .Lazily(member => Describe(view, group, member.Number, member.Facts, member.Assignment)),
            AuthorizedOperations = request.IncludeAuthorizedOperations
                ? AuthorizedOperations.OfGroup(call, view, name)
                : AuthorizedOperations.Omitted,
        };
    }

    private static DescribeGroupsResponse.Member Describe(
        IReadView view, GroupState group, uint number, MemberFacts facts, byte[] assignment)
    {
        var member = new DescribeGroupsResponse.Member
        {
            MemberId = facts.Id,
            InstanceId = facts.Instance,
            ClientId = facts.ClientId,
            ClientHost = facts.Host,
        };
        if (group.IsConsumerProtocol)
        {
            member.Metadata =
                ClassicPayloads.WriteSubscription(GroupQueries.SubscriptionOf(view, group.Number, number).Topics);
            member.Assignment =
                ClassicPayloads.WriteAssignment(GroupQueries.ProgressOf(view, group.Number, number).Assigned);
        }
        else if (group.Phase == GroupPhase.Stable)
        {
            (member.Metadata, member.Assignment) = (facts.MetadataFor(group.Protocol), assignment);
        }

        return member;
    }
}
