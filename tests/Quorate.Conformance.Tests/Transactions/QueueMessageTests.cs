using System.Text.Json.Nodes;
using Amazon.SQS;
using Amazon.SQS.Model;
using Quorate.Conformance.Tests.Amqp;
using RabbitMQ.Client;
using Xunit;
using static Quorate.Conformance.Tests.Transactions.HttpConsumer;
using static Quorate.Conformance.Tests.Transactions.MessageServer;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary><c>/v1/messages</c> for queues, on one member.</summary>
public sealed class QueueMessageTests(MessageServer server) : IClassFixture<MessageServer>
{
    private const string Hidden = "'visibilitySeconds':3600";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_message_is_hidden_until_its_timeout_and_its_old_receipt_becomes_stale()
    {
        await ImportAsync($"'queues':[{Queue("jobs")}]");
        HttpConsumer consumer = Of("jobs");
        Task<JsonNode[]> waiting = consumer.NextAsync("'waitMs':20000,'visibilitySeconds':1");
        await consumer.WriteAsync(
            "['publish','','jobs','a',{'messageId':'m','headers':{'n':1,'b':{'base64':'/w=='}}}]");
        JsonNode first = Assert.Single(await waiting);
        Assert.Equal(
            ("a", "m", "1", "/w==", 1),
            ((string?)first["value"], (string?)first["messageId"], (string?)first["headers"]!["n"],
                (string?)first["headers"]!["b"]!["base64"], (int)first["deliveries"]!));

        JsonNode second = Assert.Single(await consumer.NextAsync(Hidden));
        Assert.Equal(2, (int)second["deliveries"]!);
        Assert.Empty(await consumer.ReceiveAsync());
        Assert.Equal("409 condition-failed", await consumer.AcknowledgeAsync(first));
        Assert.Equal("409 condition-failed", await consumer.RejectAsync(first));
        Assert.Equal("200", await consumer.AcknowledgeAsync(second));
        Assert.Equal("409 condition-failed", await consumer.RejectAsync(second));
        Assert.Equal("200", await consumer.LeaveAsync());
    }

    [Fact]
    public async Task A_message_that_was_delivered_before_comes_alone()
    {
        await ImportAsync($"'queues':[{Queue("crashed")}]");
        HttpConsumer consumer = Of("crashed");
        await consumer.WriteAsync("['publish','','crashed','a']", "['publish','','crashed','b']");
        Assert.Equal(["a", "b"], ValuesOf(await consumer.NextAsync("'max':5,'visibilitySeconds':1")));

        JsonNode first = Assert.Single(await consumer.NextAsync($"'max':5,{Hidden}"));
        JsonNode second = Assert.Single(await consumer.NextAsync($"'max':5,{Hidden}"));
        Assert.Equal((2, 2), ((int)first["deliveries"]!, (int)second["deliveries"]!));
    }

    [Fact]
    public async Task A_rejected_message_gets_a_queue_from_which_a_redrive_returns_it()
    {
        await ImportAsync($"'queues':[{Queue("plain")}]");
        HttpConsumer consumer = Of("plain");
        await consumer.WriteAsync("['publish','','plain','a',{'headers':{'h':'1'}}]", "['publish','','plain','b']");
        JsonNode[] messages = await consumer.NextAsync($"'max':5,{Hidden}");
        Assert.Equal(["a", "b"], ValuesOf(messages));
        foreach (JsonNode one in messages) { Assert.Equal("plain.dead-letters", await consumer.RejectAsync(one)); }
        Assert.Equal("409 condition-failed", await consumer.RejectAsync(messages[0]));

        JsonNode letter = Assert.Single(await Of("plain.dead-letters").NextAsync(Hidden));
        JsonNode headers = letter["headers"]!;
        Assert.Equal(
            "a 1 poison plain",
            $"{letter["value"]} {headers["h"]} {headers["dead-letter-reason"]} {headers["dead-letter-queue"]}");
        server.Cluster.Run("queue redrive plain.dead-letters");
        Assert.Equal(["b"], ValuesOf(await consumer.NextAsync("'max':5")));
    }

    [Fact]
    public async Task A_rejected_message_goes_to_the_dead_letter_exchange_or_stays()
    {
        const string Dead = "'x-dead-letter-exchange':'dead'";
        await ImportAsync(
            $"'queues':[{Queue("bound", Dead)},{Queue("unbound", Dead)},{Queue("grave")}],"
            + "'exchanges':[{'name':'dead','type':'direct','durable':true}],"
            + "'bindings':[{'source':'dead','destination':'grave','destination_type':'queue','routing_key':'bound'}]");
        (HttpConsumer bound, HttpConsumer unbound) = (Of("bound"), Of("unbound"));
        await bound.WriteAsync("['publish','','bound','a']", "['publish','','unbound','b']");
        Assert.Equal("dead", await bound.RejectAsync((await bound.NextAsync(Hidden))[0]));
        Assert.Equal(["a"], ValuesOf(await Of("grave").NextAsync()));

        JsonNode kept = (await unbound.NextAsync(Hidden))[0];
        Assert.Equal(("400 invalid", "200"), (await unbound.RejectAsync(kept), await unbound.AcknowledgeAsync(kept)));
    }

