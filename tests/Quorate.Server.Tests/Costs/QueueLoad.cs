using System.Text;
using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Simulation;
using Quorate.Fixtures;
using static Quorate.Fixtures.SampleCalls;

namespace Quorate.Server.Tests.Costs;

/// <summary>
/// An AMQP queue that is bound to two exchanges, a standard and a FIFO queue of SQS, and an SNS topic. A unit has two
/// other queues, an exchange, a topic, a subscription, and a consumer. It binds one of its queues to the two exchanges
/// with another key, and adds a message to a backlog and a delayed message to the standard queue.
/// </summary>
internal sealed class QueueLoad(SimKindCluster cluster, KindSample kind) : CostLoad(cluster, kind)
{
    private const byte NoBits = 0, Passive = 1, Durable = 2;
    private const ushort Ticket = SimFrames.Ticket;

    private int _sent;
    private string _receipt = "";

    public override IEnumerable<CostRequest> Requests =>
    [
        new("publish to a queue, get, ack", () => PassAsync("", "own", "own")),
        new("publish to a direct exchange, get, ack", () => PassAsync("amq.direct", "own", "own")),
        new("publish to a topic exchange, get, ack", () => PassAsync("amq.topic", "own.created", "own")),
        new("publish to a backlog, get, ack", () => PassAsync("", "backlog", "backlog")),
        new("declare, bind, delete", () => RunAsync(
            Declare("short", Durable), Bind("short", "amq.topic", "short.*"),
            Encode(Method.QueueDelete, Ticket, "short", NoBits))),
        new("publish behind a large message", () => RunAsync(Publish("", "large", "value")))
        {
            PrepareAsync = PublishLargeAsync,
        },
        new("passive declare, purge of a large message", () => RunAsync(Declare("large", Passive), Purge("large")))
        {
            PrepareAsync = PublishLargeAsync,
        },
        new("SQS: send, receive, delete", async () =>
        {
            await SqsAsync("SendMessage", "jobs", "'MessageBody':'value'");
            await ReceiveAndDeleteAsync("jobs");
        }),
        new("SQS: the same with a FIFO queue", async () =>
        {
            await SendInOrderAsync("own");
            await ReceiveAndDeleteAsync("jobs.fifo");
        }),
        new("SQS: GetQueueAttributes", () => SqsAsync("GetQueueAttributes", "jobs", "'AttributeNames':['All']")),
        new("SQS: GetQueueUrl", () => SqsAsync("GetQueueUrl", "'QueueName':'jobs'")),
        new("SQS: ListQueues of a prefix", () => SqsAsync("ListQueues", "'QueueNamePrefix':'jobs'")),
        OfLarge("ChangeMessageVisibility", ",'VisibilityTimeout':3600"),
        OfLarge("DeleteMessage", ""),
        new("SNS: publish, receive, delete", async () =>
        {
            await SnsAsync(SnsForms.Publish("news", "value"));
            await ReceiveAndDeleteAsync("jobs");
        }),
        new(
            "SNS: ListSubscriptionsByTopic",
            () => SnsAsync($"Action=ListSubscriptionsByTopic&TopicArn={SnsForms.Arn("news")}"), Grows: "bindings"),
    ];

    private KindConnection Http => field ??= Connect();

    public override async Task PrepareAsync()
    {
        await RunAsync(
            Declare("own", Durable), Declare("backlog", Durable), Declare("large", Durable),
            Bind("own", "amq.direct", "own"), Bind("own", "amq.topic", "own.*"));
        await SqsAsync("CreateQueue", "'QueueName':'jobs'");
        await SqsAsync("CreateQueue", "'QueueName':'large-jobs'");
        await SqsAsync("CreateQueue", "'QueueName':'jobs.fifo','Attributes':{'FifoQueue':'true'}");
        await SnsAsync(SnsForms.FanOut("news", "jobs"));
    }

    public override async Task GrowAsync(int unit)
    {
        string other = $"other-{unit}";
        await RunAsync(
            Declare(other, Durable), Bind(other, "amq.direct", other), Bind(other, "amq.topic", $"{other}.*"),
            Encode(Method.ExchangeDeclare, Ticket, other, "fanout", Durable, new SimTable()),
            Publish("", "backlog", "value"));
        await Connect().BeginAsync(Encode(Method.BasicConsume, Ticket, other, "", NoBits, new SimTable()));
        await SqsAsync("CreateQueue", $"'QueueName':'more-{unit}'");
        await SnsAsync(SnsForms.FanOut($"topic-{unit}", $"more-{unit}"));
        await SqsAsync("SendMessage", "jobs", "'MessageBody':'value','DelaySeconds':900");

        // A message in flight blocks its group.
        await SendInOrderAsync(other);
        await ReceiveAsync("jobs.fifo");
        await SendInOrderAsync(other);
    }

    private static byte[] Declare(string queue, byte bits) =>
        Encode(Method.QueueDeclare, Ticket, queue, bits, new SimTable());

    private static byte[] Bind(string queue, string exchange, string key) =>
        Encode(Method.QueueBind, Ticket, queue, exchange, key, NoBits, new SimTable());

    private static byte[] Purge(string queue) => Encode(Method.QueuePurge, Ticket, queue, NoBits);

    private Task RunAsync(params byte[][] frames) => AmqpRemovals.RunAsync(Client, Join(frames));

    private Task PublishLargeAsync() => RunAsync(Purge("large"), Publish("", "large", LargeText));

    private async Task PassAsync(string exchange, string key, string queue)
    {
        await Client.BeginAsync(Publish(exchange, key, "value"), Encode(Method.BasicGet, Ticket, queue, NoBits));
        await Client.ExpectAsync(Method.BasicGetOk);
        await Client.SendAsync(Encode(Method.BasicAck, 1UL, NoBits));
        await Client.EndAsync();
    }

    private CostRequest OfLarge(string action, string fields) => new(
        $"SQS: {action} of a large message", () => SqsAsync(action, "large-jobs", _receipt + fields))
    {
        PrepareAsync = async () =>
        {
            await SqsAsync("SendMessage", "large-jobs", $"'MessageBody':'{LargeText}'");
            _receipt = await ReceiveAsync("large-jobs");
        },
    };

    private Task<JsonNode> SendInOrderAsync(string group) => SqsAsync(
        "SendMessage", "jobs.fifo",
        $"'MessageBody':'value','MessageGroupId':'{group}','MessageDeduplicationId':'{++_sent}'");

    // Returns the field that names the message in later requests.
    private async Task<string> ReceiveAsync(string queue)
    {
        JsonNode received = await SqsAsync("ReceiveMessage", queue, "'VisibilityTimeout':3600");
        return $"'ReceiptHandle':'{received["Messages"]![0]!["ReceiptHandle"]}'";
    }

    private async Task ReceiveAndDeleteAsync(string queue) =>
        await SqsAsync("DeleteMessage", queue, await ReceiveAsync(queue));

    private Task<JsonNode> SqsAsync(string action, string queue, string fields) =>
        SqsAsync(action, $"'QueueUrl':'http://q/000000000000/{queue}',{fields}");

    private async Task<JsonNode> SqsAsync(string action, string fields)
    {
        byte[] body = Encoding.ASCII.GetBytes($"{{{fields}}}".Replace('\'', '"'));
        return JsonNode.Parse((await Http.SucceedAsync("POST /", body, AmqpSample.Target(action))).Body)!;
    }

    private async Task SnsAsync(params string[] forms)
    {
        foreach (string form in forms)
        {
            await Http.SucceedAsync("POST /", Encoding.ASCII.GetBytes(form), ("content-type", SnsForms.Type));
        }
    }
}
