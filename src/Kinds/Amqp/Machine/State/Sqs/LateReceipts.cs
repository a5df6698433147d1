using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Lets an SQS receipt find its message after the visibility timeout, as in Amazon SQS.</summary>
/// <remarks>
/// While a message is in flight again, a row leads from its order to that delivery. The last receipt also finds it in
/// the dead-letter queue, until it is received there. One row leads from the receipt to the dead letter and another
/// leads back, so that both end with the dead letter.
/// </remarks>
internal static class LateReceipts
{
    /// <summary>Follows a message that has just moved out of its queue.</summary>
    public static void Add(QueueState state, LiveQueue source, in Entry moved)
    {
        long letter = state.Publisher.LastNumber;
        if (state.Has(FeatureLevel.SqsDetails) && source.Settings.IsSqs && moved.Owner == source.Id
            && source.Host.Queues.GetValueOrDefault(source.Settings.DeadLetterKey ?? "") is { } target
            && state.Backlog.FindWaiting(target.Id, Entry.OrderOf(0, letter)) is not null)
        {
            Put(state, Key(source.Id, moved.Delivery), target.Id, letter);
            Put(state, Key(0, letter), source.Id, moved.Delivery);
        }
    }

    /// <summary>Follows a message that is now in flight, if it has earlier receipts.</summary>
    public static void NoteTaken(QueueState state, in Entry taken)
    {
        if (!IsFollowed(state, taken)) { return; }
        ByteWriter value = state.Scratch;
        value.VarInt(taken.Delivery);
        state.Store.Put(RedeliveryKey(taken.Receipt), value.Written);
    }

    public static void NoteUntaken(QueueState state, in Entry taken)
    {
        if (IsFollowed(state, taken)) { state.Store.Delete(RedeliveryKey(taken.Receipt)); }
    }

    /// <summary>Returns the message of a receipt whose delivery has ended. It has a deadline if in flight.</summary>
    public static Entry? FindAnywhere(QueueState state, Receipt receipt)
    {
        Entry? entry = Memos.Find(state.Store, RedeliveryKey(receipt)) is [long delivery]
            ? QueueQueries.Taken(state.Store, receipt with { Delivery = delivery })
            : state.Backlog.FindWaiting(receipt.Owner, receipt.Order);
        return receipt.Channel == 0 && entry is { Deliveries: > 0 } found && receipt.Delivery <= found.Delivery
            ? found
            : Find(state, receipt);
    }

    public static bool IsRedeliveryKey(ReadOnlySpan<byte> key) => key.Length == 1 + (3 * sizeof(long));

    /// <summary>Returns the dead letter whose last receipt this is, or null.</summary>
    public static Entry? Find(QueueState state, Receipt receipt) =>
        receipt.Channel == 0 && state.Topology.Queue(receipt.Owner) is not null
        && Memos.Find(state.Store, Key(receipt.Owner, receipt.Delivery)) is [long target, long letter]
        && state.Backlog.FindWaiting(target, Entry.OrderOf(0, letter)) is { Deliveries: 0 } entry
            ? entry
            : null;

    public static void Forget(QueueState state, in Entry letter)
    {
        if (Memos.Find(state.Store, Key(0, letter.Message)) is not [long source, long delivery]) { return; }
        state.Store.Delete(Key(0, letter.Message));
        state.Store.Delete(Key(source, delivery));
    }

    private static bool IsFollowed(QueueState state, in Entry taken) =>
        taken is { Channel: 0, IsRedelivered: true } && state.Has(FeatureLevel.AmazonQueueRules);

    private static byte[] RedeliveryKey(Receipt receipt) =>
        Rows.Key(RowKind.LateReceipt, receipt.Owner, 0, receipt.Order);

    private static byte[] Key(long queue, long number) => Rows.Key(RowKind.LateReceipt, queue, number);

    private static void Put(QueueState state, byte[] key, long queue, long number)
    {
        ByteWriter value = state.Scratch;
        value.Numbers(queue, number);
        state.Store.Put(key, value.Written);
    }
}
