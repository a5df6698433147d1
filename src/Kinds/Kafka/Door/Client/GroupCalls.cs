using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Door.Client;

/// <summary>A consumer group.</summary>
/// <param name="Name">Its id.</param>
/// <param name="State">Kafka's name for its state, such as Empty or Stable. It is Dead for an unknown group.</param>
/// <param name="Protocol">Its partition assignor.</param>
/// <param name="Members">Its members.</param>
internal sealed record StreamGroup(string Name, string State, string Protocol, List<StreamMember> Members);

/// <summary>A member of a consumer group.</summary>
/// <param name="Id">Its member id.</param>
/// <param name="Client">Its client id.</param>
/// <param name="Host">Its address.</param>
/// <param name="Partitions">The partitions that are assigned to it.</param>
internal sealed record StreamMember(string Id, string Client, string Host, List<StreamPartition> Partitions);

/// <summary>Requests about consumer groups.</summary>
internal static class GroupCalls
{
    /// <summary>Returns the ids of the groups that the user may list, in order.</summary>
    public static Task<List<string>> GroupNamesAsync(this KafkaClient client, CancellationToken stop) =>
        client.AskAsync(
            new ListGroupsRequest(), 1,
            static response =>
            {
                KafkaClient.Demand(response.Error, "consumer groups");
                return response.Groups.Select(static group => group.GroupId).Order(StringComparer.Ordinal).ToList();
            },
            stop);

    /// <summary>Describes groups. With <paramref name="allowsRefusals"/> it leaves out forbidden ones.</summary>
    public static Task<List<StreamGroup>> GroupsAsync(
        this KafkaClient client, IReadOnlyCollection<string> names, CancellationToken stop,
        bool allowsRefusals = false) => client.AskAsync(
        new DescribeGroupsRequest { Groups = [.. names] }, 1,
        response => response.Groups
            .Where(group => !allowsRefusals || group.Error != StreamError.GroupAuthorizationFailed)
            .Select(GroupOf).ToList(),
        stop);

    /// <summary>Returns all committed offsets of a group, or those of some partitions; -1 means none.</summary>
    public static Task<Dictionary<StreamPartition, long>> CommittedAsync(
        this KafkaClient client, string group, IReadOnlyCollection<StreamPartition>? partitions,
        CancellationToken stop) => client.AskAsync(
        new OffsetFetchRequest
        {
            GroupId = group,
            Topics = partitions?.GroupBy(static each => each.Topic, static each => each.Number)
                .Select(static topic => new TopicPartitions { Name = topic.Key, Partitions = [.. topic] }).ToList(),
        },
        2,
        response =>
        {
            var offsets = new Dictionary<StreamPartition, long>();
            foreach (OffsetFetchResponse.Topic topic in response.Topics)
            {
                foreach (OffsetFetchResponse.Partition each in topic.Partitions)
                {
                    var partition = new StreamPartition(topic.Name, each.Index);
                    KafkaClient.Demand(each.Error, partition.ToString());
                    offsets[partition] = each.Offset;
                }
            }

            KafkaClient.Demand(response.Error, $"group {group}");
            return offsets;
        },
        stop);

    /// <summary>Commits offsets, and returns the error code of each partition.</summary>
    /// <param name="client">The client.</param>
    /// <param name="group">The group.</param>
    /// <param name="generation">The group's generation; -1 for a client that is not a member.</param>
    /// <param name="member">The member id; empty for a client that is not a member.</param>
    /// <param name="offsets">The offsets.</param>
    /// <param name="stop">Cancels the request.</param>
    public static Task<Dictionary<StreamPartition, StreamError>> CommitAsync(
        this KafkaClient client, string group, int generation, string member,
        IReadOnlyDictionary<StreamPartition, long> offsets, CancellationToken stop) => client.AskAsync(
        new OffsetCommitRequest
        {
            GroupId = group,
            Generation = generation,
            MemberId = member,
            Topics = [.. offsets.GroupBy(
                static each => each.Key.Topic,
                static each => new OffsetCommitRequest.Partition { Index = each.Key.Number, Offset = each.Value },
                static (name, partitions) =>
                    new OffsetCommitRequest.Topic { Name = name, Partitions = [.. partitions] })],
        },
        2,
        response => response.Topics.SelectMany(static topic => topic.Partitions, (topic, each) =>
        {
            if (KafkaClient.IsRetriable(each.Error)) { KafkaClient.Demand(each.Error, $"group {group}"); }
            return (new StreamPartition(topic.Name, each.Index), each.Error);
        }).ToDictionary(),
        stop);

    /// <summary>Reads a consumer's assignment. It is empty if the bytes belong to another type of group.</summary>
    public static List<StreamPartition> ReadAssignment(ReadOnlyMemory<byte> assignment) =>
        (ClassicPayloads.ReadAssignment(assignment.Span, out _) ?? [])
            .ConvertAll(static each => new StreamPartition(each.Topic, each.Index));

    private static StreamGroup GroupOf(DescribeGroupsResponse.Group group)
    {
        KafkaClient.Demand(group.Error, $"group {group.GroupId}");
        IEnumerable<StreamMember> members = group.Members.Select(static member =>
            new StreamMember(member.MemberId, member.ClientId, member.ClientHost, ReadAssignment(member.Assignment)));
        return new(group.GroupId, group.State, group.Protocol, [.. members]);
    }
}
