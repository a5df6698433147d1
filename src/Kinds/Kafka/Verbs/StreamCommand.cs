using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Cli;

namespace Quorate.Kafka.Verbs;

/// <summary><c>quorate stream list|describe|produce|consume|groups|lag</c>: event streams, by the port that Kafka's clients use.</summary>
internal static class StreamCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create() => new Verb(
        "stream", "Event streams: show topics and groups, write and read records. By the port for Kafka's clients (--kafka-listen).",
        "seq 5 | quorate stream produce numbers", "quorate stream consume numbers --from-beginning", "quorate stream lag")
    {
        List(), Describe(), ProduceCommand.Create(), ConsumeCommand.Create(), GroupCommands.Groups(), GroupCommands.Lag(),
    };

    private static Verb List()
    {
        var options = new StreamOptions();
        Verb verb = options.AddTo(new Verb("list", "Show all topics.", "quorate stream list", "quorate stream list --format json"));
        verb.SetAction(async (parsed, stop) =>
        {
            using StreamClient client = options.Connect(parsed);
            List<StreamTopic> topics = await client.TopicsAsync(stop);
            ILookup<string, Extent> extents = (await ExtentsAsync(client, topics, stop)).ToLookup(static extent => extent.Partition.Topic);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (options.IsJson(parsed))
            {
                output.WriteLine(new JsonObject
                {
                    ["topics"] = new JsonArray([.. topics.Select(topic => new JsonObject
                    {
                        ["name"] = topic.Name, ["partitions"] = topic.Leaders.Length, ["records"] = extents[topic.Name].Sum(static extent => extent.Records),
                    })]),
                }.ToJsonString());
            }
            else
            {
                Table.Write(output, [["TOPIC", "PARTITIONS", "RECORDS"], .. topics.Select(topic => (string[])[topic.Name, Number(topic.Leaders.Length), Number(extents[topic.Name].Sum(static extent => extent.Records))])]);
            }

            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb Describe()
    {
        var topic = new Argument<string>("topic") { Description = "The topic." };
        var options = new StreamOptions();
        Verb verb = options.AddTo(new Verb(
            "describe", "Show a topic's partitions, and what was set of it. Exit code 3 if there is no such topic.", "quorate stream describe numbers") { topic });
        verb.SetAction(async (parsed, stop) =>
        {
            using StreamClient client = options.Connect(parsed);
            StreamTopic found = await client.TopicAsync(parsed.GetValue(topic)!, makes: false, stop);
            List<Extent> extents = await ExtentsAsync(client, [found], stop);
            List<(string Name, string Value)> settings = await client.SettingsAsync(found.Name, stop);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (options.IsJson(parsed)) { output.WriteLine(Json(found, extents, settings).ToJsonString()); }
            else
            {
                Table.Write(output,
                [
                    ["PARTITION", "LEADER", "FIRST", "NEXT", "RECORDS"],
                    .. extents.Select(extent => (string[])
                        [Number(extent.Partition.Number), Number(found.Leaders[extent.Partition.Number]), Number(extent.First), Number(extent.Next), Number(extent.Records)]),
                ]);
                foreach ((string name, string value) in settings) { output.WriteLine($"{name}={TerminalText.Clean(value)}"); }
            }

            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static JsonObject Json(StreamTopic topic, List<Extent> extents, List<(string Name, string Value)> settings) => new()
    {
        ["name"] = topic.Name,
        ["partitions"] = new JsonArray([.. extents.Select(extent => new JsonObject
        {
            ["partition"] = extent.Partition.Number, ["leader"] = topic.Leaders[extent.Partition.Number], ["firstOffset"] = extent.First, ["nextOffset"] = extent.Next,
        })]),
        ["settings"] = new JsonObject(settings.Select(static setting => KeyValuePair.Create(setting.Name, (JsonNode?)setting.Value))),
    };

    private static async Task<List<Extent>> ExtentsAsync(StreamClient client, IEnumerable<StreamTopic> topics, CancellationToken stop)
    {
        StreamPartition[] partitions = [.. topics.SelectMany(static topic => topic.Leaders.Select((_, number) => new StreamPartition(topic.Name, number)))];
        Dictionary<StreamPartition, long> first = await client.OffsetsAsync(partitions, TopicCalls.Beginning, stop);
        Dictionary<StreamPartition, long> next = await client.OffsetsAsync(partitions, TopicCalls.End, stop);
        return [.. partitions.Select(partition => new Extent(partition, first[partition], next[partition]))];
    }

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    // In compacted topics, and with transactions, there are fewer records than offsets.
    private readonly record struct Extent(StreamPartition Partition, long First, long Next)
    {
        public long Records => Partition.Between(First, Next);
    }
}
