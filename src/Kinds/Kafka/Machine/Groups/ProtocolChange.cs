using System.Collections.Immutable;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>Converts a group between the classic protocol and the consumer protocol while its members read.</summary>
internal static class ProtocolChange
{
    /// <summary>Makes a group use the consumer protocol, or returns why it cannot.</summary>
    public static StreamError ToConsumer(StreamState state, Group group)
    {
        if (group.State.IsConsumerProtocol) { return StreamError.None; }
        if (group.Members.Any() && AdoptMembers(state, group) is not StreamError.None and var error) { return error; }
        group.State = group.State with
        {
            IsConsumerProtocol = true,
            ProtocolType = Subscription.Consumers,
            Phase = GroupPhase.Assigning,
            Leader = 0,
            Ends = 0,
        };
        return StreamError.None;
    }

    /// <summary>Starts a classic rebalance if only classic members are left, and all have the same epoch.</summary>
    public static bool TryToClassic(StreamState state, Group group)
    {
        if (group.State.Phase != GroupPhase.Stable
            || !group.Members.All(
                each => each.Subscription.IsClassic && each.Standing.Synced == group.State.Generation))
        {
            return false;
        }

        foreach (GroupMember member in group.Members) { group.RemoveConsumerRows(state.Store, member); }
        group.State = group.State with { IsConsumerProtocol = false, Protocol = Rebalance.Elect([.. group.Members]) };
        Rebalance.Begin(state, group);
        return true;
    }

    private static StreamError AdoptMembers(StreamState state, Group group)
    {
        if (group.State.ProtocolType != Subscription.Consumers) { return StreamError.GroupIdNotFound; }

        // During a rebalance, the owners of the partitions are unknown. The client retries.
        if (group.State.Phase != GroupPhase.Stable) { return StreamError.CoordinatorLoadInProgress; }
        var taken = new HashSet<GroupPartition>();
        var adopted = new List<(GroupMember, ConsumerSubscription Subscription, ImmutableArray<GroupPartition>)>();
        foreach ((_, MemberFacts facts, byte[] assignment) in GroupQueries.Members(state.Store, group.State.Number))
        {
            // User data would be lost, and Kafka Streams depends on it. librdkafka's sticky assignor does not.
            if (ClassicMembers.SubscriptionOf(facts) is not { } subscription
                || ClassicPayloads.ReadAssignment(assignment, out bool hasUserData) is not { } partitions
                || (hasUserData && group.State.Protocol != "cooperative-sticky"))
            {
                return StreamError.GroupIdNotFound;
            }

            GroupPartition[] assigned = [.. ClassicMembers.Existing(state, partitions).Where(taken.Add)];
            adopted.Add((group.Find(facts.Id)!, subscription, GroupPartition.Sorted(assigned)));
        }

        if (!group.HasRoom(member: null, adopted.Sum(static each => each.Subscription.Bytes)))
        {
            return StreamError.GroupMaxSizeReached;
        }

        foreach ((GroupMember member, ConsumerSubscription subscription, var assigned) in adopted)
        {
            // Between the two rounds of a cooperative rebalance, a member still owns what it is about to revoke.
            GroupPartition[] revoking = [.. ClassicMembers.OwnedBy(state, member).Where(taken.Add)];
            group.Put(state.Store, member, subscription);
            group.Put(state.Store, member, new ConsumerProgress
            {
                Epoch = group.State.Generation,
                ValidFrom = group.State.Generation,
                Assigned = GroupPartition.Sorted(assigned.Concat(revoking)),
                Target = assigned,
            });
        }

        return StreamError.None;
    }
}
