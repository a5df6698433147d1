using Quorate.Core;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Machine.Commits;

/// <summary>Keeps transactions from continuing at an offset that an automatic commit may have moved too far.</summary>
internal static class SkipGuard
{
    /// <summary>Returns why a transaction must not move this offset, or null.</summary>
    public static string? ProblemOf(StreamState state, CommitStep step, GroupOffset? known)
    {
        if (known is { IsDisputed: true })
        {
            return $"{Warning(step, known.Inherited)} Transactions have applied the records from there to the offset "
                + $"{known.Offset}, and a consumer still commits by itself. Set enable.auto.commit=false, and stop the "
                + $"consumers. Apply any missing record before the offset {known.Inherited}, and then run 'quorate "
                + "stream reset-offsets GROUP --to-current --yes'.";
        }

        return known is { Writer: OffsetWriter.Consumer, Offset: > 0 } && !IsHandedOver(state, step, known.Member)
            ? $"{Warning(step, known.Offset)} Set enable.auto.commit=false, and commit only in transactions. Then stop "
                + "the consumers, and set the offset to the first record that was not applied with 'quorate stream "
                + "reset-offsets'."
            : null;
    }

    private static string Warning(CommitStep step, long offset) =>
        $"A consumer's own commit has moved the offset of the group '{step.Group}' in partition {step.Partition} of "
        + $"the topic '{step.Topic}' to {offset}, so it may have passed records that no transaction has applied.";

    // For a consumer outside the group, this cannot be known.
    private static bool IsHandedOver(StreamState state, CommitStep step, long member)
    {
        Group group = state.Groups.Find(state.Store, step.Group)!;
        return member >= 0 && (group.Find((uint)member) is null
            || group.Members.Any(other => other.Number != member && Holds(state.Store, group, other, step)));
    }

    private static bool Holds(IStoreReader store, Group group, GroupMember member, CommitStep step)
    {
        if (group.State.IsConsumerProtocol)
        {
            return member.Progress.Held.Any(held => (held.Topic, held.Index) == (step.Topic, step.Partition));
        }

        byte[] row = StreamRows.Member(group.State.Number, member.Number, MemberPart.Assignment);
        return store.TryGet(row, out ReadOnlySpan<byte> assignment)
            && ClassicPayloads.ReadAssignment(assignment, out _)?.Contains((step.Topic, step.Partition)) == true;
    }
}
