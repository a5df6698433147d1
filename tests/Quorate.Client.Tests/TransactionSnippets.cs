namespace Quorate.Client.Tests;

/// <summary>The code of docs/transactions.md, so that it compiles. <see cref="SnippetTests"/> compares.</summary>
internal static class TransactionSnippets
{
    public static async Task Order()
    {
        using var client = new QuorateClient("http://127.0.0.1:2379");
        await client.RunTransactionAsync(async transaction =>
        {
            KeyValue? stock = await transaction.Etcd("default").GetAsync("stock/12");
            int left = stock is null ? 0 : int.Parse(stock.Value.ToString(), provider: null);
            if (left == 0) { return; }

            transaction.Etcd("default").Put("stock/12", $"{left - 1}");
            transaction.Redis("redis").Execute("HSET", "cart:9", "state", "paid");
            transaction.Kafka("kafka").Produce("orders", key: "4711", value: "paid");
        });
    }
}
