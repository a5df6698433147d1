using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Door.Client;

/// <summary>An idempotent producer for one topic: a batch that it sends twice is stored once.</summary>
internal sealed class StreamProducer(KafkaClient client, string topic)
{
    private const int PatienceMilliseconds = 30_000; // How long the server may wait for a quorum.

    private readonly SortedDictionary<int, int> _sequences = []; // The next one of each partition.
    private long _id = -1;
    private short _epoch;

    /// <summary>Writes records, and waits until a quorum has them on disk.</summary>
    /// <param name="records">At least one for each partition; below 1 MiB in total, unless there is only one.</param>
    /// <param name="stop">Ends it.</param>
    /// <returns>The first offset in each partition.</returns>
    public async Task<Dictionary<StreamPartition, long>> WriteAsync(
        IReadOnlyDictionary<int, List<StreamRecord>> records, CancellationToken stop)
    {
        if (_id < 0) { (_id, _epoch) = await BeginAsync(stop).ConfigureAwait(false); }
        var request = new ProduceRequest
        {
            TimeoutMs = PatienceMilliseconds,
            Topics = [new() { Name = topic, Partitions = [.. records.Select(each => Pack(each.Key, each.Value))] }],
        };
        Dictionary<StreamPartition, long> offsets =
            await client.AskAsync(request, 7, OffsetsIn, stop).ConfigureAwait(false);
        foreach ((int partition, List<StreamRecord> written) in records)
        {
            _sequences[partition] = unchecked(_sequences.GetValueOrDefault(partition) + written.Count) & int.MaxValue;
        }

        return offsets;
    }

    private ProduceRequest.Partition Pack(int partition, List<StreamRecord> records)
    {
        var batch = new ByteWriter();
        RecordBatch.Write(batch, records, _id, _epoch, _sequences.GetValueOrDefault(partition));
        return new() { Index = partition, Records = batch.WrittenMemory };
    }

    private Dictionary<StreamPartition, long> OffsetsIn(ProduceResponse response)
    {
        var offsets = new Dictionary<StreamPartition, long>();
        foreach (ProduceResponse.Partition result in response.Topics.SelectMany(static each => each.Partitions))
        {
            var partition = new StreamPartition(topic, result.Index);
            KafkaClient.Demand(result.Error, partition.ToString());
            offsets[partition] = result.BaseOffset;
        }

        return offsets;
    }

    private Task<(long Id, short Epoch)> BeginAsync(CancellationToken stop) => client.AskAsync(
        new InitProducerIdRequest { TransactionTimeoutMs = PatienceMilliseconds }, 1,
        static response =>
        {
            KafkaClient.Demand(response.Error, "producer");
            return (response.ProducerId, response.ProducerEpoch);
        },
        stop);
}
