// Sells tea. One commit changes a DynamoDB item and a Redis key, and appends a Kafka record. With "quorate dev":
// dotnet run --project samples/HelloTransaction -- http://127.0.0.1:2379 http://127.0.0.1:8000 127.0.0.1:9092
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Amazon.Runtime;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Quorate.Aws;
using Quorate.Client;

using var quorate = new QuorateClient(args[0].Split(','));
using var tables = new AmazonDynamoDBClient(
    new BasicAWSCredentials("dev", "dev"), new AmazonDynamoDBConfig().UseQuorate(args[1]));
await CreateTableAndTopicAsync();
await tables.PutItemAsync("shelf", new() { ["id"] = new("tea"), ["stock"] = new() { N = "5" } });

// The stock suffices for the first sale only. The second one changes nothing in any keyspace.
await SellAsync(3);
await SellAsync(3);

async Task SellAsync(int count)
{
    PendingResult<RedisReply>? sold = null;
    PendingResult<RecordPosition>? record = null;
    TransactionResult result = await quorate.RunTransactionAsync(transaction =>
    {
        DynamoDbPart items = transaction.DynamoDb("dynamodb");
        items.Require("shelf", new() { ["id"] = "tea" }, "stock >= :n", new() { [":n"] = count });
        items.Update("shelf", new() { ["id"] = "tea" }, "SET stock = stock - :n", new() { [":n"] = count });
        sold = transaction.Redis("redis").Execute("INCRBY", "sold:tea", $"{count}");
        record = transaction.Kafka("kafka").Produce("sales", "tea", $"sold {count}");
        return Task.CompletedTask;
    });

    GetItemResponse tea = await tables.GetItemAsync("shelf", new() { ["id"] = new("tea") }, consistentRead: true);
    Console.WriteLine(result.Committed
        ? $"committed: stock {tea.Item["stock"].N}, sold {sold!.Value}, record at offset {record!.Value.Offset}"
        : $"refused: stock {tea.Item["stock"].N}");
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
