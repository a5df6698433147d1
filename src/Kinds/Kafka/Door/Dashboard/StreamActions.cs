using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Doors.Dashboard;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Door.Dashboard;

/// <summary>The changes that the Streams page can make. The log gets the sentence of each result.</summary>
internal static class StreamActions
{
    private const int MaxLoggedOffsets = 100;

    /// <summary>Writes one record to an existing topic.</summary>
    public static async Task<DashboardAnswer> ProduceAsync(StreamCall call)
    {
        StreamQuestion question = call.Question;
        var record = new StreamRecord(question.Bytes("key64"), question.Bytes("value64"))
        {
            Time = call.Node.AgreedTime.ToUnixTimeMilliseconds(),
            Headers = [.. question.List("headers").Select(static one => (one.Required("name"), one.Bytes("value64")))],
        };
        StreamTopic topic =
            await call.Client.TopicAsync(question.Required("topic"), makes: false, call.Stop).ConfigureAwait(false);
        StreamPartition[] partitions = topic.Partitions(question.Partition());
        Partitioner partitioner = question.Text("partitioner") is { } named
            ? KeyPartitions.Named(named)
                ?? throw StreamQuestion.Invalid($"'partitioner' must be {KeyPartitions.Choices}.")
            : await call.Client.PartitionerAsync(topic.Name, call.Stop).ConfigureAwait(false);
        StreamPartition partition = partitions[
            KeyPartitions.Of(record.Key, partitions.Length, partitioner) ?? Random.Shared.Next(partitions.Length)];
        var records = new Dictionary<int, List<StreamRecord>> { [partition.Number] = [record] };
        long offset = (await new StreamProducer(call.Client, topic.Name).WriteAsync(records, call.Stop)
            .ConfigureAwait(false))[partition];
        string done = $"Produced a message at offset {offset} in {partition}.";
        var answer = new JsonObject { ["done"] = done, ["partition"] = partition.Number, ["offset"] = offset };
        return DashboardAnswer.Json(answer) with { Outcome = done };
    }

    /// <summary>Creates a topic.</summary>
    public static async Task<DashboardAnswer> CreateTopicAsync(StreamCall call)
    {
        string topic = call.Question.Required("topic");
        int? partitions = (int?)call.Question.Number("partitions", min: 1, max: int.MaxValue);
        (string, string)[] settings =
            [.. call.Question.List("settings").Select(static one => (one.Required("name"), one.Text("value") ?? ""))];
        await call.Client.CreateTopicAsync(topic, partitions, settings, call.Stop).ConfigureAwait(false);
        return DashboardAnswer.Done($"Created the topic {topic}.");
    }

    /// <summary>Deletes a topic.</summary>
    public static async Task<DashboardAnswer> DeleteTopicAsync(StreamCall call)
    {
        string topic = call.Question.Required("topic");
        await call.Client.DeleteTopicAsync(topic, call.Stop).ConfigureAwait(false);
        return DashboardAnswer.Done($"Deleted the topic {topic}.");
    }

    /// <summary>Returns the committed and the new offset of each partition of a reset. It changes nothing.</summary>
    public static async Task<DashboardAnswer> PreviewResetAsync(StreamCall call)
    {
        OffsetReset reset = await PlanResetAsync(call).ConfigureAwait(false);

        // The offsets are strings because JavaScript rounds large numbers.
        var changes = new JsonArray([.. reset.Changes.Select(static change => new JsonObject
        {
            ["topic"] = change.Partition.Topic,
            ["partition"] = change.Partition.Number,
            ["previous"] = OffsetText(change.Previous),
            ["offset"] = OffsetText(change.Offset),
        })]);
        return DashboardAnswer.Json(new JsonObject { ["changes"] = changes });
    }

    /// <summary>Resets the committed offsets of a group that has no members. The log gets the previous ones.</summary>
    public static async Task<DashboardAnswer> ResetOffsetsAsync(StreamCall call)
    {
        OffsetReset reset = await PlanResetAsync(call).ConfigureAwait(false);
        await reset.CommitAsync(call.Client, call.Stop).ConfigureAwait(false);
        string done = reset.Changes is [var only]
            ? $"Reset the group {reset.Group} to offset {only.Offset} in {only.Partition}."
            : $"Reset the offsets of the group {reset.Group} in {reset.Changes.Count} partitions.";
        return DashboardAnswer.Done(done) with { Outcome = $"{done} Previous offsets: {PreviousOffsets(reset)}." };
    }

    private static Task<OffsetReset> PlanResetAsync(StreamCall call)
    {
        StreamQuestion question = call.Question;
        int? partition = question.Partition();
        StreamPosition position = question.Position() ?? throw StreamQuestion.Invalid("'position' is missing.");

        // A partition's number and an offset have a meaning only within one topic.
        string? topic =
            partition is null && position.Offset is null ? question.Text("topic") : question.Required("topic");
        return OffsetReset.PlanAsync(call.Client, question.Required("group"), topic, partition, position, call.Stop);
    }

    private static string PreviousOffsets(OffsetReset reset)
    {
        IEnumerable<string> listed = reset.Changes.Take(MaxLoggedOffsets).Select(static change =>
            $"{change.Partition.Topic}/{change.Partition.Number}={OffsetText(change.Previous) ?? "none"}");
        int left = reset.Changes.Count - MaxLoggedOffsets;
        return string.Join(", ", listed) + (left > 0 ? $" and {left} more" : "");
    }

    private static string? OffsetText(long offset) => offset < 0 ? null : offset.ToString(CultureInfo.InvariantCulture);
}
