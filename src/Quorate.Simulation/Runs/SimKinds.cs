using System.Collections.Immutable;
using Quorate.Amqp.Simulation;
using Quorate.Core;
using Quorate.DynamoDb.Simulation;
using Quorate.Kafka.Simulation;
using Quorate.Redis.Simulation;
using Quorate.Replication;
using Quorate.S3.Simulation;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation;

/// <summary>Describes a kind of keyspace to the simulator.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Idle">A command that changes nothing, since the histories of the clients must explain all that is in the store.</param>
/// <param name="Workload">Clients of a keyspace of this kind, and the model that judges them; a new object each time.</param>
internal sealed record SimKind(MachineKind Kind, ReadOnlyMemory<byte> Idle, Func<ShardId, Prng, SimWorkload> Workload)
{
    /// <summary>The scenarios that run its door.</summary>
    public ImmutableArray<Scenario> Scenarios { get; init; } = [];

    /// <summary>Draws a keyspace of each shape that it has, for the scenario <c>everything</c>.</summary>
    public required Func<Prng, ImmutableArray<SimShape>> Shapes { get; init; }

    /// <summary>True if its first scenario has quorum losses, so that <c>quorum-loss</c> leaves it out.</summary>
    public bool HasOwnQuorumLoss { get; init; }

    /// <summary>The names of the faults that only its scenarios use.</summary>
    public ImmutableArray<string> Faults { get; init; } = [];

    /// <summary>A command that changes nothing in a volume, if the kind has volumes.</summary>
    public ReadOnlyMemory<byte> VolumeIdle { get; init; }

    /// <summary>How clients use it in transactions across keyspaces. Default: null, they do not, or it is etcd.</summary>
    public ISimParts? Parts { get; init; }

    /// <summary>Makes its own invariant check for a cluster. Default: null, it has none.</summary>
    public Func<SimCluster, IKindInvariant>? Invariant { get; init; }

    /// <summary>The kind as one node runs it, with its machines connected to its door. Default: null, as it is.</summary>
    public Func<SimCluster, SimNode, MachineKind>? OnNode { get; init; }
}

/// <summary>A keyspace of one shape.</summary>
/// <param name="Keyspace">The keyspace. Its name must differ from those of all other kinds.</param>
/// <param name="Workload">Creates its clients, given its first shard.</param>
internal sealed record SimShape(SimKeyspace Keyspace, Func<ShardId, SimWorkload> Workload)
{
    /// <summary>True if its clients time the expiry of keys, so that most clocks must stay right.</summary>
    public bool NeedsRightClocks { get; init; }
}

/// <summary>An invariant check that a kind adds to every run.</summary>
internal interface IKindInvariant
{
    /// <summary>A machine is about to apply an entry. Other machines may run while it pauses.</summary>
    void Applies(int node, ShardId shard, LogIndex index);

    /// <summary>A node reports a change of its state.</summary>
    void Heard(int node, NodeEvent change);

    /// <summary>A quorum is lost for good, and with it, perhaps, the newest entries of any shard.</summary>
    void QuorumLost();

    /// <summary>True if these nodes have all data that the kind stores outside its logs.</summary>
    bool IsHeldBy(SimNode[] survivors) => true;
}

/// <summary>All kinds that can be simulated. To add one, add it to <see cref="All"/>.</summary>
internal static class SimKinds
{
    public static readonly ImmutableArray<SimKind> All =
        [Etcd(), RedisSimKind.Kind, KafkaSimKind.Kind, S3SimKind.Kind, TableSimKind.Kind, AmqpSimKind.Kind];

    /// <summary>Their state machines.</summary>
    public static readonly Catalog Catalog = new(All[1..].Select(static known => known.Kind));

    /// <summary>The line of a kind.</summary>
    public static SimKind Of(int machine) => All.Single(known => known.Kind.Id == machine);

    private static SimKind Etcd()
    {
        var idle = new ByteWriter();
        new KvCommand.Txn([], [], []).Encode(idle);
        return new(Catalog.KeyValue, idle.ToArray(), static (shard, random) => new EtcdWorkload
        {
            Shard = shard,
            Clients = 2 + random.Below(3),
            Keys = 1 + random.Below(6),
            PaddingBytes = random.Below(500),
        })
        {
            Shapes = static _ =>
            [
                new(
                    new("etcd", Catalog.KeyValue) { Replicas = 3 },
                    static shard => new AppendWorkload { Shard = shard, Clients = 2, Keys = 2, ThinkMillis = 400 }),
            ],
        };
    }
}
