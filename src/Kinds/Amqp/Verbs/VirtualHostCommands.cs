using System.CommandLine;
using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Management;
using Quorate.Amqp.Machine;
using Quorate.Cli;
using static Quorate.Amqp.Verbs.QueueVerb;

namespace Quorate.Amqp.Verbs;

/// <summary><c>quorate queue vhost list|create|delete</c>.</summary>
internal static class VirtualHostCommands
{
    /// <summary>Creates the command.</summary>
    public static Verb Create() => new(
        "vhost", "Manage virtual hosts, which are namespaces for exchanges and queues.",
        "quorate queue vhost create shop", "quorate queue vhost list")
    {
        List(), Add(), Delete(),
    };

    private static Argument<string> Name() => new("name") { Description = "The name of the virtual host." };

    private static Verb List() => Runs(
        new("list", "List the virtual hosts in which you have a permission.", "quorate queue vhost list"),
        static async run =>
        {
            JsonNode result = await run.CallAsync(AdminOperations.ListVirtualHosts, default);
            run.Print(result, () =>
                run.PrintTable(result["vhosts"], ("VHOST", "name"), ("QUEUES", "queues"), ("READY", "ready")));
        });

    private static Verb Add()
    {
        Argument<string> name = Name();
        var verb = new Verb("create", "Create a virtual host, unless it exists.", "quorate queue vhost create shop")
        {
            name,
        };
        return Runs(verb, async run =>
        {
            JsonNode result = await run.CallAsync(AdminOperations.AddVirtualHost, new(run.Parsed.GetValue(name)));
            run.Print(result, $"Virtual host {result["name"]} {((bool)result["created"]! ? "created" : "exists")}");
        });
    }

    private static Verb Delete()
    {
        Argument<string> name = Name();
        var yes = new Option<bool>("--yes") { Description = "Confirm that its queues are to be deleted." };
        var verb = new Verb(
            "delete",
            "Delete a virtual host with its exchanges, queues and messages. The virtual host / is only emptied. "
            + "Exit code 3 if it does not exist.",
            "quorate queue vhost delete shop --yes")
        {
            name, yes,
        };
        return Runs(verb, async run =>
        {
            if (!run.Parsed.GetValue(yes))
            {
                throw new CliException(
                    ExitCode.Usage, "This deletes all queues of the virtual host permanently. Add --yes to confirm.");
            }

            JsonNode result = await run.CallAsync(AdminOperations.DeleteVirtualHost, new(run.Parsed.GetValue(name)));
            bool isDefault = (string?)result["name"] == QueueQueries.DefaultHost;
            run.Print(result, $"Virtual host {result["name"]} {(isDefault ? "emptied" : "deleted")}");
        });
    }
}
