using System.Text;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Amqp.Simulation;

/// <summary>A FIFO topic of SNS with three queues. Each message is published twice, and must arrive once.</summary>
internal static class SimTopic
{
    private const string Name = "news.fifo", Raw = "raw.fifo", Wrapped = "wrapped.fifo", Filtered = "filtered.fifo";
    private const string Wanted = "group-0";

    public static string[] Queues => [Filtered, Raw, Wrapped];

    public static void Create(BatchWriter batch)
    {
        batch.CreateTopic(Name, SqsAttributes.Table(("ContentBasedDeduplication", "true")));
        foreach (string queue in Queues)
        {
            batch.CreateQueue(queue, SqsAttributes.Table((SqsAttributes.FifoQueue, "true")));
            batch.Subscribe(Name, queue, SqsAttributes.Table(
                ("RawMessageDelivery", queue == Wrapped ? "false" : "true"),
                ("FilterPolicy", queue == Filtered ? $$"""{"to":["{{Wanted}}"]}""" : "")));
        }
    }

    /// <summary>Publishes in a transaction.</summary>
    public static void Add(SimTransaction request, string keyspace, string text, string group)
    {
        var options = new JsonObject { ["group"] = group, ["attributes"] = new JsonObject { ["to"] = group } };
        request.Add(keyspace, new("publishToTopic", Name, text, options.DeepClone()));
        request.Add(keyspace, new("publishToTopic", Name, text, options));
    }

    /// <summary>Returns the command of a PublishBatch, whose message the filter does not want.</summary>
    public static ReadOnlyMemory<byte> Batch(string text)
    {
        var batch = new BatchWriter(QueueQueries.DefaultHost, default);
        var message = new TopicMessage(Encoding.UTF8.GetBytes(text), text.Length) { Group = "batch" };
        batch.PublishToTopic(Name, isBatch: true, message, message);
        return batch.Finish();
    }

    /// <summary>Returns the queues that a message of a group reaches; none for no group.</summary>
    public static string[] QueuesOf(string group) => group == Wanted ? Queues : group.Length > 0 ? [Raw, Wrapped] : [];

    /// <summary>Returns the queues that have each text, once for each copy.</summary>
    public static ILookup<string, string> Copies(IReadView view) =>
        (from queue in QueueQueries.Queues(view, QueueQueries.DefaultHost)
         where Queues.Contains(queue.Name)
         join row in QueueQueries.AllEntries(view) on queue.Id equals row.Entry.Queue
         let body = ReceiptWorkload.BodyOf(view, row.Entry)
         select (Text: queue.Name == Wrapped ? $"{JsonNode.Parse(body)!["Message"]}" : body, queue.Name))
        .ToLookup(static one => one.Text, static one => one.Name);
}
