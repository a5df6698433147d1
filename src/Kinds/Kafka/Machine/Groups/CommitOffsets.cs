using Quorate.Core;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>A group tells how far it has come. group | generation | id | instance | kept for varint | offsets until the end. Reply, for each: error u16.</summary>
public static class CommitOffsets
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x24;

    /// <summary>First byte of the same command if it is a consumer's position, and not a deliberate reset.</summary>
    internal const byte ConsumerNumber = 0x2C;

    /// <summary>What a consumer gets for an offset that transactions own. No client retries or rejoins.</summary>
    private const StreamError Owned = StreamError.PolicyViolation;

    private const long DisputeWindow = 60 * 60 * 1000; // Automatic commits show themselves much sooner.
    private const long MostKeptFor = 100L * 365 * 24 * 60 * 60 * 1000;

    /// <summary>Writes the command.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="group">The group's name.</param>
    /// <param name="who">Whom the client says to be.</param>
    /// <param name="keptFor">Milliseconds; 0 or less: as long as all are.</param>
    /// <param name="offsets">How far it is.</param>
    /// <param name="isConsumer">Must be false below <see cref="FeatureLevel.OffsetWriters"/>.</param>
    public static void Write(
        ByteWriter to, string group, in MemberClaim who, long keptFor, IEnumerable<ToldOffset> offsets,
        bool isConsumer = false)
    {
        to.U8(isConsumer ? ConsumerNumber : Number);
        to.Text(group);
        who.Write(to);
        to.VarInt(keptFor);
        foreach (ToldOffset offset in offsets) { offset.Write(to); }
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply) =>
        Commit(ref command, state, reply, OffsetWriter.Other);

    internal static void ApplyOfConsumer(ref ByteReader command, StreamState state, ByteWriter reply) =>
        Commit(ref command, state, reply, OffsetWriter.Consumer);

    private static void Commit(ref ByteReader command, StreamState state, ByteWriter reply, OffsetWriter writer)
    {
        string name = command.Text();
        var who = MemberClaim.Read(ref command);
        long keptFor = Math.Clamp(command.VarInt(), 0, MostKeptFor);
        StreamError judged = OffsetBook.Judge(state, name, who, isTransactional: false);

        // A commit counts as a heartbeat in a classic group. In other groups, only heartbeats revoke partitions.
        // While the group is stable, the leader renews the sessions that it keeps.
        if (judged == StreamError.None
            && state.Groups.Find(state.Store, name) is { State.IsConsumerProtocol: false } group
            && group.Find(who.Id) is { } member
            && !(member.Standing.IsWatched && group.State.Phase == GroupPhase.Stable))
        {
            Rebalance.Renew(state, group, member);
        }

        HashSet<(string, int)>? staged = null;
        while (command.Remaining > 0)
        {
            var told = ToldOffset.Read(ref command);
            StreamError error = judged != StreamError.None ? judged : OffsetBook.Check(state, name, told);
            if (error == StreamError.None && writer == OffsetWriter.Consumer
                && OffsetBook.Find(state, name, told.Topic, told.Partition)
                    is { Writer: OffsetWriter.Transaction } owned)
            {
                error = owned.Offset == told.Offset ? StreamError.None : Owned;
                if (owned is { Inherited: > 0, IsDisputed: false } && state.Clock - owned.InheritedAt < DisputeWindow)
                {
                    OffsetBook.Replace(state, name, told.Topic, told.Partition, owned with { IsDisputed = true });
                }
            }
            else if (error == StreamError.None
                && OffsetBook.Commit(state, name, told, keptFor, who.Generation, writer, who.Id))
            {
                (staged ??= []).Add((told.Topic, told.Partition));
            }

            reply.U16((ushort)error);
        }

        if (staged is not null) { StagedOffsets.Supersede(state, name, staged); }
    }
}
