using System.CommandLine;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Amqp.Door.Management;
using Quorate.Amqp.Machine;
using Quorate.Cli;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Amqp.Verbs;

/// <summary>One run of a <c>queue</c> command: its calls and its output.</summary>
internal sealed class QueueVerb(KindCalls calls, ParseResult parsed, CancellationToken stop)
{
    /// <summary>The command line.</summary>
    public ParseResult Parsed => parsed;

    /// <summary>Standard output.</summary>
    public TextWriter Output => parsed.InvocationConfiguration.Output;

    /// <summary>Adds the connection options to a command, and sets its action.</summary>
    public static Verb Runs(Verb verb, Func<QueueVerb, Task> run, double timeoutSeconds = KindCalls.DefaultSeconds)
    {
        var calls = new KindCalls(verb, AmqpKind.Machine.Name, timeoutSeconds);
        verb.SetAction((parsed, stop) => run(new(calls, parsed, stop)));
        return verb;
    }

    /// <summary>Creates <c>--vhost</c>.</summary>
    public static Option<string?> VirtualHostOption(string description = "The queue's virtual host. Default: /.") =>
        new("--vhost") { Description = description, HelpName = "name" };

    /// <summary>Returns a value as text that a terminal does not obey.</summary>
    public static string Text(JsonNode? value) =>
        TerminalText.Clean(value is JsonObject or JsonArray ? value.ToJsonString() : $"{value}");

    /// <summary>Calls an operation with fields.</summary>
    public Task<JsonNode> CallAsync(AdminOperation operation, Target target, JsonObject? fields = null) =>
        CallAsync(operation, target, ByteString.CopyFromUtf8(fields?.ToJsonString() ?? "{}"));

    /// <summary>Calls an operation with a payload.</summary>
    public async Task<JsonNode> CallAsync(AdminOperation operation, Target target, ByteString payload)
    {
        var request = new KindCommandRequest { Command = operation.Name, Key = target.ToKey(), Payload = payload };
        try
        {
            return JsonNode.Parse((await calls.CallAsync(parsed, request, operation.Changes, stop)).Span)!;
        }
        catch (CliException e)
        {
            // A refusal quotes names that other users have chosen.
            throw new CliException(e.Code, string.Join('\n', e.Message.Split('\n').Select(TerminalText.Clean)), e);
        }
    }

    /// <summary>Prints a result as JSON, or as text.</summary>
    public void Print(JsonNode result, Action printText)
    {
        if (calls.IsJson(parsed)) { Output.WriteLine(result.ToJsonString()); }
        else { printText(); }
    }

    /// <summary>Prints a result as JSON, or one line of text.</summary>
    public void Print(JsonNode result, string line) => Print(result, () => Output.WriteLine(TerminalText.Clean(line)));

    /// <summary>Prints fields of objects as a table.</summary>
    public void PrintTable(JsonNode? rows, params (string Title, string Field)[] columns) => Table.Write(Output,
    [
        [.. columns.Select(static column => column.Title)],
        .. rows!.AsArray().Select(row => columns.Select(column => Cell(row!, column.Field)).ToArray()),
    ]);

    private static string Cell(JsonNode row, string field) =>
        !field.EndsWith("Ms", StringComparison.Ordinal) ? Text(row[field])
        : (long?)row[field] is { } milliseconds ? $"{milliseconds / 1000}s"
        : "-";
}
