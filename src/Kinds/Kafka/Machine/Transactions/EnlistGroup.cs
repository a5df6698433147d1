using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>Says of which consumer group a transaction is going to move offsets; begins it if none is open. id | producer varint | epoch varint | group. Reply: <see cref="TransactionReply"/>.</summary>
public static class EnlistGroup
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x32;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, string id, long producer, short epoch, string group)
    {
        to.U8(Number);
        to.Text(id);
        to.VarInt(producer);
        to.VarInt(epoch);
        to.Text(group);
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        string id = command.Text();
        (long producer, short epoch) = (command.VarInt(), command.VarInt16());
        string group = command.Text();
        Transaction? transaction = TransactionBook.Find(state.Store, id);
        StreamError error = command.AtEnd ? TransactionBook.JudgeBegin(transaction, producer, epoch) : StreamError.InvalidRequest;
        if (error == StreamError.None && group.Length is 0 or > GroupBook.MostNameCharacters) { error = StreamError.InvalidGroupId; }
        if (error == StreamError.None) { error = state.Access.Judge(AclOperation.Read, AclResource.Group, group); }
        if (error == StreamError.None)
        {
            transaction = EnlistPartitions.Begin(state, transaction!);
            if (!transaction.Groups.Contains(group)) { transaction = transaction with { Groups = transaction.Groups.Add(group) }; }
            TransactionBook.Put(state, id, transaction);
        }

        TransactionReply.Write(reply, transaction, error);
    }
}
