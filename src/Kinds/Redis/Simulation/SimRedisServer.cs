using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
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
}

/// <summary>The product's Redis door on a simulated node, from the bytes of a connection to those of its replies.</summary>
internal sealed class SimRedisServer(SimRedisDoor doors, SimNode node, ShardId shard, Prng random)
{
    private static readonly TimeSpan BetweenLooks = TimeSpan.FromSeconds(1); // As RedisServer.

    private static readonly RespLimits Limits = new(BulkBytes: 1024 * 1024, Arguments: 1024, RequestBytes: 1024 * 1024);

    private SimDoorNode? _door;
    private RedisKeyspace? _keyspace;
    private int _life;

    /// <summary>The node.</summary>
    public SimNode Node => node;

    /// <summary>Takes a connection in. Within <see cref="SimNode.Do"/> only.</summary>
    /// <param name="send">Takes the bytes of replies.</param>
    /// <param name="ended">Hears that the server has closed it.</param>
    /// <returns>Null if the node knows of no such keyspace yet: then nobody listens.</returns>
    public SimSocket? Accept(Action<byte[]> send, Action ended)
    {
        if (!TryOpen() || (_door!.ShardCalls is not null && !_door.Shows(shard))) { return null; }
        var socket = new SimSocket(_door, send);
        SimDoorNode door = _door;
        RedisKeyspace served = _keyspace!;
        door.Step(() => _ = ServeAsync(door, served, socket, ended));
        return socket;
    }

    /// <summary>Answers the door of another node. Within <see cref="SimNode.Do"/> only.</summary>
    /// <param name="question">About a group.</param>
    /// <param name="answer">Takes the answer, unless the node dies before.</param>
    /// <param name="stop">Cancelled by <see cref="Stop"/>.</param>
    public void Answer(ShardRequest question, Action<ProposeResult> answer, CancellationToken stop)
    {
        if (!TryOpen() || !_door!.Shows(question.Shard))
        {
            answer(new(RequestOutcome.NoShard, default));
            return;
        }

        SimDoorNode door = _door;
        RedisKeyspace served = _keyspace!;
        door.Step(() => _ = AnswerAsync(door, served, question, answer, stop));
    }

    /// <summary>Another node's client waits no more.</summary>
    public void Stop(CancellationTokenSource call)
    {
        if (_door is { } door && _life == node.Lives) { node.Do(_ => door.Step(call.Cancel)); }
    }

    // Each life of the node is a process of its own, and knows nothing of the clients of the one before.
    private bool TryOpen()
    {
        if (_door is not null && _life == node.Lives) { return true; }
        if (node.Core!.Keyspaces.Find(shard) is not { } keyspace) { return false; }
        SimOptions options = doors.Cluster.Options;
        _life = node.Lives;
        Prng life = random.Split((ulong)_life);
        _door = new SimDoorNode(doors.Cluster, node, life) { HasOldMap = options.OldMapPercent > 0 && life.Below(100) < options.OldMapPercent };
        _keyspace = new RedisKeyspace(_door, node.Shared<ShardListeners>(), keyspace.Name, RedisKind.Machine.Id, _door);
        if (!options.PlacesCopies && !options.DoorsAsk) { return true; }
        _door.ShardCalls = new SimShardCalls(doors.Cluster, node, _door, doors, life.Split(1));
        KeepLooking(_door, _keyspace);
        return true;
    }

    private static void KeepLooking(SimDoorNode door, RedisKeyspace keyspace) => door.CreateTimer(
        _ =>
        {
            keyspace.LookForLeft();
            KeepLooking(door, keyspace);
        },
        null, BetweenLooks, Timeout.InfiniteTimeSpan);

    private static async Task AnswerAsync(SimDoorNode door, RedisKeyspace keyspace, ShardRequest question, Action<ProposeResult> answer, CancellationToken stop)
    {
        try
        {
            answer(await keyspace.AnswerAsync(question.Shard, question.Body, stop).ConfigureAwait(false));
        }
        catch (Exception e)
        {
            if (e is not (DiskException or CorruptFileException or OperationCanceledException)) { door.Fail(e); }
            answer(new(RequestOutcome.Unknown, default));
        }
    }

    // As the transport of a real node: whatever comes out of the door ends the connection. What it may be is a fault's doing; any other exception is a bug.
    private static async Task ServeAsync(SimDoorNode door, RedisKeyspace keyspace, SimSocket socket, Action ended)
    {
        try
        {
            await RedisConnection.ServeAsync(
                socket.Context, keyspace, isCluster: false, Limits, new BacklogBudget(keyspace.Memory), known: default,
                CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (e is not (DiskException or CorruptFileException)) { door.Fail(e); }
        }

        ended();
    }
}
