using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Dashboard;
using Quorate.Amqp.Door.Management;
using Quorate.Amqp.Door.Seeding;
using Quorate.Amqp.Door.Sqs;
using Quorate.Amqp.Door.Transactions;
using Quorate.Amqp.Machine;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Doors.Seeding;
using Quorate.Doors.Transactions;
using Quorate.StateMachines;

namespace Quorate.Amqp.Door.Server;

/// <summary>Describes the message queues to a server. One port serves AMQP, SQS and the management API.</summary>
internal sealed class AmqpDoorKind : DoorKind
{
    /// <summary>The scheme of its ports.</summary>
    public static readonly UrlScheme Scheme = new("amqp", "amqps", 5672) { TlsPort = 5671 };

    public AmqpDoorKind() => Planner = new QueuePartPlanner();

    public override MachineKind Machine => AmqpKind.Machine;

    public override string Title => "AMQP";

    public override string Protocols => "AMQP, SQS";

    public override ImmutableArray<UrlScheme> Schemes => [Scheme];

    public override ImmutableArray<AwsService> AwsServices =>
        [new("sqs", "SQS") { Target = "AmazonSQS.", TakesForms = true }, new("sns", "SNS"), new("sts", "STS")];

    public override ImmutableArray<KindRoute> Routes => QueueRoutes.Of<QueueServer>();

    public override ImmutableArray<KindCommand> Commands =>
        [.. AdminOperations.Commands, .. new SqsKeyAdmin().Commands];

    public override ImmutableArray<EventSink> Sinks { get; } =
    [
        new("sqs", static (queue, sent) => new(
            "publish", "", queue, sent.Json,
            Traced(new() { ["mandatory"] = true, ["contentType"] = "application/json" }, sent))),
        new("sns", static (topic, sent) => new(
            TopicJson.Operation, topic, sent.Json, Traced(new() { ["subject"] = "Amazon S3 Notification" }, sent))),
    ];

    public override IFrontDoor Open(DoorContext context)
    {
        var door = new QueueServer(new QueueOptions
        {
            Node = context.Node,
            Ports = context.Ports,
            Log = context.Log,
            Slow = context.Host.Slow,
            Audit = context.Host.Options.Audit,
            PasswordCost = context.Host.Options.PasswordCost,
            Memory = context.Memory,
            MakeKeyspaces = context.MakeKeyspaces,
            AllowedHosts = context.AllowedHosts,
        });
        Messages = new QueueSource(door.KeyspaceOf);
        return door;
    }

    public override ImmutableArray<string> SeedSections => ["sqs", "sns", Name];

    public override void ReadSeed(SeedNode sections, KeyspaceSeed seed)
    {
        var queues = new QueueSeed(seed);
        new SqsSeed(queues).Read(sections["sqs"]);
        new TopologySeed(queues).Read(sections[Name]);
        new SnsSeed(queues).Read(sections["sns"]);
    }

    public override string Example(int port) => $"amqp-declare-queue -u amqp://127.0.0.1:{port} -d -q greetings";

    public override (string Name, string Value)[] VariablesOf(string address) => [("AMQP_URL", $"amqp://{address}")];

    public override string SecureExample(Uri url) => AwsExample("sqs", "list-queues", url);

    // A member of release 5 may plan the part. It refuses this option, but no event has a trace until it is upgraded.
    private static JsonObject Traced(JsonObject options, RelayedEvent sent)
    {
        if (sent.Trace is { Length: > 0 }) { options["trace"] = sent.Trace; }
        return options;
    }
}
