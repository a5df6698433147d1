using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Quorate.Doors.Transactions;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Commits;

/// <summary>
/// Reads the conditions and operations of a Kafka part from JSON. A step has a topic id only if the client names one,
/// and its partition is -1 if the client leaves the choice to the server. All methods throw
/// <see cref="PartRefusedException"/>.
/// </summary>
internal static class CommitJson
{
    private const int MaxGroupBytes = 1000;

    /// <summary>Reads an element of "if".</summary>
    public static CommitStep ReadCondition(JsonElement condition)
    {
        if (condition.ValueKind != JsonValueKind.Object
            || condition.GetPropertyCount() != (condition.TryGetProperty("topicId", out JsonElement id) ? 5 : 4)
            || !condition.TryGetProperty("group", out JsonElement group)
            || !condition.TryGetProperty("topic", out JsonElement topic)
            || !condition.TryGetProperty("partition", out JsonElement partition)
            || !condition.TryGetProperty("offset", out JsonElement offset))
        {
            throw new PartRefusedException(
                """A Kafka condition must have the fields "group", "topic", "partition" and "offset", """
                + """and can have "topicId".""");
        }

        return OfOffset(CommitAction.Expect, group, topic, partition) with
        {
            Offset = offset.ValueKind == JsonValueKind.Null ? -1 : Offset(offset),
            TopicId = id.ValueKind == JsonValueKind.Undefined ? 0 : TopicId(id),
        };
    }

    /// <summary>Reads an element of "then".</summary>
    public static CommitStep ReadOperation(JsonElement operation)
    {
        int length = operation.GetArrayLength();
        JsonElement name = operation[0];
        if (name.ValueEquals("produce") && length is 4 or 5)
        {
            var step = new CommitStep(CommitAction.Produce, TopicName(operation[1]), TopicId: 0, Partition: -1)
            {
                Record = new StreamRecord(Nullable(operation[2]), Nullable(operation[3])),
            };
            return length == 5 ? WithOptions(step, operation[4]) : step;
        }

        return name.ValueEquals("commit") && length == 5
            ? OfOffset(CommitAction.Commit, operation[1], operation[2], operation[3]) with
            {
                Offset = Offset(operation[4]),
            }
            : name.ValueEquals("offset") && length == 4
            ? OfOffset(CommitAction.Read, operation[1], operation[2], operation[3])
            : name.ValueEquals("attempt") && length == 4
            ? OfOffset(CommitAction.Attempt, operation[1], operation[2], operation[3])
            : throw new PartRefusedException(
                """A Kafka operation must be ["produce", topic, key, value], ["attempt", group, topic, partition], """
                + """["commit", group, topic, partition, offset] or ["offset", group, topic, partition].""");
    }

    /// <summary>Returns the partitioner of a "produce" that <see cref="ReadOperation"/> has accepted, if any.</summary>
    public static Partitioner? PartitionerOf(JsonElement produce) =>
        produce.GetArrayLength() == 5 && produce[4].TryGetProperty("partitioner", out JsonElement name)
            ? ReadPartitioner(name)
            : null;

    private static Partitioner ReadPartitioner(JsonElement name) =>
        KeyPartitions.Named(Encoding.UTF8.GetString(name.ValueKind == JsonValueKind.String ? JsonBytes.Read(name) : []))
        ?? throw new PartRefusedException($"The \"partitioner\" must be {KeyPartitions.Choices}.");

    private static CommitStep WithOptions(CommitStep step, JsonElement options)
    {
        var unknown = new PartRefusedException(
            """The options of "produce" are "partition", "partitioner" and an object "headers".""");
        if (options.ValueKind != JsonValueKind.Object) { throw unknown; }
        foreach (JsonProperty option in options.EnumerateObject())
        {
            if (option.NameEquals("partitioner"))
            {
                ReadPartitioner(option.Value);
                continue;
            }

            step = option.NameEquals("partition") ? step with { Partition = Partition(option.Value) }
                : option.NameEquals("headers") && option.Value.ValueKind == JsonValueKind.Object
                ? WithHeaders(step, option.Value)
                : throw unknown;
        }

        return step;
    }

    private static CommitStep WithHeaders(CommitStep step, JsonElement headers) =>
        step with { Record = step.Record! with { Headers = [.. headers.EnumerateObject().Select(Header)] } };

    private static (string, ReadOnlyMemory<byte>?) Header(JsonProperty header)
    {
        try
        {
            return (header.Name, Nullable(header.Value));
        }
        catch (InvalidOperationException)
        {
            throw new PartRefusedException("The name of a header must be a Unicode string.");
        }
    }

    private static CommitStep OfOffset(CommitAction action, JsonElement group, JsonElement topic, JsonElement partition)
    {
        byte[] name = JsonBytes.ReadName(group);
        return name.Length is > 0 and <= MaxGroupBytes && Utf8.IsValid(name)
            ? new(action, TopicName(topic), TopicId: 0, Partition(partition)) { Group = Encoding.UTF8.GetString(name) }
            : throw new PartRefusedException($"The name of a group must be a text of 1 to {MaxGroupBytes} bytes.");
    }

    private static string TopicName(JsonElement topic) =>
        Encoding.UTF8.GetString(JsonBytes.ReadName(topic)) is var name && TopicNames.IsLegal(name)
            ? name
            : throw new PartRefusedException(
                "The name of a topic must have 1 to 249 ASCII letters, digits, dots, underscores or hyphens.");

    private static uint TopicId(JsonElement number) =>
        number.ValueKind == JsonValueKind.Number && number.TryGetUInt32(out uint id) && id > 0
            ? id
            : throw new PartRefusedException("The \"topicId\" must be that of a received record's acknowledgement.");

    private static int Partition(JsonElement number) =>
        number.ValueKind == JsonValueKind.Number && number.TryGetInt32(out int partition) && partition >= 0
            ? partition
            : throw new PartRefusedException("A partition must be an integer that is not negative.");

    private static long Offset(JsonElement number) =>
        number.ValueKind == JsonValueKind.Number && number.TryGetInt64(out long offset) && offset >= 0
            ? offset
            : throw new PartRefusedException("An offset must be an integer that is not negative.");

    private static ReadOnlyMemory<byte>? Nullable(JsonElement value) =>
        value.ValueKind == JsonValueKind.Null ? default(ReadOnlyMemory<byte>?) : JsonBytes.Read(value);
}
