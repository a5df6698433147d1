using System.Buffers;
using System.CommandLine;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Quorate.Amqp.Door.Management;
using Quorate.Cli;
using static Quorate.Amqp.Verbs.QueueVerb;

namespace Quorate.Amqp.Verbs;

/// <summary><c>quorate queue list|describe|peek</c>.</summary>
internal static class InspectCommands
{
    private const int MaxPeeked = 10_000;

    private static readonly (string Title, string Field)[] Columns =
    [
        ("VHOST", "vhost"), ("QUEUE", "name"), ("READY", "ready"), ("UNACKNOWLEDGED", "unacknowledged"),
        ("CONSUMERS", "consumers"), ("DEAD-LETTERS", "deadLetters"), ("DELAYED", "delayed"), ("OLDEST", "oldestMs"),
        ("HELD", "heldMs"),
    ];

    /// <summary>Creates the argument that names a queue.</summary>
    public static Argument<string> QueueArgument() => new("queue") { Description = "The name of the queue." };

    /// <summary>Creates <c>list</c>.</summary>
    public static Verb List()
    {
        Option<string?> host = VirtualHostOption("List only this virtual host. Default: all.");
        var find = new Option<string?>("--find")
        {
            Description = "List only the queues whose names contain this text.",
            HelpName = "text",
        };
        var verb = new Verb(
            "list", "List the queues that you may read, with their messages, consumers and dead letters.",
            "quorate queue list", "quorate queue list --vhost shop --find orders --format json")
        {
            host, find,
        };
        return Runs(verb, async run =>
        {
            var fields = new JsonObject { ["find"] = run.Parsed.GetValue(find) };
            var target = new Target(run.Parsed.GetValue(host));
            JsonNode list = await ReadPagesAsync(run, AdminOperations.List, target, fields, "queues", int.MaxValue);
            run.Print(list, () =>
            {
                run.PrintTable(list["queues"], Columns);
                Section(
                    run, list["delayedExchanges"], ("VHOST", "vhost"), ("EXCHANGE", "name"), ("DELAYED", "delayed"));
                if (list["pausedRoutes"] is not JsonArray { Count: > 0 } paused) { return; }
                Section(
                    run, paused, ("VHOST", "vhost"), ("PAUSED-ROUTE", "name"), ("AUTHOR", "author"),
                    ("LACKS", "lacks"));
                run.Output.WriteLine(
                    "Paused routes refuse messages. Restore the rights, declare each route again as an entitled user, "
                    + "or delete it. For a subscription, run: aws sns unsubscribe --subscription-arn ARN");
            });
        });
    }

    /// <summary>Creates <c>describe</c>.</summary>
    public static Verb Describe()
    {
        (Argument<string> queue, Option<string?> host) = (QueueArgument(), VirtualHostOption());
        var verb = new Verb(
            "describe",
            "Show a queue with its arguments, its consumers and the queues that get its dead letters. Exit code 3 if "
            + "it does not exist.",
            "quorate queue describe orders", "quorate queue describe orders --vhost shop")
        {
            queue, host,
        };
        return Runs(verb, async run =>
        {
            var target = new Target(run.Parsed.GetValue(host), run.Parsed.GetValue(queue));
            JsonNode shown = await run.CallAsync(AdminOperations.Show, target);
            run.Print(shown, () => PrintQueue(run, shown));
        });
    }

