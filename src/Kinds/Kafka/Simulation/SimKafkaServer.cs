using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Groups;
using Quorate.Kafka.Door.Shards;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>The Kafka door of a keyspace, on every node of a cluster.</summary>
internal sealed class SimKafkaDoor
{
    public SimKafkaDoor(SimCluster cluster, ShardId shard)
    {
        Cluster = cluster;
        IsSharded = cluster.Options.KeyspaceGroups > 1 || cluster.Created.Find(shard) is { IsSharded: true };
        MayBeSharded = IsSharded || cluster.Seed >= ConversionPlans.FirstSeed;
        Prng random = cluster.StreamFor($"kafka {shard}");
        Servers = [.. cluster.Nodes.Select(node => new SimKafkaServer(cluster, node, shard, random.Split((ulong)node.Index), this))];
        if (MayBeSharded) { Every(LeaderJobs.Interval, static server => server.KeepShards()); }
        Every(QuietGroups.Interval, static server => server.KeepSessions());
    }

    public SimCluster Cluster { get; }

    /// <summary>By position of the node.</summary>
    public ImmutableArray<SimKafkaServer> Servers { get; }

    /// <summary>True if the keyspace has several shards, or has been asked to get them.</summary>
    public bool IsSharded { get; set; }

    /// <summary>False if the keyspace keeps one shard throughout the run.</summary>
    public bool MayBeSharded { get; }

    private void Every(TimeSpan time, Action<SimKafkaServer> step) => Cluster.After((long)time.TotalMicroseconds, () =>
    {
        foreach (SimKafkaServer server in Servers.Where(static server => server.Node.Core is not null))
        {
            server.Node.Do(_ => step(server));
        }

        Every(time, step);
    });
}

/// <summary>The product's Kafka door on a simulated node, from the bytes of a connection to those of its answers.</summary>
[SuppressMessage("Design", "CA1001", Justification = "What the keyspace subscribes to ends with the simulated node.")]
internal sealed class SimKafkaServer(SimCluster cluster, SimNode node, ShardId shard, Prng random, SimKafkaDoor doors)
    : SimDoorServer(node, shard)
{
    private const int MostRequestBytes = 1024 * 1024;
    private const long LongestMapLagMicros = 2_000_000;

    private KafkaKeyspace? _keyspace;
    private LeaderJobs? _jobs;

    /// <summary>Runs a step of the door's background task. Call it only within <see cref="SimNode.Do"/>.</summary>
    public void KeepShards()
    {
        if (TryOpen() is not { } door) { return; }
        Keyspace? map = door.Keyspaces.Find(_keyspace!.Name);
        doors.IsSharded |= map is { IsSharded: true } or { TargetShardCount: > 0 };
        if (map is { IsSharded: false, TargetShardCount: > 0 } && door.HeldMap is null && !cluster.IsHealed
            && random.Chance(1, 8))
        {
            door.HeldMap = door.Keyspaces;
            cluster.After(random.Between(0, LongestMapLagMicros), () => door.HeldMap = null);
        }

        door.Step(() => _jobs!.StartDue(CancellationToken.None));
    }

    /// <summary>The same for the task that keeps the sessions of group members.</summary>
    public void KeepSessions()
    {
        if (TryOpen() is { } door) { door.Step(() => _keyspace!.Quiet!.StartDue(CancellationToken.None)); }
    }

    protected override SimDoorNode Open(Keyspace keyspace)
    {
        Prng life = random.Split((ulong)Node.Lives);
        var door = new SimDoorNode(cluster, Node, life) { SeesRecoveries = cluster.Options.HasStandby };
        ShardChanges changes = Node.Shared<ShardChanges>();
        _keyspace = new KafkaKeyspace(door, keyspace.Name, NoLog.Instance, door, changes: changes)
        {
            Quiet = new(door, door, keyspace.Shard),
        };
        door.Supervisor = new(new SimDoorLog(cluster, Node, door), door);
        if (!doors.MayBeSharded) { return door; }
        door.ShardCalls = new SimShardCalls(cluster, Node, door, doors.Servers, life.Split(1));
        _jobs = new(
            door, door, CompletionJob.TaskName, _ => _keyspace.Sharded is { } sharded ? [sharded.Shard] : [],
            _ => [new CompletionJob(_keyspace)]);
        return door;
    }

    protected override async ValueTask<ShardAnswer> AnswerAsync(
        ShardId target, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        ProposeResult result =
            await KafkaQueries.AnswerAsync(_keyspace!.Node, target, question, stop).ConfigureAwait(false);
        return new(result.Outcome, result.Reply);
    }

    protected override Task ServeAsync(ConnectionContext connection) => KafkaConnection.ServeAsync(
        connection, _keyspace!, "simulated", MostRequestBytes, known: default, CancellationToken.None);
}
