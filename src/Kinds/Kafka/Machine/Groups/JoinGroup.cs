using System.Globalization;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>
/// Joins a group, or joins it anew. group | needs an id bool | type | what the member says. Reply: see <see cref="JoinTicket"/>, with which <see cref="GroupQueries.AnswerJoin"/>
/// tells from a view whether the answer is there.
/// </summary>
public static class JoinGroup
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x20;

    private const int LeastSession = 6_000; // Kafka's group.min.session.timeout.ms and group.max.session.timeout.ms.
    private const int MostSession = 1_800_000;

    /// <summary>Writes the command.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="group">The group's name.</param>
    /// <param name="needsId">Who has no id gets one, and is to come again with it: so no place is left behind by a client that has not heard its answer (KIP-394).</param>
    /// <param name="type">What the member is.</param>
    /// <param name="facts">What it says.</param>
    public static void Write(ByteWriter to, string group, bool needsId, string type, MemberFacts facts)
    {
        to.U8(Number);
        to.Text(group);
        to.Bool(needsId);
        to.Text(type);
        facts.Write(to);
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        string name = command.Text();
        bool needsId = command.Bool();
        string type = command.Text();
        MemberFacts facts = MemberFacts.Read(ref command);
        (command.AtEnd ? Do(state, name, needsId, type, facts) : JoinTicket.Refused(StreamError.InvalidRequest, "")).Write(reply);
    }

    private static JoinTicket Do(StreamState state, string name, bool needsId, string type, MemberFacts facts)
    {
        if (name.Length is 0 or > GroupBook.MostNameCharacters) { return JoinTicket.Refused(StreamError.InvalidGroupId, facts.Id); }
        if (facts.SessionTimeout is < LeastSession or > MostSession) { return JoinTicket.Refused(StreamError.InvalidSessionTimeout, facts.Id); }
        if (type.Length == 0 || facts.Protocols.IsEmpty) { return JoinTicket.Refused(StreamError.InconsistentGroupProtocol, facts.Id); }
        if (facts.RebalanceTimeout <= 0) { facts = facts with { RebalanceTimeout = facts.SessionTimeout }; }

        Group? group = state.Groups.Find(state.Store, name);
        if (group is null)
        {
            if (facts.Id.Length > 0) { return JoinTicket.Refused(StreamError.UnknownMemberId, facts.Id); }
            group = state.Groups.Create(state, name);
        }

        GroupMember? known = facts.Id.Length > 0 && facts.Instance is null ? group.Find(facts.Id) : group.FindInstance(facts.Instance);
        if (facts.Id.Length > 0 && known?.Facts.Id != facts.Id) { return JoinTicket.Refused(known is null ? StreamError.UnknownMemberId : StreamError.FencedInstanceId, facts.Id); }
        if (!group.Suits(facts, type, known)) { return JoinTicket.Refused(StreamError.InconsistentGroupProtocol, facts.Id); }
        if (group.State is { IsConsumerProtocol: true, Phase: GroupPhase.Empty })
        {
            group.State = group.State with { IsConsumerProtocol = false, Protocol = "" };
        }

        ConsumerSubscription? subscription = !group.State.IsConsumerProtocol ? ConsumerSubscription.None
            : type == Subscription.Consumers ? ClassicMembers.SubscriptionOf(facts) : null;
        if (subscription is null) { return JoinTicket.Refused(StreamError.InconsistentGroupProtocol, facts.Id); }
        if (!group.HasRoom(known, facts.Bytes + subscription.Bytes))
        {
            return JoinTicket.Refused(StreamError.GroupMaxSizeReached, facts.Id);
        }

        if (group.State.ProtocolType != type) { group.State = group.State with { ProtocolType = type }; }

        if (known is null)
        {
            bool isPromise = needsId && facts.Instance is null;
            GroupMember added = group.Add(state.Store, number => facts with { Id = NewId(state, group, number, facts), Protocols = isPromise ? [] : facts.Protocols });
            if (isPromise)
            {
                Rebalance.Renew(state, group, added);
                return JoinTicket.Refused(StreamError.MemberIdRequired, added.Facts.Id);
            }

            return Join(state, group, added);
        }

        if (group.State.IsConsumerProtocol)
        {
            if (facts.Id.Length == 0) { facts = facts with { Id = NextId(state, group, facts) }; }
            group.Put(state.Store, known, facts);
            return Join(state, group, known);
        }

        return facts.Id.Length == 0 ? Return(state, group, known, facts) : JoinAgain(state, group, known, facts);
    }

    private static JoinTicket Join(StreamState state, Group group, GroupMember member)
    {
        if (group.State.IsConsumerProtocol) { return ClassicMembers.Join(state, group, member); }
        int generation = group.State.Generation;
        Rebalance.Join(state, group, member);
        return new(StreamError.None, member.Facts.Id, group.State.Number, member.Number, generation + 1, IsLed: false);
    }

    private static JoinTicket JoinAgain(StreamState state, Group group, GroupMember member, MemberFacts facts)
    {
        bool isSame = member.Facts.Protocols.SequenceEqual(facts.Protocols);

        // The leader joins in a stable group if it has seen something that the parts depend on. Anybody else has only missed its answer.
        bool isCurrent = isSame && (group.State.Phase == GroupPhase.Syncing || (group.State.Phase == GroupPhase.Stable && group.State.Leader != member.Number));
        if (!isCurrent)
        {
            if (!isSame || member.Facts with { Protocols = facts.Protocols } != facts) { group.Put(state.Store, member, facts); }
            return Join(state, group, member);
        }

        Rebalance.Renew(state, group, member);
        return new(StreamError.None, member.Facts.Id, group.State.Number, member.Number, group.State.Generation, IsLed: false);
    }

    // Somebody comes back whose place is kept by a name (KIP-345). Who had it until now is shut out: its id is not known any more.
    private static JoinTicket Return(StreamState state, Group group, GroupMember member, MemberFacts facts)
    {
        string protocol = group.State.Protocol;
        bool isSame = facts.Knows(protocol) && Subscription.IsSame(group.State.ProtocolType, member.Facts.MetadataFor(protocol).Span, facts.MetadataFor(protocol).Span);
        group.Put(state.Store, member, facts with { Id = NextId(state, group, facts) });

        // While the leader divides, it does so for the old id: then all have to begin anew.
        if (!isSame || group.State.Phase != GroupPhase.Stable) { return Join(state, group, member); }

        // The member may now prefer another protocol, as in a rolling change of the assignor.
        if (state.Level >= FeatureLevel.KafkaValidation && Rebalance.Elect([.. group.Members]) != protocol)
        {
            return Join(state, group, member);
        }

        Rebalance.Renew(state, group, member);

        // If it leads, it must not divide anew: nobody would be told. So it is told that another one leads.
        return new(StreamError.None, member.Facts.Id, group.State.Number, member.Number, group.State.Generation, IsLed: true);
    }

    /// <summary>Returns a new member id, and wakes the requests that wait under an id that it replaces.</summary>
    internal static string NextId(StreamState state, Group group, MemberFacts facts)
    {
        group.State = group.State with { LastMember = group.State.LastMember + 1, Changes = group.State.Changes + 1 };
        return NewId(state, group, group.State.LastMember, facts);
    }

    // Never given twice: no number is, and the time is in it for states that are restored from a backup.
    private static string NewId(StreamState state, Group group, uint number, MemberFacts facts)
    {
        string id = string.Create(
            CultureInfo.InvariantCulture,
            $"{facts.Instance ?? facts.ClientId}-{state.Time:x}-{group.State.Number:x}-{number:x}");
        while (group.Find(id) is not null) { id += "-"; } // Members of the consumer protocol choose their own ids.
        return id;
    }
}

