using System.CommandLine;
using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Management;
using Quorate.Cli;
using static Quorate.Amqp.Verbs.QueueVerb;

namespace Quorate.Amqp.Verbs;

/// <summary><c>quorate queue delete</c>.</summary>
internal static class DeleteCommand
{
    /// <summary>Creates the command.</summary>
    public static Verb Create()
    {
        (Argument<string> queue, Option<string?> host) = (InspectCommands.QueueArgument(), VirtualHostOption());
        var yes = new Option<bool>("--yes") { Description = "Confirm that the queue is to be deleted." };
        var ifEmpty = new Option<bool>("--if-empty") { Description = "Refuse if the queue has ready messages." };
        var ifUnused = new Option<bool>("--if-unused") { Description = "Refuse if the queue has AMQP consumers." };
        var verb = new Verb(
            "delete",
            "Delete a queue with its messages and bindings. Exit code 3 if it does not exist or a condition is false, "
            + "and 5 if the outcome is unknown.",
            "quorate queue delete orders --yes", "quorate queue delete orders --if-empty --if-unused --yes")
        {
            queue, host, ifEmpty, ifUnused, yes,
        };
        return Runs(verb, async run =>
        {
            if (!run.Parsed.GetValue(yes))
            {
                throw new CliException(
                    ExitCode.Usage, "This deletes the queue and its messages permanently. Add --yes to confirm.");
            }

            var fields = new JsonObject
            {
                ["ifEmpty"] = run.Parsed.GetValue(ifEmpty),
                ["ifUnused"] = run.Parsed.GetValue(ifUnused),
            };
            var target = new Target(run.Parsed.GetValue(host), run.Parsed.GetValue(queue));
            JsonNode result = await run.CallAsync(AdminOperations.Delete, target, fields);
            run.Print(result, $"Queue {result["name"]} deleted; ready messages: {result["ready"]}");
        });
    }
}
