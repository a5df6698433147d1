using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Host;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Verbs;

/// <summary><c>quorate stream consume</c>: prints records as they come.</summary>
internal static class ConsumeCommand
{
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(1); // For records, in one request.
    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        var topic = new Argument<string>("topic") { Description = "The topic." };
        var beginning = new Option<bool>("--from-beginning") { Description = "Begin with the first record that is there; of a group, where it has read nothing yet. Default: what comes from now on." };
        var group = new Option<string?>("--group", "-g") { Description = "Share the records with the other consumers of this group, and go on where it has stopped.", HelpName = "name" };
        var partition = new Option<int?>("--partition") { Description = "Only this one. Not with --group.", HelpName = "number" };
        var offset = new Option<long?>("--offset") { Description = "Begin there. Not with --group.", HelpName = "number" };
        var count = new Option<long?>("--count", "-n") { Description = "End after so many records.", HelpName = "number" };
        var untilEnd = new Option<bool>("--until-end") { Description = "End with the last record that is there now. Not with --group." };
        var separator = new Option<string?>("--key-separator") { Description = "Print each record's key, and this behind it.", HelpName = "text" };
        var options = new StreamOptions();
        Verb verb = options.AddTo(new Verb(
            "consume", "Print the records of a topic as they come, a line each, until Ctrl+C. To a pipe values go as they are; on a terminal, control characters are dots. "
            + "With --group each record is printed at least once: offsets are committed behind what was printed. Exit code 3 if there is no such topic.",
            "quorate stream consume numbers --from-beginning", "quorate stream consume numbers --group billing --format json")
        {
            topic, beginning, group, partition, offset, count, untilEnd, separator,
        });
        verb.SetAction(async (parsed, _) =>
        {
            string name = parsed.GetValue(topic)!;
            bool hasGroup = parsed.GetValue(group) is not null;
            if (hasGroup && (parsed.GetValue(partition) is not null || parsed.GetValue(offset) is not null || parsed.GetValue(untilEnd)))
            {
                throw new CliException(ExitCode.Usage, "--group decides itself what is read: leave out --partition, --offset and --until-end.");
            }

            using var signals = new StopSignals();
            using StreamClient client = options.Connect(parsed);
            var records = new RecordOutput(parsed.InvocationConfiguration.Output, options.IsJson(parsed), parsed.GetValue(separator));
            long left = parsed.GetValue(count) ?? long.MaxValue;
            try
            {
                StreamTopic found = await client.TopicAsync(name, makes: false, signals.Token);
                long start = parsed.GetValue(beginning) ? TopicCalls.Beginning : TopicCalls.End;
                if (hasGroup) { await ConsumeAsync(new GroupMember(client, parsed.GetValue(group)!, found, start), records, left, signals.Token); }
                else
                {
                    StreamPartition[] partitions = [.. found.Leaders.Select((_, number) => new StreamPartition(name, number)).Where(one => one.Number == (parsed.GetValue(partition) ?? one.Number))];
                    if (partitions.Length == 0) { throw new CliException(ExitCode.Precondition, $"{name} has {found.Leaders.Length} partitions, the first is 0."); }
                    var fetch = new StreamFetch(client);
                    foreach ((StreamPartition one, long first) in await client.OffsetsAsync(partitions, start, signals.Token)) { fetch.Next[one] = parsed.GetValue(offset) ?? first; }
                    Dictionary<StreamPartition, long>? end = parsed.GetValue(untilEnd) ? await client.OffsetsAsync(partitions, TopicCalls.End, signals.Token) : null;
                    while (left > 0 && end?.All(one => fetch.Next[one.Key] >= one.Value) != true)
                    {
                        foreach ((StreamPartition one, StreamRecord record) in await fetch.ReadAsync(Wait, signals.Token))
                        {
                            if (left > 0 && (end is null || record.Offset < end[one])) { left -= records.Write(one, record); }
                        }

                        records.Flush();
                    }
                }
            }
            catch (OperationCanceledException) when (signals.Token.IsCancellationRequested)
            {
                // Ctrl+C.
            }

            return (int)ExitCode.Ok;
        });
        return verb;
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

                output.Flush();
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

        public void Flush()
        {
            _pipe?.Flush();
            output.Flush();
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
