using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Amqp.Simulation;

/// <summary>Clients of the AMQP door. Their history has an <c>add</c> for each publish.</summary>
internal abstract record AmqpWorkload : SimWorkload
{
    private SimAmqpDoor? _door;
    private int _publishers;

    /// <summary>The keyspace's shard. Default: that of the first keyspace that is created.</summary>
    public ShardId Shard { get; init; } = new(2);

    /// <summary>The mean pause between two actions of a client.</summary>
    public int ThinkMillis { get; init; } = 100;

    public override History History => field ??= new() { Model = "set" };

    public override int Operations => History.Operations.Count(static one => one.Outcome != HistoryOutcome.Failed);

    public override int Acknowledged => History.Operations.Count(static one => one.Outcome == HistoryOutcome.Ok);

    public override bool IsIdle => _publishers == 0;

    public SimAmqpDoor Door => _door!;

    public SimCluster Cluster => Door.Cluster;

    public override void Start(SimCluster cluster, long end)
    {
        _door = cluster.AmqpOf(Shard);
        _door.StartAudits();
        Start(cluster.StreamFor($"{Name} of {Shard} at {cluster.Now}"), end);
    }

    public override void Settle(SimCluster cluster) => Door.Settle();

    /// <summary>Runs an action after a client's pause.</summary>
    public void Later(Prng random, Action act) => Cluster.After(random.Between(1_000, ThinkMillis * 2_000L), act);

    /// <summary>Gives a client one connection after another, until the end.</summary>
    /// <param name="random">The client's choices.</param>
    /// <param name="end">The time after which it does not connect.</param>
    /// <param name="use">Uses a connection.</param>
    /// <param name="closes">True if the client closes its connection after the end, so the run waits for that.</param>
    public void KeepConnected(Prng random, long end, Action<SimAmqpLink> use, bool closes)
    {
        int client = Cluster.ClientLinks.NextClient();
        Later(random, Connect);

        void Connect()
        {
            if (Cluster.Now >= end) { return; }
            if (Door.TryConnect(client, random) is not { } link)
            {
                Later(random, Connect);
                return;
            }

            _publishers += closes ? 1 : 0;
            link.OnEnd = () =>
            {
                _publishers -= closes ? 1 : 0;
                Later(random, Connect);
            };
            use(link);
        }
    }

    protected abstract void Start(Prng random, long end);

    /// <summary>Publishes a message in confirm mode, and records that in the history.</summary>
    protected void Publish(SimAmqpLink link, string exchange, SimMessage message, Action<bool> confirmed)
    {
        HistoryOperation add = History.Invoke(History.Operations.Count, "add", Cluster.Now, Name, message.ToString());
        link.Publish(exchange, message.Key, message, isAck =>
        {
            History.Complete(add, isAck ? HistoryEventType.Ok : HistoryEventType.Fail, Cluster.Now);
            confirmed(isAck);
        });
    }
}
