using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.StateMachines;

/// <summary>A kind of state machine, hence of keyspace: all that a host, backups and simulations need to know of it.</summary>
/// <param name="Id">Stored with every shard of this kind; never changed, never given to another kind.</param>
/// <param name="Name">For people, in lower case; also the scheme of the ports that serve it.</param>
/// <param name="Level">
/// The <see cref="FeatureLevel"/> from which on it may be created. One of its own: no build has that level and does not know the kind. So all members judge alike.
/// </param>
/// <param name="Factory">Makes a machine for one replica.</param>
public sealed record MachineKind(int Id, string Name, int Level, Func<ShardId, MachineResources, IStateMachine> Factory)
{
    /// <summary>What is in its dumps. Default: all records.</summary>
    public DumpContent Dumps { get; init; } = new RecordDumpContent(slots: null);

    /// <summary>The credentials and rights in its dumps. Default: only the users that every kind has.</summary>
    public AccessRows AccessRows { get; init; } = new();

    /// <summary>
    /// Writes the command that makes an empty keyspace a cache of so many bytes, with an eviction policy; null if there
    /// is no such policy. Default: null, the kind has no caches.
    /// </summary>
    public Func<long, string, byte[]?>? LimitMemory { get; init; }

    /// <summary>The names of its eviction policies.</summary>
    public ImmutableArray<string> EvictionPolicies { get; init; } = [];

    /// <summary>Records and reads its changes for a change topic. Default: null, it has no journal.</summary>
    public IChangeJournal? Journal { get; init; }

    /// <summary>True if its changes can be a topic. The etcd store needs no journal: it keeps its history.</summary>
    public bool HasChanges => Journal is not null || Id == Catalog.KeyValue.Id;

    /// <summary>How its keys are spread over the shards of a keyspace. Default: null, a keyspace has one shard.</summary>
    public ISlotLayout? Slots { get; init; }

    /// <summary>The <see cref="FeatureLevel"/> from which a keyspace of this kind may have several shards.</summary>
    public int ShardedLevel { get; init; } = FeatureLevel.ShardedKeyspaces;

    /// <summary>What changes for clients when a keyspace becomes sharded. Default: null, nothing.</summary>
    public string? ShardingNote { get; init; }

    /// <summary>Why a keyspace has only one shard, if the kind has no <see cref="Slots"/>.</summary>
    public string WhyOneGroup { get; init; } = "their keys have no hash slots";

    /// <summary>What an operator can move to another keyspace if one has grown too much, in the plural.</summary>
    public string Contents { get; init; } = "keys";

    /// <summary>The kind of its volumes, an <see cref="IVolumeMachine"/>. Default: null, it has no volumes.</summary>
    public MachineKind? Volumes { get; init; }

    /// <summary>True if a keyspace of this kind may have sites. They run the same machine as its first shard.</summary>
    public bool AllowsSites { get; init; }

    /// <summary>What a restored keyspace of this kind drops by itself. Default: null, nothing unexpected.</summary>
    public string? RestoreWarning { get; init; }

    /// <summary>
    /// Turns the name of a transaction's lock, which may be cut, into a title for people. Default: the name is one
    /// letter and the key.
    /// </summary>
    public Func<IStoreReader, byte[], byte[]> LockTitle { get; init; } = static (_, name) => name[1..];

    /// <summary>Runs the parts of transactions that only read. Default: null, all its parts need the log.</summary>
    public IPartReader? PartReader { get; init; }

    /// <summary>The users that its own protocol manages. Default: null, it has only those of every kind.</summary>
    public IProtocolUsers? ProtocolUsers { get; init; }

    /// <summary>True if a keyspace of this kind requires a login, by either sort of users.</summary>
    public bool IsProtected(IReadView view) =>
        AuthQueries.State(view).IsEnabled || ProtocolUsers?.RequireLogin(view) == true;

    /// <summary>True if a client without a password can use any of a keyspace's data.</summary>
    public bool AdmitsAnonymous(IReadView view) =>
        AuthQueries.State(view) is { IsLocked: false } state
        && (ProtocolUsers?.HasUserWithoutPassword(view) ?? !state.IsEnabled);

    /// <summary>Makes a machine for one replica.</summary>
    /// <param name="shard">The shard; for what watches the machine, which does not know it itself.</param>
    /// <param name="shared">What it shares with the node's others; null: nothing.</param>
    public IStateMachine Create(ShardId shard = default, MachineResources? shared = null) => Factory(shard, shared ?? new());
}

/// <summary>What the machines of a node share.</summary>
public sealed record MachineResources
{
    private const long AloneBytes = 1024 * 1024;

    /// <summary>For the age of keys. Default: a little, for a machine alone, and whoever writes keys is trusted.</summary>
    public KeyCacheMemory KeyCache { get; init; } = new(AloneBytes, secret: default);

    /// <summary>The kinds of keyspace that can be created. Default: etcd alone.</summary>
    public Catalog Catalog { get; init; } = Catalog.Base;
}
