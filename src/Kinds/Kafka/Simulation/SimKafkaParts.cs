using System.Text;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Kinds;
using Quorate.Kafka.Door;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>The topic to which transactions across keyspaces produce.</summary>
internal sealed class SimKafkaParts : ISimEvents
{
    public const string Topic = "events";
    public const int Partitions = 4;

    /// <inheritdoc/>
    public DoorKind Door { get; } = new KafkaDoorKind();

    /// <inheritdoc/>
    public string Name => Topic;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> SetUp
    {
        get
        {
            // A retention time is a deadline, which would keep the shard awake.
            var settings = new Dictionary<string, string> { ["retention.ms"] = "-1" };
            var command = new ByteWriter();
            CreateTopic.Write(command, Topic, Partitions, settings);
            return command.WrittenMemory;
        }
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Noise
    {
        get
        {
            (ByteWriter command, ByteWriter batch) = (new(), new());
            RecordBatch.Write(batch, [new StreamRecord(null, "noise"u8.ToArray())]);
            Produce.Begin(command);
            for (int partition = 0; partition < Partitions; partition++)
            {
                Produce.Add(command, Encoding.ASCII.GetBytes(Topic), partition, batch.Written);
            }

            return command.WrittenMemory;
        }
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> SetUpOthers(IReadView first)
    {
        var command = new ByteWriter();
        CopyTopics.Write(command, TopicLog.Read(first));
        return command.WrittenMemory;
    }

    /// <inheritdoc/>
    public JsonArray Publish(string key, string text) => new("produce", Topic, key, text);

    /// <inheritdoc/>
    public IEnumerable<string[]> EventsIn(ISimState state, string keyspace) =>
        state.Read(keyspace, slot: 0, static view => StreamQueries.FindTopic(view, Topic)!.Partitions)
            .Select(partition => state.Read<string[]>(keyspace, PartitionSlots.SlotOf(partition), view =>
            [
                .. SimConsumer.ReadAll(view, partition).Records.Where(static record => record.Key is not null)
                    .Select(static record => Encoding.UTF8.GetString(record.Value!.Value.Span)),
            ]));
}
