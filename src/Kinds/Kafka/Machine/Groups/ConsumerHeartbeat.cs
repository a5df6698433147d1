using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>
/// The one command with which a member of the consumer protocol (KIP-848) joins, stays and leaves.
/// group | <see cref="ConsumerReport"/>. Reply: <see cref="ConsumerReply"/>.
/// </summary>
public static class ConsumerHeartbeat
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x27;

    /// <summary>The milliseconds between the heartbeats of a member that waits for partitions.</summary>
    public const int ShortInterval = 500;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, string group, ConsumerReport report)
    {
        to.U8(Number);
        to.Text(group);
        report.Write(to);
    }

    /// <summary>Applies the command.</summary>
    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        string name = command.Text();
        var report = ConsumerReport.Read(ref command);
        StreamError error = state.Level < FeatureLevel.Kafka4 ? StreamError.UnsupportedVersion
            : command.AtEnd ? Check(state, name, report) : StreamError.InvalidRequest;
        ConsumerReply result = error != StreamError.None ? new(error)
            : report.Who.Generation == ConsumerReport.Joins ? Join(state, name, report)
            : Continue(state, name, report);
        result.Write(reply);
    }

    /// <summary>Returns the reply for a member that has reached its target.</summary>
    internal static ConsumerReply ReplyTo(
        IStoreReader store, string group, MemberFacts facts, ConsumerSubscription subscription,
        ConsumerProgress progress)
    {
        int interval = GroupSettings.NumberOf(store, group, BrokerSettings.ConsumerInterval);
        return new(StreamError.None, facts.Id, progress.Epoch, Math.Min(interval, facts.SessionTimeout / 3))
        {
            Assigned = progress.Assigned,
            Pattern = subscription.Pattern,
            ChangeTopics = [.. subscription.Names.Where(ConsumerSubscription.IsChangeTopic)],
            Stamp = subscription.Stamp,
        };
    }

    private static StreamError Check(StreamState state, string name, ConsumerReport report)
    {
        bool isComplete = report.Who.Generation switch
        {
            ConsumerReport.Joins => report.RebalanceTimeout >= 0 && report.Owned is not { IsEmpty: false }
                && (report.Names.HasValue || report.Pattern is not null),
            ConsumerReport.StepsAway => report.Who is { Id.Length: > 0, Instance: not null },
            _ => report.Who is { Id.Length: > 0, Generation: >= ConsumerReport.Leaves },
        };
        if (!isComplete || name.Length == 0 || report.Who.Instance is "") { return StreamError.InvalidRequest; }
        if (name.Length > GroupBook.MostNameCharacters) { return StreamError.InvalidGroupId; }
        if (report.Assignor is not (null or Assignors.Uniform or Assignors.Range))
        {
            return StreamError.UnsupportedAssignor;
        }

        return (report.Names ?? []).Select(topic => state.Access.Judge(AclOperation.Describe, AclResource.Topic, topic))
            .FirstOrDefault(static error => error != StreamError.None);
    }

    private static ConsumerReply Join(StreamState state, string name, ConsumerReport report)
    {
        (_, string id, string? instance) = report.Who;
        Group group = state.Groups.Find(state.Store, name) ?? state.Groups.Create(state, name);
        GroupMember? member = group.Find(id);
        if (member is not null && member.Facts.Instance != instance) { return new(StreamError.FencedInstanceId); }
        member ??= group.FindInstance(instance);
        if (member is { Subscription.IsClassic: false, Progress.IsAway: false } && member.Facts.Id != id)
        {
            return new(StreamError.UnreleasedInstanceId);
        }

        // A member without any protocol would count as one that has only been promised an id.
        var facts = new MemberFacts(
            id, instance, report.ClientId, report.Host,
            report.SessionTimeout ?? GroupSettings.NumberOf(state.Store, name, BrokerSettings.ConsumerSession),
            report.RebalanceTimeout, [new("", default)]);
        ConsumerSubscription wanted = report.Change(member?.Subscription ?? ConsumerSubscription.None)!;
        if (!group.HasRoom(member, facts.Bytes + wanted.Bytes)) { return new(StreamError.GroupMaxSizeReached); }
        if (ProtocolChange.ToConsumer(state, group) is not StreamError.None and var error) { return new(error); }
        if (id.Length == 0) { facts = facts with { Id = JoinGroup.NextId(state, group, facts) }; }
        if (member is null) { member = group.Add(state.Store, _ => facts); }
        else { group.Put(state.Store, member, facts); }

        TargetAssignment.Subscribe(state, group, member, wanted);
        Reconciliation.Advance(state, group, member, owned: []);
        ConsumerProgress progress = member.Progress;
        group.Put(state.Store, member, progress with { Confirmed = progress.Epoch, IsAway = false, RespondBy = 0 });
        return Accept(state, group, member);
    }

    private static ConsumerReply Continue(StreamState state, string name, ConsumerReport report)
    {
        (int epoch, string id, string? instance) = report.Who;
        if (state.Groups.Find(state.Store, name) is not { } group) { return new(StreamError.UnknownMemberId); }
        StreamError error = group.Identify(id, instance, out GroupMember? member);
        if (error != StreamError.None) { return new(error); }
        if (member!.Subscription.IsClassic) { return new(StreamError.UnknownMemberId); }
        if (epoch > 0) { return Stay(state, group, member, report); }
        if (epoch == ConsumerReport.Leaves)
        {
            OffsetBook.ClearAttempts(state, group, member);
            Rebalance.Remove(state, group, member);
        }
        else
        {
            ConsumerProgress progress = member.Progress;
            int validFrom = progress.Revoking.IsEmpty ? progress.ValidFrom : progress.Epoch + 1;
            progress = progress with { IsAway = true, Revoking = [], RespondBy = 0, ValidFrom = validFrom };
            group.Put(state.Store, member, progress);
            Rebalance.Renew(state, group, member);
        }

        return new(StreamError.None, id, epoch);
    }

    private static ConsumerReply Stay(StreamState state, Group group, GroupMember member, ConsumerReport report)
    {
        (int epoch, ConsumerProgress progress) = (report.Who.Generation, member.Progress);

        // With arbitrary numbers, a client could make all hashes collide.
        HashSet<GroupPartition>? owned = report.Owned?
            .Where(each => each.TopicId <= state.Head.LastTopic && each.Index is >= 0 and < CreateTopic.MostPartitions)
            .ToHashSet();
        if (IsFenced(progress, epoch, owned)) { return new(StreamError.FencedMemberEpoch); }
        if (report.Change(member.Subscription) is { } wanted)
        {
            if (!group.HasRoom(member, member.Facts.Bytes + wanted.Bytes))
            {
                return new(StreamError.GroupMaxSizeReached);
            }

            TargetAssignment.Subscribe(state, group, member, wanted);
        }

        MemberFacts facts = member.Facts with
        {
            SessionTimeout = report.SessionTimeout
                ?? GroupSettings.NumberOf(state.Store, group.Name, BrokerSettings.ConsumerSession),
            RebalanceTimeout = report.RebalanceTimeout < 0 ? member.Facts.RebalanceTimeout : report.RebalanceTimeout,
        };
        if (facts != member.Facts) { group.Put(state.Store, member, facts); }
        if (epoch > progress.Confirmed) { group.Put(state.Store, member, progress with { Confirmed = epoch }); }

        // A client must learn that it has lost a partition before it can get that partition back.
        if (progress.Accepts(epoch)) { Reconciliation.Advance(state, group, member, owned); }
        return Accept(state, group, member);
    }

    // A client that has missed a response has an old epoch. It may continue if it owns nothing that it has lost.
    private static bool IsFenced(ConsumerProgress progress, int epoch, HashSet<GroupPartition>? owned) =>
        progress.IsAway || epoch > progress.Epoch || epoch < progress.Confirmed
        || (epoch < progress.ValidFrom
            && owned?.IsSubsetOf(progress.Held.Select(static each => each.AsReported())) != true);

    private static ConsumerReply Accept(StreamState state, Group group, GroupMember member)
    {
        Rebalance.Renew(state, group, member);
        ConsumerReply reply = ReplyTo(state.Store, group.Name, member.Facts, member.Subscription, member.Progress);
        return member.Progress.HasReached(group.State.Generation)
            ? reply
            : reply with { Interval = Math.Min(reply.Interval, ShortInterval) };
    }
}
