using System.Text;
using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Simulation;
using static Quorate.Fixtures.SampleCalls;

namespace Quorate.Fixtures;

/// <summary>The ways in which messages go, over AMQP and over SQS.</summary>
internal static class AmqpRemovals
{
    private const byte NoBits = 0, Multiple = 1, Durable = 2;

    public static IEnumerable<Removal> All() =>
    [
        new("queue.purge", static to => RunAsync(to, Encode(Method.QueuePurge, SimFrames.Ticket, "list", NoBits))),
        new("basic.ack", static client => SettleAsync(client, Method.BasicAck)),
        new("basic.nack", static client => SettleAsync(client, Method.BasicNack)),
        ByArgument("x-message-ttl"),
        ByArgument("x-expires"),
        OfSqs("DeleteMessage") with { RemoveAsync = DeleteMessagesAsync },
        OfSqs("PurgeQueue"),
        OfSqs("the retention period") with { RemoveAsync = null, After = TimeSpan.FromDays(4) },
        OfSqs("SetQueueAttributes", ",'Attributes':{'MessageRetentionPeriod':'60'}"),
        OfSqs("DeleteQueue"),
        new("PurgeQueue after SNS", static client => SqsAsync(client, "PurgeQueue"))
        {
            PrepareAsync = static client =>
                SendFormsAsync(client, ["Action=CreateQueue&QueueName=jobs", .. SnsForms.FanOut("news", "jobs")]),
            StoreAsync = static (client, _, value) => SendFormsAsync(client, SnsForms.Publish("news", value)),
        },
    ];

    /// <summary>Calls an action of SQS on the queue <c>jobs</c>, over a new connection.</summary>
    public static async Task<JsonNode> SqsAsync(KindConnection client, string action, string fields = "")
    {
        string queue = action == "CreateQueue" ? "'QueueName':'jobs'" : "'QueueUrl':'http://q/000000000000/jobs'";
        byte[] body = Encoding.ASCII.GetBytes($"{{{queue}{fields}}}".Replace('\'', '"'));
        client.Close();
        RawS3Response response = await client.SucceedAsync("POST /", body, AmqpSample.Target(action));
        client.Close();
        return JsonNode.Parse(response.Body)!;
    }

    /// <summary>Sends forms over a new connection.</summary>
    public static async Task SendFormsAsync(KindConnection client, params string[] forms)
    {
        client.Close();
        foreach (string form in forms)
        {
            await client.SucceedAsync("POST /", Encoding.ASCII.GetBytes(form), ("content-type", SnsForms.Type));
        }

        client.Close();
    }

    public static Task DeclareAsync(KindConnection client, string queue, SimTable arguments) =>
        RunAsync(client, Encode(Method.QueueDeclare, SimFrames.Ticket, queue, Durable, arguments));

    public static async Task RunAsync(KindConnection client, byte[] frames)
    {
        await client.BeginAsync(frames);
        await client.EndAsync();
    }

    private static Removal ByArgument(string name) => new(name)
    {
        PrepareAsync = client => DeclareAsync(client, name, new() { [name] = 3_600_000 }),
        StoreAsync = (client, _, value) => RunAsync(client, Publish("", name, value)),
        After = TimeSpan.FromHours(1),
    };

    private static Removal OfSqs(string action, string fields = "") => new(action, to => SqsAsync(to, action, fields))
    {
        PrepareAsync = static client => SqsAsync(client, "CreateQueue"),
        StoreAsync = static (client, _, value) => SqsAsync(client, "SendMessage", $",'MessageBody':'{value}'"),
        After = TimeSpan.FromSeconds(fields.Length > 0 ? 60 : 0),
    };

    private static async Task SettleAsync(KindConnection client, Method how)
    {
        await client.BeginAsync();
        do { await client.SendAsync(Encode(Method.BasicGet, SimFrames.Ticket, "list", NoBits)); }
        while ((await client.ExpectAsync(Method.BasicGetOk, Method.BasicGetEmpty)).Method == Method.BasicGetOk);
        await client.SendAsync(Encode(how, 0UL, Multiple));
        await client.EndAsync();
    }

    private static async Task DeleteMessagesAsync(KindConnection client)
    {
        JsonNode received = await SqsAsync(client, "ReceiveMessage", ",'MaxNumberOfMessages':10");
        foreach (JsonNode? message in received["Messages"]!.AsArray())
        {
            await SqsAsync(client, "DeleteMessage", $",'ReceiptHandle':'{message!["ReceiptHandle"]}'");
        }
    }
}
