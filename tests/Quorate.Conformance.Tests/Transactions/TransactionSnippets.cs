using Quorate.Client;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>The C# code of README.md and docs/transactions.md. <see cref="TransactApiTests"/> runs it.</summary>
internal static class TransactionSnippets
{
    public static async Task Readme(string[] args)
    {
        using var client = new QuorateClient(args[0]); // http://127.0.0.1:2379
        await client.TransactAsync(async transaction =>
        {
            transaction.Redis("redis").Set("order:17", "paid");
            transaction.Kafka("kafka").Produce("orders", key: "17", value: "order 17 is paid");
        });
    }

    public static async Task<int> Guide(string[] args)
    {
        using var client = new QuorateClient(args[0]); // http://127.0.0.1:2379
        int left = await client.TransactAsync(async transaction =>
        {
            KeyValue? found = await transaction.Etcd("default").GetAsync("stock/12");
            int stock = found is null ? 0 : int.Parse(found.Value.ToString(), provider: null);
            if (stock == 0) { transaction.Abort("sold out"); }

            transaction.Etcd("default").Put("stock/12", $"{stock - 1}");
            transaction.Redis("redis").HashSet("cart:9", "state", "paid");
            transaction.Kafka("kafka").Produce("sales", key: "4711", value: "25");
            return stock - 1;
        });
        return left;
    }
}
