using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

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
    private const short OffsetCommit = 8;
    private const short OffsetFetch = 9;
    private const short DescribeGroups = 15;
    private const short ListGroups = 16;

    /// <summary>Returns the ids of the groups that the user may list, in order.</summary>
    public static Task<List<string>> GroupNamesAsync(this KafkaClient client, CancellationToken stop) =>
        client.AskAsync(
            ListGroups, 1, static _ => { },
            static answer =>
            {
                answer.Int32();
                KafkaClient.Demand((StreamError)answer.Int16(), "consumer groups");
                List<string> names = answer.List(static group => (Name: group.String(), Type: group.String()).Name);
                names.Sort(StringComparer.Ordinal);
                return names;
            },
            stop);

    /// <summary>Describes groups. With <paramref name="allowsRefusals"/> it leaves out forbidden ones.</summary>
    public static Task<List<StreamGroup>> GroupsAsync(
        this KafkaClient client, IReadOnlyCollection<string> names, CancellationToken stop,
        bool allowsRefusals = false) => client.AskAsync(
        DescribeGroups, 1,
        to => to.List(names, static (each, name) => each.String(name)),
        answer =>
        {
            answer.Int32();
            return answer.List(from =>
            {
                var error = (StreamError)from.Int16();
                (string name, string state, _) = (from.String(), from.String(), from.String());
                var group = new StreamGroup(name, state, from.String(), from.List(ReadMember));
                if (allowsRefusals && error == StreamError.GroupAuthorizationFailed) { return null; }
                KafkaClient.Demand(error, $"group {name}");
                return group;
            }).OfType<StreamGroup>().ToList();
        },
        stop);

    /// <summary>Returns all committed offsets of a group, or those of some partitions; -1 means none.</summary>
    public static Task<Dictionary<StreamPartition, long>> CommittedAsync(
        this KafkaClient client, string group, IReadOnlyCollection<StreamPartition>? partitions,
        CancellationToken stop) => client.AskAsync(
        OffsetFetch, 2,
        to =>
        {
            to.String(group);
            if (partitions is null) { to.Count(-1); }
            else { to.ByTopic(partitions, static (_, _) => { }); }
        },
        answer =>
        {
            Dictionary<StreamPartition, long> offsets = answer.ByTopic(static (from, partition) =>
            {
                long offset = from.Int64();
                from.NullableString();
                KafkaClient.Demand((StreamError)from.Int16(), partition.ToString());
                return offset;
            });
            KafkaClient.Demand((StreamError)answer.Int16(), $"group {group}");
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
        OffsetCommit, 2,
        to =>
        {
            to.String(group);
            to.Int32(generation);
            to.String(member);
            to.Int64(-1);
            to.ByTopic(offsets.Keys, (each, partition) =>
            {
                each.Int64(offsets[partition]);
                each.String(null);
            });
        },
        answer => answer.ByTopic((from, _) =>
        {
            var error = (StreamError)from.Int16();
            if (KafkaClient.IsRetriable(error)) { KafkaClient.Demand(error, $"group {group}"); }
            return error;
        }),
        stop);

    /// <summary>Reads a consumer's assignment. It is empty if the bytes belong to another type of group.</summary>
    public static List<StreamPartition> ReadAssignment(ReadOnlyMemory<byte> assignment)
    {
        try
        {
            if (assignment.Length < 6) { return []; }
            var reader = new WireReader(assignment);
            reader.Int16();
            return [.. reader.ByTopic(static (_, _) => 0).Keys];
        }
        catch (MalformedRequestException)
        {
            return [];
        }
    }

    private static StreamMember ReadMember(WireReader from)
    {
        (string id, string client, string host) = (from.String(), from.String(), from.String());
        from.Bytes();
        return new(id, client, host, ReadAssignment(from.Bytes() ?? default));
    }
}
