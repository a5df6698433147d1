using Quorate.Core;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>An operator aborts an open transaction, and shuts its producer out. id | producer varint | epoch varint. Reply: <see cref="TransactionReply"/>.</summary>
public static class AbortHung
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x35;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, string id, long producer, short epoch)
    {
        to.U8(Number);
        to.Text(id);
        to.VarInt(producer);
        to.VarInt(epoch);
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        string id = command.Text();
        (long producer, short epoch) = (command.VarInt(), command.VarInt16());
        Transaction? transaction = TransactionBook.Find(state.Store, id);
        StreamError error = command.AtEnd ? TransactionBook.Judge(transaction, producer, epoch) : StreamError.InvalidRequest;
        if (error == StreamError.None && transaction!.State != TransactionState.Ongoing) { error = StreamError.InvalidTransactionState; }
        if (error == StreamError.None) { TransactionBook.Put(state, id, TransactionEnd.Fence(state, transaction!, state.Time)); }
        TransactionReply.Write(reply, transaction, error);
    }
}
