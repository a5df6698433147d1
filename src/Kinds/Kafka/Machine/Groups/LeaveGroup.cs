using Quorate.Core;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>Members leave: themselves, or put out by a tool. group | each, until the end: id | instance. Reply, for each: error u16.</summary>
public static class LeaveGroup
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x23;

    /// <summary>Writes the command.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="group">The group's name.</param>
    /// <param name="members">Who: an id, or only the name under which a place is kept.</param>
    public static void Write(ByteWriter to, string group, IEnumerable<(string Id, string? Instance)> members)
    {
        to.U8(Number);
        to.Text(group);
        foreach ((string id, string? instance) in members) { new MemberClaim(0, id, instance).Write(to); }
    }

    /// <summary>Reads what became of each.</summary>
    public static List<StreamError> ReadReply(ReadOnlySpan<byte> reply)
    {
        var errors = new List<StreamError>();
        var reader = new ByteReader(reply);
        while (reader.Remaining > 0) { errors.Add((StreamError)reader.U16()); }
        return errors;
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        Group? group = state.Groups.Find(state.Store, command.Text());
        while (command.Remaining > 0)
        {
            var who = MemberClaim.Read(ref command);
            GroupMember? member = who.Instance is null ? group?.Find(who.Id) : group?.FindInstance(who.Instance);
            StreamError error = member is null ? StreamError.UnknownMemberId : who.Id.Length > 0 && who.Id != member.Facts.Id ? StreamError.FencedInstanceId : StreamError.None;
            if (error == StreamError.None) { Rebalance.Remove(state, group!, member!); }
            reply.U16((ushort)error);
        }
    }
}
