using Quorate.Client;
using Shop.Common;

namespace Shop.Payments;

internal enum PaymentStatus
{
    Charged,
    Declined,
    Refunded,

    /// <summary>The refund arrived before the charge.</summary>
    Voided,
}

internal sealed record Payment(PaymentStatus Status, Charge? Charge);

internal sealed record Account(long Balance);

/// <summary>
/// Changes a balance and records the result under the idempotency key, in one transaction. The client runs a
/// transaction again if a key that it read has changed.
/// </summary>
internal sealed class Ledger(QuorateClient client)
{
    private const string Keyspace = "default";

    private static readonly Account NewAccount = new(Balance: 100_000_00);

    public async Task<Account> GetAccountAsync(string user) =>
        Read<Account>(await client.Kv.GetAsync(AccountKey(user))) ?? NewAccount;

    /// <summary>Charges an account once. A repeated call returns the status of the existing payment.</summary>
    public async Task<PaymentStatus> ChargeAsync(string key, Charge charge)
    {
        PaymentStatus status = default;
        await client.RunTransactionAsync(async transaction =>
        {
            EtcdPart keys = transaction.Etcd(Keyspace);
            if (Read<Payment>(await keys.GetAsync(PaymentKey(key))) is { } existing)
            {
                status = existing.Status;
                return;
            }

            bool isPaid = charge.Amount >= 0 && await TryAddAsync(keys, charge.User, -charge.Amount);
            status = isPaid ? PaymentStatus.Charged : PaymentStatus.Declined;
            keys.Put(PaymentKey(key), Json.Write(new Payment(status, charge)));
        });
        return status;
    }

    /// <summary>Refunds a charge once. If the charge has not arrived yet, this prevents it.</summary>
    public async Task RefundAsync(string key) => await client.RunTransactionAsync(async transaction =>
    {
        EtcdPart keys = transaction.Etcd(Keyspace);
        Payment? payment = Read<Payment>(await keys.GetAsync(PaymentKey(key)));
        if (payment is null)
        {
            keys.Put(PaymentKey(key), Json.Write(new Payment(PaymentStatus.Voided, null)));
        }
        else if (payment is { Status: PaymentStatus.Charged, Charge: { } charge })
        {
            await TryAddAsync(keys, charge.User, charge.Amount);
            keys.Put(PaymentKey(key), Json.Write(payment with { Status = PaymentStatus.Refunded }));
        }
    });

    private static async Task<bool> TryAddAsync(EtcdPart keys, string user, long amount)
    {
        long balance = (Read<Account>(await keys.GetAsync(AccountKey(user))) ?? NewAccount).Balance + amount;
        if (balance < 0) { return false; }
        keys.Put(AccountKey(user), Json.Write(new Account(balance)));
        return true;
    }

    private static T? Read<T>(KeyValue? item) => item is null ? default : Json.Read<T>(item.Value.ToString());

    private static string AccountKey(string user) => $"payments/accounts/{user}";

    private static string PaymentKey(string key) => $"payments/charges/{key}";
}
