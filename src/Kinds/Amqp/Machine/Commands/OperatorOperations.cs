using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The operations that only the management API sends. They need feature level 26.</summary>
public static class OperatorOperations
{
    /// <summary>Ends a connection, if it exists. Only root may end that of another user.</summary>
    public static void EvictConnection(this BatchWriter batch, long id) => batch.Add(Op.EvictConnection).VarInt(id);

    /// <summary>Makes a dead letter of a received message, unless the receipt is stale.</summary>
    public static void RejectReceived(this BatchWriter batch, string queue, Receipt receipt)
    {
        ByteWriter to = batch.Add(Op.RejectReceived);
        to.Text(queue);
        receipt.Write(to);
    }

    internal static OpResult EvictConnection(QueueState state, ref ByteReader from)
    {
        long id = from.VarInt();
        if (!from.AtEnd || !state.Has(FeatureLevel.QueueOperatorCalls)) { return Refusals.Malformed; }
        if (!state.Rights.IsRoot && state.Sessions.Connection(id) is { } found
            && found.Caller.User != state.Caller.User)
        {
            return Refusals.Denied(state, "configure", "the connection");
        }

        state.Sessions.Evict(connection => connection.Id == id);
        return default;
    }

    internal static OpResult RejectReceived(QueueState state, ref ByteReader from)
    {
        (string name, var receipt) = (from.CleanName(), Receipt.Read(ref from));
        if (!from.AtEnd || !state.Has(FeatureLevel.QueueOperatorCalls)) { return Refusals.Malformed; }
        if (Guards.FindQueue(state, name, Need.Read, out LiveQueue queue) is { } refusal) { return refusal; }
        if (receipt.Owner != queue.Id || QueueQueries.Taken(state.Store, receipt) is not { } taken)
        {
            return new(Outcome.Nothing);
        }

        state.Dispatcher.Reject(taken);
        return default;
    }
}
