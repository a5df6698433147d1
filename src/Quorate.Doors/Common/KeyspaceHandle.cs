using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Limits;
using Quorate.Doors.Shards;
using Quorate.Doors.Traces;
using Quorate.Node;

namespace Quorate.Doors.Common;

/// <summary>
/// A keyspace as a door reaches it: by name, since the keyspace may be created, deleted and created again while the
/// door serves it. Each door derives a class with the state that its clients share. Thread-safe.
/// </summary>
/// <param name="client">Reaches the shards.</param>
/// <param name="name">The keyspace's name.</param>
/// <param name="kind">The id of the machine that the keyspace must have.</param>
/// <param name="scheduler">The threads and the clock of requests. Null means those of a real node.</param>
internal abstract class KeyspaceHandle(ShardClient client, string name, int kind, DoorScheduler? scheduler)
{
    /// <summary>The keyspace's name.</summary>
    public string Name { get; } = name;

    /// <summary>This member.</summary>
    public INodeClient Node { get; } = client.Node;

    /// <summary>Reaches the keyspace's shards, on this member or on others.</summary>
    public ShardClient ShardClient => client;

    /// <summary>Runs work that must not hold up the calling thread, and provides the clock.</summary>
    public DoorScheduler Scheduler { get; } = scheduler ?? DoorScheduler.Of(client.Node);

    /// <summary>Records requests that were slow, refused or traced. Default: a list of its own.</summary>
    public SlowRequests SlowRequests { get; init; } = new();

    /// <summary>The memory budget of all doors. Default: a budget of its own.</summary>
    public RequestMemory Memory { get; init; } = new();

    /// <summary>The member's audit log. Default: nothing is recorded.</summary>
    public AuditLog Audit { get; init; } = AuditLog.None;

    /// <summary>The value of <c>--bcrypt-cost</c>. A login with an unknown name costs as much as any other.</summary>
    public int PasswordCost { get; init; } = PasswordForm.DefaultCost;

    /// <summary>Counts what its clients use, and enforces the operator's limits.</summary>
    public KeyspaceThrottle Throttle => field ??= KeyspaceThrottles.Of(Node, Scheduler).Keep(Name);

    /// <summary>True if a keyspace has this name, of whatever kind.</summary>
    public bool Exists => Node.Keyspaces.Find(Name) is not null;

    /// <summary>True if other members serve the keyspace and this member does not.</summary>
    public bool IsElsewhere => IsHeldByOthers(Node, Name);

    /// <inheritdoc cref="INodeClient.StandbyWaitReason"/>
    public string? HoldReason => Node.StandbyWaitReason;

    /// <summary>Stores this member's address in a shard. It is null if the door has no address to publish.</summary>
    public Func<ShardId, Task<bool>>? AddressPublisher { get; set; }

    /// <summary>True if other members serve a keyspace and this member does not. Only the first shard counts.</summary>
    public static bool IsHeldByOthers(INodeClient node, string keyspace)
    {
        if (node.CallConnections is null) { return false; }
        ShardId shard = node.Keyspaces.Find(keyspace)?.Shard ?? node.ClusterShard;
        return !node.CanServe(shard) || (node.StandbyLag is not null && LeavesToFirstRegion(node, shard));
    }

    /// <summary>
    /// Publishes this member's address now. A new or restored keyspace has no addresses at first, and clients stall or
    /// give up when they get an empty list of servers.
    /// </summary>
    /// <returns>True if the applied state has the address.</returns>
    public async ValueTask<bool> TryPublishAddressAsync() =>
        AddressPublisher is { } publish && Find() is { } shard && await publish(shard).ConfigureAwait(false);

    /// <summary>Returns the first shard, or null if the keyspace does not exist or is of another kind.</summary>
    public abstract ShardId? Find();

    /// <summary>Opens a view of the applied state, which the caller disposes of. Returns null without one.</summary>
    public IReadView? ReadNow() => Find() is { } shard ? client.OpenNow(shard) : null;

    /// <summary>Reports a damaged file to the node, which repairs the replica.</summary>
    /// <param name="damage">What a read has thrown.</param>
    /// <param name="shard">The shard that was read. If it is null, each shard checks whether it owns the file.</param>
    public void ReportDamage(CorruptFileException damage, ShardId? shard = null)
    {
        IEnumerable<ShardId> shards = shard is { } known ? [known] : [ShardId.First, .. Node.Keyspaces.Shards];
        foreach (ShardId each in shards) { Node.ReportCorruption(each, damage); }
    }

    /// <summary>True while a restore fills the keyspace, which clients cannot find meanwhile.</summary>
    protected bool IsRestoring => Node.Keyspaces.FindIncludingRestoring(Name) is { IsRestoring: true };

    /// <summary>Returns the keyspace, or null if it does not exist or is of another kind.</summary>
    /// <param name="exists">True if a keyspace has this name, so that the door can explain a null.</param>
    protected Keyspace? Lookup(out bool exists)
    {
        Keyspace? keyspace = Node.Keyspaces.Find(Name);
        exists = keyspace is not null;
        return keyspace?.Machine == kind ? keyspace : null;
    }

    // A standby member's index waits for chunks, which can take longer than any request may.
    private static bool LeavesToFirstRegion(
        INodeClient node, ShardId shard) => node.Volumes.ChunkGateOf(shard) is not null
        && node.NodesHosting(shard).Any(member =>
            member != node.Node && node.PlacementMap?.IsStandby(member) == false && node.IsConnectedTo(member));
}
