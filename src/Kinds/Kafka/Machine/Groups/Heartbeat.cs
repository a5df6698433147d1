using Quorate.Core;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>
/// A member gives a sign of life, and hears whether it has to join anew. group | generation | id | instance. Reply: error u16. Most of what groups do: it writes one row of a few
/// bytes, and the agenda stays as it is.
/// </summary>
public static class Heartbeat
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x22;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, string group, in MemberClaim who)
    {
        to.U8(Number);
        to.Text(group);
        who.Write(to);
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        Group? group = state.Groups.Find(state.Store, command.Text());
        StreamError error = MemberClaim.Judge(group, MemberClaim.Read(ref command), out GroupMember? member);
        if (error == StreamError.None)
        {
            Rebalance.Renew(state, group!, member!);
            if (group!.State.IsConsumerProtocol ? ClassicMembers.MustRejoin(state, group, member!) : group.State.IsOpen)
            {
                error = StreamError.RebalanceInProgress;
            }
        }

        reply.U16((ushort)error);
    }
}
