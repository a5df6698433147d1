using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Verbs;

/// <summary><c>quorate stream produce</c>: a record of each line of the standard input.</summary>
internal static class ProduceCommand
{
    private const int FirstBytes = 256 * 1024; // What is read at once goes into one request.
    private const int MostLineBytes = 64 * 1024 * 1024;
    private const int MostBatchBytes = 512 * 1024; // Topics take a MiB. A longer line goes alone.
    private const int MostRecordBytes = 20; // Of a record beside its line: of many short lines that is most.

    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        var topic = new Argument<string>("topic") { Description = "The topic. One that is not there is made, with one partition." };
        var separator = new Option<string?>("--key-separator") { Description = "What stands between key and value in each line. Default: lines have no key.", HelpName = "text" };
        var partition = new Option<int?>("--partition") { Description = "Where all records go. Default: by key, as Java's clients choose; without keys, in turns.", HelpName = "number" };
        var options = new StreamOptions();
        Verb verb = options.AddTo(new Verb(
            "produce", "Write each line of the standard input to a topic, as a record. A line is read on only when a majority has those before it on disk. Exit code 5 if the last ones may or may not be there.",
            "seq 5 | quorate stream produce numbers", "echo 'alice:hello' | quorate stream produce greetings --key-separator :")
        {
            topic, separator, partition,
        });
        verb.SetAction(async (parsed, stop) =>
        {
            string name = parsed.GetValue(topic)!;
            byte[]? between = parsed.GetValue(separator) is { } text ? Encoding.UTF8.GetBytes(text) : null;
            if (between is []) { throw new CliException(ExitCode.Usage, "--key-separator is empty. Nothing was written."); }
            using StreamClient client = options.Connect(parsed);
            int partitions = (await client.TopicAsync(name, makes: true, stop)).Leaders.Length;
            if (parsed.GetValue(partition) is { } chosen && (chosen < 0 || chosen >= partitions))
            {
                throw new CliException(ExitCode.Precondition, $"{name} has {partitions} partitions, the first is 0. Nothing was written.");
            }

            var written = new SortedDictionary<int, (long First, long Count)>();
            var producer = new StreamProducer(client, name);
            long lines = 0;
            int turn = 0;
            await foreach (List<byte[]> some in ReadLinesAsync(stop))
            {
                turn++;
                var records = new SortedDictionary<int, List<StreamRecord>>();
                foreach (byte[] line in some)
                {
                    StreamRecord record = RecordOf(line, between, ++lines);
                    int to = parsed.GetValue(partition) ?? (record.Key is { } key ? KeyPartitions.Of(key.Span, partitions) : turn % partitions);
                    if (!records.TryGetValue(to, out List<StreamRecord>? all)) { records[to] = all = []; }
                    all.Add(record);
                }

                foreach ((StreamPartition place, long offset) in await producer.WriteAsync(records, stop))
                {
                    (long first, long count) = written.GetValueOrDefault(place.Number, (offset, 0));
                    written[place.Number] = (first, count + records[place.Number].Count);
                }
            }

            TextWriter output = parsed.InvocationConfiguration.Output;
            if (options.IsJson(parsed)) { output.WriteLine(Json(name, lines, written).ToJsonString()); }
            else { output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{lines} records written to {name}")); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static JsonObject Json(string topic, long records, IReadOnlyDictionary<int, (long First, long Count)> written) => new()
    {
        ["topic"] = topic,
        ["records"] = records,
        ["partitions"] = new JsonArray([.. written.Select(static one => new JsonObject { ["partition"] = one.Key, ["firstOffset"] = one.Value.First, ["records"] = one.Value.Count })]),
    };

    private static StreamRecord RecordOf(byte[] line, byte[]? separator, long number)
    {
        long now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        if (separator is null) { return new StreamRecord(null, line) { Time = now }; }
        int end = line.AsSpan().IndexOf(separator);
        return end >= 0 ? new StreamRecord(line.AsMemory(0, end), line.AsMemory(end + separator.Length)) { Time = now } : throw new CliException(
            ExitCode.Usage, string.Create(CultureInfo.InvariantCulture, $"line {number} has no '{Encoding.UTF8.GetString(separator)}'. It and what was read with it were not written."));
    }

    // As many lines as are there, so that a pipe is written in large pieces and a person's line at once.
    private static async IAsyncEnumerable<List<byte[]>> ReadLinesAsync([System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken stop)
    {
        using Stream input = Console.OpenStandardInput();
        byte[] buffer = new byte[FirstBytes];
        int held = 0;
        while (true)
        {
            if (held == MostLineBytes) { throw new CliException(ExitCode.Usage, $"a line has more than {MostLineBytes} bytes; it was not written."); }
            if (held == buffer.Length) { Array.Resize(ref buffer, Math.Min(held * 2, MostLineBytes)); }
            int read = await input.ReadAsync(buffer.AsMemory(held), stop);
            held += read;
            var lines = new List<byte[]>();
            int begin = 0;
            int bytes = 0;
            while (begin < held)
            {
                int end = Array.IndexOf(buffer, (byte)'\n', begin, held - begin);
                if (end < 0 && read > 0) { break; }
                if (end < 0) { end = held; } // The last line need not end.
                int record = end - begin + MostRecordBytes;
                if (lines.Count > 0 && bytes + record > MostBatchBytes)
                {
                    yield return lines;
                    lines = [];
                    bytes = 0;
                }

                lines.Add(buffer[begin..end]);
                bytes += record;
                begin = Math.Min(end + 1, held);
            }

            if (lines.Count > 0) { yield return lines; }
            if (read == 0) { yield break; }
            buffer.AsSpan(begin, held - begin).CopyTo(buffer);
            held -= begin;
        }
    }
}
