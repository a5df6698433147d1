using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Management.Definitions;
using Quorate.Amqp.Machine;
using Quorate.Doors.Http1;

namespace Quorate.Amqp.Door.Management;

/// <summary>The table of RabbitMQ's management calls.</summary>
/// <param name="keyspace">The port's keyspace.</param>
/// <param name="head">The request.</param>
/// <param name="path">Its decoded path below <c>/api/</c>. The second and third parts are the call's target.</param>
internal sealed class ManagementRoutes(QueueKeyspace keyspace, HttpRequest head, string[] path)
{
    private readonly ListQuery _query = new(head, keyspace.Scheduler);

    /// <summary>Serves the request.</summary>
    public ValueTask ServeAsync(AdminCall call) => (head.Method, path) switch
    {
        ("GET" or "HEAD", _) => ReadAsync(call),
        ("PUT", ["vhosts", _]) => VirtualHosts.PutAsync(call),
        ("DELETE", ["vhosts", _]) => VirtualHosts.DeleteAsync(call),
        ("PUT", ["queues", _, _]) => TopologyCalls.DeclareQueueAsync(call),
        ("DELETE", ["queues", _, _]) => TopologyCalls.DeleteQueueAsync(call, Has("if-unused"), Has("if-empty")),
        ("DELETE", ["queues", _, _, "contents"]) => QueueMessages.PurgeAsync(call),
        ("POST", ["queues", _, _, "get"]) => MessageCalls.GetAsync(call),
        ("PUT", ["exchanges", _, var name]) => TopologyCalls.DeclareExchangeAsync(call, Exchange(name)),
        ("DELETE", ["exchanges", _, var name]) =>
            TopologyCalls.DeleteExchangeAsync(call, Exchange(name), Has("if-unused")),
        ("POST", ["exchanges", _, var name, "publish"]) => MessageCalls.PublishAsync(call, Exchange(name)),
        ("POST", ["bindings", _, "e", var source, "q" or "e", var destination]) =>
            TopologyCalls.BindAsync(call, Exchange(source), destination, isToExchange: path[4] == "e"),
        ("DELETE", ["bindings", _, "e", _, "q" or "e", _, var key]) =>
            TopologyCalls.UnbindAsync(call, Binding(call, key)),
        ("DELETE", ["connections", var name]) => ClientCalls.CloseAsync(call, [ClientCalls.Find(call, name)]),
        ("DELETE", ["connections", "username", var user]) =>
            ClientCalls.CloseAsync(call, ClientCalls.OfUser(call, user)),
        ("PUT", ["policies", _, var name]) => PolicyCalls.PutAsync(call, name),
        ("DELETE", ["policies", _, var name]) => PolicyCalls.DeleteAsync(call, name),
        ("PUT" or "DELETE", ["operator-policies", _, _]) =>
            throw ManagementException.Invalid("Operator policies are not supported. Set an ordinary policy."),
        _ => throw ManagementException.NotServed(),
    };

    private static string Exchange(string name) => name == "amq.default" ? "" : name;

    private static BindingDefinition DefaultBinding(string host, string queue) =>
        new(0, host, "", queue, false, queue, default);

    private static IEnumerable<BindingDefinition> Bindings(AdminCall call) => call.VirtualHosts().SelectMany(host =>
        call.QueueNamesOf(host).Select(name => DefaultBinding(host, name)).Concat(call.BindingsOf(host)));

