using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Client;

/// <summary>A change of a group's committed offsets, like <c>kafka-consumer-groups --reset-offsets</c>.</summary>
/// <param name="Group">The consumer group.</param>
/// <param name="Changes">The committed offset (-1 for none) and the new offset of each partition, in order.</param>
internal sealed record OffsetReset(string Group, List<(StreamPartition Partition, long Previous, long Offset)> Changes)
{
    /// <summary>True if the group does not exist, so that the commit creates it.</summary>
    public bool CreatesGroup { get; private init; }

    /// <summary>Computes the new offsets without committing them.</summary>
    /// <param name="client">The client.</param>
    /// <param name="group">The consumer group. It need not exist if a topic is named.</param>
    /// <param name="topic">Null means all partitions in which the group has a committed offset.</param>
    /// <param name="partition">Null means all partitions of the topic.</param>
    /// <param name="position">Where the group is to continue. Null means at its committed offsets.</param>
    /// <param name="stop">Cancels the requests.</param>
    /// <exception cref="StreamException">The group has members, or there is nothing to reset.</exception>
    public static async Task<OffsetReset> PlanAsync(
        KafkaClient client, string group, string? topic, int? partition, StreamPosition? position,
        CancellationToken stop)
    {
        StreamGroup described = (await client.GroupsAsync([group], stop).ConfigureAwait(false))[0];
        if (described.Members.Count > 0) { throw HasMembers(group); }

        Dictionary<StreamPartition, long> committed =
            await client.CommittedAsync(group, null, stop).ConfigureAwait(false);
        StreamPartition[] partitions = topic is null
            ? [.. committed.Keys.Order(StreamPartition.Order)]
            : (await client.TopicAsync(topic, makes: false, stop).ConfigureAwait(false)).Partitions(partition);
        if (position is null) { partitions = [.. partitions.Where(one => committed.GetValueOrDefault(one, -1) >= 0)]; }
        if (partitions.Length == 0)
        {
            throw new StreamException(
                StreamError.GroupIdNotFound,
                $"group {group}: the group has no committed offsets. Check its name, or name a topic.");
        }

        if (position is not { } target)
        {
            return new(group, [.. partitions.Select(one => (one, committed[one], committed[one]))]);
        }

        Dictionary<StreamPartition, (long Start, long Offset, long End)> resolved =
            await target.ResolveAsync(client, partitions, stop).ConfigureAwait(false);
        List<(StreamPartition Partition, long Previous, long Offset)> changes =
            [.. partitions.Select(one => (one, committed.GetValueOrDefault(one, -1), resolved[one].Offset))];
        return new(group, changes) { CreatesGroup = described.State == "Dead" && committed.Count == 0 };
    }

    /// <summary>Commits the new offsets. The server refuses them if a member has joined in the meantime.</summary>
    /// <exception cref="StreamException">The server has refused some or all of them.</exception>
    public async Task CommitAsync(KafkaClient client, CancellationToken stop)
    {
        var offsets = Changes.ToDictionary(static change => change.Partition, static change => change.Offset);
        Dictionary<StreamPartition, StreamError> errors =
            await client.CommitAsync(Group, generation: -1, member: "", offsets, stop).ConfigureAwait(false);
        int done = errors.Values.Count(static error => error == StreamError.None);
        string note = done > 0 ? $" ({done} other partitions were reset)" : "";
        foreach ((StreamPartition partition, StreamError error) in errors)
        {
            if (error == StreamError.UnknownMemberId) { throw HasMembers(Group); }
            KafkaClient.Demand(error, $"group {Group}, {partition}{note}");
        }
    }

    private static StreamException HasMembers(string group) => new(
        StreamError.NonEmptyGroup,
        $"group {group}: the group has active members, so its offsets were not reset. "
        + "Stop its consumers, and wait until its state is Empty.");
}
