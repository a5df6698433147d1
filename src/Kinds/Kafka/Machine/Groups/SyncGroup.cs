using Quorate.Core;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>
/// A member asks for its part; the leader brings those of all. group | generation | id | instance | parts until the end, each id and bytes. Reply: see <see cref="SyncTicket"/>,
/// with which <see cref="GroupQueries.AnswerSync"/> tells from a view whether the part is there.
/// </summary>
public static class SyncGroup
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x21;

    /// <summary>Writes the command.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="group">The group's name.</param>
    /// <param name="who">The member.</param>
    /// <param name="parts">Of all members, by their ids, if the member leads.</param>
    public static void Write(ByteWriter to, string group, in MemberClaim who, IEnumerable<(string Member, ReadOnlyMemory<byte> Part)> parts)
    {
        to.U8(Number);
        to.Text(group);
        who.Write(to);
        foreach ((string member, ReadOnlyMemory<byte> part) in parts)
        {
            to.Text(member);
            to.Bytes(part.Span);
        }
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        string name = command.Text();
        var who = MemberClaim.Read(ref command);
        Group? group = state.Groups.Find(state.Store, name);
        StreamError error = MemberClaim.Judge(group, who, out GroupMember? member);
        if (error == StreamError.None && group!.State.IsOpen) { error = StreamError.RebalanceInProgress; }
        new SyncTicket(error, group?.State.Number ?? 0, member?.Number ?? 0).Write(reply);
        if (error != StreamError.None) { return; }

        member!.Standing = member.Standing with { Synced = who.Generation };
        Rebalance.Renew(state, group!, member);
        if (group!.State.Phase != GroupPhase.Syncing || group.State.Leader != member.Number) { return; }
        var parts = new Dictionary<string, byte[]>(StringComparer.Ordinal);
        while (command.Remaining > 0) { parts[command.Text()] = command.Bytes().ToArray(); }
        foreach (GroupMember each in group.Members) { group.Assign(state.Store, each, parts.GetValueOrDefault(each.Facts.Id)); } // Who is left out gets nothing, not what it had.
        Rebalance.Settle(state, group);
    }
}

/// <summary>What became of a <see cref="SyncGroup"/>, and what its answer is found by.</summary>
/// <param name="Error">Why it was refused.</param>
/// <param name="Group">The group's number.</param>
/// <param name="Number">The member's number in it.</param>
public readonly record struct SyncTicket(StreamError Error, uint Group, uint Number)
{
    /// <summary>Reads the reply.</summary>
    public static SyncTicket Read(ReadOnlySpan<byte> reply)
    {
        var reader = new ByteReader(reply);
        return new((StreamError)reader.U16(), (uint)reader.VarUInt(), (uint)reader.VarUInt());
    }

    internal void Write(ByteWriter to)
    {
        to.U16((ushort)Error);
        to.VarUInt(Group);
        to.VarUInt(Number);
    }
}
