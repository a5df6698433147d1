using System.Security.Cryptography;
using System.Text;
using Quorate.Client;
using Shop.Common;

namespace Shop.Orders;

/// <summary>The step <c>dispatch</c>. It gives a packed order its tracking number.</summary>
internal sealed class Dispatch(Queues queues, QuorateClient client, OrderTable orders, ILogger<Dispatch> log)
    : QueueConsumer<Parcel>(queues, client, Parcel.DispatchQueue, log)
{
    protected override void Handle(Parcel message, QuorateTransaction transaction) => transaction.Tables().Update(
        orders.Name, new() { ["id"] = message.Order }, "SET tracking = :label", new() { [":label"] = Label(message) });

    // This bug is deliberate. It turns a parcel for Curaçao into a poison message, which fails at every delivery.
    private static string Label(Parcel parcel) => Ascii.IsValid(parcel.Country)
        ? RandomNumberGenerator.GetHexString(10)
        : throw new FormatException($"The label printer cannot print '{parcel.Country}'.");
}
