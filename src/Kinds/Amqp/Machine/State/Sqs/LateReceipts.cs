using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Lets an SQS message's last receipt find it in the dead-letter queue, until it is received there.</summary>
/// <remarks>
/// In Amazon SQS the most recent receipt deletes a message also after its visibility timeout. One row leads from the
/// receipt to the dead letter and another leads back, so that both end with the dead letter.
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

    private static byte[] Key(long queue, long number) => Rows.Key(RowKind.LateReceipt, queue, number);

    private static void Put(QueueState state, byte[] key, long queue, long number)
    {
        ByteWriter value = state.Scratch;
        value.Numbers(queue, number);
        state.Store.Put(key, value.Written);
    }
}
