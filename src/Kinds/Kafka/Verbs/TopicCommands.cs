using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs;

/// <summary><c>quorate stream list</c>, <c>describe</c>, <c>create</c>, <c>update</c> and <c>delete</c>.</summary>
internal static class TopicCommands
{
    /// <summary>The API key of the request for settings.</summary>
    public const short DescribeConfigs = 32;

    /// <summary>Creates <c>list</c>.</summary>
    public static Verb List() => new Verb(
        "list",
        "List the topics. RECORDS is the end offset minus the start offset; for a change topic it counts revisions.",
        "quorate stream list", "quorate stream list --format json").Runs(ListAsync);

    /// <summary>Creates <c>describe</c>.</summary>
    public static Verb Describe()
    {
        Argument<string> topic = TopicArgument();
        var all = new Option<bool>("--all") { Description = "Also show the settings that have their default value." };
        var verb = new Verb(
            "describe",
            "Show a topic's partitions with their start and end offsets, and its settings. "
            + "Exits with 3 if the topic does not exist.",
            "quorate stream describe orders", "quorate stream describe orders --all")
        {
            topic, all,
        };
        return verb.Runs(async run =>
        {
            StreamTopic found = await run.Client.TopicAsync(run.Parsed.GetValue(topic)!, makes: false, run.Stop);
            List<Extent> extents = await ExtentsAsync(run, [found]);
            List<StreamSetting> settings =
                run.Client.Serves(DescribeConfigs, 1) ? await run.Client.SettingsAsync(found.Name, run.Stop) : [];
            settings.RemoveAll(setting => setting.IsDefault && !run.Parsed.GetValue(all));
            if (run.IsJson)
            {
                run.Output.WriteLine(Json(found, extents, settings).ToJsonString());
                return;
            }

            Table.Write(run.Output,
            [
                ["PARTITION", "LEADER", "START-OFFSET", "END-OFFSET", "RECORDS"],
                .. extents.Select(extent => (string[])
                [
                    Number(extent.Partition.Number), Number(found.Leaders[extent.Partition.Number]),
                    Number(extent.Start), Number(extent.End), Number(extent.Records),
                ]),
            ]);
            foreach ((string name, string value, bool isDefault) in settings)
            {
                run.Output.WriteLine($"{name}={TerminalText.Clean(value)}{(isDefault ? " (default)" : "")}");
            }
        });
    }

    /// <summary>Creates <c>create</c>.</summary>
    public static Verb Create()
    {
        Argument<string> topic = TopicArgument();
        var partitions = new Option<int?>("--partitions")
        {
            Description = "Number of partitions. Default: the broker setting num.partitions, which is initially 1.",
            HelpName = "number",
        };
        var retention = new Option<string?>("--retention")
        {
            Description = "How long records are kept (retention.ms), such as 12h or 30d. -1 keeps them forever.",
            HelpName = "duration",
        };
        var retentionBytes = new Option<string?>("--retention-bytes")
        {
            Description = "How much data each partition keeps (retention.bytes), such as 10GB. -1 means no limit.",
            HelpName = "size",
        };
        var config = new Option<string[]>("--config")
        {
            Description = "A topic setting by its Kafka name, such as cleanup.policy=compact. Can be repeated.",
            HelpName = "name=value",
        };
        var verb = new Verb(
            "create",
            "Create a topic. It has the replication factor of its keyspace. "
            + "Exits with 3 if the topic exists, and with 5 if the outcome is unknown.",
            "quorate stream create orders --partitions 6 --retention 30d",
            "quorate stream create prices --config cleanup.policy=compact")
        {
            topic, partitions, retention, retentionBytes, config,
        };
        return verb.Runs(async run =>
        {
            ParseResult parsed = run.Parsed;
            int? count = parsed.GetValue(partitions);
            if (count < 1) { throw new CliException(ExitCode.Usage, "--partitions must be at least 1."); }
            List<(string Name, string Value)> settings = [.. (parsed.GetValue(config) ?? []).Select(SettingOf)];
            if (parsed.GetValue(retention) is { } time) { settings.Add(("retention.ms", MillisecondsOf(time))); }
            if (parsed.GetValue(retentionBytes) is { } size) { settings.Add(("retention.bytes", BytesOf(size))); }
            string name = parsed.GetValue(topic)!;
            await run.Client.CreateTopicAsync(name, count, settings, run.Stop);
            Report(run, name, "created");
        });
    }

    /// <summary>Creates <c>update</c>.</summary>
    public static Verb Update()
    {
        Argument<string> topic = TopicArgument();
        var config = new Option<string[]>("--config")
        {
            Description = "A topic setting by its Kafka name, such as retention.ms=3600000. Can be repeated.",
            HelpName = "name=value",
            Required = true,
        };
        var verb = new Verb(
            "update",
            "Change settings of a topic, and keep its other settings. "
            + "Exits with 3 if the topic does not exist, and with 5 if the outcome is unknown.",
            "quorate stream update orders --config partitioner=crc32")
        {
            topic, config,
        };
        return verb.Runs(async run =>
        {
            string name = run.Parsed.GetValue(topic)!;
            StreamSetting[] settings = [.. run.Parsed.GetValue(config)!.Select(SettingOf)
                .Select(static one => new StreamSetting(one.Name, one.Value, IsDefault: false))];
            await run.Client.ChangeSettingsAsync(name, settings, run.Stop);
            Report(run, name, "updated");
        });
    }

