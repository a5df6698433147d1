using Confluent.Kafka;

/// <summary>Fills the table from the start of the topics, so that a dashboard needs no storage of its own.</summary>
internal sealed class ResultReader(KafkaCluster kafka, WindowTable table, ILogger<ResultReader> log)
    : BatchConsumer(kafka, "analytics-dashboard", log)
{
    // The posts are read only to show how far the results are behind the input.
    private static readonly string[] Topics = [Contract.Counts, Contract.Posts];

    protected override void Open(IConsumer<string, string> consumer) => consumer.Assign(
        from topic in Topics
        from partition in Enumerable.Range(0, Contract.Partitions)
        select new TopicPartitionOffset(topic, partition, Offset.Beginning));

    protected override void Handle(
        IConsumer<string, string> consumer, List<ConsumeResult<string, string>> batch, CancellationToken stop)
    {
        foreach (ConsumeResult<string, string> record in batch)
        {
            if (record.Topic == Contract.Posts)
            {
                table.AddReceived(Contract.WindowStart(record.Message.Timestamp.UnixTimestampMs));
            }
            else if (record.Message.Key?.Split('/') is [string window, string term]
                && long.TryParse(window, out long start)
                && long.TryParse(record.Message.Value, out long count))
            {
                table.Set(start, term, count);
            }
        }
    }
}
