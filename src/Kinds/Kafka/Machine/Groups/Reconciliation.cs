using System.Collections.Immutable;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>
/// Moves one member towards its target (KIP-848). A member first gives up what it must lose, then enters the new
/// epoch, and then gets each new partition as soon as no other member holds it.
/// </summary>
internal static class Reconciliation
{
    /// <summary>Takes every step that is possible now.</summary>
    /// <param name="state">The state.</param>
    /// <param name="group">The group.</param>
    /// <param name="member">The member.</param>
    /// <param name="owned">What the client reports to own; null if it did not say.</param>
    public static void Advance(StreamState state, Group group, GroupMember member, HashSet<GroupPartition>? owned)
    {
        TargetAssignment.Refresh(state, group, member);
        int epoch = group.State.Generation;
        if (member.Progress.HasReached(epoch) || MayOwn(owned, member.Progress.Revoking)) { return; }
        if (member.Progress.Epoch != epoch) { Revoke(state, group, member, owned); }
        if (member.Progress.Epoch != epoch) { return; }
        if (Available(group, member) is { IsEmpty: false } added)
        {
            ImmutableArray<GroupPartition> assigned = GroupPartition.Sorted(member.Progress.Assigned.Concat(added));
            group.Put(state.Store, member, member.Progress with { Assigned = assigned });
        }

        if (group.Members.All(each => each.Progress.HasReached(epoch)))
        {
            group.State = group.State with { Phase = GroupPhase.Stable, Since = state.Clock };
        }
    }

    /// <summary>Returns the partitions of a member's target that no member holds.</summary>
    public static ImmutableArray<GroupPartition> Available(Group group, GroupMember member) =>
        [.. member.Progress.Target.Where(partition => !group.IsHeld(partition))];

    /// <summary>Starts a member's rebalance timeout, unless it is running.</summary>
    public static void AwaitResponse(StreamState state, Group group, GroupMember member)
    {
        if (member.Progress.RespondBy != 0) { return; }
        group.Put(
            state.Store, member, member.Progress with { RespondBy = state.Clock + member.Facts.RebalanceTimeout });
        group.LookBy(state, member.Progress.RespondBy);
    }

    // The client has given up all that it was asked to. The target may ask for more.
    private static void Revoke(StreamState state, Group group, GroupMember member, HashSet<GroupPartition>? owned)
    {
        ConsumerProgress before = member.Progress;
        ImmutableArray<GroupPartition> lost = [.. before.Assigned.Except(before.Target)];
        bool mustWait = MayOwn(owned, lost);
        bool releases = !before.Revoking.IsEmpty || (!mustWait && !lost.IsEmpty);

        // Every release raises the epoch. A member that must revoke twice is at least two epochs behind the group.
        int epoch = !mustWait ? group.State.Generation : releases ? before.Epoch + 1 : before.Epoch;
        group.Put(state.Store, member, before with
        {
            Epoch = epoch,
            ValidFrom = releases || before.Epoch == 0 ? epoch : before.ValidFrom,
            Assigned = [.. before.Assigned.Except(lost)],
            Revoking = mustWait ? lost : [],
            RespondBy = 0,
        });
        if (mustWait) { AwaitResponse(state, group, member); }
    }

    private static bool MayOwn(HashSet<GroupPartition>? owned, ImmutableArray<GroupPartition> partitions) =>
        partitions.Any(partition => owned is null || owned.Contains(partition.AsReported()));
}
