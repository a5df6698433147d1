using Quorate.Core;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>Whom somebody says to be who asks for something as a member.</summary>
/// <param name="Generation">The last that it knows; -1 if it is none.</param>
/// <param name="Id">The id that it was given; empty if it is none.</param>
/// <param name="Instance">The name under which its place is kept, or null.</param>
public readonly record struct MemberClaim(int Generation, string Id, string? Instance)
{
    /// <summary>Somebody who is no member: a tool, or a consumer that chooses its partitions itself.</summary>
    public bool IsNone => Generation < 0 && Id.Length == 0 && Instance is null;

    /// <summary>Reads it from a command.</summary>
    public static MemberClaim Read(ref ByteReader reader)
    {
        int generation = reader.VarInt32();
        string id = reader.Text();
        return new(generation, id, reader.Bool() ? reader.Text() : null);
    }

    /// <summary>Writes it to a command.</summary>
    public void Write(ByteWriter to)
    {
        to.VarInt(Generation);
        to.Text(Id);
        to.Bool(Instance is not null);
        if (Instance is not null) { to.Text(Instance); }
    }

    /// <summary>What is wrong with it; None if the group is there, and it is a member that knows the generation.</summary>
    internal static StreamError Judge(Group? group, in MemberClaim who, out GroupMember? member)
    {
        member = null;
        if (group is null) { return StreamError.UnknownMemberId; }
        StreamError error = group.Identify(who.Id, who.Instance, out member);
        if (error != StreamError.None) { return error; }
        if (!member!.Subscription.IsClassic) { return StreamError.UnknownMemberId; }
        int generation = group.State.IsConsumerProtocol ? member.Progress.Epoch : group.State.Generation;
        return who.Generation == generation ? StreamError.None : StreamError.IllegalGeneration;
    }
}
