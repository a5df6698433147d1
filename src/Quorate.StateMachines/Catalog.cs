using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines;

/// <summary>
/// The kinds of state machine that a server or a simulation knows. Their ids never change: 1 is etcd, 2 is the
/// cluster's own machine, and each folder of src/Kinds has another.
/// </summary>
/// <param name="others">The kinds of keyspace beside etcd's, in the order of their ids.</param>
public sealed class Catalog(params IEnumerable<MachineKind> others)
{
    /// <summary>The etcd key-value store.</summary>
    public static readonly MachineKind KeyValue = new(
        1, "etcd", FeatureLevel.First, static (_, shared) => new KeyValueMachine(shared.KeyCache, shared.Catalog))
    {
        Dumps = new KvDumpContent(),
        PartReader = new KvPartReader(),
        WhyOneGroup = "revisions are counted across all keys",
    };

    /// <summary>The cluster's own, of which there is one: no keyspace is of this kind.</summary>
    public static readonly MachineKind Cluster =
        new(2, "cluster", FeatureLevel.ClusterGroup, static (_, shared) => new ClusterMachine(shared.Catalog));

    /// <summary>The keyspace that every cluster has, and that the list of keyspaces omits.</summary>
    public static readonly Keyspace DefaultKeyspace =
        new(KeyspaceRules.DefaultName, ShardId.First, KeyValue.Id, Voters: [], QuotaBytes: 0);

    /// <summary>A catalog that knows only etcd keyspaces.</summary>
    public static Catalog Base { get; } = new();

    /// <summary>Every kind of keyspace.</summary>
    public ImmutableArray<MachineKind> All { get; } = [KeyValue, .. others];

    /// <summary>The kind with an id; null if this version does not know it.</summary>
    public MachineKind? Find(int id) => All.FirstOrDefault(kind => kind.Id == id);

    /// <summary>The kind with a name; null if this version does not know it.</summary>
    public MachineKind? Find(string name) => All.FirstOrDefault(kind => kind.Name == name);

    /// <summary>The kind of any shard, also of a volume or the cluster's own; null if it is unknown.</summary>
    public MachineKind? FindAny(int id) =>
        id == Cluster.Id ? Cluster : Find(id) ?? All.FirstOrDefault(kind => kind.Volumes?.Id == id)?.Volumes;

    /// <summary>The name of a kind, also of one that this version does not know.</summary>
    public string NameOf(int id) => Find(id)?.Name ?? $"unknown-{id}";

    /// <summary>Makes the machine of a replica; null if this version does not know its kind.</summary>
    public IStateMachine? Create(int id, ShardId shard = default, MachineResources? shared = null) =>
        FindAny(id)?.Create(shard, (shared ?? new()) with { Catalog = this });
}
