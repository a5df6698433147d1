using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Describes groups of the consumer protocol. For other groups, clients fall back to DescribeGroups.</summary>
internal static class ConsumerGroupDescribeApi
{
    /// <summary>Serves the request.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        ConsumerGroupDescribeRequest request = call.Read<ConsumerGroupDescribeRequest>();
        using IReadView? view =
            await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        call.Reply(new ConsumerGroupDescribeResponse
        {
            Groups = request.Groups.Lazily(name =>
                view is null ? new() { GroupId = name, Error = StreamError.CoordinatorNotAvailable }
                : call.May(view, AclResource.Group, name) ? Describe(call, view, name, request)
                : new() { GroupId = name, Error = StreamError.GroupAuthorizationFailed }),
        });
    }

    private static ConsumerGroupDescribeResponse.Group Describe(
        KafkaCall call, IReadView view, string name, ConsumerGroupDescribeRequest request)
    {
        if (GroupQueries.Find(view, name) is not { IsConsumerProtocol: true } group)
        {
            const string Message = "No group of the consumer protocol has this id.";
            return new() { GroupId = name, Error = StreamError.GroupIdNotFound, ErrorMessage = Message };
        }

        List<ConsumerGroupDescribeResponse.Member> members = GroupQueries.Members(view, group.Number)
            .ConvertAll(member => Describe(call, view, group.Number, member.Number, member.Facts));
        if (members.SelectMany(static member => member.Assigned.Topics.Concat(member.Target.Topics))
            .Any(topic => !call.May(view, AclResource.Topic, topic.Name)))
        {
            const string Message = "The group reads a topic that this user may not describe.";
            return new() { GroupId = name, Error = StreamError.TopicAuthorizationFailed, ErrorMessage = Message };
        }

        return new()
        {
            GroupId = name,
            State = GroupNames.StateOf(group),
            GroupEpoch = group.Phase == GroupPhase.Assigning ? group.Generation + 1 : group.Generation,
            AssignmentEpoch = group.Generation,
            Assignor = group.Protocol,
            Members = members,
            AuthorizedOperations = request.IncludeAuthorizedOperations
                ? AuthorizedOperations.OfGroup(call, view, name)
                : AuthorizedOperations.Omitted,
        };
    }

    private static ConsumerGroupDescribeResponse.Member Describe(
        KafkaCall call, IReadView view, uint group, uint number, MemberFacts facts)
    {
        ConsumerSubscription subscription = GroupQueries.SubscriptionOf(view, group, number);
        ConsumerProgress progress = GroupQueries.ProgressOf(view, group, number);
        return new()
        {
            MemberId = facts.Id,
            InstanceId = facts.Instance,
            RackId = subscription.Rack.Length > 0 ? subscription.Rack : null,
            MemberEpoch = progress.IsAway ? ConsumerReport.StepsAway : progress.Epoch,
            ClientId = facts.ClientId,
            ClientHost = facts.Host,
            TopicNames = subscription.Names,
            TopicRegex = subscription.Pattern,
            Assigned = Assignment(progress.Assigned),
            Target = Assignment(progress.Target),
            MemberType = (sbyte)(subscription.IsClassic ? 0 : 1),
        };

        ConsumerGroupDescribeResponse.Assignment Assignment(ImmutableArray<GroupPartition> partitions) => new()
        {
            Topics = GroupRequests.ByTopic(call, view, partitions).ConvertAll<ConsumerGroupDescribeResponse.Topic>(
                static topic => new() { TopicId = topic.Id, Name = topic.Name, Partitions = topic.Indexes }),
        };
    }
}
