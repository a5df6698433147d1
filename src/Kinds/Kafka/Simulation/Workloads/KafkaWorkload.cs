using System.Collections.Immutable;
using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>Clients of the Kafka door that share topics, whose partitions are the keys. What they sent and read goes to the model <c>log</c>. This part makes the topics, and reads them in the end.</summary>
public abstract partial record KafkaWorkload : SimWorkload
{
    private int _busy;
    private int _processes;
    private int _values;

    private protected KafkaWorkload(string model = "log") => History = new() { Model = model };

    /// <summary>The keyspace's shard. Default: the first that is made.</summary>
    public ShardId Shard { get; init; } = new(2);

    /// <summary>Mean milliseconds between what a client does. Default: 60.</summary>
    public int ThinkMillis { get; init; } = 60;

    /// <summary>Longest time that a client waits for an answer; the shortest is a tenth. Default: 5 s.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(5);

    /// <inheritdoc/>
    public override History History { get; }

    /// <inheritdoc/>
    public override int Operations => History.Operations.Count(static o => o.Outcome != HistoryOutcome.Failed);

    /// <inheritdoc/>
    public override int Acknowledged => History.Operations.Count(static o => o.Outcome == HistoryOutcome.Ok && o.Function is "send" or "write");

    /// <inheritdoc/>
    public override bool IsIdle => _busy == 0;

    /// <summary>The topic that most is about.</summary>
    private protected string Topic => Name;

    /// <summary>All topics, with as many partitions each.</summary>
    private protected virtual ImmutableArray<string> Topics => [Topic];

    /// <inheritdoc/>
    public override void Start(SimCluster cluster, long end)
    {
        Prng random = cluster.StreamFor($"{Name} of {Shard} at {cluster.Now}");
        var maker = new SimKafkaClient(cluster.KafkaOf(Shard), random.Split(0), Patience);
        Make();

        // Whoever comes second is told that it is there.
        void Make() => maker.Ask(
            19, 1,
            to =>
            {
                to.List(Topics, (each, name) =>
                {
                    each.String(name);
                    each.Int32(Keys);
                    each.Int16(-1);
                    each.Count(0);
                    each.Count(0);
                });
                to.Int32(30_000);
                to.Bool(false);
            },
            answer =>
            {
                bool areThere = answer?.List(static from =>
                {
                    from.String();
                    var read = (StreamError)from.Int16();
                    from.NullableString();
                    return read;
                }).TrueForAll(static error => error is StreamError.None or StreamError.TopicAlreadyExists) == true;
                if (areThere)
                {
                    for (int i = 0; i < Clients; i++) { StartClient(cluster, i, random.Split((ulong)i + 1), end); }
                }
                else if (cluster.Now < end)
                {
                    cluster.After(50_000, Make);
                }
            });
    }

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        // All members at one moment, when they agree; twice, so that whatever one partition shows is followed by a look at all others.
        for (int round = 0; round < 2; round++)
        {
            ReadEverywhere(cluster, (node, view) =>
            {
                foreach ((string topic, int place) in Topics.SelectMany(topic => Enumerable.Range(0, Keys).Select(place => (topic, place))))
                {
                    uint partition = StreamQueries.FindTopic(view, topic)!.Partitions[place];
                    using IReadView? rows = OpenPartition(cluster, node, partition);
                    if (rows is null) { continue; }
                    DemandAgreement(cluster, view, rows, partition);
                    int process = _processes++;
                    History.Add(HistoryEvent.Create(process, HistoryEventType.Invoke, "drain", cluster.Now + round, KeyOf(topic, place)));
                    History.Add(HistoryEvent.Create(process, HistoryEventType.Ok, "drain", cluster.Now + round, KeyOf(topic, place), extraFields: ("records", Json(SimConsumer.ReadAll(rows, partition)))));
                }
            });
        }
    }

    /// <inheritdoc/>
    public override void Check()
    {
        Verdict verdict = Models.Find(History.Model!)!.Check(History, new());
        if (!verdict.IsLegal) { throw new SimulationException(SimCheck.Histories, $"{Name}: {verdict.Explanation}"); }
    }

    /// <summary>Starts a client.</summary>
    private protected abstract void StartClient(SimCluster cluster, int number, Prng random, long end);

    /// <summary>A client does something after a while, unless the end has come: calls <see cref="Rest"/> when it is over.</summary>
    private protected void Later(SimCluster cluster, Prng random, long end, Action act) => cluster.After(random.Between(1_000, ThinkMillis * 2_000L), () =>
    {
        if (cluster.Now >= end) { return; }
        _busy++;
        act();
    });

    /// <summary>
    /// What was held back arrives, and transactional ids and groups are looked at once more, when their last transaction would have been too old, or a member silent for too long: then
    /// nothing changes by itself any more.
    /// </summary>
    private protected static void WaitForLooks(SimCluster cluster)
    {
        long until = cluster.Now + cluster.ClientLinks.LongestHeldMicros + ((SimTransactionalId.LongestMillis + 1_000) * 1_000L);
        cluster.RunUntil(_ => cluster.Now >= until, TimeSpan.FromMicroseconds(until));
    }

    /// <summary>The members of the shard that can serve, each with its state, when all agree.</summary>
    private protected void ReadEverywhere(SimCluster cluster, Action<IReadView> read) =>
        ReadEverywhere(cluster, (_, view) => read(view));

    private void ReadEverywhere(SimCluster cluster, Action<SimNode, IReadView> read)
    {
        foreach (SimNode node in cluster.Nodes.Where(node => IsMember(cluster, Shard, node)))
        {
            if (node.Core?.OpenLocalView(Shard) is not { } view) { continue; }
            using (view)
            {
                if (Topics.All(topic => StreamQueries.FindTopic(view, topic) is not null)) { read(node, view); }
            }
        }
    }

    /// <summary>A number that no other client has in the history.</summary>
    private protected int NewProcess() => _processes++;

    /// <summary>What a partition is called in the history.</summary>
    private protected string KeyOf(string topic, int place) => topic == Topic ? $"p{place}" : $"{topic}/{place}";

    /// <summary>A client waits for one more answer, and calls <see cref="Rest"/> when it has it.</summary>
    private protected void Busy() => _busy++;

    /// <summary>A client waits for nothing more.</summary>
    private protected void Rest() => _busy--;
}