    [Fact]
    public async Task A_message_that_returns_through_a_retry_queue_counts_its_rejections()
    {
        const string To = "'x-dead-letter-exchange':'','x-dead-letter-routing-key':";
        await ImportAsync(
            $"'queues':[{Queue("work", $"{To}'retry'")},{Queue("retry", $"'x-message-ttl':1,{To}'work'")}]");
        HttpConsumer consumer = Of("work");
        await consumer.WriteAsync("['publish','','work','a']");
        for (int i = 0; i < 2; i++)
        {
            Assert.Equal("retry", await consumer.RejectAsync((await consumer.NextAsync(Hidden))[0]));
        }

        JsonNode headers = (await consumer.NextAsync(Hidden))[0]["headers"]!;
        Assert.Equal("rejected", (string?)headers["x-first-death-reason"]);
        JsonArray deaths = JsonNode.Parse((string)headers["x-death"]!)!.AsArray();
        Assert.Equal(["retry 2", "work 2"], deaths.Select(static one => $"{one!["queue"]} {one["count"]}"));
    }

    [Fact]
    public async Task The_largest_message_moves_to_the_dead_letters()
    {
        await ImportAsync($"'queues':[{Queue("huge")}]");
        byte[] body = new byte[16 * 1024 * 1024];
        var factory = new ConnectionFactory { HostName = "127.0.0.1", Port = server.QueuePort };
        await using IConnection connection = await factory.CreateConnectionAsync(Stop);
        await using IChannel channel = await connection.CreateChannelAsync(cancellationToken: Stop);
        await channel.BasicPublishAsync("", "huge", body, Stop);

        Assert.Equal("huge.dead-letters", await Of("huge").RejectAsync((await Of("huge").NextAsync(Hidden))[0]));
        Assert.Equal(body.Length, (await channel.BasicGetAsync("huge.dead-letters", autoAck: true, Stop))?.Body.Length);
    }

    [Fact]
    public async Task A_FIFO_queue_keeps_its_order_and_its_redrive_policy()
    {
        using AmazonSQSClient sqs = SqsCluster.Connect(server.QueuePort);
        await server.Cluster.LeaderOfAsync("amqp");
        string dead = await CreateAsync("dead.fifo", []);
        string url = await CreateAsync("steps.fifo", new()
        {
            ["RedrivePolicy"] =
                """{"maxReceiveCount":9,"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead.fifo"}""",
        });
        foreach (string body in new[] { "first", "second" })
        {
            var request = new SendMessageRequest(url, body)
            {
                MessageGroupId = "g",
                MessageDeduplicationId = body,
                MessageAttributes = new() { ["h"] = new() { DataType = "String", StringValue = "1" } },
            };
            await sqs.SendMessageAsync(request, Stop);
        }

        HttpConsumer consumer = Of("steps.fifo");
        JsonNode first = Assert.Single(await consumer.NextAsync(Hidden));
        Assert.Equal("first g 1", $"{first["value"]} {first["group"]} {first["headers"]!["h"]}");
        Assert.Empty(await consumer.ReceiveAsync());
        Assert.Equal("dead.fifo", await consumer.RejectAsync(first));
        Assert.Equal(["second"], ValuesOf(await consumer.NextAsync()));

        Message letter = Assert.Single(await SqsCluster.ReceiveAsync(sqs, dead));
        Assert.Equal(
            ("first", (string?)first["messageId"], "1", "poison"),
            (letter.Body, letter.MessageId, letter.MessageAttributes["h"].StringValue,
                letter.MessageAttributes["dead-letter-reason"].StringValue));

        async Task<string> CreateAsync(string name, Dictionary<string, string> attributes)
        {
            attributes["FifoQueue"] = "true";
            var request = new CreateQueueRequest(name) { Attributes = attributes };
            return (await sqs.CreateQueueAsync(request, Stop)).QueueUrl;
        }
    }

    [Fact]
    public async Task A_queue_that_cannot_be_received_from_is_refused()
    {
        await ImportAsync($"'queues':[{Queue("single", "'x-single-active-consumer':true")},{Queue("open")}]");
        Assert.Equal("400 invalid", (await Of("single").TryReceiveAsync()).Summary);
        Assert.Equal("400 invalid", (await Of("open").TryReceiveAsync("'visibilitySeconds':0")).Summary);
        Assert.Equal("400 invalid", (await Of("open").TryReceiveAsync("'group':'g'")).Summary);
        Assert.Equal("404 queue-not-found", (await Of("open").TryReceiveAsync("'vhost':'other'")).Summary);
        Assert.Equal("404 queue-not-found", (await Of("none").TryReceiveAsync()).Summary);
    }

    private HttpConsumer Of(string queue) => new(server.Endpoint, "amqp", $"'queue':'{queue}'");

    private async Task ImportAsync(string definitions)
    {
        await server.Cluster.LeaderOfAsync("amqp");
        Import(server.Cluster, "amqp", definitions);
    }
}
