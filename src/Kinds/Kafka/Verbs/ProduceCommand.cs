using System.CommandLine;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine.Records;
using Quorate.Node.Files;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs;

/// <summary><c>quorate stream produce</c>: a record of each line of the standard input.</summary>
internal static class ProduceCommand
{
    private const int FirstBytes = 256 * 1024; // What is read at once goes into one request.
    private const int MostLineBytes = 64 * 1024 * 1024;
    private const int MostBatchBytes = 512 * 1024; // Topics take a MiB. A longer line goes alone.
    private const int MostRecordBytes = 20; // Of a record beside its line: of many short lines that is most.

    /// <summary>Creates the command.</summary>
    public static Command Create()
    {
        var topic = new Argument<string>("topic")
        {
            Description = "Name of the topic. If it does not exist, it is created with the default settings.",
        };
        var separator = new Option<string?>("--key-separator")
        {
            Description = "Text between the key and the value in each line. Default: the records have no key.",
            HelpName = "text",
        };
        var partition = new Option<int?>("--partition")
        {
            Description = "Write all records to this partition. "
                + "Default: by the hash of the key, or round-robin without keys.",
            HelpName = "number",
        };
        var hash = new Option<string?>("--partitioner")
        {
            Description = "Hash by which a key chooses its partition: murmur2 as in the Java client, "
                + "or crc32 as in librdkafka and kcat. Default: the topic's hash, or murmur2 if it has none.",
        };
        var binary = new Option<bool>("--binary")
        {
            Description = "Keep every byte but the LF that ends a line. Default: drop the CR of CRLF and a byte order "
                + "mark, and convert UTF-16 with such a mark to UTF-8.",
        };
        hash.AcceptOnlyFromAmong("murmur2", "crc32");
        var verb = new Verb(
            "produce",
            "Write each line of standard input to a topic as one record. The command reads more input only after a "
            + "quorum has flushed the earlier records to disk. "
            + "Exits with 5 if the outcome of the last batch is unknown.",
            "seq 5 | quorate stream produce numbers",
            "echo 'alice:hello' | quorate stream produce greetings --key-separator :")
        {
            topic, separator, partition, hash, binary,
        };
        return verb.Runs(async run =>
        {
            (ParseResult parsed, StreamClient client, bool isJson, CancellationToken stop) = run;
            string name = parsed.GetValue(topic)!;
            byte[]? between = parsed.GetValue(separator) is { } text ? Encoding.UTF8.GetBytes(text) : null;
            if (between is []) { throw new CliException(ExitCode.Usage, "--key-separator must not be empty."); }
            StreamTopic found = await client.TopicAsync(name, makes: true, stop);
            StreamPartition[] partitions = found.Partitions(parsed.GetValue(partition));
            var written = new SortedDictionary<int, (long First, long Count)>();
            var producer = new StreamProducer(client, name);
            Partitioner partitioner = KeyPartitions.Named(parsed.GetValue(hash))
                ?? (between is not null && partitions.Length > 1 && client.Serves(TopicCommands.DescribeConfigs, 1)
                    ? await client.PartitionerAsync(name, stop)
                    : Partitioner.Murmur2);
            long lines = 0;
            int turn = 0;
            await foreach (List<byte[]> some in
                ReadLinesAsync(Console.OpenStandardInput(), parsed.GetValue(binary), stop))
            {
                turn++;
                var records = new SortedDictionary<int, List<StreamRecord>>();
                foreach (byte[] line in some)
                {
                    StreamRecord record = RecordOf(line, between, ++lines);
                    int? keyed = KeyPartitions.Of(record.Key, partitions.Length, partitioner);
                    int to = partitions[keyed ?? turn % partitions.Length].Number;
                    if (!records.TryGetValue(to, out List<StreamRecord>? all)) { records[to] = all = []; }
                    all.Add(record);
                }

                foreach ((StreamPartition place, long offset) in await producer.WriteAsync(records, stop))
                {
                    (long first, long count) = written.GetValueOrDefault(place.Number, (offset, 0));
                    written[place.Number] = (first, count + records[place.Number].Count);
                }
            }

            run.Output.WriteLine(isJson
                ? Json(name, lines, written).ToJsonString()
                : string.Create(CultureInfo.InvariantCulture, $"{lines} records written to {name}"));
        });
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
        if (end < 0)
        {
            throw new CliException(
                ExitCode.Usage,
                $"Line {number} does not contain the --key-separator '{Encoding.UTF8.GetString(separator)}'. "
                + "That line and the others in its batch were not written.");
        }

        return new StreamRecord(line.AsMemory(0, end), line.AsMemory(end + separator.Length)) { Time = now };
    }

    /// <summary>
    /// Reads as many lines as are there, so that a pipe is written in large pieces and a person's line at once. A line
    /// ends with LF. Unless the input is binary, it may also end with CRLF, and a byte order mark names the encoding.
    /// </summary>
    internal static async IAsyncEnumerable<List<byte[]>> ReadLinesAsync(
        Stream source, bool isBinary, [EnumeratorCancellation] CancellationToken stop)
    {
        await using Stream input = isBinary ? source : new TextFileDecodingStream(source);
        byte[] buffer = new byte[FirstBytes];
        int held = 0;
        while (true)
        {
            if (held == MostLineBytes)
            {
                throw new CliException(
                    ExitCode.Usage, $"A line is longer than {SizeText.Format(MostLineBytes)}, so it was not written.");
            }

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

                bool hasReturn = !isBinary && end < held && end > begin && buffer[end - 1] == '\r';
                lines.Add(buffer[begin..(hasReturn ? end - 1 : end)]);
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
