using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Simulation;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.SampleCalls;

namespace Quorate.Cli.Tests.Kinds.Ageing;

/// <summary>What the manual does with queues, through AMQP and SQS.</summary>
internal static class QueueRecipes
{
    private const byte Passive = 1, Durable = 2, NoBits = 0;
    private const int TwoDays = 2 * 24 * 3_600_000;

    [Recipe("amqp", "protocols/queues.md#confirm-publishes")]
    public static async IAsyncEnumerable<Age> ExpiringMessages(RecipeClient client)
    {
        await SendAsync(
            client, Declare("big", new() { ["x-message-ttl"] = RecipeClient.BallastSeconds * 1000 }),
            Join(client.Ballast.Select(static value => Publish("", "big", value))));
        await ExpectAsync(client, "big", 3);
        yield return Age.EightDays;
        await ExpectAsync(client, "big", 3);
        yield return Age.Month;
        await ExpectAsync(client, "big", 0);
    }

    [Recipe("amqp", "protocols/queues.md#retry-messages-and-keep-dead-letters")]
    public static async IAsyncEnumerable<Age> DeadLetters(RecipeClient client)
    {
        var arguments = new SimTable
        {
            ["x-message-ttl"] = TwoDays,
            ["x-dead-letter-exchange"] = "",
            ["x-dead-letter-routing-key"] = "orders.dead",
        };
        await SendAsync(client, Declare("orders.dead", []), Declare("orders", arguments), Publish("", "orders", "17"));
        foreach (Age age in Enum.GetValues<Age>())
        {
            yield return age;
            await ExpectAsync(client, "orders", age <= Age.Day ? 1 : 0);
            await ExpectAsync(client, "orders.dead", age <= Age.Day ? 0 : 1);
        }
    }

    [Recipe("amqp", "protocols/queues.md#delay-messages")]
    public static async IAsyncEnumerable<Age> DelayedMessage(RecipeClient client)
    {
        var direct = new SimTable { ["x-delayed-type"] = "direct" };
        await SendAsync(
            client, Encode(Method.ExchangeDeclare, SimFrames.Ticket, "later", "x-delayed-message", Durable, direct),
            Declare("reminders", []),
            Encode(Method.QueueBind, SimFrames.Ticket, "reminders", "later", "key", NoBits, new SimTable()),
            SimFrames.Publish("later", "key", new("remind", paddingBytes: 0) { DelayMillis = TwoDays }));
        yield return Age.Day;
        await ExpectAsync(client, "reminders", 0);
        yield return Age.EightDays;
        await ExpectAsync(client, "reminders", 1);
    }

    [Recipe("amqp", "protocols/queues.md#use-sqs-clients")]
    public static async IAsyncEnumerable<Age> FifoQueue(RecipeClient client)
    {
        const string Queue = "jobs.fifo";
        await SqsAsync(client, "CreateQueue", Queue, ",'Attributes':{'FifoQueue':'true','VisibilityTimeout':'3600'}");
        await SendJobAsync();
        await SendJobAsync();
        await ReceiveAsync(client, Queue);
        yield return Age.TenMinutes;
        Assert.Null(await ReceiveAsync(client, Queue));
        yield return Age.Day;
        Assert.NotNull(await ReceiveAsync(client, Queue));
        yield return Age.EightDays;
        Assert.Null(await ReceiveAsync(client, Queue));
        yield return Age.Month;
        await SendJobAsync();
        Assert.NotNull(await ReceiveAsync(client, Queue));

        Task<JsonNode> SendJobAsync() => SqsAsync(
            client, "SendMessage", Queue, ",'MessageBody':'job','MessageGroupId':'g','MessageDeduplicationId':'d'");
    }

