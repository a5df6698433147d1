using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Verbs;

/// <summary>A group of consumers.</summary>
/// <param name="Name">Its name.</param>
/// <param name="State">In Kafka's words.</param>
/// <param name="Protocol">How its members share partitions.</param>
/// <param name="Members">Who is in it.</param>
internal sealed record StreamGroup(string Name, string State, string Protocol, List<StreamMember> Members);

/// <summary>A consumer in a group.</summary>
/// <param name="Client">What it calls itself.</param>
/// <param name="Host">Where it is.</param>
/// <param name="Partitions">What it reads.</param>
internal sealed record StreamMember(string Client, string Host, List<StreamPartition> Partitions);

/// <summary>Questions about groups.</summary>
internal static class GroupCalls
{
    private const short OffsetFetch = 9;
    private const short DescribeGroups = 15;
    private const short ListGroups = 16;

    /// <summary>All groups, by name.</summary>
    public static async Task<List<StreamGroup>> GroupsAsync(this StreamClient client, CancellationToken stop)
    {
        List<string> names = await client.AskAsync(
            ListGroups, 1, static _ => { },
            static answer =>
            {
                answer.Int32();
                StreamClient.Demand((StreamError)answer.Int16(), "groups");
                return answer.List(static group => (Name: group.String(), Kind: group.String())).ConvertAll(static group => group.Name);
            },
            stop);
        names.Sort(StringComparer.Ordinal);
        return names.Count == 0 ? [] : await client.GroupsAsync(names, stop);
    }

    /// <summary>Some groups. One that is not there is called dead.</summary>
    public static Task<List<StreamGroup>> GroupsAsync(this StreamClient client, IReadOnlyCollection<string> names, CancellationToken stop) => client.AskAsync(
        DescribeGroups, 1,
        to => to.List(names, static (each, name) => each.String(name)),
        static answer =>
        {
            answer.Int32();
            return answer.List(static group =>
            {
                var error = (StreamError)group.Int16();
                string name = group.String();
                StreamClient.Demand(error, $"group {name}");
                string state = group.String();
                group.String();
                return new StreamGroup(name, state, group.String(), group.List(static member =>
                {
                    member.String();
                    (string client, string host) = (member.String(), member.String());
                    member.Bytes();
                    return new StreamMember(client, host, GroupMember.ReadAssignment(member.Bytes() ?? default));
                }));
            });
        },
        stop);

    /// <summary>How far a group is in all partitions of which it has said so, or in those that are named. One without an offset has -1.</summary>
    public static Task<Dictionary<StreamPartition, long>> CommittedAsync(this StreamClient client, string group, IReadOnlyCollection<StreamPartition>? partitions, CancellationToken stop) => client.AskAsync(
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
                StreamClient.Demand((StreamError)from.Int16(), partition.ToString());
                return offset;
            });
            StreamClient.Demand((StreamError)answer.Int16(), $"group {group}");
            return offsets;
        },
        stop);
}
