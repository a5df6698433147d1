using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>
/// Producers without idempotence that pipeline requests of mixed sizes and never retry. No sequence number protects
/// their order: the records that are stored must be in the order in which their connection carried them.
/// </summary>
public sealed record KafkaOrderWorkload : KafkaWorkload
{
    private const int LargeBytes = 66_000; // Above the size from which the leader queues a command separately.
    private const int MaxInFlight = 16;
    private const int MaxBurst = 6;

    /// <summary>Requests out of 100 that are large. Default: 10.</summary>
    public int LargePercent { get; init; } = 10;

    /// <inheritdoc/>
    public override string Name => "kafka-order";

    private protected override void StartClient(SimCluster cluster, int number, Prng random, long end) =>
        new Producer(this, cluster, random, end, acks: (short)(number % 3 == 2 ? 0 : -1)).SendLater();

    private sealed class Producer(KafkaOrderWorkload workload, SimCluster cluster, Prng random, long end, short acks)
    {
        private readonly int _client = cluster.ClientLinks.NextClient();
        private SimKafkaLink? _link;
        private int _connection;
        private int _sent;
        private int _inFlight;

        public void SendLater() => workload.Later(cluster, random, end, () =>
        {
            if (_link is null or { IsOver: true })
            {
                SimKafkaDoor door = cluster.KafkaOf(workload.Shard);
                _link = SimKafkaLink.TryOpen(door, _client, random.Below(door.Servers.Length), random);
                _connection = workload.NewProcess();
            }

            int burst = Math.Min(1 + random.Below(MaxBurst), MaxInFlight - _inFlight);
            for (int i = 0; i < burst && _link is not null; i++) { Send(_link); }
            workload.Rest();
            SendLater();
        });

        private void Send(SimKafkaLink link)
        {
            int number = _sent++;
            Sending sending = workload.NewSending(
                cluster, random.Below(workload.Keys), 1, _ => [("by", _connection), ("number", number)]);
            byte[] padding = new byte[random.Chance(workload.LargePercent, 100) ? LargeBytes : random.Below(200)];
            var batch = new ByteWriter();
            RecordBatch.Write(batch, [sending.Records[0] with { Key = padding }], -1, -1, -1, BatchAttributes.None);
            if (acks == 0)
            {
                link.Send(0, 7, Write, patienceMicros: 0, done: null);
                sending.Forget();
                return;
            }

            _inFlight++;
            workload.Busy();
            link.Send(0, 7, Write, (long)workload.Patience.TotalMicroseconds, answer =>
            {
                _inFlight--;
                Complete(sending, answer);
                workload.Rest();
            });

            void Write(WireWriter to) =>
                SimProducer.WriteRequest(to, transaction: null, acks, workload.Topic, sending.Place, batch.ToArray());
        }

        private void Complete(Sending sending, WireReader? answer)
        {
            (StreamError error, sending.Offset) = SimProducer.ReadAnswer(answer);
            switch (error)
            {
                case StreamError.None: sending.Ok(); break;
                case StreamError.RequestTimedOut: sending.Forget(); break;
                case StreamError.NotEnoughReplicas or StreamError.NotLeaderOrFollower or StreamError.StorageError:
                    sending.Fail();
                    break;
                default:
                    cluster.Demand(false, SimCheck.Answers, $"a batch without a producer id is answered {error}");
                    break;
            }
        }
    }
}