    /// <summary>Creates <c>peek</c>.</summary>
    public static Verb Peek()
    {
        (Argument<string> queue, Option<string?> host) = (QueueArgument(), VirtualHostOption());
        var count = new Option<int>("--count")
        {
            Description = $"How many messages to show, at most {MaxPeeked}. Default: 10.",
            HelpName = "number",
            DefaultValueFactory = _ => 10,
        };
        var held = new Option<bool>("--unacknowledged") { Description = "Show the messages that consumers hold." };
        var verb = new Verb(
            "peek",
            "Show the first ready messages of a queue, and leave them there. Bodies are cut to 64 KiB.",
            "quorate queue peek orders.dead", "quorate queue peek orders --count 1 --format json")
        {
            queue, host, count, held,
        };
        return Runs(verb, async run =>
        {
            int wanted = run.Parsed.GetValue(count);
            if (wanted is < 1 or > MaxPeeked)
            {
                throw new CliException(ExitCode.Usage, $"--count is {wanted}; it must be 1 to {MaxPeeked}.");
            }

            var target = new Target(run.Parsed.GetValue(host), run.Parsed.GetValue(queue));
            AdminOperation peek = run.Parsed.GetValue(held) ? AdminOperations.PeekHeld : AdminOperations.Peek;
            JsonNode list = await ReadPagesAsync(run, peek, target, [], "messages", wanted);
            run.Print(list, () => Table.Write(run.Output,
            [
                ["EXCHANGE", "ROUTING-KEY", "DEAD-LETTER-OF", "SIZE", "BODY"],
                .. list["messages"]!.AsArray().Select(static message => MessageRow(message!)),
            ]));
        });
    }

    // Returns the first page with the items of all pages.
    private static async Task<JsonNode> ReadPagesAsync(
        QueueVerb run, AdminOperation operation, Target target, JsonObject fields, string list, int count)
    {
        var all = new JsonArray();
        JsonObject? first = null;
        do
        {
            fields["count"] = count - all.Count;
            JsonNode page = await run.CallAsync(operation, target, fields);
            first ??= page.AsObject();
            foreach (JsonNode? item in page[list]!.AsArray()) { all.Add(item!.DeepClone()); }
            fields["next"] = (string?)page["next"];
        }
        while (fields["next"] is not null && all.Count < count);
        first.Remove("next");
        first[list] = all;
        return first;
    }

    private static void PrintQueue(QueueVerb run, JsonNode queue)
    {
        run.PrintTable(new JsonArray(queue.DeepClone()), Columns);
        string[][] arguments =
        [
            .. ((string[])["arguments", "policy"]).SelectMany(source => queue[source]!.AsObject()
                .Select(one => new[] { TerminalText.Clean(one.Key), Text(one.Value), source })),
        ];
        if (arguments.Length > 0)
        {
            run.Output.WriteLine();
            Table.Write(run.Output, [["ARGUMENT", "VALUE", "FROM"], .. arguments]);
        }

        Section(run, queue["deadLetterQueues"], ("DEAD-LETTER-QUEUE", "name"), ("READY", "ready"));
        Section(
            run, queue["consumerDetails"], ("CONSUMER", "tag"), ("CONNECTION", "connection"), ("USER", "user"),
            ("PREFETCH", "prefetch"), ("UNACKNOWLEDGED", "unacknowledged"), ("AUTO-ACK", "autoAck"),
            ("HELD", "heldMs"));
        Section(run, queue["bindings"], ("BOUND-TO", "source"), ("ROUTING-KEY", "routing_key"));
    }

    private static void Section(QueueVerb run, JsonNode? rows, params (string Title, string Field)[] columns)
    {
        if (rows is not JsonArray { Count: > 0 }) { return; }
        run.Output.WriteLine();
        run.PrintTable(rows, columns);
    }

    private static string[] MessageRow(JsonNode message)
    {
        byte[] body = Convert.FromBase64String((string)message["body64"]!);
        long size = (long)message["bodyBytes"]!;

        // The cut can split the last character.
        char[] letters = new char[body.Length];
        OperationStatus status = Utf8.ToUtf16(
            body, letters, out _, out int length, replaceInvalidSequences: false, isFinalBlock: size == body.Length);
        string text = status == OperationStatus.InvalidData
            ? $"0x{Convert.ToHexStringLower(body)}"
            : TerminalText.Clean(new(letters, 0, length));
        return
        [
            Text(message["exchange"]), Text(message["routingKey"]),
            message["death"] is { } death ? $"{Text(death["queue"])} ({Text(death["reason"])})" : "",
            Table.Size(size), size > body.Length ? $"{text}..." : text,
        ];
    }
}
