using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Management;

/// <summary>Describes exchanges and bindings to the console and the command line.</summary>
internal static class ExchangeReports
{
    private const int MaxRows = 200;

    /// <summary>Returns the first exchanges and bindings with a name or key that contains a text.</summary>
    public static ValueTask List(AdminCall call)
    {
        string find = call.Text("find") ?? "";
        HashSet<(string, string)> topics =
            [.. SnsTopic.All(call.View).Select(static one => (QueueQueries.DefaultHost, one.Name))];
        BindingDefinition[] all =
        [
            .. call.VirtualHosts().SelectMany(call.BindingsOf)
                .Where(one => !topics.Contains((one.VirtualHost, one.Source))),
        ];
        var counts = all.CountBy(static one => (one.VirtualHost, one.Source)).ToDictionary();
        BindingDefinition[] bindings =
            [.. all.Where(one => Matches(one.Source) || Matches(one.Destination) || Matches(one.RoutingKey))];
        ExchangeDefinition[] exchanges =
        [
            .. call.VirtualHosts().SelectMany(call.ExchangesOf).Where(static one => !one.IsSns)
                .Where(one => Matches(one.Name) && (one.Id != 0 || counts.ContainsKey((one.VirtualHost, one.Name)))),
        ];
        return call.Reply(new JsonObject
        {
            ["exchanges"] = new JsonArray([.. exchanges.Take(MaxRows).Select(exchange =>
            {
                JsonObject json = RabbitReports.Exchange(call, exchange);
                json["bindings"] = counts.GetValueOrDefault((exchange.VirtualHost, exchange.Name));
                return json;
            })]),
            ["exchangeCount"] = exchanges.Length,
            ["bindings"] =
                new JsonArray([.. bindings.Take(MaxRows).Select(one => RabbitReports.KeyedBinding(call, one))]),
            ["bindingCount"] = bindings.Length,
        });

        bool Matches(string text) => text.Contains(find, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Returns the exchanges that hold messages back, which are in no queue yet.</summary>
    public static IEnumerable<JsonNode> Delaying(AdminCall call, string find) =>
        from exchange in call.VirtualHosts().SelectMany(call.ExchangesOf)
        where exchange.Name.Contains(find, StringComparison.OrdinalIgnoreCase)
        let delayed = QueueQueries.Delayed(call.View, exchange)
        where delayed > 0
        select new JsonObject { ["vhost"] = exchange.VirtualHost, ["name"] = exchange.Name, ["delayed"] = delayed };
}
