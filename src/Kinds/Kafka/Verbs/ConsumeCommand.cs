using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Verbs;

/// <summary><c>quorate stream consume</c>: prints records as they come.</summary>
internal static class ConsumeCommand
{
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(1); // For records, in one request.
    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <summary>Creates the command.</summary>
    public static Command Create()
    {
        var topic = new Argument<string>("topic") { Description = "Name of the topic." };
        var beginning = new Option<bool>("--from-beginning")
        {
            Description = "Start at the start offset instead of the end offset. "
                + "With --group, this applies only to partitions without a committed offset.",
        };
        var group = new Option<string?>("--group", "-g")
        {
            Description = "Join this consumer group, and continue at its committed offsets.",
            HelpName = "name",
        };
        var partition = new Option<int?>("--partition")
        {
            Description = "Read only this partition. Cannot be used with --group.",
            HelpName = "number",
        };
        var offset = new Option<long?>("--offset")
        {
            Description = "Start at this offset. Cannot be used with --group.",
            HelpName = "number",
        };
        var count = new Option<long?>("--count", "-n")
        {
            Description = "Exit after this many records.",
            HelpName = "number",
        };
        var untilEnd = new Option<bool>("--until-end")
        {
            Description = "Exit at the current end offset. Cannot be used with --group.",
        };
        var separator = new Option<string?>("--key-separator")
        {
            Description = "Print each record's key and this text before its value.",
            HelpName = "text",
        };
        var verb = new Verb(
            "consume",
            "Print the records of a topic, one per line, until Ctrl+C. A pipe gets the values unchanged; a terminal "
            + "shows control characters as dots. With --group, delivery is at-least-once: offsets are committed after "
            + "the records are printed. Exits with 3 if the topic does not exist.",
            "quorate stream consume numbers --from-beginning",
            "quorate stream consume numbers --group billing --format json")
        {
            topic, beginning, group, partition, offset, count, untilEnd, separator,
        };
        return verb.Runs(async run =>
        {
            (ParseResult parsed, StreamClient client) = (run.Parsed, run.Client);
            string? groupName = parsed.GetValue(group);
            (int? number, long? first) = (parsed.GetValue(partition), parsed.GetValue(offset));
            if (groupName is not null && (number is not null || first is not null || parsed.GetValue(untilEnd)))
            {
                throw new CliException(
                    ExitCode.Usage,
                    "--group cannot be used with --partition, --offset or --until-end, "
                    + "because the group assigns the partitions and offsets.");
            }

            using var signals = new StopSignals();
            CancellationToken stop = signals.Token;
            var records = new RecordOutput(run.Output, run.IsJson, parsed.GetValue(separator));
            long left = parsed.GetValue(count) ?? long.MaxValue;
            try
            {
                StreamTopic found = await client.TopicAsync(parsed.GetValue(topic)!, makes: false, stop);
                long start = parsed.GetValue(beginning) ? TopicCalls.Beginning : TopicCalls.End;
                if (groupName is not null)
                {
                    await ConsumeAsync(new GroupMember(client, groupName, found, start), records, left, stop);
                    return;
                }

                StreamPartition[] partitions = found.Partitions(number);
                var fetch = new StreamFetch(client);
                foreach ((StreamPartition one, long at) in await client.OffsetsAsync(partitions, start, stop))
                {
                    fetch.Next[one] = first ?? at;
                }

                Dictionary<StreamPartition, long>? end =
                    parsed.GetValue(untilEnd) ? await client.OffsetsAsync(partitions, TopicCalls.End, stop) : null;
                if (end is not null) { fetch.Truncated = (one, at) => end[one] = Math.Min(end[one], at); }
                while (left > 0 && end?.All(one => fetch.Next[one.Key] >= one.Value) != true)
                {
                    foreach ((StreamPartition one, StreamRecord record) in await fetch.ReadAsync(Wait, stop))
                    {
                        bool isWanted = left > 0 && (end is null || record.Offset < end[one]);
                        if (isWanted) { left -= records.Write(one, record); }
                    }

                    if (!records.TryFlush()) { return; }
                }
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                // Ctrl+C.
            }
        });
    }

    private static async Task ConsumeAsync(GroupMember member, RecordOutput output, long left, CancellationToken stop)
    {
        try
        {
            while (left > 0)
            {
                foreach ((StreamPartition partition, StreamRecord record) in await member.ReadAsync(Wait, stop))
                {
                    if (left == 0) { break; }
                    left -= output.Write(partition, record);
                    member.Done(partition, record.Offset);
                }

                if (!output.TryFlush()) { return; }
                await member.CommitAsync(stop);
            }
        }
        finally
        {
            await member.LeaveAsync();
        }
    }

    // Lines for people, pipes and programs.
    private sealed class RecordOutput(TextWriter output, bool isJson, string? separator)
    {
        private readonly Stream? _pipe = ReferenceEquals(output, Console.Out) && Console.IsOutputRedirected && !isJson ? new BufferedStream(Console.OpenStandardOutput()) : null;

        public int Write(StreamPartition partition, StreamRecord record)
        {
            if (isJson) { output.WriteLine(Json(partition, record).ToJsonString()); }
            else if (_pipe is not null)
            {
                if (separator is not null)
                {
                    _pipe.Write((record.Key ?? default).Span);
                    _pipe.Write(Encoding.UTF8.GetBytes(separator));
                }

                _pipe.Write((record.Value ?? default).Span);
                _pipe.WriteByte((byte)'\n');
            }
            else
            {
                string key = separator is null ? "" : TerminalText.Clean(Text(record.Key)) + separator;
                output.WriteLine(key + TerminalText.Clean(Text(record.Value)));
            }

            return 1;
        }

        // False if the output is closed. Any record since the last call may then have been discarded.
        public bool TryFlush()
        {
            _pipe?.Flush();
            output.Flush();
            return !OutputPipe.IsClosed(output);
        }

        private static string Text(ReadOnlyMemory<byte>? bytes) => Encoding.UTF8.GetString((bytes ?? default).Span);

        private static JsonObject Json(StreamPartition partition, StreamRecord record)
        {
            var json = new JsonObject
            {
                ["topic"] = partition.Topic,
                ["partition"] = partition.Number,
                ["offset"] = record.Offset,
                ["time"] = DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(record.Time, 0, 253_402_300_799_999)).ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture),
            };
            Add(json, "key", record.Key);
            Add(json, "value", record.Value);
            if (record.Headers.Length > 0)
            {
                json["headers"] = new JsonArray([.. record.Headers.Select(static header =>
                {
                    var one = new JsonObject { ["name"] = header.Name };
                    Add(one, "value", header.Value);
                    return one;
                })]);
            }

            return json;
        }

        // Text as text; what is none, in base64 under a name that says so.
        private static void Add(JsonObject json, string name, ReadOnlyMemory<byte>? bytes)
        {
            try
            {
                json[name] = bytes is { } text ? Strict.GetString(text.Span) : null;
            }
            catch (DecoderFallbackException)
            {
                json[name + "Base64"] = Convert.ToBase64String(bytes!.Value.Span);
            }
        }
    }
}
