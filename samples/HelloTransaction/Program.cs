// Sells tea. One commit changes a DynamoDB item and a Redis key, and appends a Kafka record. With "quorate dev":
// dotnet run --project samples/HelloTransaction -- http://127.0.0.1:2379 http://127.0.0.1:8000 127.0.0.1:9092
using System.Globalization;
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Amazon.Runtime;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Quorate.Aws;
using Quorate.Client;

using var quorate = new QuorateClient(args[0]);
using var tables = new AmazonDynamoDBClient(
    new BasicAWSCredentials("dev", "dev"), new AmazonDynamoDBConfig().UseQuorate(args[1]));
await CreateTableAndTopicAsync();
await tables.PutItemAsync("shelf", new() { ["id"] = new("tea"), ["stock"] = new() { N = "5" } });

// The stock suffices for the first sale only. The second one changes nothing in any keyspace.
await SellAsync(3);
await SellAsync(3);

async Task SellAsync(int count)
{
    try
    {
        var (left, sold, record) = await quorate.TransactAsync(async transaction =>
        {
            DynamoDbPart items = transaction.DynamoDb("dynamodb");
            Dictionary<string, AttributeValue>? tea = await items.GetItemAsync("shelf", new() { ["id"] = new("tea") });
            int stock = tea is null ? 0 : int.Parse(tea["stock"].N, CultureInfo.InvariantCulture);
            if (tea is null || stock < count) { transaction.Abort($"only {stock} left"); }

            tea["stock"].N = $"{stock - count}";
            items.PutItem("shelf", tea);
            return (
                stock - count,
                transaction.Redis("redis").Increment("sold:tea", count),
                transaction.Kafka("kafka").Produce("sales", "tea", $"{count}"));
        });
        Console.WriteLine($"committed: stock {left}, sold {sold.Value}, record at offset {record.Value.Offset}");
    }
    catch (TransactionAbortedException abort)
    {
        Console.WriteLine($"aborted: {abort.Reason}");
    }
}

async Task CreateTableAndTopicAsync()
{
    if ((await tables.ListTablesAsync()).TableNames?.Contains("shelf") != true)
    {
        await tables.CreateTableAsync(
            "shelf", [new("id", KeyType.HASH)], [new("id", ScalarAttributeType.S)], new(1, 1));
    }

    using IAdminClient kafka = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = args[2] }).Build();
    try
    {
        await kafka.CreateTopicsAsync([new() { Name = "sales", NumPartitions = 1 }]);
    }
    catch (CreateTopicsException e) when (e.Results[0].Error.Code == ErrorCode.TopicAlreadyExists)
    {
        // An earlier run has created it.
    }
}
