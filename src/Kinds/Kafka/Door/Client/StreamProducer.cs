using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Door.Client;

/// <summary>An idempotent producer for one topic: a batch that it sends twice is stored once.</summary>
internal sealed class StreamProducer(KafkaClient client, string topic)
{
    private const short Produce = 0;
    private const short InitProducerId = 22;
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
        Dictionary<StreamPartition, long> offsets = await client.AskAsync(
            Produce, 7,
            to =>
            {
                to.String(null);
                to.Int16(-1);
                to.Int32(PatienceMilliseconds);
                to.ByTopic(records.Keys.Select(number => new StreamPartition(topic, number)), (each, partition) =>
                {
                    var batch = new ByteWriter();
                    int sequence = _sequences.GetValueOrDefault(partition.Number);
                    RecordBatch.Write(batch, records[partition.Number], _id, _epoch, sequence);
                    each.Blob(batch.Written);
                });
            },
            static answer => answer.ByTopic(static (from, partition) =>
            {
                KafkaClient.Demand((StreamError)from.Int16(), partition.ToString());
                long offset = from.Int64();
                from.Int64();
                from.Int64();
                return offset;
            }),
            stop).ConfigureAwait(false);
        foreach ((int partition, List<StreamRecord> written) in records)
        {
            _sequences[partition] = unchecked(_sequences.GetValueOrDefault(partition) + written.Count) & int.MaxValue;
        }

        return offsets;
    }

    private Task<(long Id, short Epoch)> BeginAsync(CancellationToken stop) => client.AskAsync(
        InitProducerId, 1,
        static to =>
        {
            to.String(null);
            to.Int32(PatienceMilliseconds);
        },
        static answer =>
        {
            answer.Int32();
            KafkaClient.Demand((StreamError)answer.Int16(), "producer");
            return (answer.Int64(), answer.Int16());
        },
        stop);
}
