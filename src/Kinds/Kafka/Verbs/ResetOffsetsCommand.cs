using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Settings;
using static Quorate.Kafka.Verbs.TopicCommands;

namespace Quorate.Kafka.Verbs;

/// <summary><c>quorate stream reset-offsets</c>, with the flags of <c>kafka-consumer-groups</c>.</summary>
internal sealed class ResetOffsetsCommand
{
    private static readonly string[] TimeFormats =
        ["yyyy-MM-dd", "yyyy-MM-dd'T'HH:mmK", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK"];

    private readonly Argument<string> _group = new("group") { Description = "Id of the consumer group." };
    private readonly Option<bool> _earliest = new("--to-earliest") { Description = "Reset to the start offset." };
    private readonly Option<bool> _latest = new("--to-latest") { Description = "Reset to the end offset." };

    private readonly Option<bool> _current = new("--to-current")
    {
        Description = "Commit the current offsets again, so that transactions continue from them.",
    };

    private readonly Option<string?> _topic = new("--topic")
    {
        Description = "Reset only this topic. Default: all partitions in which the group has a committed offset.",
        HelpName = "name",
    };

    private readonly Option<int?> _partition = new("--partition")
    {
        Description = "Reset only this partition of --topic.",
        HelpName = "number",
    };

    private readonly Option<long?> _offset = new("--to-offset")
    {
        Description = "Reset to this offset, or to the start or end offset if it is outside them.",
        HelpName = "offset",
    };

    private readonly Option<string?> _time = new("--to-datetime")
    {
        Description = "Reset to the first record at or after this time, such as 2026-03-01T08:00:00. "
            + "A time without a zone is UTC.",
        HelpName = "time",
    };

    private readonly Option<string?> _ago = new("--by-duration")
    {
        Description = "Reset to the first record that is at most this old, such as 15m or 2d.",
        HelpName = "duration",
    };

    private readonly Option<bool> _execute = new("--yes", "--execute")
    {
        Description = "Commit the new offsets. Without this flag the command only shows them.",
    };

    /// <summary>Creates the command.</summary>
    public static Verb Create() => new ResetOffsetsCommand().Build();

    private Verb Build()
    {
        var verb = new Verb(
            "reset-offsets",
            "Reset the committed offsets of a consumer group. Exits with 3 if the group has active members, "
            + "and with 5 if the outcome is unknown.",
            "quorate stream reset-offsets billing --to-earliest",
            "quorate stream reset-offsets billing --topic orders --by-duration 2h --yes")
        {
            _group, _topic, _partition, _earliest, _latest, _current, _offset, _time, _ago, _execute,
        };
        return verb.Runs(RunAsync);
    }

    private async Task RunAsync(StreamRun run)
    {
        ParseResult parsed = run.Parsed;
        (string? topic, int? partition) = (parsed.GetValue(_topic), parsed.GetValue(_partition));
        if (partition is not null && topic is null) { throw Usage("--partition needs --topic."); }
        OffsetReset reset = await OffsetReset.PlanAsync(
            run.Client, parsed.GetValue(_group)!, topic, partition, PositionOf(parsed), run.Stop);
        if (reset.CreatesGroup)
        {
            parsed.InvocationConfiguration.Error.WriteLine(
                $"Warning: the consumer group {reset.Group} does not exist, so --yes creates it. "
                + "'quorate stream groups' lists the groups.");
        }

        bool executes = parsed.GetValue(_execute);
        try
        {
            if (executes) { await reset.CommitAsync(run.Client, run.Stop); }
        }
        catch (CliException e) when (e.InnerException is IOException or OperationCanceledException)
        {
            throw new CliException(ExitCode.OutcomeUnknown, $"{e.Message}. The offsets may have been reset.", e);
        }

        if (run.IsJson)
        {
            run.Output.WriteLine(Json(reset, executes).ToJsonString());
            return;
        }

        Table.Write(run.Output,
        [
            ["TOPIC", "PARTITION", "PREVIOUS-OFFSET", "NEW-OFFSET"],
            .. reset.Changes.Select(static change => (string[])
            [
                change.Partition.Topic, Number(change.Partition.Number),
                change.Previous < 0 ? "-" : Number(change.Previous), Number(change.Offset),
            ]),
        ]);
        if (!executes) { run.Output.WriteLine("Nothing was changed. Add --yes to commit these offsets."); }
    }

    private StreamPosition? PositionOf(ParseResult parsed)
    {
        var positions = new List<StreamPosition?>();
        if (parsed.GetValue(_current)) { positions.Add(null); }
        if (parsed.GetValue(_earliest)) { positions.Add(StreamPosition.Earliest); }
        if (parsed.GetValue(_latest)) { positions.Add(StreamPosition.Latest); }
        if (parsed.GetValue(_offset) is { } offset)
        {
            if (offset < 0) { throw Usage("--to-offset must not be negative."); }
            positions.Add(StreamPosition.AtOffset(offset));
        }

        if (parsed.GetValue(_time) is { } text)
        {
            bool isTime = DateTimeOffset.TryParseExact(
                text, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal,
                out DateTimeOffset time);
            positions.Add(isTime
                ? StreamPosition.AtTime(time.ToUnixTimeMilliseconds())
                : throw Usage($"--to-datetime is '{text}'. Use ISO 8601, for example 2026-03-01T08:00:00+01:00."));
        }

        if (parsed.GetValue(_ago) is { } ago)
        {
            positions.Add(DurationText.TryParse(ago, out TimeSpan age)
                ? StreamPosition.AtTime(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - (long)age.TotalMilliseconds)
                : throw Usage(DurationText.Problem(_ago.Name, ago)));
        }

        return positions is [var only]
            ? only
            : throw Usage(
                "Give exactly one of --to-earliest, --to-latest, --to-current, --to-offset, --to-datetime and "
                + "--by-duration.");
    }

    private static CliException Usage(string message) => new(ExitCode.Usage, message);

    private static JsonObject Json(OffsetReset reset, bool isExecuted) => new()
    {
        ["group"] = reset.Group,
        ["executed"] = isExecuted,
        ["partitions"] = new JsonArray([.. reset.Changes.Select(static change => new JsonObject
        {
            ["topic"] = change.Partition.Topic,
            ["partition"] = change.Partition.Number,
            ["previous"] = change.Previous < 0 ? null : change.Previous,
            ["offset"] = change.Offset,
        })]),
    };
}
