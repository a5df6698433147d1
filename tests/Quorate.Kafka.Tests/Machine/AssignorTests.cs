using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Groups;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

public sealed class AssignorTests
{
    [Fact]
    public void Range_keeps_topics_of_equal_size_together()
    {
        SubscribedTopic[] topics = [new("a", 1, 3, [0, 1]), new("b", 2, 3, [0, 1])];
        Assert.Equal(
            ["a0 a1 b0 b1", "a2 b2"],
            Assignors.Assign(Assignors.Range, topics, [[], []])
                .Select(static target => string.Join(' ', target.Select(static each => $"{each.Topic}{each.Index}"))));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Uniform_is_complete_balanced_and_sticky(bool haveEqualSubscriptions)
    {
        for (ulong seed = 0; seed < 100; seed++)
        {
            var random = new Prng(seed);
            SubscribedTopic[] topics = [.. Enumerable.Range(1, 1 + random.Below(6))
                .Select(id => new SubscribedTopic($"t{id}", (uint)id, 1 + random.Below(20), []))];
            ImmutableArray<GroupPartition>[] before = [];
            for (int added = 0; added < 8; added++)
            {
                foreach (SubscribedTopic topic in topics)
                {
                    if (haveEqualSubscriptions || added == 0 || random.Chance(1, 2)) { topic.Subscribers.Add(added); }
                }

                ImmutableArray<GroupPartition>[] after = Assignors.Assign(Assignors.Uniform, topics, [.. before, []]);
                AssertBalanced(topics, after);
                Assert.Empty(Gained(after, Assignors.Assign(Assignors.Uniform, topics, after)));
                if (haveEqualSubscriptions) { Assert.Empty(Gained(before, after)); }
                before = after;
            }
        }
    }

    private static IEnumerable<GroupPartition> Gained(
        ImmutableArray<GroupPartition>[] before, ImmutableArray<GroupPartition>[] after) =>
        before.SelectMany((old, member) => after[member].Except(old));

    // Each partition has one owner, which subscribes to it and has at most one more than any other subscriber.
    private static void AssertBalanced(SubscribedTopic[] topics, ImmutableArray<GroupPartition>[] targets)
    {
        Assert.Equal(topics.Sum(static topic => topic.Partitions), targets.Sum(static target => target.Length));
        foreach (SubscribedTopic topic in topics)
        {
            int least = topic.Subscribers.Min(member => targets[member].Length);
            for (int index = 0; index < topic.Partitions; index++)
            {
                int owner = topic.Subscribers.Single(each => targets[each].Contains(new(topic.Name, topic.Id, index)));
                Assert.InRange(targets[owner].Length, least, least + 1);
            }
        }
    }
}
