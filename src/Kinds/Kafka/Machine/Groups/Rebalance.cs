using System.Text;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>
/// How a group shares anew: all its members join, one of them gives the parts, each asks for its own. src: GroupMetadataManager and ClassicGroup, whose time-outs are entries
/// of the shard's log here, so that a change of leader neither begins nor prolongs anything.
/// </summary>
internal static class Rebalance
{
    // Who starts with others is told so at once, and not by a second rebalance: after each one that comes, the group waits for the next so long, and no longer than that altogether.
    private const long Pause = 100;
    private const long LongestPause = 500;

    /// <summary>Begins, if it is not under way. Who waits for its part is told so.</summary>
    public static void Begin(StreamState state, Group group)
    {
        if (group.State.IsOpen) { return; }
        GroupMember[] waiting = [.. group.All.Where(member => IsWaiting(group, member))];
        bool isFirst = group.State.Phase == GroupPhase.Empty;
        long ends = state.Clock + (isFirst ? Pause : group.LongestRebalance);
        group.State = group.State with { Phase = isFirst ? GroupPhase.Gathering : GroupPhase.Joining, Since = state.Clock, Ends = ends, Changes = group.State.Changes + 1 };
        group.LookBy(state, ends);
        foreach (GroupMember member in waiting) { Renew(state, group, member); }
    }

    /// <summary>A member joins for the next generation.</summary>
    public static void Join(StreamState state, Group group, GroupMember member)
    {
        Begin(state, group);
        group.Put(state.Store, member, member.Standing with { Joined = group.State.Generation + 1 });
        if (group.State.Phase == GroupPhase.Gathering) { group.State = group.State with { Ends = Math.Min(group.State.Since + LongestPause, state.Clock + Pause) }; }
        EndIfAllAreHere(state, group);
    }

    /// <summary>A member has given a sign of life.</summary>
    public static void Renew(StreamState state, Group group, GroupMember member)
    {
        long deadline = state.Clock + member.Facts.SessionTimeout;
        group.Put(state.Store, member, member.Standing with { Deadline = deadline });
        group.LookBy(state, deadline);
    }

    /// <summary>Puts a member out; the others share anew.</summary>
    public static void Remove(StreamState state, Group group, GroupMember member)
    {
        group.Remove(state.Store, member);
        if (!member.Facts.IsPromised)
        {
            group.State = group.State with { Changes = group.State.Changes + 1 };
            if (group.State.IsConsumerProtocol) { TargetAssignment.Invalidate(state, group); }
            else if (group.State.Phase is GroupPhase.Syncing or GroupPhase.Stable) { Begin(state, group); }
        }

        EndIfAllAreHere(state, group);
    }

    /// <summary>All have their parts now.</summary>
    public static void Settle(StreamState state, Group group)
    {
        group.State = group.State with { Phase = GroupPhase.Stable, Since = state.Clock, Changes = group.State.Changes + 1 };
        foreach (GroupMember member in group.Members)
        {
            if (member.Standing.Synced == group.State.Generation) { Renew(state, group, member); }
        }
    }

    /// <summary>Looks whether somebody was silent for too long, a phase is over, or offsets have expired.</summary>
    public static void Look(ReadOnlySpan<byte> rest, StreamState state)
    {
        // One that was put on the agenda before an earlier one is passed over.
        if (state.Groups.Find(state.Store, Encoding.UTF8.GetString(rest)) is not { } group || group.State.LookAt > state.Clock) { return; }
        group.State = group.State with { LookAt = 0 };
        foreach (GroupMember member in group.All.Where(member => !IsWaiting(group, member) && member.Deadline <= state.Clock).ToArray()) { Remove(state, group, member); }
        if (group.State.Ends != 0 && group.State.Ends <= state.Clock) { EndPhase(state, group); }
        if (group.State.SweepAt <= state.Clock && !OffsetBook.Sweep(state, group)) { return; }
        long next = group.State.Ends == 0 ? group.State.SweepAt : Math.Min(group.State.SweepAt, group.State.Ends);
        group.LookBy(state, group.All.Where(member => !IsWaiting(group, member)).Select(static member => member.Deadline).Append(next).Min());
    }

    // Who waits for an answer cannot give signs of life: the phase ends the wait, and then its time begins anew.
    private static bool IsWaiting(Group group, GroupMember member) =>
        group.State.IsOpen ? member.Standing.Joined > group.State.Generation
        : group.State.Phase == GroupPhase.Syncing && member.Standing.Synced == group.State.Generation;

    // Those who were promised a place are waited for too.
    private static void EndIfAllAreHere(StreamState state, Group group)
    {
        if (!group.State.IsOpen) { return; }
        bool isAll = group.State.Phase == GroupPhase.Joining && group.All.All(member => member.Standing.Joined > group.State.Generation);
        if (isAll || !group.Members.Any()) { EndJoining(state, group); }
    }

    private static void EndPhase(StreamState state, Group group)
    {
        if (group.State.IsOpen)
        {
            EndJoining(state, group);
            return;
        }

        // Of those that have joined. Others keep their place by a name, and may be away for as long as their session lasts.
        int generation = group.State.Generation;
        group.State = group.State with { Ends = 0 };
        foreach (GroupMember member in group.Members.Where(member => member.Standing.Joined == generation && member.Standing.Synced != generation).ToArray()) { Remove(state, group, member); }
    }

    private static void EndJoining(StreamState state, Group group)
    {
        int next = group.State.Generation + 1;
        foreach (GroupMember member in group.Members.Where(member => member.Standing.Joined != next && member.Facts.Instance is null).ToArray()) { group.Remove(state.Store, member); }
        GroupMember[] members = [.. group.Members];
        GroupMember[] joined = [.. members.Where(member => member.Standing.Joined == next)];
        if (members.Length == 0)
        {
            group.State = group.State with { Phase = GroupPhase.Empty, Generation = next, Protocol = "", Leader = 0, Since = state.Clock, Ends = 0, Changes = group.State.Changes + 1 };
            GroupBook.Settle(state, group);
            return;
        }

        long ends = state.Clock + group.LongestRebalance;
        if (joined.Length == 0)
        {
            group.State = group.State with { Ends = ends }; // All are away, and keep their places: until one comes back, or their sessions end.
            group.LookBy(state, ends);
            return;
        }

        group.State = group.State with
        {
            Phase = GroupPhase.Syncing,
            Generation = next,
            Protocol = Elect(members),
            Leader = (Array.Find(joined, member => member.Number == group.State.Leader) ?? joined[0]).Number,
            Since = state.Clock,
            Ends = ends,
            Changes = group.State.Changes + 1,
        };
        group.LookBy(state, ends);
        foreach (GroupMember member in joined) { Renew(state, group, member); }
    }

    /// <summary>Each member votes for its first protocol that all support. In a tie, the first vote wins.</summary>
    public static string Elect(GroupMember[] members)
    {
        string[] known = [.. members[0].Facts.Protocols.Select(static protocol => protocol.Name).Where(name => Array.TrueForAll(members, member => member.Facts.Knows(name)))];
        return members.Select(member => member.Facts.Protocols.Select(static protocol => protocol.Name).First(name => known.Contains(name)))
            .GroupBy(static name => name, StringComparer.Ordinal).MaxBy(static votes => votes.Count())!.Key;
    }
}
