using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Doors.Seeding;
using Quorate.Doors.Transactions;
using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Door.Commits;
using Quorate.Kafka.Door.Consumers;
using Quorate.Kafka.Door.Dashboard;
using Quorate.Kafka.Door.Registry;
using Quorate.Kafka.Door.Seeding;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Brokers;
using Quorate.StateMachines;

namespace Quorate.Kafka.Door;

/// <summary>Describes the Kafka protocol to a server.</summary>
internal sealed class KafkaDoorKind : DoorKind
{
    /// <summary>The variable that names Kafka ports to the <c>stream</c> commands.</summary>
    public const string EndpointsVariable = "QUORATE_KAFKA_ENDPOINTS";

    /// <summary>The scheme of its ports.</summary>
    public static readonly UrlScheme Scheme = new("kafka", "kafkas", 9092);

    private readonly ShardChanges _changes = new();

    public KafkaDoorKind()
    {
        Machine = KafkaKind.WithListeners(_changes.ListenerOf);
        Planner = new KafkaPlanner();
    }

    public override MachineKind Machine { get; }

    public override string Title => "Kafka";

    public override ImmutableArray<UrlScheme> Schemes => [Scheme, RegistryConnection.Scheme];

    public override PasswordForm PasswordForm => ScramPasswords.Form;

    public override ImmutableArray<KindRoute> Routes => StreamRoutes.All;

    public override ImmutableArray<EventSink> Sinks { get; } =
        [new("kafka", static (topic, sent) => new("produce", topic, sent.Key, sent.Json))];

    public override IFrontDoor Open(DoorContext context)
    {
        var door = new KafkaServer(new KafkaServerOptions
        {
            Node = context.Node,
            Catalog = context.Catalog,
            Changes = _changes,
            Ports = context.Ports,
            AllowedHosts = context.AllowedHosts,
            Log = context.Log,
            Slow = context.Host.Slow,
            Audit = context.Host.Options.Audit,
            Memory = context.Memory,
            PlaceOf = port =>
            {
                (string host, int number) = context.PlaceOf(port);
                return new BrokerPlace(host, number);
            },
            MakeKeyspaces = context.MakeKeyspaces,
        });
        Messages = new TopicSource(door.KeyspaceOf, Planner!);
        return door;
    }

    public override void ReadSeed(SeedNode sections, KeyspaceSeed seed)
    {
        TopicSeed.Read(sections[Name]!, seed);
        AclSeed.Read(sections[Name]!, seed);
        new SchemaSeed(seed).Read(sections[Name]!);
    }

    public override string Example(int port) => $"echo hello | kcat -P -b 127.0.0.1:{port} -t greetings";

    public override (string Name, string Value)[] VariablesOf(string address) =>
        [("KAFKA_BOOTSTRAP_SERVERS", address), (EndpointsVariable, $"kafka://{address}")];

    public override string SecureExample(Uri url) =>
        $"echo \"sasl.password=$QUORATE_PASSWORD\" | kcat -F /dev/stdin -L -b {url.Authority} -X sasl.username=root "
        + "-X security.protocol=SASL_SSL -X sasl.mechanism=SCRAM-SHA-256 -X ssl.ca.location=\"$QUORATE_CACERT\"";

    public override bool IsAdvertised(
        UrlScheme scheme, IReadView keyspace, NodeId member, IReadOnlyList<(string Host, int Port)> addresses) =>
        scheme != Scheme || StreamQueries.Brokers(keyspace).Any(broker => broker.Node == member
            && addresses.All(address => broker.Places.ContainsValue(new(address.Host, address.Port))));
}
