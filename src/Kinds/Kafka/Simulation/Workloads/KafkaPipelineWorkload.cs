using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Records;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>
/// Members of a group that write a record for each that they read, to one of two other topics, and tell in the same transaction how far they are: each record is worked on exactly once.
/// </summary>
public sealed record KafkaPipelineWorkload : KafkaMemberWorkload
{
    private int _transactions;

    /// <inheritdoc/>
    public override string Name => "kafka-pipelines";

    private protected override ImmutableArray<string> Topics => [Topic, .. Results];

    private ImmutableArray<string> Results => [$"{Topic}-a", $"{Topic}-b"];

    private protected override Member NewMember(SimCluster cluster, Prng random, long end, string? instance, bool isLast) => new Worker(this, cluster, random, end, instance, isLast);

    private sealed class Worker : Member
    {
        private readonly KafkaPipelineWorkload _workload;
        private readonly SimTransactionalId _id;
        private readonly ImmutableArray<SimProducer> _producers; // One for each topic; they are the same producer for the cluster.

        public Worker(KafkaPipelineWorkload workload, SimCluster cluster, Prng random, long end, string? instance, bool isLast)
            : base(workload, cluster, random, end, instance, isLast)
        {
            _workload = workload;
            string id = instance ?? string.Create(CultureInfo.InvariantCulture, $"worker{Process}");
            _id = new SimTransactionalId(cluster, Coordinator, random.Split(3), id, end);
            _producers = [.. workload.Results.Select((topic, i) => new SimProducer(cluster, Data, random.Split((ulong)i + 4), topic, end) { Transaction = id, IsLate = () => _id.IsLate })];
        }

        protected override bool AwaitsTransactions => true;

        protected override void Work()
        {
            if (_id.Producer < 0)
            {
                _id.Take(() =>
                {
                    if (_id.Producer >= 0) { BeginProducers(_id.Producer, _id.Epoch); }
                    Next();
                });
            }
            else if (Positions!.Count == 0) { Next(); }
            else { Read(); }
        }

        private void Read()
        {
            int place = Positions!.Keys.ElementAt(Random.Below(Positions.Count));
            _workload.Poll(Cluster, Random, Data, Process, place, Positions[place], isCommitted: false, consumed =>
            {
                if (consumed is { Records.Count: > 0 }) { new Transaction(this, place, consumed).Begin(); }
                else { Next(); }
            });
        }

        private void BeginProducers(long producer, short epoch)
        {
            foreach (SimProducer each in _producers) { each.Begin(producer, epoch); }
        }

        /// <summary>What was read from a partition, and what becomes of it.</summary>
        private sealed class Transaction(Worker worker, int place, ConsumedRecords consumed)
        {
            private readonly KafkaPipelineWorkload _workload = worker._workload;
            private readonly SimTransactionalId _id = worker._id;
            private readonly List<Sending> _sendings = [];
            private Telling? _telling;

            public void Begin()
            {
                _id.Begin();
                _id.Ask(
                    24,
                    to => to.List(_workload.Results, (each, topic) =>
                    {
                        each.String(topic);
                        each.List([.. Enumerable.Range(0, _workload.Keys)], static (one, partition) => one.Int32(partition));
                    }),
                    SimTransactionalId.ReadFirst,
                    Then(Write));
            }

            private void Write()
            {
                string name = string.Create(CultureInfo.InvariantCulture, $"{++_workload._transactions}");
                int left = 0;
                bool isWhole = true;
                IGrouping<(int Topic, int Place), StreamRecord>[] parts =
                    [.. consumed.Records.GroupBy(_ => (Topic: worker.Random.Below(worker._producers.Length), Place: worker.Random.Below(_workload.Keys)))];
                foreach (IGrouping<(int Topic, int Place), StreamRecord> part in parts)
                {
                    int[] done = [.. part.Select(static record => int.Parse(record.Value!.Value.Span, CultureInfo.InvariantCulture))];
                    Sending sending = _workload.NewSending(worker.Cluster, part.Key.Place, done.Length, i => [("txn", name), ("of", done[i])], _workload.Results[part.Key.Topic]);
                    _sendings.Add(sending);
                    left++;
                    worker._producers[part.Key.Topic].Send(part.Key.Place, sending.Records, offset =>
                    {
                        sending.Offset = offset ?? -1;
                        isWhole &= offset >= 0;
                        if (--left == 0) { Then(Enlist)(isWhole); }
                    });
                }
            }

            private void Enlist() => _id.Ask(25, static to => to.String(Group), static answer => (StreamError)answer.Int16(), Then(Tell));

            private void Tell()
            {
                (int, long)[] offsets = [(place, consumed.Next)];
                _telling = new Telling(_workload, worker.Cluster, worker.Seat, offsets);
                _id.Ask(
                    28,
                    to =>
                    {
                        worker.Seat.WriteClaim(to);
                        worker.Seat.WriteOffsets(to, offsets);
                    },
                    SimTransactionalId.ReadFirst, Then(End), group: Group, version: 3);
            }

            // Now and then it thinks for long: the others may have shared anew by then.
            private void End() => worker.Cluster.After(!worker.IsLast && worker.Random.Chance(1, 10) ? worker.Random.Between(0, 5_000_000) : 0, () => _id.End(commits: true, isDone =>
            {
                if (!isDone)
                {
                    Fail(dies: false);
                    return;
                }

                _telling!.End(holds: true);
                _sendings.ForEach(static sending => sending.Ok());
                worker.Positions![place] = consumed.Next;
                worker.Next();
            }));

            private Action<bool> Then(Action next) => isDone =>
            {
                bool dies = !worker.IsLast && worker.Random.Chance(1, 200);
                if (isDone && !dies) { next(); }
                else { Fail(dies); }
            };

            // Nothing of it will ever be there, unless a commit was asked for and nobody knows: whoever takes the id from now on ends what is open.
            private void Fail(bool dies)
            {
                _telling?.End(_id.IsDoubtful ? null : false);
                foreach (Sending sending in _sendings)
                {
                    if (_id.IsDoubtful) { sending.Forget(); }
                    else { sending.Fail(); }
                }

                if (dies)
                {
                    worker.Die();
                    return;
                }

                _id.Lose();
                worker.BeginProducers(-1, 0);
                worker.Positions = null;
                worker.Next();
            }
        }
    }
}
