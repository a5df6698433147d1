using Quorate.FrontDoors.Host;
using Quorate.Host;
using Quorate.Kafka.Door;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Settings;
using Quorate.StateMachines;

namespace Quorate.Doors;

/// <summary>What the Kafka door is told, from what the operator said.</summary>
internal static class KafkaSettings
{
    /// <summary>The keyspace that <c>--kafka-listen</c> opens.</summary>
    public const string Keyspace = "kafka";

    /// <summary>Makes the door; there always is one, since clients come by other members too.</summary>
    public static IFrontDoor Make(DoorStart start)
    {
        string[] made = [.. start.Settings.KeyspaceListens.Where(static listen => listen.IsMade && listen.Url.Scheme == UrlScheme.Kafka).Select(static listen => listen.Keyspace)];
        return new KafkaServer(
            new KafkaServerOptions
            {
                Node = start.Node,
                Ports = start.Ports,
                Log = start.Log,
                Slow = start.Host.Slow,
                PlaceOf = port =>
                {
                    (string host, int number) = DoorTable.PlaceOf(start.Settings, port);
                    return new BrokerPlace(host, number);
                },
                MakeKeyspaces = stop => KeyspaceMaker.MakeAsync(start.Node, made, Catalog.Kafka, start.Log, stop),
            });
    }
}
