using System.Globalization;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Shards;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>
/// Transactions over several partitions: committed, aborted, or left open by clients that die. Some share an id, and shut each other out. Half of the clients read what is
/// committed, each a partition from its beginning on.
/// </summary>
public sealed record KafkaTransactionWorkload : KafkaWorkload
{
    /// <inheritdoc/>
    public override string Name => "kafka-transactions";

    /// <inheritdoc/>
    public override void Settle(SimCluster cluster)
    {
        // What was left open ends by itself: no reader is held up for ever.
        cluster.RunUntil(_ => IsStable(cluster), TimeSpan.FromMilliseconds(SimTransactionalId.LongestMillis) + TimeSpan.FromSeconds(10));

        WaitForLooks(cluster);
    }

    private protected override void StartClient(SimCluster cluster, int number, Prng random, long end)
    {
        if (number % 2 == 1) { Consume(cluster, random, end, isCommitted: true); }
        else { new Processor(this, cluster, random.Chance(1, 4) ? "shared" : string.Create(CultureInfo.InvariantCulture, $"id{number}"), random, end).Go(); }
    }

    private bool IsStable(SimCluster cluster)
    {
        if (cluster.LeaderOf(Shard)?.Core?.OpenLocalView(Shard) is not { } view) { return false; }
        using (view)
        {
            if (ConfirmMarkers.Pending(view).Count > 0 || TopicLog.Read(view).Count > 0) { return false; }
            return StreamQueries.FindTopic(view, Topic) is not { } topic
                || topic.Partitions.All(partition => ExtentOf(cluster, partition) is { } extent && extent.Stable == extent.Next);
        }
    }

    /// <summary>A client that does one transaction after the other, by the rules of Kafka's own: src: TransactionManager.</summary>
    private sealed class Processor
    {
        private readonly KafkaTransactionWorkload _workload;
        private readonly SimCluster _cluster;
        private readonly SimTransactionalId _id;
        private readonly Prng _random;
        private readonly long _end;
        private readonly SimProducer _producer;
        private readonly List<Sending> _sendings = [];
        private int _transactions;

        public Processor(KafkaTransactionWorkload workload, SimCluster cluster, string id, Prng random, long end)
        {
            (_workload, _cluster, _random, _end) = (workload, cluster, random, end);
            var control = new SimKafkaClient(cluster.KafkaOf(workload.Shard), random.Split(1), workload.Patience); // Some clients have a connection of its own for that.
            _id = new SimTransactionalId(cluster, control, random.Split(4), id, end);
            SimKafkaClient data = random.Chance(1, 2) ? control : new SimKafkaClient(cluster.KafkaOf(workload.Shard), random.Split(2), workload.Patience);
            _producer = new SimProducer(cluster, data, random.Split(3), workload.Topic, end)
            {
                Transaction = id,
                IsLate = () => _id.IsLate,
            };
        }

        public void Go() => _workload.Later(_cluster, _random, _end, _producer.Id < 0 ? Init : Begin);

        private void Init() => _id.Take(() =>
        {
            if (_id.Producer >= 0) { _producer.Begin(_id.Producer, _id.Epoch); }
            _workload.Rest();
            Go();
        });

        private void Begin()
        {
            int[] places = [.. Enumerable.Range(0, _workload.Keys).Where(_ => _random.Chance(2, 3))];
            if (places.Length == 0) { places = [0]; }
            _transactions++;
            _id.Begin();
            _id.Ask(
                24,
                to => to.List([_workload.Topic], (each, name) =>
                {
                    each.String(name);
                    each.List(places, static (one, place) => one.Int32(place));
                }),
                SimTransactionalId.ReadFirst,
                isDone =>
                {
                    if (isDone) { Write(places); }
                    else { ShutOut(); }
                });
        }

        private void Write(int[] places)
        {
            int left = 0;
            bool isShutOut = false;
            bool dies = _random.Chance(1, 20);
            foreach (int place in Enumerable.Range(0, 1 + _random.Below(2)).SelectMany(_ => places))
            {
                Sending sending = _workload.NewSending(_cluster, place, 1 + _random.Below(3), _ => [("txn", $"{_producer.Id}/{_producer.Epoch}/{_transactions}")]);
                _sendings.Add(sending);
                left++;
                _producer.Send(place, sending.Records, offset =>
                {
                    sending.Offset = offset ?? -1;
                    isShutOut |= offset is null;
                    left--;
                    if (left > 0 || dies) { return; }
                    if (isShutOut) { ShutOut(); }
                    else { _cluster.After(_random.Between(0, 20_000), () => End(commits: _random.Chance(4, 5) && _sendings.TrueForAll(static each => each.Offset >= 0))); }
                });
            }

            if (!dies) { return; }

            // Its successor begins with the same id, and what is on its way arrives all the same.
            _cluster.Strike("K2", "client-dies");
            EndAll(static sending => sending.Fail());
            _workload.Rest();
            new Processor(_workload, _cluster, _id.Name, _random.Split((ulong)_cluster.Now), _end).Go();
        }

        private void End(bool commits) => _id.End(commits, isDone =>
        {
            if (!isDone)
            {
                ShutOut();
                return;
            }

            EndAll(sending =>
            {
                if (commits) { sending.Ok(); }
                else { sending.Fail(); }
            });
            _workload.Rest();
            Go();
        });

        // Somebody else has the id, or it took too long: what was not committed before never will be. Only who had asked for that cannot tell.
        private void ShutOut()
        {
            EndAll(sending =>
            {
                if (_id.IsDoubtful) { sending.Forget(); }
                else { sending.Fail(); }
            });
            _id.Lose();
            _producer.Begin(-1, 0);
            _workload.Rest();
            Go();
        }

        private void EndAll(Action<Sending> end)
        {
            _sendings.ForEach(end);
            _sendings.Clear();
        }
    }
}
