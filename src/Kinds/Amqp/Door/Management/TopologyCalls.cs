using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Management;

/// <summary>Declares and deletes queues, exchanges and bindings, with the rules and rights of AMQP.</summary>
internal static class TopologyCalls
{
    /// <summary>Declares the target, and reports whether it is new.</summary>
    public static async ValueTask DeclareQueueAsync(AdminCall call)
    {
        (string host, string name) = (call.VirtualHost(), call.Target.Queue ?? "");
        if (name.Length == 0) { throw ManagementException.Invalid("The name of the queue is empty."); }
        if (call.Flag("exclusive")) { throw ManagementException.Invalid("An exclusive queue needs a connection."); }
        await call.RunAsync(host, batch => batch.DeclareQueue(name, TraitsOf(call), call.Table("arguments")))
            .ConfigureAwait(false);
        call.HasCreated = QueueQueries.Queue(call.View, host, name) is null;
        new JsonObject { ["vhost"] = host, ["name"] = name, ["created"] = call.HasCreated }.WriteTo(call.Json);
    }

    public static async ValueTask DeleteQueueAsync(AdminCall call, bool ifUnused, bool ifEmpty) =>
        await call.RunAsync(call.VirtualHost(), batch => batch.DeleteQueue(call.Queue().Name, ifUnused, ifEmpty))
            .ConfigureAwait(false);

    /// <summary>Deletes the target for the command line, and reports the number of its ready messages.</summary>
    public static async ValueTask DeleteQueueAsync(AdminCall call)
    {
        (QueueDefinition queue, bool ifUnused, bool ifEmpty) =
            (call.Queue(), call.Flag("ifUnused"), call.Flag("ifEmpty"));
        OpResult result = await call.RunAsync(
            queue.VirtualHost, batch => batch.DeleteQueue(queue.Name, ifUnused, ifEmpty)).ConfigureAwait(false);
        new JsonObject { ["vhost"] = queue.VirtualHost, ["name"] = queue.Name, ["ready"] = result.Numbers[0] }
            .WriteTo(call.Json);
    }

    public static async ValueTask DeclareExchangeAsync(AdminCall call, string name)
    {
        (string host, string type) = (call.VirtualHost(), call.Required("type"));
        await call.RunAsync(host, batch => batch.DeclareExchange(name, type, TraitsOf(call), call.Table("arguments")))
            .ConfigureAwait(false);
        call.HasCreated = QueueQueries.Exchange(call.View, host, name) is null;
    }

    public static async ValueTask DeleteExchangeAsync(AdminCall call, string name, bool ifUnused) =>
        await call.RunAsync(call.VirtualHost(), batch => batch.DeleteExchange(call.Exchange(name).Name, ifUnused))
            .ConfigureAwait(false);

    public static async ValueTask BindAsync(AdminCall call, string source, string destination, bool isToExchange)
    {
        string key = call.Field("routing_key") is null ? "" : call.Required("routing_key");
        (string host, FieldTable arguments) = (call.VirtualHost(), call.Table("arguments"));
        await call.RunAsync(host, batch => batch.Bind(source, destination, key, arguments, isToExchange))
            .ConfigureAwait(false);
        string name = RabbitReports.KeyOf(new(0, host, source, destination, isToExchange, key, arguments));
        (call.HasCreated, call.Location) = (true, $"{Uri.EscapeDataString(destination)}/{Uri.EscapeDataString(name)}");
    }

    public static async ValueTask UnbindAsync(AdminCall call, BindingDefinition one) => await call.RunAsync(
        one.VirtualHost,
        batch => batch.Unbind(one.Source, one.Destination, one.RoutingKey, one.Arguments, one.IsToExchange))
        .ConfigureAwait(false);

    private static Traits TraitsOf(AdminCall call) =>
        (call.Flag("durable", otherwise: true) ? Traits.Durable : Traits.None)
        | (call.Flag("auto_delete") ? Traits.AutoDelete : Traits.None)
        | (call.Flag("internal") ? Traits.Internal : Traits.None);
}