    [Recipe("amqp", "protocols/sns.md#fan-out-to-queues")]
    public static async IAsyncEnumerable<Age> FifoTopic(RecipeClient client)
    {
        string publish = SnsForms.Publish("news.fifo", "hello") + "&MessageGroupId=g&MessageDeduplicationId=d";
        await SqsAsync(client, "CreateQueue", "billing");
        await AmqpRemovals.SendFormsAsync(
            client.Connection,
            "Action=CreateTopic&Name=news.fifo&Attributes.entry.1.key=FifoTopic&Attributes.entry.1.value=true",
            SnsForms.Subscribe("news.fifo", "billing"), publish, publish);
        yield return Age.Day;
        await ExpectAsync(client, "billing", 1);
        yield return Age.EightDays;
        await ExpectAsync(client, "billing", 0);
        yield return Age.Month;
        await AmqpRemovals.SendFormsAsync(client.Connection, publish);
        await ExpectAsync(client, "billing", 1);
    }

    [Recipe("amqp", "protocols/queues.md#make-a-message-take-effect-once")]
    public static async IAsyncEnumerable<Age> AcknowledgingTransaction(RecipeClient client)
    {
        RecipeClient redis = client.In("redis-placed");
        await SqsAsync(client, "CreateQueue", "sales");
        Assert.Equal("25", await SellAsync("first"));
        yield return Age.Day;
        Assert.Null(await ReceiveAsync(client, "sales"));
        yield return Age.Month;
        Assert.Equal("50", await SellAsync("second"));

        async Task<string> SellAsync(string id)
        {
            await client.CommitAsync($"publish-{id}", client.Part("['publish','','sales','25']"));
            JsonNode? sale = null;
            await Eventually.TrueAsync(async () => (sale = await ReceiveAsync(client, "sales")) is not null);
            return await client.CommitAsync(
                id, redis.Part($"['INCRBY','{client.Keyspace}',{sale!["Body"]}]"),
                client.Part($"['ack','{sale["ReceiptHandle"]}']"));
        }
    }

    [Recipe("amqp-plain", "protocols/queues.md#handle-failures-and-reconnect")]
    public static async IAsyncEnumerable<Age> Heartbeat(RecipeClient client)
    {
        using KindConnection silent = client.Connect();
        await silent.SendAsync(Handshake(user: null, heartbeatSeconds: 250));
        await silent.ExpectAsync(Method.ConnectionOpenOk);
        yield return Age.TenMinutes;
        await Assert.ThrowsAnyAsync<IOException>(() => silent.ExpectAsync());
    }

    /// <summary>Calls an action of SQS on a queue.</summary>
    public static async Task<JsonNode> SqsAsync(RecipeClient client, string action, string queue, string more = "")
    {
        string name = action == "CreateQueue" ? $"'QueueName':'{queue}'" : $"'QueueUrl':'/000000000000/{queue}'";
        RawS3Response response = await client.Connection.SucceedAsync(
            "POST /", RawDynamoDb.Bytes($"{{{name}{more}}}"), AmqpSample.Target(action));
        return JsonNode.Parse(response.Text)!;
    }

    /// <summary>Receives a message through SQS; null if the queue has none.</summary>
    public static async Task<JsonNode?> ReceiveAsync(RecipeClient client, string queue) =>
        (await SqsAsync(client, "ReceiveMessage", queue))["Messages"]?.AsArray().SingleOrDefault();

    private static byte[] Declare(string queue, SimTable arguments, byte bits = Durable) =>
        Encode(Method.QueueDeclare, SimFrames.Ticket, queue, bits, arguments);

    private static async Task SendAsync(RecipeClient client, params byte[][] frames)
    {
        await client.Connection.BeginAsync([Encode(Method.ConfirmSelect, NoBits), .. frames]);
        await client.Connection.ExpectAsync(Method.BasicAck);
        await client.Connection.EndAsync();
    }

    private static Task ExpectAsync(RecipeClient client, string queue, long messages) => client.ExpectAsync(
        messages,
        async () =>
        {
            await client.Connection.BeginAsync(Declare(queue, [], Passive));
            SimCommand declared = (await client.Connection.ExpectAsync(Method.QueueDeclareOk)).Fields;
            await client.Connection.EndAsync();
            declared.Text();
            return declared.Number(4);
        });
}
