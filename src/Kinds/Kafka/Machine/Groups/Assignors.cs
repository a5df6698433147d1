using System.Collections.Immutable;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>A topic whose partitions are to be assigned.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Id">Its id.</param>
/// <param name="Partitions">Its number of partitions.</param>
/// <param name="Subscribers">The indexes of the members that subscribe to it, ascending. There is at least one.</param>
internal sealed record SubscribedTopic(string Name, uint Id, int Partitions, List<int> Subscribers);

/// <summary>The server-side assignors. Every replica runs them, so a new result needs a feature level.</summary>
internal static class Assignors
{
    /// <summary>Gives all members about the same number of partitions, and moves few. It is the default.</summary>
    public const string Uniform = "uniform";

    /// <summary>Gives each member a range of each topic, so topics of equal size stay co-partitioned.</summary>
    public const string Range = "range";

    /// <summary>Returns the new target of each member.</summary>
    /// <param name="assignor">The assignor's name.</param>
    /// <param name="topics">The topics.</param>
    /// <param name="previous">The previous target of each member.</param>
    public static ImmutableArray<GroupPartition>[] Assign(
        string assignor, SubscribedTopic[] topics, ImmutableArray<GroupPartition>[] previous)
    {
        int[][] owners = assignor == Range ? [.. topics.Select(Ranges)] : UniformAssignor.Assign(topics, previous);
        List<GroupPartition>[] targets = [.. previous.Select(static _ => new List<GroupPartition>())];
        foreach ((SubscribedTopic topic, int[] members) in topics.Zip(owners))
        {
            for (int i = 0; i < members.Length; i++) { targets[members[i]].Add(new(topic.Name, topic.Id, i)); }
        }

        return [.. targets.Select(static target => target.ToImmutableArray())];
    }

    private static int[] Ranges(SubscribedTopic topic)
    {
        (int share, int extra) = Math.DivRem(topic.Partitions, topic.Subscribers.Count);
        return [.. topic.Subscribers.SelectMany((member, i) => Enumerable.Repeat(member, share + (i < extra ? 1 : 0)))];
    }
}
