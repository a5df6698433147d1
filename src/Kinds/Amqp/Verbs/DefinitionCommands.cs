using System.CommandLine;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Amqp.Door.Management;
using Quorate.Amqp.Door.Management.Definitions;
using Quorate.Cli;
using static Quorate.Amqp.Verbs.QueueVerb;

namespace Quorate.Amqp.Verbs;

/// <summary><c>quorate queue import|export</c>.</summary>
internal static class DefinitionCommands
{
    private const double TimeoutSeconds = 120;

    private static readonly string[] Sections = ["vhosts", "exchanges", "queues", "bindings"];

    /// <summary>Creates <c>import</c>.</summary>
    public static Verb Import()
    {
        var file = new Argument<string>("file") { Description = "RabbitMQ's definitions, or - for standard input." };
        Option<string?> host =
            VirtualHostOption("The virtual host for the export of a single one. Default: the one that the file names.");
        var dryRun = new Option<bool>("--dry-run") { Description = "Check the file and report, but change nothing." };
        var verb = new Verb(
            "import",
            "Create the virtual hosts, exchanges, queues, bindings and policies of RabbitMQ's definitions.json. "
            + "The report names everything that is not imported. A file "
            + "with an error changes nothing (exit code 3), and a second import is harmless.",
            "quorate queue import definitions.json --dry-run", "quorate queue import shop.json --vhost shop")
        {
            file, host, dryRun,
        };
        return Runs(verb, async run =>
        {
            bool isDry = run.Parsed.GetValue(dryRun);
            ByteString payload = ByteString.CopyFrom(PackedFile.Pack(await ReadAsync(run.Parsed.GetValue(file)!)));
            AdminOperation operation = isDry ? AdminOperations.CheckImport : AdminOperations.Import;
            JsonNode report = await run.CallAsync(operation, new(run.Parsed.GetValue(host)), payload);
            run.Print(report, () => PrintReport(run, report, isDry));
        }, TimeoutSeconds);
    }

    /// <summary>Creates <c>export</c>.</summary>
    public static Verb Export()
    {
        Option<string?> host = VirtualHostOption("Export only this virtual host. Default: all.");
        var verb = new Verb(
            "export",
            "Print the virtual hosts, exchanges, queues and bindings that you may read, as RabbitMQ's "
            + "definitions.json. Exclusive queues, server-named ones and those of SQS are left out.",
            "quorate queue export", "quorate queue export --vhost shop")
        {
            host,
        };
        return Runs(verb, async run =>
        {
            JsonNode definitions = await run.CallAsync(AdminOperations.Export, new(run.Parsed.GetValue(host)));
            run.Print(definitions, () => run.Output.WriteLine(definitions.ToString()));
        }, TimeoutSeconds);
    }

    private static async Task<ReadOnlyMemory<byte>> ReadAsync(string path)
    {
        if (path != "-" && !File.Exists(path))
        {
            throw new CliException(ExitCode.Usage, $"There is no file {TerminalText.Clean(path)}.");
        }

        await using Stream input = path == "-" ? Console.OpenStandardInput() : File.OpenRead(path);
        byte[] bytes = GC.AllocateUninitializedArray<byte>(DefinitionsFile.MaxBytes + 1);
        int length = await input.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false);
        return length < bytes.Length
            ? bytes.AsMemory(0, length)
            : throw new CliException(ExitCode.Precondition, DefinitionsFile.TooLarge);
    }

    private static void PrintReport(QueueVerb run, JsonNode report, bool isDry)
    {
        Table.Write(run.Output,
        [
            ["TYPE", isDry ? "TO-CREATE" : "CREATED", "EXISTING"],
            .. Sections.Select(name => new[] { name, Text(report["created"]![name]), Text(report["existing"]![name]) }),
        ]);
        ILookup<bool, string> policies = report["policies"]!.AsArray().ToLookup(
            static one => (bool?)one!["standing"] == true,
            static one => $"{one!["policy"]} (matches: {one["matches"]})");
        PrintList(run, "These policies apply to existing and later queues.", policies[true]);
        PrintList(
            run, "These policies became arguments. They do not apply to queues that are declared later.",
            policies[false]);
        foreach (JsonNode? group in report["notImported"]!.AsArray())
        {
            PrintList(run, $"Not imported: {group!["reason"]}", group["items"]!.AsArray().Select(Text));
        }

        if (isDry) { run.Output.WriteLine("\nNothing was changed. Run the command without --dry-run to import."); }
    }

    private static void PrintList(QueueVerb run, string heading, IEnumerable<string> items)
    {
        foreach ((int index, string item) in items.Index())
        {
            if (index == 0) { run.Output.WriteLine($"\n{TerminalText.Clean(heading)}"); }
            run.Output.WriteLine($"  {TerminalText.Clean(item)}");
        }
    }
}