    private ValueTask ReadAsync(AdminCall call) => path switch
    {
        ["overview"] => _query.Write(call, RabbitReports.Overview(call)),
        ["cluster-name"] => _query.Write(call, new() { ["name"] = QueueKeyspace.ClusterName }),
        ["whoami"] => _query.Write(call, ClientCalls.WhoAmI(call)),
        ["feature-flags"] => _query.WriteAll(call, RabbitReports.FeatureFlags()),
        ["aliveness-test", _] => new HealthChecks(keyspace, call).TestAlivenessAsync(),
        ["health", "checks", .. var check] => new HealthChecks(keyspace, call).RunAsync(check),
        ["healthchecks", "node"] => new HealthChecks(keyspace, call).RunAsync(["local-alarms"]),
        ["nodes"] => _query.WriteAll(call, RabbitReports.Nodes(call)),
        ["nodes", var name] => _query.Write(call, Named(RabbitReports.Nodes(call), name, "node")),
        ["vhosts"] => _query.WriteAll(
            call, call.VirtualHosts(), static name => name, name => RabbitReports.VirtualHost(call, name)),
        ["vhosts", _] => _query.Write(call, RabbitReports.VirtualHost(call, call.VirtualHost())),
        ["queues", "detailed"] when !QueueQueries.HasVirtualHost(call.View, "detailed") =>
            WriteQueues(call with { Target = default }),
        ["queues"] or ["queues", _] => WriteQueues(call),
        ["queues", _, _] => WriteQueue(call, call.Queue()),
        ["queues", var host, _, "bindings"] when call.Queue() is { Name: var queue } => WriteBindings(
            call,
            call.BindingsOf(host).Where(one => !one.IsToExchange && one.Destination == queue)
                .Prepend(DefaultBinding(host, queue))),
        ["exchanges"] or ["exchanges", _] => _query.WriteAll(
            call, call.VirtualHosts().SelectMany(call.ExchangesOf), static one => one.Name,
            one => RabbitReports.Exchange(call, one)),
        ["exchanges", _, var name] => _query.Write(call, RabbitReports.Exchange(call, call.Exchange(Exchange(name)))),
        ["exchanges", _, var name, "bindings", "source" or "destination"]
            when call.Exchange(Exchange(name)) is { Name: var own } => WriteBindings(
                call,
                Bindings(call).Where(one =>
                    path[4] == "source" ? one.Source == own : one.IsToExchange && one.Destination == own)),
        ["bindings"] or ["bindings", _] => WriteBindings(call, Bindings(call)),
        ["bindings", _, "e", _, "q" or "e", _] => WriteBindings(call, BindingsBetween(call)),
        ["bindings", _, "e", _, "q" or "e", _, var key] =>
            _query.Write(call, RabbitReports.KeyedBinding(call, Binding(call, key))),
        ["connections"] => WriteConnections(call, call.Connections()),
        ["connections", var name] => _query.Write(call, ClientCalls.Describe(call, ClientCalls.Find(call, name))),
        ["connections", "username", var user] => WriteConnections(call, ClientCalls.OfUser(call, user)),
        ["vhosts", _, "connections"] when call.VirtualHost() is var host =>
            WriteConnections(call, call.Connections().Where(one => one.VirtualHost == host)),
        ["consumers"] or ["consumers", _] => _query.WriteAll(
            call, ClientCalls.Consumers(call, call.VirtualHosts().SelectMany(host => call.QueuesOf(host)))),
        ["policies"] or ["policies", _] => _query.WriteAll(call, DefinitionsExport.Policies(call)),
        ["policies", _, var name] => _query.Write(call, Named(DefinitionsExport.Policies(call), name, "policy")),
        ["definitions"] or ["definitions", _] => DefinitionsExport.Write(call),
        ["operator-policies" or "parameters" or "vhost-limits" or "deprecated-features", ..] and { Length: <= 2 } =>
            _query.WriteAll(call, []),
        _ => throw ManagementException.NotServed(),
    };

    private static JsonObject Named(IEnumerable<JsonObject> items, string name, string what) =>
        items.FirstOrDefault(item => (string?)item["name"] == name)
        ?? throw ManagementException.NotFound($"There is no {what} '{name}'.");

    private bool Has(string flag) => head.Query(flag) == "true";

    private IEnumerable<BindingDefinition> BindingsBetween(AdminCall call) => Bindings(call).Where(one =>
        (one.Source, one.IsToExchange, one.Destination) == (Exchange(path[3]), path[4] == "e", path[5]));

    // A person who types the key of a binding without arguments often leaves it unescaped.
    private BindingDefinition Binding(AdminCall call, string key) =>
        BindingsBetween(call).FirstOrDefault(one => RabbitReports.KeyOf(one) == key)
        ?? BindingsBetween(call).FirstOrDefault(one => one.Arguments.IsEmpty && one.RoutingKey == key)
        ?? throw ManagementException.NotFound($"There is no such binding with the properties_key '{key}'.");

    private ValueTask WriteQueues(AdminCall call) => _query.WriteAll(
        call, call.VirtualHosts().SelectMany(call.QueueNamesOf, static (host, name) => (Host: host, Name: name)),
        static one => one.Name, one => RabbitReports.Queue(call, QueueQueries.Queue(call.View, one.Host, one.Name)!));

    private ValueTask WriteQueue(AdminCall call, QueueDefinition queue)
    {
        JsonObject json = RabbitReports.Queue(call, queue);
        json["consumer_details"] = new JsonArray([.. ClientCalls.Consumers(call, [queue])]);
        return _query.Write(call, json);
    }

    private ValueTask WriteBindings(AdminCall call, IEnumerable<BindingDefinition> bindings) =>
        _query.WriteAll(call, bindings, static one => one.Source, one => RabbitReports.KeyedBinding(call, one));

    private ValueTask WriteConnections(AdminCall call, IEnumerable<Connection> connections) => _query.WriteAll(
        call, connections, one => ClientCalls.NameOf(call, one), one => ClientCalls.Describe(call, one));
}
