using System.Net;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Management;

/// <summary>The management API's calls about the connections and consumers of all members.</summary>
internal static class ClientCalls
{
    public static JsonObject WhoAmI(AdminCall call) => new()
    {
        ["name"] = UserOf(call.Caller),
        ["tags"] = new JsonArray(call.Rights.IsRoot ? "administrator" : "management"),
    };

    public static string NameOf(AdminCall call, Connection connection) =>
        $"{connection.Description.Split(' ')[0]} -> {MemberOf(call, connection)} #{connection.Id}";

    public static Connection Find(AdminCall call, string name) =>
        call.Connections().FirstOrDefault(one => NameOf(call, one) == name)
        ?? throw ManagementException.NotFound($"There is no connection '{name}'.");

    public static IEnumerable<Connection> OfUser(AdminCall call, string user) =>
        call.Rights.IsRoot || user == UserOf(call.Caller)
            ? call.Connections().Where(one => UserOf(one.Caller) == user)
            : throw call.Denied("the connections of other users");

    public static async ValueTask CloseAsync(AdminCall call, IEnumerable<Connection> connections)
    {
        call.Require(FeatureLevel.QueueOperatorCalls);
        foreach (Connection one in connections.ToList())
        {
            await call.RunAsync(one.VirtualHost, batch => batch.EvictConnection(one.Id)).ConfigureAwait(false);
        }
    }

    public static JsonObject Describe(AdminCall call, Connection connection)
    {
        JsonObject json = Peer(call, connection);
        (json["name"], json["vhost"]) = (NameOf(call, connection), connection.VirtualHost);
        (json["protocol"], json["connected_at"]) = ("AMQP 0-9-1", connection.Opened);
        json["client_properties"] =
            new JsonObject { ["connection_name"] = connection.Description.Split(' ', 2).ElementAtOrDefault(1) ?? "" };
        return json;
    }

    /// <summary>Describes those consumers of the queues whose connections the sender may see.</summary>
    public static IEnumerable<JsonObject> Consumers(AdminCall call, IEnumerable<QueueDefinition> queues)
    {
        ILookup<long, Consumer> consumers = QueueQueries.Consumers(call.View).ToLookup(static one => one.Queue);
        foreach (QueueDefinition queue in queues.Where(one => consumers.Contains(one.Id)))
        {
            QueueSettings settings = queue.Settings();
            Consumer? single = !settings.HasSingleConsumer ? null
                : consumers[queue.Id].MaxBy(one => (settings.IsQuorum ? one.Priority : 0, -one.Id));
            foreach (Consumer consumer in consumers[queue.Id])
            {
                if (QueueQueries.Connection(call.View, consumer.Connection) is not { } connection
                    || !call.MaySee(connection))
                {
                    continue;
                }

                yield return new()
                {
                    ["consumer_tag"] = consumer.Tag,
                    ["queue"] = new JsonObject { ["name"] = queue.Name, ["vhost"] = queue.VirtualHost },
                    ["channel_details"] = Channel(call, connection, consumer.Channel),
                    ["active"] = (single ?? consumer) == consumer,
                    ["ack_required"] = !consumer.IsAutoAck,
                    ["exclusive"] = consumer.IsExclusive,
                    ["prefetch_count"] = consumer.Prefetch,
                    ["consumer_timeout"] = consumer.Timeout > 0 ? consumer.Timeout : settings.EffectiveConsumerTimeout,
                    ["arguments"] = consumer.Priority == 0 ? [] : new JsonObject { ["x-priority"] = consumer.Priority },
                };
            }
        }
    }

    private static string UserOf(KvCaller caller) =>
        string.IsNullOrEmpty(caller.User) ? "guest" : ClusterUser.Shown(caller.User);

    private static string MemberOf(AdminCall call, Connection connection) =>
        call.Members[new(QueueQueries.Lease(call.View, connection.Lease)?.Member ?? 0)];

    private static JsonObject Channel(AdminCall call, Connection connection, long number)
    {
        (JsonObject json, string name) = (Peer(call, connection), NameOf(call, connection));
        (json["name"], json["connection_name"], json["number"]) = ($"{name} ({number})", name, number);
        return json;
    }

    private static JsonObject Peer(AdminCall call, Connection connection)
    {
        bool isKnown = IPEndPoint.TryParse(connection.Description.Split(' ')[0], out IPEndPoint? peer);
        return new()
        {
            ["node"] = MemberOf(call, connection),
            ["user"] = UserOf(connection.Caller),
            ["peer_host"] = isKnown ? peer!.Address.ToString() : "",
            ["peer_port"] = peer?.Port ?? 0,
        };
    }
}
