using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines;

/// <summary>All kinds of state machine. To add one: a folder, a line here. Ids for ever: 1 etcd, 2 the cluster's own, 3 redis, 4 kafka.</summary>
public static class Catalog
{
    /// <summary>The etcd key-value store.</summary>
    public static readonly MachineKind KeyValue =
        new(1, "etcd", FeatureLevel.First, static (_, shared) => new KeyValueMachine(shared.KeyCache)) { Dumps = new KvDumpContent(), HasChanges = true, WhyOneGroup = "its revisions count the changes of all keys" };

    /// <summary>Redis' data structures.</summary>
    public static readonly MachineKind Redis =
        new(3, "redis", FeatureLevel.RedisKeyspaces, static (shard, shared) => new RedisMachine(shared.KeyCache, shared.Listeners(shard)))
        {
            LimitMemory = MemoryLimit.Command,
            WhyOneGroup = null,
            HasChanges = true,
            KeepChanges = ChangeJournal.Command,
            ProtocolUsers = new RedisUsers(),
        };

    /// <summary>Kafka's event streams.</summary>
    public static readonly MachineKind Kafka = new(4, "kafka", FeatureLevel.KafkaKeyspaces, static (_, _) => new KafkaMachine()) { WhyOneGroup = "transactions and the offsets of groups cannot span several yet" };

    /// <summary>The cluster's own, of which there is one: no keyspace is of this kind.</summary>
    public static readonly MachineKind Cluster = new(2, "cluster", FeatureLevel.ClusterGroup, static (_, _) => new ClusterMachine());

    /// <summary>Every kind of keyspace, by id. Tests add their own before anything runs.</summary>
    public static ImmutableArray<MachineKind> All { get; internal set; } = [KeyValue, Redis, Kafka];

    /// <summary>The kind with an id; null if this version does not know it.</summary>
    public static MachineKind? Find(int id) => All.FirstOrDefault(kind => kind.Id == id);

    /// <summary>Makes the machine of a replica; null if this version does not know its kind.</summary>
    public static IStateMachine? Create(int id, ShardId shard, MachineResources shared) => (id == Cluster.Id ? Cluster : Find(id))?.Create(shard, shared);

    /// <summary>The kind with a name; null if this version does not know it.</summary>
    public static MachineKind? Find(string name) => All.FirstOrDefault(kind => kind.Name == name);
}
