using Quorate.Core;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>Recognizes the requests of a group that would succeed and change nothing but a time. Any thread.</summary>
public static class IdleRequests
{
    // An offset expires some days after it was stored, so a repeated commit is stored now and then.
    private const long MaxOffsetAge = 60 * 60 * 1000;

    /// <summary>True if a member is still watched, and has the present generation of a stable classic group.</summary>
    public static bool IsSteady(IStoreReader store, WatchedMember watched, in MemberClaim who) =>
        Find(store, watched, who) is { Group.IsConsumerProtocol: false };

    /// <summary>Returns the reply to a heartbeat that reports no change; null if it must be applied.</summary>
    public static ConsumerReply? ReplyTo(
        IStoreReader store, WatchedMember watched, in MemberClaim who, int? sessionTimeout = null)
    {
        if (Find(store, watched, who) is not ({ IsConsumerProtocol: true } group, var facts)) { return null; }
        ConsumerSubscription subscription = GroupQueries.SubscriptionOf(store, group.Number, watched.Number);
        ConsumerProgress progress = GroupQueries.ProgressOf(store, group.Number, watched.Number);
        bool isSteady = !subscription.IsClassic && progress is { IsAway: false, Revoking.IsEmpty: true, RespondBy: 0 }
            && progress.HasReached(who.Generation) && progress.Confirmed == who.Generation
            && progress.TopicsHash == TargetAssignment.HashIn(store, subscription)
            && facts.SessionTimeout
                == (sessionTimeout ?? GroupSettings.NumberOf(store, watched.Group, BrokerSettings.ConsumerSession));
        return isSteady ? ConsumerHeartbeat.ReplyTo(store, watched.Group, facts, subscription, progress) : null;
    }

    /// <summary>True if a commit without a retention time of its own names only offsets that the group has.</summary>
    /// <param name="store">The view.</param>
    /// <param name="name">The group's name.</param>
    /// <param name="who">The sender.</param>
    /// <param name="watched">The sender as a watched member; null if it is none.</param>
    /// <param name="offsets">The offsets.</param>
    /// <param name="clock">The shard's clock, or an earlier time.</param>
    /// <param name="isConsumer">False for a reset, which confirms an offset that a consumer has moved.</param>
    public static bool IsCommitted(
        IStoreReader store, string name, in MemberClaim who, WatchedMember? watched, IEnumerable<ToldOffset> offsets,
        long clock, bool isConsumer)
    {
        if (GroupQueries.Find(store, name) is not { } group) { return false; }
        bool mayCommit = watched is null
            ? who.IsNone && group.Phase == GroupPhase.Empty
            : IsSteady(store, watched, who) || ReplyTo(store, watched, who) is not null;
        return mayCommit && offsets.All(told =>
            GroupQueries.FindOffset(store, group.Number, told.Topic, told.Partition) is { KeptFor: 0, Pending: 0 } known
            && (known.Offset, known.Epoch, known.Metadata) == (told.Offset, told.Epoch, told.Metadata)
            && (isConsumer || known.Writer != OffsetWriter.Consumer) && known is { Inherited: 0, Attempts: 0 }
            && clock - known.ToldAt < MaxOffsetAge && !OffsetLocks.Block(store, name, told.Topic, told.Partition));
    }

    private static (GroupState Group, MemberFacts Facts)? Find(
        IStoreReader store, WatchedMember watched, in MemberClaim who)
    {
        if (GroupQueries.Find(store, watched.Group) is not { Phase: GroupPhase.Stable } group
            || group.Generation != who.Generation
            || GroupQueries.FindMember(store, group.Number, watched.Number) is not { } facts
            || facts.Id != who.Id || (who.Instance is not null && who.Instance != facts.Instance))
        {
            return null;
        }

        byte[] row = StreamRows.Member(group.Number, watched.Number, MemberPart.Standing);
        return store.TryGet(row, out ReadOnlySpan<byte> value) && MemberStanding.Read(value).Deadline == watched.Ticket
            ? (group, facts)
            : null;
    }
}
