using System.Text.Json.Nodes;
using Confluent.Kafka;

namespace Quorate.Apps.Tests;

/// <summary>What the tests of the applications that process Kafka topics share.</summary>
internal static class StreamingApp
{
    private const int Partitions = 4;

    /// <summary>Reads all committed records of a topic. The records of each partition keep their order.</summary>
    public static List<ConsumeResult<string, string>> ReadTopic(this HostedApp app, string topic)
    {
        var settings = new ConsumerConfig
        {
            BootstrapServers = app.ConnectionString("kafka"),
            GroupId = "test",
            EnableAutoCommit = false,
            EnablePartitionEof = true,
        };
        using IConsumer<string, string> consumer = new ConsumerBuilder<string, string>(settings).Build();
        using var deadline = new CancellationTokenSource(Eventually.Deadline);
        HashSet<int> unread = [.. Enumerable.Range(0, Partitions)];
        consumer.Assign(unread.Select(partition => new TopicPartitionOffset(topic, partition, Offset.Beginning)));
        List<ConsumeResult<string, string>> records = [];
        while (unread.Count > 0)
        {
            ConsumeResult<string, string> record = consumer.Consume(deadline.Token);
            if (record.IsPartitionEOF) { unread.Remove(record.Partition); }
            else { records.Add(record); }
        }

        return records;
    }

    /// <summary>Waits until this many instances have equal shares of the partitions.</summary>
    public static Task SharedByAsync(this HostedApp app, int instances) => app.EventuallyAsync(async () =>
    {
        JsonArray members = (await app.ReadAsync("/api/group"))["members"]!.AsArray();
        return members.Count(member => member!["partitions"]!.AsArray().Count == Partitions / instances) == instances;
    });

    public static Task CaughtUpAsync(this HostedApp app) =>
        app.EventuallyAsync(async () => (long)(await app.ReadAsync("/api/group"))["lag"]! == 0);

    /// <summary>Repeats a step at a steady pace until the failures are over.</summary>
    public static async Task FeedDuringAsync(Func<Task> step, Func<Task> failures)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        Task failing = failures();
        while (!failing.IsCompleted && await pace.WaitForNextTickAsync()) { await step(); }
        await failing;
    }
}
