using System.Collections.Immutable;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>The Redis door of a keyspace, on every node of a cluster.</summary>
internal sealed class SimRedisDoor
{
    public SimRedisDoor(SimCluster cluster, ShardId shard)
    {
        Cluster = cluster;
        Prng random = cluster.StreamFor($"redis {shard}");
        Servers = [.. cluster.Nodes.Select(node => new SimRedisServer(this, node, shard, random.Split((ulong)node.Index)))];
    }

    public SimCluster Cluster { get; }

    /// <summary>By position of the node.</summary>
    public ImmutableArray<SimRedisServer> Servers { get; }

    /// <summary>True if reads may be late until the cluster heals, so that views lie far apart.</summary>
    public bool HasLateReads { get; set; }

    /// <summary>True if a door sees the first split in its map up to a second late.</summary>
    public bool HasLateMaps { get; set; }
}

/// <summary>The product's Redis door on a simulated node, from the bytes of a connection to those of its replies.</summary>
internal sealed class SimRedisServer(SimRedisDoor doors, SimNode node, ShardId shard, Prng random)
    : SimDoorServer(node, shard)
{
    private static readonly TimeSpan BetweenLooks = TimeSpan.FromSeconds(1); // As RedisServer.

    private static readonly RespLimits Limits = new(BulkBytes: 1024 * 1024, Arguments: 1024, RequestBytes: 1024 * 1024);

    private RedisKeyspace? _keyspace;

    /// <summary>The keyspace in this life of the node, or null. Use it only within a step of the node.</summary>
    public RedisKeyspace? Served => TryOpen() is null ? null : _keyspace;

    /// <summary>Opens the door without a client, as a real server does for a sharded keyspace.</summary>
    public void Start() => Node.Do(_ => TryOpen());

    protected override SimDoorNode Open(Keyspace keyspace)
    {
        SimOptions options = doors.Cluster.Options;
        Prng life = random.Split((ulong)Node.Lives);
        var door = new SimDoorNode(doors.Cluster, Node, life)
        {
            HasOldMap = options.OldMapPercent > 0 && life.Below(100) < options.OldMapPercent,
            ReadDelay = () => doors.HasLateReads ? ReadDelay(life) : 0,
        };
        _keyspace = new RedisKeyspace(door, Node.Shared<ShardListeners>(), keyspace.Name, RedisKind.Machine.Id, door)
        {
            Budgets = SmallBudgets.Of(doors.Cluster),
            Staging = new(PieceBytes: 1200, LeaseMilliseconds: 3000),
        };
        if (!options.PlacesCopies && !options.DoorsAsk) { return door; }
        _keyspace.Fibers.MaxVoidRuns = 1 + (3 * (Node.Index % 3));
        doors.Cluster.Cleanups.Add(_keyspace.Fibers.Abandon);
        door.ShardCalls = new SimShardCalls(doors.Cluster, Node, door, doors.Servers, life.Split(1));
        KeepLooking(door, _keyspace);
        return door;
    }

    protected override Task ServeAsync(ConnectionContext connection) => RedisConnection.ServeAsync(
        connection, _keyspace!, isCluster: false, Limits, new BacklogBudget(_keyspace!.Memory), known: default,
        CancellationToken.None);

    protected override async ValueTask<ShardAnswer> AnswerAsync(
        ShardId target, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        ProposeResult result = await _keyspace!.AnswerAsync(target, question, stop).ConfigureAwait(false);
        return new(result.Outcome, result.Reply);
    }

    // During the longest delays, a reservation must be renewed.
    private static long ReadDelay(Prng random) => random.Below(300) switch
    {
        0 => random.Between(2_000_000, 4_000_000),
        < 60 => random.Between(0, 150_000),
        _ => 0,
    };

    private void KeepLooking(SimDoorNode door, RedisKeyspace keyspace) => door.CreateTimer(
        _ =>
        {
            KeyspaceList? map = doors.HasLateMaps && !doors.Cluster.IsHealed ? Node.Core?.Keyspaces : null;
            door.HeldMap = map?.Find(keyspace.Name) is { IsSharded: false } ? map : null;
            keyspace.LookForLeft();
            keyspace.RenewLeases();
            KeepLooking(door, keyspace);
        },
        null, BetweenLooks, Timeout.InfiniteTimeSpan);
}
