using System.Text;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Confluent.Kafka;
using Quorate.Client;
using Quorate.Testing;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using Xunit;

namespace Quorate.Embedding.Tests.Testing;

/// <summary>
/// Consumers that acknowledge in transactions, on one member. Single quotes in JSON stand for double quotes.
/// </summary>
public sealed class QueueTransactionTests : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task A_redelivered_message_takes_effect_once_in_every_keyspace()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new() { Nodes = 1, Redis = true, Kafka = true, DynamoDb = true, Amqp = true, Output = ErrorWatch.Current.Read },
            Stop);
        await CallAsync(
            cluster.DynamoDbEndpoints[0], "DynamoDB_20120810.CreateTable",
            "{'TableName':'sales','BillingMode':'PAY_PER_REQUEST','KeySchema':[{'AttributeName':'id',"
            + "'KeyType':'HASH'}],'AttributeDefinitions':[{'AttributeName':'id','AttributeType':'S'}]}");
        using (IAdminClient kafka =
            new AdminClientBuilder(new AdminClientConfig { BootstrapServers = cluster.KafkaServers }).Build())
        {
            await kafka.CreateTopicsAsync([new() { Name = "sold", NumPartitions = 1 }]);
        }

        await using IConnection connection =
            await new ConnectionFactory { Uri = cluster.AmqpEndpoints[0] }.CreateConnectionAsync(Stop);
        await using IChannel channel = await connection.CreateChannelAsync(cancellationToken: Stop);
        await channel.QueueDeclareAsync("in", true, false, false, cancellationToken: Stop);
        await channel.QueueDeclareAsync("out", true, false, false, cancellationToken: Stop);
        var deliveries = Channel.CreateUnbounded<(ulong Tag, byte[] Receipt)>();
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += async (_, one) =>
            await deliveries.Writer.WriteAsync((one.DeliveryTag, (byte[])one.BasicProperties.Headers!["x-receipt"]!));
        await channel.BasicConsumeAsync(
            "in", autoAck: false, "", new Dictionary<string, object?> { ["x-receipts"] = true }, consumer, Stop);
        Assert.Equal(
            "200 {'committed':true,'parts':[{'keyspace':'amqp','results':[{'queues':1}]}]}",
            await PostAsync("{'keyspace':'amqp','then':[['publish','','in','tea']]}"));

        (ulong tag, byte[] stale) = await NextAsync();
        await channel.BasicNackAsync(tag, multiple: false, requeue: true, Stop);
        (tag, byte[] receipt) = await NextAsync();
        Assert.False(await SellAsync(stale, "out"));
        RefusedException refusal = await Assert.ThrowsAsync<RefusedException>(() => SellAsync(receipt, "missing"));
        Assert.Contains("the queue 'missing' does not exist", refusal.Message, StringComparison.Ordinal);
        Assert.True(await SellAsync(receipt, "out"));
        Assert.False(await SellAsync(receipt, "out"));

        // The delivery tag is still valid, and the channel stays open.
        await channel.BasicAckAsync(tag, multiple: false, Stop);
        Assert.Equal(1u, await channel.MessageCountAsync("out", Stop));

        // An SQS consumer takes the published message, and commits over HTTP.
        JsonNode received = await CallAsync(
            cluster.SqsEndpoints[0], "AmazonSQS.ReceiveMessage", "{'QueueUrl':'http://q/000000000000/out'}");
        string parts = "{'keyspace':'redis','then':[['INCR','sold']]},"
            + $"{{'keyspace':'amqp','then':[['ack','{received["Messages"]![0]!["ReceiptHandle"]}']]}}";
        Assert.Equal(
            "200 {'committed':true,'parts':[{'keyspace':'redis','results':[2]},{'keyspace':'amqp','results':[null]}]}",
            await PostAsync(parts));
        Assert.EndsWith(
            "'failed':[{'part':1,'keyspace':'amqp','operation':0}]}", await PostAsync(parts), StringComparison.Ordinal);

        PendingResult<RecordPosition>? record = null;
        await cluster.Client.RunTransactionAsync(
            async transaction =>
            {
                Assert.Equal(2, (await transaction.Redis("redis").ReadAsync("GET", "sold")).AsInt64());
                Dictionary<string, DynamoDbValue>? item =
                    await transaction.DynamoDb("dynamodb").GetAsync("sales", new() { ["id"] = "tea" }, "n", "m");
                Assert.Equal(1, item!["n"].AsNumber());
                record = transaction.Kafka("kafka").Produce("sold", key: null, "end");
            },
            Stop);
        Assert.Equal(1, record!.Value.Offset);

        await CallAsync(new(cluster.Endpoints[0], "v3/keyspace/create"), "", "{'name':'other','kind':'amqp'}");
        const string Publish = "'then':[['publish','','out','']]";
        Assert.StartsWith(
            "400 {'error':{'code':'invalid','message':'A transaction can use only one queue keyspace.",
            await PostAsync($"{{'keyspace':'amqp',{Publish}}},{{'keyspace':'other',{Publish}}}"),
            StringComparison.Ordinal);

        Task<(ulong, byte[])> NextAsync() =>
            deliveries.Reader.ReadAsync(Stop).AsTask().WaitAsync(Eventually.Deadline, Stop);

        async Task<bool> SellAsync(byte[] receipt, string next) => (await cluster.Client.RunTransactionAsync(
            async transaction =>
            {
                DynamoDbPart tables = transaction.DynamoDb("dynamodb");
                Dictionary<string, DynamoDbValue>? item = await tables.GetAsync("sales", new() { ["id"] = "tea" }, "n");
                tables.Put("sales", new() { ["id"] = "tea", ["n"] = (item?["n"].AsNumber() ?? 0) + 1 });
                transaction.Redis("redis").Execute("INCR", "sold");
                transaction.Kafka("kafka").Produce("sold", key: null, "tea");
                transaction.Queues("amqp").Acknowledge(receipt);
                transaction.Queues("amqp").Publish("", next, "tea", new() { Mandatory = true, MessageId = "m" });
            },
            Stop)).Committed;

        async Task<string> PostAsync(string parts)
        {
            using var body = new StringContent($"{{'parts':[{parts}]}}".Replace('\'', '"'));
            using HttpResponseMessage response =
                await _http.PostAsync(new Uri(cluster.Endpoints[0], "v1/transactions"), body, Stop);
            string answer = await response.Content.ReadAsStringAsync(Stop);
            return $"{(int)response.StatusCode} {answer.TrimEnd().Replace('"', '\'')}";
        }
    }

    private async Task<JsonNode> CallAsync(Uri endpoint, string target, string json)
    {
        using var body = new StringContent(json.Replace('\'', '"'), Encoding.UTF8, "application/x-amz-json-1.0");
        body.Headers.Add("X-Amz-Target", target);
        using HttpResponseMessage response = await _http.PostAsync(endpoint, body, Stop);
        return JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Stop))!;
    }
}
