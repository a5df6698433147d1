namespace Quorate.Kafka.Machine.Groups;

/// <summary>
/// Serves classic members in a group of the consumer protocol. Such a member never leads. Its join takes a step of
/// the reconciliation, and its heartbeat asks it to rejoin whenever another step is possible.
/// </summary>
internal static class ClassicMembers
{
    /// <summary>Returns the subscription in a member's first protocol; null if it is not a consumer's.</summary>
    public static ConsumerSubscription? SubscriptionOf(MemberFacts facts) =>
        Subscription.Read(facts.Protocols[0].Metadata.Span) is { Count: <= ConsumerSubscription.MaxTopics } topics
            ? new() { Names = [.. topics] }
            : null;

    /// <summary>Returns the partitions that a member owned when it last joined.</summary>
    public static IEnumerable<GroupPartition> OwnedBy(StreamState state, GroupMember member) =>
        Existing(state, ClassicPayloads.ReadOwned(member.Facts.Protocols[0].Metadata.Span));

    /// <summary>Adds the topic ids to partitions, and drops the partitions that do not exist.</summary>
    public static IEnumerable<GroupPartition> Existing(StreamState state, List<(string Topic, int Index)> partitions) =>
        from partition in partitions
        let id = OffsetBook.TopicOf(state, partition.Topic, partition.Index)
        where id.HasValue
        select new GroupPartition(partition.Topic, id.GetValueOrDefault(), partition.Index);

    /// <summary>Completes the join of a member whose facts have been checked and stored.</summary>
    public static JoinTicket Join(StreamState state, Group group, GroupMember member)
    {
        TargetAssignment.Subscribe(state, group, member, SubscriptionOf(member.Facts)!);
        Reconciliation.Advance(
            state, group, member, [.. OwnedBy(state, member).Select(static each => each.AsReported())]);
        ConsumerProgress progress = member.Progress;
        long respondBy = progress.Revoking.IsEmpty ? 0 : progress.RespondBy;
        group.Put(state.Store, member, progress with { IsAway = false, RespondBy = respondBy });
        group.Assign(state.Store, member, ClassicPayloads.WriteAssignment(progress.Assigned));
        member.Standing = member.Standing with { Joined = progress.Epoch, Synced = 0 };
        Rebalance.Renew(state, group, member);
        return new(StreamError.None, member.Facts.Id, group.State.Number, member.Number, progress.Epoch, IsLed: true);
    }

    /// <summary>Handles a heartbeat, and returns true if the member must rejoin.</summary>
    public static bool MustRejoin(StreamState state, Group group, GroupMember member)
    {
        TargetAssignment.Refresh(state, group, member);
        if (member.Standing.Synced != group.State.Generation || !Reconciliation.Available(group, member).IsEmpty)
        {
            Reconciliation.AwaitResponse(state, group, member);
            return true;
        }

        // A heartbeat between the member's join and its sync has started the timeout.
        if (member.Progress.RespondBy != 0) { group.Put(state.Store, member, member.Progress with { RespondBy = 0 }); }
        return ProtocolChange.TryToClassic(state, group);
    }
}
