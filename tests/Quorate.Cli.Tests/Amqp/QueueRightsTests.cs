using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Simulation;
using Quorate.Cli.Tests.Kinds;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.SampleCalls;

namespace Quorate.Cli.Tests.Amqp;

/// <summary>Which right of the cluster's users each operation of AMQP and SQS needs.</summary>
[Trait("Category", "Long")]
public sealed class QueueRightsTests
{
    private const byte Durable = 2, NoBits = 0;
    private const ushort Ticket = SimFrames.Ticket;

    private static readonly KindSample Kind = RightsCluster.Sample("amqp");
    private static readonly string[] Rights = ["read", "write", "read,write", "manage", "read,manage", "write,manage"];

    // Every user has all rights on the queue and the exchange "own", and the tested right on those named "list".
    [Fact]
    public async Task Each_AMQP_method_needs_its_rights()
    {
        SimTable none = [];
        SimTable dead = new() { ["x-dead-letter-exchange"] = "own" };
        SimTable alternate = new() { ["alternate-exchange"] = "own" };
        (string Needs, byte[] Frames)[] requests =
        [
            ("", Queue("list", none)),
            ("", Exchange("list", none)),
            ("read", Encode(Method.BasicGet, Ticket, "list", NoBits)),
            ("read", Encode(Method.BasicConsume, Ticket, "list", "", NoBits, none)),
            ("read", Encode(Method.QueueBind, Ticket, "own", "list", "", NoBits, none)),
            ("write", Publish("", "list", "value")),
            ("write", Publish("list", "", "value")),
            ("write,manage", Encode(Method.QueueBind, Ticket, "list", "own", "", NoBits, none)),
            ("write,manage", Encode(Method.ExchangeBind, Ticket, "list", "own", "", NoBits, none)),
            ("manage", Encode(Method.QueueUnbind, Ticket, "list", "own", "", none)),
            ("manage", Encode(Method.QueuePurge, Ticket, "list", NoBits)),
            ("manage", [.. Delete(Method.QueueDelete), .. Queue("list", none)]),
            ("manage", [.. Delete(Method.ExchangeDelete), .. Exchange("list", none)]),
            ("read,manage", [.. Delete(Method.QueueDelete), .. Queue("list", dead)]),
            ("read,manage", [.. Delete(Method.ExchangeDelete), .. Exchange("list", alternate)]),
            ("more", Queue("list-secret", none)),
        ];
        await using RightsCluster rights = await RightsCluster.StartAsync([Kind]);
        using KindConnection root = await rights.LoginAsync(Kind, RightsCluster.Root);
        foreach (string right in Rights)
        {
            await root.BeginAsync(
                Delete(Method.QueueDelete), Delete(Method.ExchangeDelete), Queue("list", none), Exchange("list", none),
                Queue("own", none), Exchange("own", none));
            await root.EndAsync();
            UserLogin user = await rights.AddUserAsync($"{right} amqp --exact //list", "readwrite amqp --exact own");
            foreach ((int place, (string needs, byte[] frames)) in requests.Index())
            {
                using KindConnection client = rights.Cluster.Connect(Kind, "a");
                client.User = user;
                await client.BeginAsync(frames);
                int code = await Record.ExceptionAsync(client.EndAsync) is { } closed
                    ? Assert.IsType<AmqpClosedException>(closed).Code
                    : 200;
                Assert.Equal((right, place, Has(right, needs) ? 200 : 403), (right, place, code));
            }
        }

        static byte[] Queue(string name, SimTable more) => Encode(Method.QueueDeclare, Ticket, name, Durable, more);

        static byte[] Exchange(string name, SimTable more) =>
            Encode(Method.ExchangeDeclare, Ticket, name, "fanout", Durable, more);

        static byte[] Delete(Method method) => Encode(method, Ticket, "list", NoBits);
    }

    [Fact]
    public async Task Each_SQS_action_needs_its_rights()
    {
        const string Url = "'QueueUrl':'/000000000000/jobs'";
        const string Own = "arn:aws:sqs:us-east-1:000000000000:own";
        (string Needs, string Action, string Fields)[] requests =
        [
            ("", "GetQueueUrl", "'QueueName':'jobs'"),
            ("", "GetQueueAttributes", Url),
            ("read", "ReceiveMessage", Url),
            ("write", "SendMessage", $"{Url},'MessageBody':'value'"),
            ("manage", "SetQueueAttributes", Url + ",'Attributes':{'DelaySeconds':'1'}"),
            ("manage", "TagQueue", Url + ",'Tags':{'k':'v'}"),
            ("manage", "PurgeQueue", Url),
            ("read,manage", "SetQueueAttributes",
                Url + $$""",'Attributes':{'RedrivePolicy':'{\'deadLetterTargetArn\':\'{{Own}}\',"""
                + """\'maxReceiveCount\':1}'}"""),
            ("manage", "DeleteQueue", Url),
            ("manage", "CreateQueue", "'QueueName':'jobs'"),
            ("more", "CreateQueue", "'QueueName':'jobs-secret'"),
        ];
        await using RightsCluster rights = await RightsCluster.StartAsync([Kind]);
        using KindConnection root = rights.Cluster.Connect(Kind, "a");
        Assert.True(await Kind.CreateAccessKeyAsync(root, RightsCluster.Root));
        Assert.Equal(200, await CallAsync(root, "CreateQueue", "'QueueName':'own'"));
        Assert.Equal(200, await CallAsync(root, "CreateQueue", "'QueueName':'jobs'"));
        foreach (string right in Rights)
        {
            using KindConnection client = rights.Cluster.Connect(Kind, "a");
            Assert.True(await Kind.CreateAccessKeyAsync(
                client, await rights.AddUserAsync($"{right} amqp --exact jobs", "readwrite amqp --exact own")));
            foreach ((string needs, string action, string fields) in requests)
            {
                // Creating a queue that exists changes nothing.
                bool isAllowed = Has(right, needs) || (action, needs) is ("CreateQueue", "manage");
                Assert.Equal(
                    (right, action, needs, isAllowed ? 200 : 403),
                    (right, action, needs, await CallAsync(client, action, fields)));
            }
        }

        static async Task<int> CallAsync(KindConnection client, string action, string fields) =>
            (await client.InsistAsync("POST /", RawDynamoDb.Bytes($"{{{fields}}}"), AmqpSample.Target(action))).Status;
    }

    private static bool Has(string right, string needs) => right.Contains(needs, StringComparison.Ordinal);
}
