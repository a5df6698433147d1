using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Door.Client;

/// <summary>Writes records and commits a group's offset, in one Kafka transaction.</summary>
/// <param name="client">The client.</param>
/// <param name="name">The transactional id.</param>
internal sealed class TransactionalProducer(KafkaClient client, string name)
{
    private const int TimeoutMilliseconds = 30_000;

    private readonly Dictionary<StreamPartition, int> _sequences = [];
    private long _id;
    private short _epoch;

    /// <summary>Takes the transactional id from its earlier producer, whose open transaction aborts.</summary>
    public async Task BeginAsync(CancellationToken stop)
    {
        _sequences.Clear();
        (_id, _epoch) = await client.AskAsync(
            new InitProducerIdRequest { TransactionalId = name, TransactionTimeoutMs = TimeoutMilliseconds }, 1,
            response => (Demand(response.Error, response.ProducerId), response.ProducerEpoch), stop)
            .ConfigureAwait(false);
    }

    /// <summary>Commits the records and the offset. After a failure, call <see cref="BeginAsync"/>.</summary>
    public async Task CommitAsync(
        IReadOnlyList<(StreamPartition To, StreamRecord Record)> records, string group, StreamPartition read,
        long offset, CancellationToken stop)
    {
        TopicPartitions[] topics =
        [
            .. records.Select(static one => one.To).Distinct()
                .GroupBy(static one => one.Topic, static one => one.Number)
                .Select(static topic => new TopicPartitions { Name = topic.Key, Partitions = [.. topic] }),
        ];
        var partitions = new AddPartitionsToTxnRequest
        {
            TransactionalId = name,
            ProducerId = _id,
            ProducerEpoch = _epoch,
            Topics = topics,
        };
        await client.AskAsync(partitions, 1, Demand, stop).ConfigureAwait(false);
        foreach ((StreamPartition to, StreamRecord record) in records)
        {
            await WriteAsync(to, record, stop).ConfigureAwait(false);
        }

        var offsets = new AddOffsetsToTxnRequest
        {
            TransactionalId = name,
            ProducerId = _id,
            ProducerEpoch = _epoch,
            GroupId = group,
        };
        await client.AskAsync(offsets, 1, Demand, stop).ConfigureAwait(false);
        var commit = new TxnOffsetCommitRequest
        {
            TransactionalId = name,
            GroupId = group,
            ProducerId = _id,
            ProducerEpoch = _epoch,
            Topics = [new() { Name = read.Topic, Partitions = [new() { Index = read.Number, Offset = offset }] }],
        };
        await client.AskAsync(commit, 1, Demand, stop).ConfigureAwait(false);
        await client.AskAsync(
            new EndTxnRequest { TransactionalId = name, ProducerId = _id, ProducerEpoch = _epoch, Commits = true },
            1, Demand, stop).ConfigureAwait(false);
    }

    // Each record is a batch of its own, so it fits its topic's limit whenever it did before.
    private async Task WriteAsync(StreamPartition to, StreamRecord record, CancellationToken stop)
    {
        var batch = new ByteWriter();
        int sequence = _sequences.GetValueOrDefault(to);
        RecordBatch.Write(batch, [record], _id, _epoch, sequence, BatchAttributes.Transactional);
        var partition = new ProduceRequest.Partition { Index = to.Number, Records = batch.WrittenMemory };
        var request = new ProduceRequest
        {
            TransactionalId = name,
            TimeoutMs = TimeoutMilliseconds,
            Topics = [new() { Name = to.Topic, Partitions = [partition] }],
        };
        _sequences[to] = await client.AskAsync(
            request, 7, response => Demand(response.Topics[0].Partitions[0].Error, sequence + 1, $"{to}"), stop)
            .ConfigureAwait(false);
    }

    private bool Demand(EndTxnResponse response) => Demand(response.Error, true);

    private bool Demand(OutcomesResponse response) => response.Topics.All(
        topic => topic.Partitions.All(one => Demand(one.Error, true, $"topic {topic.Name}")));

    private T Demand<T>(StreamError error, T result, string? subject = null)
    {
        subject ??= $"transactional id {name}";
        if (error == StreamError.ConcurrentTransactions)
        {
            throw new IOException($"{subject}: its previous transaction has not ended");
        }

        bool isFenced = error is StreamError.ProducerFenced or StreamError.InvalidProducerEpoch;
        KafkaClient.Demand(error, subject, isFenced ? "another producer has taken over, or it timed out" : null);
        return result;
    }
}