    /// <summary>Creates <c>delete</c>.</summary>
    public static Verb Delete()
    {
        Argument<string> topic = TopicArgument();
        var yes = new Option<bool>("--yes") { Description = "Confirm that the topic's records are to be deleted." };
        var verb = new Verb(
            "delete",
            "Delete a topic and all its records. "
            + "Exits with 3 if the topic does not exist, and with 5 if the outcome is unknown.",
            "quorate stream delete orders --yes")
        {
            topic, yes,
        };
        return verb.Runs(async run =>
        {
            string name = run.Parsed.GetValue(topic)!;
            if (!run.Parsed.GetValue(yes))
            {
                throw new CliException(
                    ExitCode.Usage,
                    $"This permanently deletes the topic {name} and its records. Add --yes to confirm.");
            }

            await run.Client.DeleteTopicAsync(name, run.Stop);
            Report(run, name, "deleted");
        });
    }

    /// <summary>Formats a number for a table.</summary>
    public static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static async Task ListAsync(StreamRun run)
    {
        List<StreamTopic> topics = await run.Client.TopicsAsync(run.Stop);
        ILookup<string, Extent> extents =
            (await ExtentsAsync(run, topics)).ToLookup(static extent => extent.Partition.Topic);
        long Records(StreamTopic topic) => extents[topic.Name].Sum(static extent => extent.Records);
        if (run.IsJson)
        {
            var rows = new JsonArray([.. topics.Select(topic => new JsonObject
            {
                ["name"] = topic.Name,
                ["partitions"] = topic.Leaders.Length,
                ["records"] = Records(topic),
            })]);
            run.Output.WriteLine(new JsonObject { ["topics"] = rows }.ToJsonString());
            return;
        }

        Table.Write(run.Output,
        [
            ["TOPIC", "PARTITIONS", "RECORDS"],
            .. topics.Select(topic => (string[])[topic.Name, Number(topic.Leaders.Length), Number(Records(topic))]),
        ]);
    }

    private static Argument<string> TopicArgument() => new("topic") { Description = "Name of the topic." };

    private static void Report(StreamRun run, string topic, string outcome) => run.Output.WriteLine(run.IsJson
        ? new JsonObject { ["topic"] = topic, [outcome] = true }.ToJsonString()
        : $"topic {topic} {outcome}");

    private static (string Name, string Value) SettingOf(string text) =>
        text.Split('=', 2) is [{ Length: > 0 } name, var value]
            ? (name, value)
            : throw new CliException(
                ExitCode.Usage, $"--config is '{text}'. Use NAME=VALUE, for example cleanup.policy=compact.");

    private static string MillisecondsOf(string text) =>
        text == "-1" ? text
        : DurationText.TryParse(text, out TimeSpan time) ? Number((long)time.TotalMilliseconds)
        : throw new CliException(ExitCode.Usage, DurationText.Problem("--retention", text));

    private static string BytesOf(string text) =>
        text == "-1" ? text
        : SizeText.TryParse(text, out long bytes) ? Number(bytes)
        : throw new CliException(ExitCode.Usage, SizeText.Problem("--retention-bytes", text));

    private static JsonObject Json(StreamTopic topic, List<Extent> extents, List<StreamSetting> settings) => new()
    {
        ["name"] = topic.Name,
        ["partitions"] = new JsonArray([.. extents.Select(extent => new JsonObject
        {
            ["partition"] = extent.Partition.Number,
            ["leader"] = topic.Leaders[extent.Partition.Number],
            ["firstOffset"] = extent.Start,
            ["nextOffset"] = extent.End,
        })]),
        ["settings"] =
            new JsonObject(settings.Select(static one => KeyValuePair.Create(one.Name, (JsonNode?)one.Value))),
    };

    private static async Task<List<Extent>> ExtentsAsync(StreamRun run, IEnumerable<StreamTopic> topics)
    {
        StreamPartition[] all = [.. topics.SelectMany(static topic => topic.Partitions())];
        Dictionary<StreamPartition, long> starts = await run.Client.OffsetsAsync(all, TopicCalls.Beginning, run.Stop);
        Dictionary<StreamPartition, long> ends = await run.Client.OffsetsAsync(all, TopicCalls.End, run.Stop);
        return [.. all.Select(partition => new Extent(partition, starts[partition], ends[partition]))];
    }

    // Compacted topics and topics with transactions have fewer records than offsets.
    private readonly record struct Extent(StreamPartition Partition, long Start, long End)
    {
        public long Records => Partition.Between(Start, End);
    }
}
