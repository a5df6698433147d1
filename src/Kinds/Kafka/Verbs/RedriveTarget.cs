using System.Globalization;
using Quorate.Core;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Verbs;

/// <summary>
/// A topic to which dead letters return. A redrive checks each record beforehand, because a refusal would abort its
/// transaction, and consumers with <c>read_uncommitted</c> would get the other records again in every attempt.
/// </summary>
/// <param name="Name">The topic's name.</param>
/// <param name="Partitions">The number of its partitions; 0 if it does not exist.</param>
/// <param name="Settings">Its settings.</param>
internal sealed record RedriveTarget(string Name, int Partitions, Dictionary<string, string> Settings)
{
    private const string MaxBytes = "max.message.bytes";
    private const string MaxAge = "message.timestamp.before.max.ms";

    /// <summary>True if it keeps only the last record of each key.</summary>
    public bool IsCompacted => Settings["cleanup.policy"].Contains("compact", StringComparison.Ordinal);

    /// <summary>Reads a topic's description.</summary>
    public static async Task<RedriveTarget> ReadAsync(StreamRun run, string name)
    {
        try
        {
            StreamTopic topic = await run.Client.TopicAsync(name, makes: false, run.Stop);
            List<StreamSetting> settings = await run.Client.SettingsAsync(name, run.Stop);
            return new(
                name, topic.Leaders.Length, settings.ToDictionary(static one => one.Name, static one => one.Value));
        }
        catch (StreamException e) when (e.Error == StreamError.UnknownTopicOrPartition)
        {
            return new(name, Partitions: 0, []);
        }
    }

    /// <summary>Says why the topic would refuse a record, and what helps; null if it would take it.</summary>
    public string? ObjectionTo(StreamRecord record, int partition, long now)
    {
        if (partition >= Partitions)
        {
            return $"belongs to partition {partition} of {Name}, which does not exist. " + (Partitions == 0
                ? $"Create the topic with as many partitions as before: quorate stream create {Name} --partitions N."
                : "Add that partition with a Kafka admin client.");
        }

        var batch = new ByteWriter();
        RecordBatch.Write(batch, [record]);
        return batch.Length > NumberOf(MaxBytes) ? Raise("large", MaxBytes, batch.Length)
            : record.Time >= 0 && now - record.Time > NumberOf(MaxAge)
                && Settings["message.timestamp.type"] == "CreateTime" ? Raise("old", MaxAge, long.MaxValue)
            : record.Key is null && IsCompacted ? $"has no key, but {Name} is compacted."
            : null;
    }

    private long NumberOf(string setting) => long.Parse(Settings[setting], CultureInfo.InvariantCulture);

    private string Raise(string fault, string setting, long value) =>
        $"is too {fault} for {Name}. To allow it, run 'quorate stream update {Name} --config {setting}={value}'.";
}
