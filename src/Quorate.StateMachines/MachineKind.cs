using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Common;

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
    public DumpContent Dumps { get; init; } = RecordDumpContent.Instance;

    /// <summary>Writes the command that makes an empty keyspace a cache of so many bytes, with a policy; null if there is no such policy. Default: null, the kind has no caches.</summary>
    public Func<long, string, byte[]?>? LimitMemory { get; init; }

    /// <summary>True if its changes can be told as a topic of event streams. Default: false.</summary>
    public bool HasChanges { get; init; }

    /// <summary>Writes the command by which it begins or ends to keep its changes for that. Default: null, it has them anyway.</summary>
    public Func<bool, byte[]>? KeepChanges { get; init; }

    /// <summary>Why a keyspace of this kind has one group, for who wants several. Null: its keys can be spread. Default: they have no slots.</summary>
    public string? WhyOneGroup { get; init; } = "its keys have no slots";

    /// <summary>The users that its own protocol manages. Default: null, it has only those of every kind.</summary>
    public IProtocolUsers? ProtocolUsers { get; init; }

    /// <summary>True if a keyspace of this kind requires a login, by either sort of users.</summary>
    public bool IsProtected(IReadView view) =>
        AuthQueries.State(view).IsEnabled || ProtocolUsers?.RequireLogin(view) == true;

    /// <summary>Makes a machine for one replica.</summary>
    /// <param name="shard">The shard; for what watches the machine, which does not know it itself.</param>
    /// <param name="shared">What it shares with the node's others; null: nothing.</param>
    public IStateMachine Create(ShardId shard = default, MachineResources? shared = null) => Factory(shard, shared ?? new());
}

/// <summary>What the machines of a node share.</summary>
public sealed class MachineResources
{
    private const long AloneBytes = 1024 * 1024;

    /// <summary>For the age of keys. Default: a little, for a machine alone, and whoever writes keys is trusted.</summary>
    public KeyCacheMemory KeyCache { get; init; } = new(AloneBytes, secret: default);

    /// <summary>Who hears what the machine of a shard applies. Default: nobody.</summary>
    public Func<ShardId, IChangeListener?> Listeners { get; init; } = static _ => null;
}
