using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Shards;

namespace Quorate.Kafka.Machine.Topics;

/// <summary>A topic.</summary>
/// <param name="Id">Another topic of the same name has another one.</param>
/// <param name="Partitions">The numbers of its partitions. Only a conversion changes one, and none is reused.</param>
/// <param name="Settings">What was said of it, by name; what was not has its default (<see cref="TopicSettings"/>).</param>
public sealed record Topic(uint Id, ImmutableArray<uint> Partitions, ImmutableSortedDictionary<string, string> Settings)
{
    /// <summary>Its name.</summary>
    public string Name { get; init; } = "";

    /// <summary>As it was said. Other settings are another topic's, since <see cref="Rules"/> follow from them.</summary>
    public ImmutableSortedDictionary<string, string> Settings { get; } = Settings;

    /// <summary>The <see cref="TopicDefaults"/> that have reached this topic, by the names of topic settings.</summary>
    public ImmutableSortedDictionary<string, string> Inherited
    {
        get;
        init
        {
            if (!value.IsEmpty || !field.IsEmpty) { Rules = TopicRules.Of(value.SetItems(Settings)); }
            field = value;
        }
    } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>What its settings come to.</summary>
    internal TopicRules Rules { get; private init; } = TopicRules.Of(Settings);

    /// <summary>The error for a record that is appended at the time <paramref name="now"/>, or None.</summary>
    public StreamError CheckRecord(bool hasKey, long time, long now) =>
        Rules.Compacts && !hasKey ? StreamError.InvalidRecord
        : Rules.AllowsTime(time, now) ? StreamError.None : StreamError.InvalidTimestamp;

    /// <summary>True if a batch of this one record is within <c>max.message.bytes</c>.</summary>
    public bool HasRoomFor(StreamRecord record)
    {
        var batch = new ByteWriter();
        RecordBatch.Write(batch, [record]);
        return batch.Length <= Rules.MostBatchBytes;
    }

    /// <summary>Whether a partition, by its number, is one of it.</summary>
    internal bool Has(uint partition) => PartitionSlots.SlotOf(partition) == 0 && Partitions[0] <= partition
        ? Partitions.AsSpan().BinarySearch(partition) >= 0 // The numbers ascend until the first one is converted.
        : Partitions.AsSpan().Contains(partition);

    /// <summary>Reads a topic's row.</summary>
    public static Topic Read(string name, ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return Read(name, ref reader);
    }

    /// <summary>Reads the same from a command.</summary>
    internal static Topic Read(string name, ref ByteReader reader)
    {
        uint id = (uint)Math.Min(reader.VarUInt(), uint.MaxValue);
        ImmutableSortedDictionary<string, string> settings = ReadSettings(ref reader);
        var partitions = ImmutableArray.CreateBuilder<uint>(reader.ReadCount(reader.Remaining));
        for (int left = partitions.Capacity; left > 0; left--)
        {
            partitions.Add((uint)Math.Min(reader.VarUInt(), uint.MaxValue));
        }

        var topic = new Topic(id, partitions.MoveToImmutable(), settings) { Name = name };
        return reader.Remaining > 0 ? topic with { Inherited = ReadSettings(ref reader) } : topic;
    }

    /// <summary>Writes a topic's row.</summary>
    public void Write(ByteWriter to)
    {
        to.VarUInt(Id);
        WriteSettings(to, Settings);
        to.VarUInt((ulong)Partitions.Length);
        foreach (uint partition in Partitions) { to.VarUInt(partition); }
        if (!Inherited.IsEmpty) { WriteSettings(to, Inherited); }
    }

    /// <summary>Reads only the id from a topic's row.</summary>
    internal static uint IdIn(ReadOnlySpan<byte> value) => (uint)new ByteReader(value).VarUInt();

    /// <summary>Whether a topic's row says that only the last record of each key need be kept.</summary>
    internal static bool IsCompacted(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        reader.VarUInt();
        ImmutableSortedDictionary<string, string> settings = ReadSettings(ref reader);
        if (!settings.ContainsKey("cleanup.policy"))
        {
            for (int left = reader.ReadCount(reader.Remaining); left > 0; left--) { reader.VarUInt(); }
            if (reader.Remaining > 0) { settings = ReadSettings(ref reader); }
        }

        return Setting.ElementsOf(TopicSettings.Of(settings, "cleanup.policy")).Contains("compact");
    }

    /// <summary>Reads settings.</summary>
    internal static ImmutableSortedDictionary<string, string> ReadSettings(ref ByteReader reader)
    {
        var settings = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        for (int left = reader.ReadCount(reader.Remaining); left > 0; left--)
        {
            settings[reader.Text()] = reader.Text();
        }

        return settings.ToImmutable();
    }

    /// <summary>Writes them.</summary>
    internal static void WriteSettings(ByteWriter to, IReadOnlyDictionary<string, string> settings)
    {
        to.VarUInt((ulong)settings.Count);
        foreach ((string name, string value) in settings)
        {
            to.Text(name);
            to.Text(value);
        }
    }
}
