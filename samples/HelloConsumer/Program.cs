// Adds each record of the topic "sales" to the revenue of its key in Redis, exactly once. With "quorate dev":
// quorate stream create sales -e 127.0.0.1:9092
// dotnet run --project samples/HelloConsumer -- http://127.0.0.1:2379
// echo tea:25 | kcat -b 127.0.0.1:9092 -P -t sales -K:
using System.Globalization;
using Quorate.Client;

using var client = new QuorateClient(args[0]);
using var stop = new CancellationTokenSource();
Console.CancelKeyPress += (_, press) =>
{
    press.Cancel = true;
    stop.Cancel();
};

await client.ConsumeAsync(
    MessageSource.Topic("kafka", "sales", group: "revenue"),
    async (message, transaction) =>
    {
        long amount = long.Parse(message.Text, CultureInfo.InvariantCulture);
        transaction.Redis("redis").HashIncrement("revenue", message.Key ?? "other", amount);
    },
    cancellationToken: stop.Token);
