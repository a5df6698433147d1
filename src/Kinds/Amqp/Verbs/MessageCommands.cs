using System.CommandLine;
using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Management;
using Quorate.Cli;
using static Quorate.Amqp.Verbs.QueueVerb;

namespace Quorate.Amqp.Verbs;

/// <summary><c>quorate queue purge|redrive</c>.</summary>
internal static class MessageCommands
{
    /// <summary>Creates <c>purge</c>.</summary>
    public static Verb Purge()
    {
        (Argument<string> queue, Option<string?> host) = (InspectCommands.QueueArgument(), VirtualHostOption());
        var yes = new Option<bool>("--yes") { Description = "Confirm that the messages are to be deleted." };
        var verb = new Verb(
            "purge",
            "Delete the ready messages of a queue. Consumers keep their unacknowledged messages. Exit code 3 if the "
            + "queue does not exist, and 5 if the outcome is unknown.",
            "quorate queue purge orders.dead --yes")
        {
            queue, host, yes,
        };
        return Runs(verb, async run =>
        {
            if (!run.Parsed.GetValue(yes))
            {
                throw new CliException(ExitCode.Usage, "This deletes the messages permanently. Add --yes to confirm.");
            }

            var target = new Target(run.Parsed.GetValue(host), run.Parsed.GetValue(queue));
            JsonNode result = await run.CallAsync(AdminOperations.Purge, target);
            run.Print(result, $"Messages purged: {result["purged"]}");
        });
    }

    /// <summary>Creates <c>redrive</c>.</summary>
    public static Verb Redrive()
    {
        (Argument<string> queue, Option<string?> host) = (InspectCommands.QueueArgument(), VirtualHostOption());
        queue.Description = "The queue that holds the dead letters.";
        var count = new Option<long?>("--count")
        {
            Description = "Move at most this many messages. Default: all that the queue has now.",
            HelpName = "number",
        };
        var verb = new Verb(
            "redrive",
            "Move dead letters back to the queues that they came from. Each message moves atomically, so it is safe "
            + "to interrupt the command or to run it again.",
            "quorate queue redrive orders.dead", "quorate queue redrive orders.dead --count 1")
        {
            queue, host, count,
        };
        return Runs(verb, async run =>
        {
            long wanted = run.Parsed.GetValue(count) ?? long.MaxValue;
            if (wanted < 1) { throw new CliException(ExitCode.Usage, "--count must be at least 1."); }
            var target = new Target(run.Parsed.GetValue(host), run.Parsed.GetValue(queue));
            (long moved, long skipped) = await RedriveAsync(run, target, wanted);
            run.Print(
                new JsonObject { ["moved"] = moved, ["skipped"] = skipped },
                $"Messages moved back: {moved}" + (skipped == 0 ? "" : $"; left in place: {skipped} (they are not "
                    + "dead letters, or their queue is deleted, full or not writable for you)"));
            if (moved == 0) { await NameDeadLetterQueuesAsync(run, target); }
        });
    }

    private static async Task NameDeadLetterQueuesAsync(QueueVerb run, Target target)
    {
        JsonNode queue = await run.CallAsync(AdminOperations.Show, target);
        foreach (JsonNode? other in queue["deadLetterQueues"]!.AsArray())
        {
            await run.Parsed.InvocationConfiguration.Error.WriteLineAsync(
                $"The dead letters of '{Text(queue["name"])}' go to '{Text(other!["name"])}', which has "
                + $"{other["deadLetters"]}. To move them back, redrive that queue.");
        }
    }

    private static async Task<(long Moved, long Skipped)> RedriveAsync(QueueVerb run, Target target, long wanted)
    {
        (long moved, long skipped, string? next) = (0, 0, null);
        try
        {
            do
            {
                var fields = new JsonObject { ["count"] = wanted - moved, ["next"] = next };
                JsonNode step = await run.CallAsync(AdminOperations.Redrive, target, fields);
                moved += (long)step["moved"]!;
                skipped += (long)step["skipped"]!;
                next = (string?)step["next"];
            }
            while (next is not null && moved < wanted);
            return (moved, skipped);
        }
        catch (CliException e) when (moved > 0)
        {
            throw new CliException(
                e.Code, $"{e.Message}\nMessages moved back so far: {moved}. Run the command again to continue.", e);
        }
    }
}
