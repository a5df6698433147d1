using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Consumers;

/// <summary>The names and headers of dead letters, and of the records that a redrive makes of them.</summary>
internal static class DeadLetterRecords
{
    /// <summary>The end of the name of a topic that has dead letters.</summary>
    public const string Suffix = ".dead-letters";

    /// <summary>The header of a redriven record. Its value is <c>TOPIC:GROUP</c>.</summary>
    public const string RedriveHeader = "redriven-for";

    private const string Prefix = "dead-letter-";
    private const int MaxContentBytes = TopicSettings.MaxBatchBytes - (8 * 1024); // The rest is for the origin.
    private const int HeaderOverhead = 8;

    private static readonly ImmutableSortedDictionary<string, string> Defaults = new Dictionary<string, string>
    {
        ["cleanup.policy"] = "delete",
        ["retention.ms"] = "-1",
        ["retention.bytes"] = "-1",
        ["max.message.bytes"] = TopicSettings.MaxBatchBytes.ToString(CultureInfo.InvariantCulture),
    }.ToImmutableSortedDictionary(StringComparer.Ordinal);

    /// <summary>Returns the topic that gets the dead letters of a topic.</summary>
    public static string TopicFor(string topic) =>
        topic[..Math.Min(topic.Length, TopicNames.MostCharacters - Suffix.Length)] + Suffix;

    /// <summary>
    /// Completes the settings of a new topic. Dead letters stay until an operator has seen them, and include the
    /// largest records, whichever client creates their topic.
    /// </summary>
    public static ImmutableSortedDictionary<string, string> WithDefaults(
        string topic, ImmutableSortedDictionary<string, string> settings) =>
        topic.EndsWith(Suffix, StringComparison.Ordinal) ? Defaults.SetItems(settings) : settings;

    /// <summary>Returns the dead letter of a record.</summary>
    /// <remarks>A record that was compressed can exceed the largest batch. Its letter only says where it is.</remarks>
    public static StreamRecord LetterOf(StreamRecord record, RecordReceipt receipt, string reason)
    {
        string time = record.Time.ToString(CultureInfo.InvariantCulture);
        long bytes = (record.Key?.Length ?? 0) + (record.Value?.Length ?? 0) + record.Headers.Sum(static header =>
            (long)HeaderOverhead + Encoding.UTF8.GetByteCount(header.Name) + (header.Value?.Length ?? 0));
        if (bytes > MaxContentBytes)
        {
            string note = $"The record at offset {receipt.Offset} of {receipt.Partition} is too large to be copied.";
            record = new(Key: null, Encoding.UTF8.GetBytes(note)) { Headers = [Header("omitted-bytes", $"{bytes}")] };
        }

        return new(record.Key, record.Value)
        {
            Headers =
            [
                .. record.Headers.Where(static header => header.Name != RedriveHeader),
                Header("timestamp", time), Header("reason", reason), Header("group", receipt.Group),
                Header("topic", receipt.Partition.Topic), Header("partition", $"{receipt.Partition.Number}"),
                Header("offset", $"{receipt.Offset}"),
            ],
        };

        static (string, ReadOnlyMemory<byte>?) Header(string name, string value) =>
            (Prefix + name, Encoding.UTF8.GetBytes(value));
    }

    /// <summary>Returns the origin of a dead letter and its record; null if the letter lacks either.</summary>
    public static (StreamPartition Origin, string Group, StreamRecord Record)? Unpack(StreamRecord letter, long now)
    {
        if (letter.Headers is not
            [
                .. var own, (Prefix + "reason", _), (Prefix + "group", { } group), (Prefix + "topic", { } topic),
                (Prefix + "partition", { } partition), (Prefix + "offset", _),
            ]
            || !int.TryParse(partition.Span, NumberStyles.None, CultureInfo.InvariantCulture, out int number))
        {
            return null;
        }

        // The dead letters of release 5 lack the timestamp.
        long time = now;
        if (own is [.. var rest, (Prefix + "timestamp", { } text)]
            && long.TryParse(text.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long original))
        {
            (own, time) = (rest, original);
        }

        if (own is [(Prefix + "omitted-bytes", _)]) { return null; }
        (string name, string reader) = (Encoding.UTF8.GetString(topic.Span), Encoding.UTF8.GetString(group.Span));
        return (new(name, number), reader, new(letter.Key, letter.Value)
        {
            Time = time,
            Headers = [.. own, (RedriveHeader, Encoding.UTF8.GetBytes($"{name}:{reader}"))],
        });
    }

    /// <summary>True if a record was redriven for another group. This group has had the original.</summary>
    public static bool IsForOthers(StreamRecord record, string topic, string group) =>
        record.Headers is [.., (RedriveHeader, { } value)]
        && Encoding.UTF8.GetString(value.Span).Split(':', 2) is [var origin, var reader]
        && origin == topic && reader != group;
}
