using Quorate.Core;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>Commits or aborts the open transaction. id | producer varint | epoch varint | heard varint: see <see cref="TransactionReply"/> | commits u8. Reply: <see cref="TransactionReply"/>.</summary>
public static class EndTransaction
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x34;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, string id, long producer, short epoch, long heard, bool commits)
    {
        to.U8(Number);
        to.Text(id);
        to.VarInt(producer);
        to.VarInt(epoch);
        to.VarInt(heard);
        to.Bool(commits);
    }

    /// <summary>Appends the condition that the keyspace is unsharded. It needs feature level 26.</summary>
    public static void RequireOneShard(ByteWriter to) => to.Bool(true);

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        string id = command.Text();
        (long producer, short epoch) = (command.VarInt(), command.VarInt16());
        long heard = command.VarInt();
        bool commits = command.Bool();
        bool needsOneShard = command.Remaining > 0 && command.Bool();
        Transaction? transaction = TransactionBook.Find(state.Store, id);
        StreamError error = command.AtEnd ? TransactionBook.Judge(transaction, producer, epoch) : StreamError.InvalidRequest;
        if (error == StreamError.None) { error = Judge(transaction!, heard, commits); }
        if (error == StreamError.None && needsOneShard && !state.IsUnsharded)
        {
            error = StreamError.ConcurrentTransactions;
        }

        if (error == StreamError.None && transaction!.State == TransactionState.Ongoing)
        {
            TransactionBook.Put(state, id, TransactionEnd.Do(state, transaction, commits, epoch, state.Time));
        }

        TransactionReply.Write(reply, transaction, error);
    }

    // A client that has not heard the answer asks again: then it has ended already, in the same way.
    private static StreamError Judge(Transaction transaction, long heard, bool commits) => transaction.State switch
    {
        TransactionState.Ongoing => heard == transaction.Turn ? StreamError.None : StreamError.ConcurrentTransactions,
        TransactionState.CompleteCommit when commits => StreamError.None,
        TransactionState.CompleteAbort when !commits => StreamError.None,
        _ => StreamError.InvalidTransactionState,
    };
}
