using Quorate.Client;
using Shop.Common;

namespace Shop.Inventory;

/// <summary>The step <c>pack</c>. It counts the packed items, and passes the parcel on to the next queue.</summary>
internal sealed class Packing(Queues queues, QuorateClient client, ILogger<Packing> log)
    : QueueConsumer<Parcel>(queues, client, Parcel.PackQueue, log)
{
    // The addition needs no idempotency key, because it commits together with the acknowledgement.
    protected override void Handle(Parcel message, QuorateTransaction transaction)
    {
        foreach ((string product, int quantity) in message.Lines)
        {
            transaction.Tables().Update(
                Warehouse.StockTable, new() { ["id"] = product }, "ADD packed :n", new() { [":n"] = quantity });
        }

        Queues.Publish(transaction, Parcel.DispatchQueue, message);
    }
}
