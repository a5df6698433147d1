using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Management;
using Quorate.Cli;
using static Quorate.Amqp.Verbs.QueueVerb;

namespace Quorate.Amqp.Verbs;

/// <summary><c>quorate queue create</c>.</summary>
internal static class CreateCommand
{
    /// <summary>Creates the command.</summary>
    public static Verb Create()
    {
        (Argument<string> queue, Option<string?> host) = (InspectCommands.QueueArgument(), VirtualHostOption());
        var argument = new Option<string[]>("--argument")
        {
            Description = "An argument of the queue, as an AMQP client would declare it. Can be repeated.",
            HelpName = "name=value",
        };
        var verb = new Verb(
            "create", "Create a durable queue, unless it exists. Exit code 3 if it exists with other arguments.",
            "quorate queue create orders", "quorate queue create orders --argument x-message-ttl=60000")
        {
            queue, host, argument,
        };
        return Runs(verb, async run =>
        {
            var fields = new JsonObject { ["arguments"] = Parse(run.Parsed.GetValue(argument) ?? []) };
            var target = new Target(run.Parsed.GetValue(host), run.Parsed.GetValue(queue));
            JsonNode result = await run.CallAsync(AdminOperations.Create, target, fields);
            run.Print(result, $"Queue {result["name"]} {((bool)result["created"]! ? "created" : "exists")}");
        });
    }

    private static JsonObject Parse(string[] pairs)
    {
        var arguments = new JsonObject();
        foreach (string pair in pairs)
        {
            // The server ignores an argument that it does not know, so a forgotten prefix would go unnoticed.
            if (pair.Split('=', 2) is not [['x', '-', ..] name, string value])
            {
                throw new CliException(
                    ExitCode.Usage, "--argument needs x-NAME=VALUE, for example x-message-ttl=60000.");
            }

            arguments[name] = name.StartsWith("x-dead-letter-", StringComparison.Ordinal) ? value
                : long.TryParse(value, CultureInfo.InvariantCulture, out long number) ? number
                : bool.TryParse(value, out bool flag) ? flag
                : (JsonNode)value;
        }

        return arguments;
    }
}
