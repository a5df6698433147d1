using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>
/// Offsets that a consumer group is to have if the transaction is committed. id | producer varint | epoch varint | heard varint: see <see cref="TransactionReply"/> | group | who has
/// consumed | offsets until the end. Reply: <see cref="TransactionReply"/>, an error for each offset.
/// </summary>
public static class StageOffsets
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x33;

    /// <summary>Writes the command.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="id">The transactional id.</param>
    /// <param name="producer">Its producer.</param>
    /// <param name="epoch">The producer's epoch.</param>
    /// <param name="heard">The transaction of which the client has heard at the connection that this came by.</param>
    /// <param name="group">The group's name.</param>
    /// <param name="who">The member that has consumed.</param>
    /// <param name="offsets">At least one.</param>
    public static void Write(ByteWriter to, string id, long producer, short epoch, long heard, string group, in MemberClaim who, IEnumerable<ToldOffset> offsets)
    {
        to.U8(Number);
        to.Text(id);
        to.VarInt(producer);
        to.VarInt(epoch);
        to.VarInt(heard);
        to.Text(group);
        who.Write(to);
        foreach (ToldOffset offset in offsets) { offset.Write(to); }
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        string id = command.Text();
        (long producer, short epoch) = (command.VarInt(), command.VarInt16());
        long heard = command.VarInt();
        string group = command.Text();
        var who = MemberClaim.Read(ref command);
        var offsets = new List<ToldOffset>();
        while (command.Remaining > 0) { offsets.Add(ToldOffset.Read(ref command)); }
        Transaction? transaction = TransactionBook.Find(state.Store, id);
        StreamError error = command.Failed ? StreamError.InvalidRequest : TransactionBook.Judge(transaction, producer, epoch);
        if (error == StreamError.None && (transaction!.State != TransactionState.Ongoing || !transaction.Groups.Contains(group))) { error = StreamError.InvalidTransactionState; }
        if (error == StreamError.None) { error = state.Access.Judge(AclOperation.Read, AclResource.Group, group); }
        if (error == StreamError.None) { error = OffsetBook.Judge(state, group, who, isTransactional: true); }
        if (error == StreamError.None)
        {
            bool setsBack = StagedOffsets.AreBehind(state, group, producer, offsets);
            if (heard != transaction!.Turn && (setsBack || !IsHarmless(state, transaction, heard, group, who))) { error = StreamError.ConcurrentTransactions; }
            else if (setsBack) { TransactionBook.Put(state, id, transaction with { LastUndone = transaction.Turn }); }
        }

        StreamError[] errors = [.. offsets.Select(offset => error != StreamError.None ? error : OffsetBook.Check(state, group, offset))];
        ToldOffset[] good = [.. offsets.Where((_, i) => errors[i] == StreamError.None)];
        if (good.Length > 0) { StagedOffsets.Add(state, group, producer, good); }
        TransactionReply.Write(reply, transaction, errors);
    }

    // Whether offsets that set none back do no harm, though they may be of an earlier transaction. If that was committed the group is as far already; one that was not must have been over
    // when the client was heard at that connection. And the partitions must still be the client's: of a group with members he has to say who he is.
    private static bool IsHarmless(StreamState state, Transaction transaction, long heard, string group, in MemberClaim who) =>
        (transaction.LastUndone == 0 || heard > transaction.LastUndone) && (!who.IsNone || state.Groups.Find(state.Store, group)?.Members.Any() != true);
}