/// <summary>What became of a <see cref="JoinGroup"/>, and what its answer is found by.</summary>
/// <param name="Error">Why it was refused. With <see cref="StreamError.MemberIdRequired"/> it is to come again with the id.</param>
/// <param name="Member">The member's id.</param>
/// <param name="Group">The group's number.</param>
/// <param name="Number">The member's number in it.</param>
/// <param name="Generation">The answer is there when the group has come to it.</param>
/// <param name="IsLed">The member is told that another one leads.</param>
public readonly record struct JoinTicket(StreamError Error, string Member, uint Group, uint Number, int Generation, bool IsLed)
{
    /// <summary>Reads the reply.</summary>
    public static JoinTicket Read(ReadOnlySpan<byte> reply)
    {
        var reader = new ByteReader(reply);
        return new((StreamError)reader.U16(), reader.Text(), (uint)reader.VarUInt(), (uint)reader.VarUInt(), (int)reader.VarUInt(), reader.Bool());
    }

    /// <summary>Creates a refusal.</summary>
    public static JoinTicket Refused(StreamError error, string member) => new(error, member, 0, 0, 0, IsLed: false);

    internal void Write(ByteWriter to)
    {
        to.U16((ushort)Error);
        to.Text(Member);
        to.VarUInt(Group);
        to.VarUInt(Number);
        to.VarUInt((ulong)Generation);
        to.Bool(IsLed);
    }
}
