using System.Text;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Simulation;
using Quorate.Fixtures;
using static Quorate.Fixtures.AmqpRemovals;
using static Quorate.Fixtures.SampleCalls;

namespace Quorate.Cli.Tests.Kinds.Matrix;

internal sealed class AmqpRoutes : KindRoutes
{
    private const byte NoBits = 0, Durable = 2;

    public override string Kind => "amqp";

    public override TimeSpan RevocationDelay => TimeSpan.FromSeconds(1);

    public override IEnumerable<Route> Routes =>
    [
        Route.OfConsole("queues/peek", "'vhost':'/','queue':'list-few','count':10"),
        new("SQS", Need.Read, static async visitor => Receive(await visitor.ConnectWithKeyAsync(), "list-sqs")),
        new("SNS", Need.Read, static async visitor =>
        {
            string own = $"own.{visitor.Name}.sns";
            await DeclareAsync(await visitor.ConnectAsync(), own, []);
            KindConnection client = await visitor.ConnectWithKeyAsync();
            await TrySendAsync(client, SnsForms.Subscribe($"list-{visitor.Name}-sns", own));
            return Receive(client, own);
        }),
        Into("binding", static (_, own) => Bind(own, "list")),
        Into("dead-letters", static (source, own) => Encode(
            Method.QueueDeclare, SimFrames.Ticket, source, Durable,
            new SimTable { ["x-message-ttl"] = 0, ["x-dead-letter-exchange"] = own })),
        Into("alternate-exchange", static (source, own) => Exchange(source, new() { ["alternate-exchange"] = own })),
    ];

    public override string[] GrantsOf(string user) =>
        [$"readwrite amqp --prefix //own.{user}.", $"manage amqp --exact list-{user}"];

    public override async Task PrepareAsync(Visitor root, string[] users)
    {
        KindConnection client = await root.ConnectAsync();
        await DeclareAsync(client, "list-few", []);
        await DeclareAsync(client, "list-sqs", []);
        await RunAsync(client, Join([Exchange("list", []), Bind("list-few", "list"), Bind("list-sqs", "list")]));
        await SendFormsAsync(
            await root.ConnectWithKeyAsync(),
            [.. users.Select(static user => $"Action=CreateTopic&Name=list-{user}-sns")]);
    }

    public override async Task WriteAsync(Visitor root, string[] users, string secret)
    {
        KindConnection client = await root.ConnectAsync();
        await RunAsync(client, Publish("list", "", secret));
        KindConnection sns = await root.ConnectWithKeyAsync();
        foreach (string source in users.Select(static user => $"list-{user}"))
        {
            await TrySendAsync(sns, SnsForms.Publish($"{source}-sns", secret)); // A paused subscription refuses it.
            await RunAsync(client, Publish("", source, secret));
            try { await RunAsync(client, Publish(source, "", secret)); }
            catch (AmqpClosedException refusal) when (refusal.Code is 404 or 406)
            {
                // The user was not allowed to declare the exchange, or its only route is paused.
            }
        }
    }

    private static Task<RawS3Response> TrySendAsync(KindConnection client, string form) =>
        client.InsistAsync("POST /", Encoding.ASCII.GetBytes(form));

    private static Flow Receive(KindConnection client, string queue)
    {
        byte[] body = RawDynamoDb.Bytes(
            $"{{'QueueUrl':'/000000000000/{queue}','VisibilityTimeout':0,'MaxNumberOfMessages':10}}");
        return async _ => (await client.InsistAsync("POST /", body, AmqpSample.Target("ReceiveMessage"))).Text;
    }

    // The user leads messages into an exchange and a queue of its own, and keeps its rights on those.
    private static Route Into(string name, Func<string, string, byte[]> link) => new(name, Need.Read, async visitor =>
    {
        string own = $"own.{visitor.Name}.{name}";
        KindConnection client = await visitor.ConnectAsync();
        await DeclareAsync(client, own, []);
        await RunAsync(client, Join([Exchange(own, []), Bind(own, own), link($"list-{visitor.Name}", own)]));
        return _ =>
            visitor.HttpAsync("/v1/messages/receive", $"{{'keyspace':'amqp','queue':'{own}','max':9,'waitMs':0}}");
    })
    {
        IsForwarded = false,
    };

    private static byte[] Exchange(string name, SimTable arguments) =>
        Encode(Method.ExchangeDeclare, SimFrames.Ticket, name, "fanout", Durable, arguments);

    private static byte[] Bind(string queue, string exchange) =>
        Encode(Method.QueueBind, SimFrames.Ticket, queue, exchange, "", NoBits, new SimTable());
}
