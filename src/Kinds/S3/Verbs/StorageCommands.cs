using System.CommandLine;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Cli;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine;

namespace Quorate.S3.Verbs;

/// <summary><c>quorate s3 status|check|give-up</c>.</summary>
internal static class StorageCommands
{
    private const string Degraded = "degraded";

    private static readonly string[] States = [Degraded, "unavailable", "lost"];

    public static Command Status()
    {
        var verb = new Verb(
            "status",
            "Show the volumes with their sizes and replicas, and count the chunks that lack redundancy. Exit code 10 "
            + "if a chunk is unavailable or lost, or a volume does not answer.",
            "quorate s3 status", "quorate s3 status --keyspace media --format json");
        var calls = new KindCalls(verb, S3Kind.Machine.Name);
        verb.SetAction(async (parsed, stop) =>
        {
            List<JsonNode> volumes = [];
            await ReadPagesAsync(calls, parsed, StorageAdmin.Status, volumes.Add, stop);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (calls.IsJson(parsed))
            {
                output.WriteLine(new JsonObject { ["volumes"] = new JsonArray([.. volumes]) }.ToJsonString());
            }
            else { WriteVolumes(output, volumes); }

            return Exit(volumes.TrueForAll(static one => (long?)one["unavailable"] + (long?)one["lost"] == 0));
        });
        return verb;
    }

    public static Command Check()
    {
        var degraded = new Option<bool>("--degraded")
        {
            Description = "Also list the objects that can be read but lack redundancy.",
        };
        var verb = new Verb(
            "check",
            "Look up the chunks of every object in the volumes' ledgers, and list the objects that cannot be read. "
            + "Exit code 10 if there are any.",
            "quorate s3 check", "quorate s3 check --degraded --format json")
        {
            degraded,
        };
        var calls = new KindCalls(verb, S3Kind.Machine.Name);
        verb.SetAction(async (parsed, stop) =>
        {
            JsonObject report = await CheckAsync(calls, parsed, parsed.GetValue(degraded), stop);
            if (calls.IsJson(parsed)) { parsed.InvocationConfiguration.Output.WriteLine(report.ToJsonString()); }
            else
            {
                parsed.InvocationConfiguration.Error.WriteLine(
                    "Note: This check reads no chunk files. It lists the damage that reads and the scrub have found.");
            }

            return Exit((long?)report["unavailable"] + (long?)report["lost"] == 0);
        });
        return verb;
    }

    public static Command GiveUp()
    {
        var yes = new Option<bool>("--yes") { Description = "Confirm that the listed objects are lost for good." };
        var verb = new Verb(
            "give-up",
            "Declare the chunks lost that only unreachable members can restore, so that the replicas of those members "
            + "can be replaced. It lists the affected objects first, and changes nothing without --yes.",
            "quorate s3 give-up", "quorate s3 give-up --yes")
        {
            yes,
        };
        var calls = new KindCalls(verb, S3Kind.Machine.Name);
        verb.SetAction(async (parsed, stop) =>
        {
            JsonObject report = await CheckAsync(calls, parsed, listsDegraded: false, stop);
            bool isConfirmed = parsed.GetValue(yes);
            long chunks = isConfirmed ? await ReadPagesAsync(calls, parsed, StorageAdmin.GiveUp, null, stop) : 0;
            report["chunksGivenUp"] = chunks;
            parsed.InvocationConfiguration.Output.WriteLine(
                calls.IsJson(parsed) ? report.ToJsonString() : $"Chunks given up: {chunks}");
            if (isConfirmed) { return; }
            throw new CliException(
                ExitCode.Usage, "This gives up the unavailable objects permanently. Add --yes to confirm.");
        });
        return verb;
    }

    private static int Exit(bool isHealthy) => (int)(isHealthy ? ExitCode.Ok : ExitCode.Unhealthy);

    // Text is printed as it arrives. The returned report has the objects only if the user wants JSON.
    private static async Task<JsonObject> CheckAsync(
        KindCalls calls, ParseResult parsed, bool listsDegraded, CancellationToken stop)
    {
        TextWriter output = calls.IsJson(parsed) ? TextWriter.Null : parsed.InvocationConfiguration.Output;
        var objects = new JsonArray();
        var report = new JsonObject { ["objects"] = objects };
        foreach (string state in States) { report[state] = 0L; }
        report["checked"] = await ReadPagesAsync(calls, parsed, StorageAdmin.Check, Take, stop);
        output.WriteLine(
            $"Objects checked: {report["checked"]}"
            + string.Concat(States.Select(state => $", {state}: {report[state]}")));
        return report;

        void Take(JsonNode item)
        {
            string state = $"{item["state"]}";
            report[state] = ((long?)report[state] ?? 0) + 1;
            if (state == Degraded && !listsDegraded) { return; }
            if (calls.IsJson(parsed)) { objects.Add(item); }
            string which = item["uploadId"] is { } upload ? $" (upload {upload})"
                : $"{item["versionId"]}" is not "null" and var version ? $" (version {version})" : "";
            output.WriteLine(TerminalText.Clean($"{state,-12} s3://{item["bucket"]}/{item["key"]}{which}"));
        }
    }

    private static void WriteVolumes(TextWriter output, List<JsonNode> volumes)
    {
        if (volumes.Count == 0)
        {
            output.WriteLine("The keyspace has no volumes yet. The first object above 32 KiB creates one.");
            return;
        }

        Table.Write(output,
        [
            ["VOLUME", "CODING", "CHUNKS", "SIZE", "DEGRADED", "UNAVAILABLE", "LOST", "MEMBERS"],
            .. volumes.Select(static volume => Row(
                $"{volume["volume"]}", (string?)volume["erasure"] ?? "replicated", name => (long?)volume[name],
                volume["replicas"] is JsonArray replicas
                    ? string.Join(", ", replicas.Select(replica => Member(replica!, (long?)volume["chunks"])))
                    : "no replica answered")),
            Row("total", "", name => volumes.Sum(volume => (long?)volume[name]), ""),
        ]);
    }

    private static string[] Row(string volume, string coding, Func<string, long?> number, string members) =>
    [
        volume, coding, $"{number("chunks")}", number("bytes") is { } bytes ? Table.Size(bytes) : "",
        .. States.Select(state => $"{number(state)}"), TerminalText.Clean(members),
    ];

    /// <summary>Returns the name of a replica's member, with its state.</summary>
    internal static string Member(JsonNode replica, long? chunks) => $"{replica["name"] ?? replica["member"]}" + (
        (bool?)replica["reachable"] == false ? " (unreachable)"
        : (bool?)replica["standby"] == true ? " (standby)"
        : (bool?)replica["voter"] == false ? " (moving)"
        : chunks - (long?)replica["chunks"] is > 0 and var missing ? $" (lacks {missing})"
        : "");

    // Returns the sum of the pages' counts.
    private static async Task<long> ReadPagesAsync(
        KindCalls calls, ParseResult parsed, string command, Action<JsonNode>? take, CancellationToken stop)
    {
        long count = 0;
        for (string? next = ""; next is not null;)
        {
            var request = new KindCommandRequest { Command = command, Payload = ByteString.FromBase64(next) };
            bool isWrite = command == StorageAdmin.GiveUp;
            JsonNode page = JsonNode.Parse((await calls.CallAsync(parsed, request, isWrite, stop)).Span)!;
            foreach (JsonNode? item in page["items"]!.AsArray()) { take?.Invoke(item!.DeepClone()); }
            count += (long)page["count"]!;
            next = (string?)page["next"];
        }

        return count;
    }
}
