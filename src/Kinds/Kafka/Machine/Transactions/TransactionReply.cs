using Quorate.Core;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>
/// The reply to commands on open transactions: turn varuint | error u16 for each thing asked for. The turn is the number of the transaction that was open, or had been, when the
/// command was done.
/// </summary>
/// <remarks>
/// A request that was held back on an old connection may arrive when its producer is in the next transaction: Kafka ends, or adds to, that one (KAFKA-17754). Here the commands
/// that could do harm name the turn of which the client at their connection has heard, and another one's are refused so that a client that is still there asks again.
/// </remarks>
/// <param name="Turn">The transaction.</param>
/// <param name="Errors">What became of each thing.</param>
public readonly record struct TransactionReply(long Turn, StreamError[] Errors)
{
    /// <summary>Reads it.</summary>
    public static TransactionReply Read(ReadOnlySpan<byte> reply)
    {
        var reader = new ByteReader(reply);
        long turn = (long)reader.VarUInt();
        var errors = new StreamError[reader.Remaining / 2];
        for (int i = 0; i < errors.Length; i++) { errors[i] = (StreamError)reader.U16(); }
        return new(turn, errors);
    }

    /// <summary>Writes it.</summary>
    internal static void Write(ByteWriter to, Transaction? transaction, params ReadOnlySpan<StreamError> errors)
    {
        to.VarUInt((ulong)(transaction?.Turn ?? 0));
        foreach (StreamError error in errors) { to.U16((ushort)error); }
    }
}
