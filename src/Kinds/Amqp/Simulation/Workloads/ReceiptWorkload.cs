using System.Text;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Simulation;
using Quorate.StateMachines.KeyValue;
using static Quorate.Amqp.Simulation.SimFrames;

namespace Quorate.Amqp.Simulation;

/// <summary>
/// Consumers acknowledge each job in a transaction that also writes an etcd key and publishes a result. They die or
/// requeue the job between its delivery and the commit, which still arrives. Each job must take effect once.
/// </summary>
/// <param name="Queues">The name of the queue keyspace.</param>
/// <param name="Effects">The name of the etcd keyspace.</param>
internal sealed record ReceiptWorkload(string Queues, string Effects) : AmqpWorkload, ISimLedger
{
    private const string Jobs = "jobs";
    private const string Results = "results";
    private const int TimeoutMicros = 4_000_000;

    private readonly SortedDictionary<string, Job> _jobs = new(StringComparer.Ordinal);
    private int _commits;
    private int _busy;

    public override string Name => "queue-commits";

    public override int Acknowledged => _jobs.Values.Count(static job => job.CommittedAt is not null);

    public override bool IsIdle => base.IsIdle && _busy == 0;

    public override void Finish(SimCluster cluster) => CheckState(cluster, cluster, "in the end", long.MaxValue);

    /// <summary>Does nothing, because <see cref="Finish"/> has checked the state.</summary>
    public override void Check()
    {
    }

    public void CheckState(SimCluster cluster, ISimState state, string where, long since)
    {
        ILookup<string, long> copies = state.Read(Queues, slot: 0, static view => QueueQueries.AllEntries(view)
            .ToLookup(one => BodyOf(view, one.Entry), static one => one.Entry.Queue));
        long? results = state.Read(
            Queues, slot: 0, static view => QueueQueries.Queue(view, QueueQueries.DefaultHost, Results)?.Id);
        foreach ((string body, Job job) in _jobs)
        {
            long effects = state.Read(Effects, slot: 0, view =>
                KvQueries.Range(view, new() { Key = Encoding.UTF8.GetBytes(body) }).Records is [var record]
                    ? record.Version
                    : 0);
            int published = copies[body].Count(queue => queue == results);
            int waiting = copies[body].Count() - published;
            bool isRight = effects == published
                && effects + waiting is var all and <= 1 && (all == 1 || !(job.ConfirmedAt < since))
                && (effects == 1 || !(job.CommittedAt < since));
            cluster.Demand(
                isRight, SimCheck.Histories,
                $"{body}has {effects} effects, {published} results and {waiting} copies in its queue {where}");
        }
    }

    protected override void Start(Prng random, long end)
    {
        for (int i = 0; i < Clients; i++)
        {
            (Prng publisher, Prng consumer) = (random.Split(0), random.Split(1));
            KeepConnected(publisher, end, link => StartPublisher(link, publisher, end), closes: true);
            KeepConnected(consumer, end, link => StartConsumer(link, consumer, end), closes: false);
        }
    }

    private static string BodyOf(IReadView view, Entry entry) =>
        QueueQueries.TryReadMessage(view, entry.Message, out Message message)
            ? Encoding.ASCII.GetString(message.Body)
            : "";

    private void StartPublisher(SimAmqpLink link, Prng random, long end)
    {
        link.Declare(Jobs, NoArguments);
        link.Ask(SimMethod.SelectConfirms, [Bits(false)], _ => Next());

        void Next() => Later(random, () =>
        {
            if (Cluster.Now >= end) { link.Close(); }
            if (!link.IsOpen) { return; }
            var message = new SimMessage($"job-{_jobs.Count}", paddingBytes: 0) { Key = Jobs };
            Job job = _jobs[message.Body] = new();
            Publish(link, "", message, isAck =>
            {
                job.ConfirmedAt = isAck ? Cluster.Now : null;
                Later(random, Next);
            });
        });
    }

    private void StartConsumer(SimAmqpLink link, Prng random, long end)
    {
        var client = new SimTransactionClient(Cluster, random.Split(2), TimeoutMicros);
        link.Declare(Results, NoArguments);
        link.Declare(Jobs, NoArguments);
        link.Ask(SimMethod.Qos, [0u, (ushort)(1 + random.Below(3)), Bits(false)]);
        link.Ask(
            SimMethod.Consume,
            [Ticket, Jobs, SimAmqpCalls.ConsumerTag, Bits(false), new SimTable { [Receipt.Argument] = true }]);
        link.OnDelivery = delivery =>
        {
            _busy++;
            Later(random, () => Commit(client, link, delivery, random));
            int mishap = random.Below(12);
            if (mishap > 1 || Cluster.Now >= end) { return; }
            Later(random, () =>
            {
                if (mishap == 0) { Settle(link, delivery, requeues: true); }
                else if (link.IsOpen)
                {
                    Cluster.Strike("K2", "client-dies");
                    link.Die();
                }
            });
        };
    }

    private void Commit(SimTransactionClient client, SimAmqpLink link, SimDelivery delivery, Prng random)
    {
        var request = new SimTransaction { Id = random.Chance(1, 2) ? $"{Name}-{++_commits}" : null };
        request.Add(Effects, new("put", delivery.Body, "done"));
        request.Add(Queues, new("ack", delivery.Receipt));
        request.Add(Queues, new("publish", "", Results, delivery.Body, new JsonObject { ["mandatory"] = true }));
        client.Commit(request, answer =>
        {
            _busy--;
            if (answer.Fate == CommitFate.Committed) { _jobs[delivery.Body].CommittedAt ??= Cluster.Now; }
            Settle(link, delivery, requeues: answer.Fate is CommitFate.Refused or CommitFate.Unknown);
        });
    }

    private void Settle(SimAmqpLink link, SimDelivery delivery, bool requeues)
    {
        if (!_jobs[delivery.Body].Settled.Add(delivery.Receipt!)) { return; }
        if (requeues) { link.Nack(delivery.Tag, requeues); }
        else { link.Ack(delivery.Tag); }
    }

    private sealed class Job
    {
        public long? ConfirmedAt { get; set; }

        public long? CommittedAt { get; set; }

        /// <summary>The receipts of the deliveries that a consumer has settled on its channel.</summary>
        public HashSet<string> Settled { get; } = [];
    }
}
