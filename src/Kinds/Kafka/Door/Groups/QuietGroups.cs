using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Kafka.Machine;
using Quorate.Node;

namespace Quorate.Kafka.Door.Groups;

/// <summary>Has a <see cref="SessionKeeper"/> for each Kafka keyspace whose first shard this member leads.</summary>
internal sealed class QuietGroups
{
    /// <summary>The time between two calls of <see cref="StartDue"/>.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private const string TaskName = "kafka-sessions";

    private readonly ConcurrentDictionary<ShardId, SessionKeeper> _keepers = [];
    private readonly DoorScheduler _scheduler;
    private readonly LeaderJobs _jobs;

    /// <summary>Creates it.</summary>
    /// <param name="node">This member.</param>
    /// <param name="scheduler">The clock.</param>
    /// <param name="only">The first shard of the only keyspace. Default: null, all keyspaces.</param>
    public QuietGroups(INodeClient node, DoorScheduler scheduler, ShardId? only = null)
    {
        _scheduler = scheduler;
        _jobs = new(
            node, scheduler, TaskName,
            list => list.All.Where(map => map.Machine == KafkaKind.Machine.Id && (only ?? map.Shard) == map.Shard)
                .Select(static map => map.Shard),
            map => [_keepers[map.Shard] = new(node, scheduler, map.Shard)], isPerTerm: true);
    }

    /// <summary>Returns the keeper of a shard; null unless this member leads it.</summary>
    public SessionKeeper? Of(ShardId? shard) =>
        shard is { } first && _keepers.GetValueOrDefault(first) is { IsLeading: true } keeper ? keeper : null;

    /// <summary>Runs until it is canceled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (true)
        {
            await _scheduler.NextPassAsync(Interval, stop).ConfigureAwait(false);
            StartDue(stop);
        }
    }

    /// <summary>Makes one pass, and waits for nothing.</summary>
    public void StartDue(CancellationToken stop)
    {
        foreach ((ShardId shard, SessionKeeper keeper) in _keepers)
        {
            if (!keeper.IsLeading) { _keepers.TryRemove(shard, out _); }
        }

        _jobs.StartDue(stop);
    }
}
