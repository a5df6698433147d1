using Quorate.Core;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>
/// Gives a transactional id to the producer that asks. Whoever had it is shut out, and what he left open is aborted. id | patience varuint, milliseconds | producer varint, epoch
/// varint: who asks, if he has the id already; else -1. Reply: error u16 | producer varint | epoch varint.
/// </summary>
public static class TakeTransactionalId
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x30;

    /// <summary>Longest time that a transaction may take, in milliseconds. Kafka's own is 15 minutes, but Flink's default wants an hour.</summary>
    public const int MostPatience = 24 * 60 * 60 * 1000;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, string id, int patience, long producer = -1, short epoch = -1)
    {
        to.U8(Number);
        to.Text(id);
        to.VarUInt((ulong)patience);
        to.VarInt(producer);
        to.VarInt(epoch);
    }

    /// <summary>Reads the reply.</summary>
    public static (StreamError Error, long Producer, short Epoch) ReadReply(ReadOnlySpan<byte> reply)
    {
        var reader = new ByteReader(reply);
        return ((StreamError)reader.U16(), reader.VarInt(), (short)reader.VarInt());
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        string id = command.Text();
        int patience = command.ReadCount(MostPatience);
        (long Producer, short Epoch) asker = (command.VarInt(), command.VarInt16());
        StreamError error = command.AtEnd && id.Length is > 0 and <= TransactionBook.MostIdCharacters ? patience > 0 ? StreamError.None : StreamError.InvalidTransactionTimeout : StreamError.InvalidRequest;
        Transaction? taken = error == StreamError.None ? Take(state, id, patience, asker) : null;
        if (error == StreamError.None && taken is null) { error = StreamError.InvalidProducerEpoch; }
        reply.U16((ushort)error);
        reply.VarInt(taken?.Producer ?? -1);
        reply.VarInt(taken?.Epoch ?? -1);
    }

    // src: TransactionMetadata.prepareIncrementProducerEpoch. Null: the asker has been shut out.
    private static Transaction? Take(StreamState state, string id, int patience, (long Producer, short Epoch) asker)
    {
        Transaction? known = TransactionBook.Find(state.Store, id);
        if (known is null)
        {
            state.IsHeadChanged = true;
            known = new Transaction { Producer = ++state.Head.LastProducer };
        }
        else if (asker.Producer >= 0 && asker == known.Before)
        {
            return known; // It has not heard the first answer.
        }
        else if (asker.Producer >= 0 && asker != (known.Producer, known.Epoch))
        {
            return null;
        }
        else
        {
            known = TransactionEnd.Fence(state, known, state.Time);
        }

        known = known with { Patience = patience, State = TransactionState.Empty, SeenAt = state.Clock, Before = asker.Producer >= 0 ? asker : (-1, -1) };
        TransactionBook.Put(state, id, known);
        return known;
    }
}
