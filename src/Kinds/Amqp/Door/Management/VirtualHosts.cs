using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Management;

/// <summary>Lists, adds and deletes virtual hosts.</summary>
internal static class VirtualHosts
{
    /// <summary>Returns each virtual host with the number of its queues and of their ready messages.</summary>
    public static ValueTask List(AdminCall call) => call.Reply(new JsonObject
    {
        ["vhosts"] = new JsonArray([.. call.VirtualHosts().Select(name =>
        {
            long[] depths = [.. call.QueuesOf(name).Select(queue => call.CountsOf(queue).Ready)];
            return new JsonObject { ["name"] = name, ["queues"] = depths.Length, ["ready"] = depths.Sum() };
        })]),
    });

    /// <summary>Adds the target, and reports whether it is new.</summary>
    public static async ValueTask AddAsync(AdminCall call)
    {
        string name = NameOf(call);
        OpResult result =
            await call.RunAsync(QueueQueries.DefaultHost, batch => batch.AddVirtualHost(name)).ConfigureAwait(false);
        call.HasCreated = result.Numbers[0] == 1;
        new JsonObject { ["name"] = name, ["created"] = call.HasCreated }.WriteTo(call.Json);
    }

    /// <summary>Adds the target, unless the request has a setting of RabbitMQ that would have no effect.</summary>
    public static ValueTask PutAsync(AdminCall call) =>
        call.Flag("tracing") || call.Text("default_queue_type") is not (null or "" or "classic" or "undefined")
            ? throw ManagementException.Invalid(
                "A virtual host has no tracing and no default queue type. Declare each queue with x-queue-type.")
            : AddAsync(call);

    /// <summary>Deletes the target with all that it holds.</summary>
    public static async ValueTask DeleteAsync(AdminCall call)
    {
        string name = NameOf(call);
        OpResult result =
            await call.RunAsync(QueueQueries.DefaultHost, batch => batch.DeleteVirtualHost(name)).ConfigureAwait(false);
        if (result.Numbers[0] == 0) { throw ManagementException.NotFound($"There is no vhost '{name}'."); }
        new JsonObject { ["name"] = name }.WriteTo(call.Json);
    }

    private static string NameOf(AdminCall call) => call.Rights.IsRoot
        ? call.Target.VirtualHost ?? ""
        : throw ManagementException.Denied("Only an administrator of the keyspace can add or delete virtual hosts.");
}
