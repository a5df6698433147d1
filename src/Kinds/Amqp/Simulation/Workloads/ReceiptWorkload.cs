using System.Text;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Checking.Disk;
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
    private const string Steps = "steps.fifo";
    private const int TimeoutMicros = 4_000_000;
    private const long DeduplicationMicros = 300_000_000;

    private static readonly TimeSpan SettleTime = TimeSpan.FromMinutes(2);

    private readonly SortedDictionary<string, Job> _jobs = new(StringComparer.Ordinal);
    private int _commits;
    private int _busy;
    private bool _hasSteps;

    public override string Name => "queue-commits";

    public override int Acknowledged => _jobs.Values.Count(static job => job.CommittedAt is not null);

    public override bool IsIdle => base.IsIdle && _busy == 0;

    /// <summary>Also ends the FIFO queue's timers, because a restart changes the state while a timer waits.</summary>
    public override void Settle(SimCluster cluster)
    {
        base.Settle(cluster);
        if (!_hasSteps) { return; }
        cluster.RunUntil(static all => all.ReplicasAgree(), SettleTime);
        CheckSteps(cluster, cluster, "in the end");
        foreach (string queue in SimTopic.Queues.Append(Steps))
        {
            Door.Await($"the deletion of {queue}", (link, done) => link.Delete(queue, _ =>
            {
                done();
                link.Close();
            }));
        }

        // Deduplication ids also expire during an outage, which is cheap to simulate.
        foreach (SimNode node in cluster.Nodes) { node.Crash(SimCrash.LoseUnsynced); }
        cluster.RunTo(cluster.Now + DeduplicationMicros);
        foreach (SimNode node in cluster.Nodes) { node.Start(); }
        long end = cluster.Now + (2 * DeduplicationMicros);
        do
        {
            cluster.Demand(cluster.Now < end, SimCheck.Liveness, $"the deduplication ids of {Steps} do not expire");
            cluster.RunTo(cluster.Now + 1_000_000);
            cluster.RunUntil(static all => all.ReplicasAgree(), SettleTime);
        }
        while (((ISimState)cluster).Read(Queues, slot: 0, RowAudit.HasMemos));
        base.Settle(cluster);
        cluster.Transactions?.Drain(SettleTime); // The last steps have left commit records.
    }

    public override void Finish(SimCluster cluster) => CheckJobs(cluster, cluster, "in the end", long.MaxValue);

    /// <summary>Does nothing, because <see cref="Finish"/> has checked the state.</summary>
    public override void Check()
    {
    }

    public void CheckState(SimCluster cluster, ISimState state, string where, long since)
    {
        CheckJobs(cluster, state, where, since);
        CheckSteps(cluster, state, where);
    }

    private void CheckJobs(SimCluster cluster, ISimState state, string where, long since)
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
        if (Cluster.Options.Level >= FeatureLevel.SnsTopics) { Cluster.After(0, () => CreateSteps(end)); }
        for (int i = 0; i < Clients; i++)
        {
            (Prng publisher, Prng consumer) = (random.Split(0), random.Split(1));
            KeepConnected(publisher, end, link => StartPublisher(link, publisher, end), closes: true);
            KeepConnected(consumer, end, link => StartConsumer(link, consumer, end), closes: false);
        }
    }

    private static string StepOf(string body) => $"step of {body}";

    public static string BodyOf(IReadView view, Entry entry) =>
        QueueQueries.TryReadMessage(view, entry.Message, out Message message)
            ? Encoding.ASCII.GetString(message.Body)
            : "";

    // The etcd key of a job names the group of its step, if the transaction that committed had one.
    private void CheckSteps(SimCluster cluster, ISimState state, string where)
    {
        ILookup<string, Entry> steps = state.Read(Queues, slot: 0, static view =>
            QueueQueries.AllEntries(view).ToLookup(one => BodyOf(view, one.Entry), static one => one.Entry));
        ILookup<string, string> news = state.Read(Queues, slot: 0, SimTopic.Copies);
        foreach ((string body, Job job) in _jobs)
        {
            string effect = state.Read(Effects, slot: 0, view =>
                KvQueries.Range(view, new() { Key = Encoding.UTF8.GetBytes(body) }).Records is [var record]
                    ? Encoding.UTF8.GetString(record.Value.Span)
                    : "");
            string groups = string.Join(',', steps[StepOf(body)].Select(static step => step.Group ?? "none"));
            cluster.Demand(
                groups == effect, SimCheck.Histories, $"{body}has the effect '{effect}' and steps '{groups}' {where}");
            (string[] told, string[] hinted) = ([.. news[$"news of {body}"]], [.. news[$"hint of {body}"]]);
            cluster.Demand(
                told.SequenceEqual(SimTopic.QueuesOf(effect))
                && (hinted.Length == 0 || hinted.SequenceEqual(SimTopic.QueuesOf("batch"))),
                SimCheck.Histories,
                $"{body}has the effect '{effect}', {told.Length} news and {hinted.Length} hints {where}");
            bool overtakes = steps[StepOf(body)].Any(step => _jobs.Any(other => other.Value.CommittedAt < job.BegunAt
                && steps[StepOf(other.Key)].Any(earlier => earlier.Group == step.Group && earlier.Order > step.Order)));
            cluster.Demand(!overtakes, SimCheck.Histories, $"the step of {body}overtakes one of its group {where}");
        }
    }

    private void CreateSteps(long end)
    {
        _hasSteps |= Door.Read(
            static view => QueueQueries.Queue(view, QueueQueries.DefaultHost, Steps) is not null, otherwise: false);
        if (_hasSteps || Cluster.Now >= end) { return; }
        var batch = new BatchWriter(QueueQueries.DefaultHost, default);
        SimTopic.Create(batch);
        batch.CreateQueue(Steps, SqsAttributes.Table((SqsAttributes.FifoQueue, "true")));
        Cluster.ProposeAtLeader(Shard, batch.Finish());
        Cluster.After(300_000, () => CreateSteps(end));
    }

    // Publishes a step and its duplicate, and sometimes a message that must refuse the transaction. Returns the effect.
    private string AddStep(SimTransaction request, string body, Prng random)
    {
        string group = $"group-{random.Below(2)}";
        var options = new JsonObject { ["group"] = group, ["deduplicationId"] = body.TrimEnd() };
        request.Add(Queues, new("publish", "", Steps, StepOf(body), options.DeepClone()));
        request.Add(Queues, new("publish", "", Steps, StepOf(body), options));
        request.Add(Queues, new("publish", "", "missing", body, new JsonObject { ["mandatory"] = false }));
        SimTopic.Add(request, Queues, $"news of {body}", group);
        if (!random.Chance(1, 6)) { return group; }
        (string queue, request.Refusal) = random.Chance(1, 2) ? ("missing", "is mandatory") : (Steps, "keeps order");
        request.Add(Queues, new("publish", "", queue, "forbidden"));
        return "a commit that breaks a rule";
    }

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
            if (_hasSteps) { Cluster.ProposeAtLeader(Shard, SimTopic.Batch($"hint of {message.Body}")); }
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
        _jobs[delivery.Body].BegunAt ??= Cluster.Now;
        request.Add(Effects, new("put", delivery.Body, _hasSteps ? AddStep(request, delivery.Body, random) : ""));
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

        public long? BegunAt { get; set; }

        public long? CommittedAt { get; set; }

        /// <summary>The receipts of the deliveries that a consumer has settled on its channel.</summary>
        public HashSet<string> Settled { get; } = [];
    }
}
