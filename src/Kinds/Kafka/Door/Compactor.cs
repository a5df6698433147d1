using System.Diagnostics;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Compaction;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Kafka.Door;

/// <summary>
/// Compacts topics, on one member for each shard: its leader if that serves it. Two at once would do no harm,
/// since each command names what it replaces. One pass runs at a time, so memory does not grow with the partitions.
/// </summary>
internal sealed class Compactor
{
    private const string TaskName = "kafka-compaction";
    private const int RestsPerStep = 4; // So it takes a fifth of a core at most.

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    // A partition whose pass has failed waits until then, by the member's clock.
    private readonly Dictionary<(ShardId Shard, uint Partition), long> _retries = [];
    private readonly KeyIndexCache _indexes = new();
    private readonly Dictionary<ShardId, CompactionQueue> _queues = [];
    private readonly HashSet<ShardId> _ours = []; // The shards that this member has compacted in this round.

    /// <summary>The size of the batches that its passes have read.</summary>
    public long BytesRead { get; private set; }

    /// <summary>Runs until it is cancelled.</summary>
    public async Task KeepAsync(Func<IEnumerable<KafkaKeyspace>> keyspaces, MemberClock time, CancellationToken stops)
    {
        using var timer = new PeriodicTimer(Pause, time);
        while (await timer.WaitForNextTickAsync(stops).ConfigureAwait(false))
        {
            foreach (KafkaKeyspace keyspace in keyspaces())
            {
                await CompactAsync(keyspace, stops).ConfigureAwait(false);
            }

            foreach (ShardId shard in _queues.Keys.Except(_ours).ToArray()) { DropQueue(shard); }
            _ours.Clear();
            _indexes.KeepOnly(key => _queues.GetValueOrDefault(key.Shard) is { } queue
                && queue.Term == key.Term && queue.Has(key.Partition));
        }
    }

    /// <summary>Runs each pass that is due in a keyspace. A failure is reported, and stops no other pass.</summary>
    public async Task CompactAsync(KafkaKeyspace keyspace, CancellationToken stops)
    {
        long now = keyspace.Node.Time.Milliseconds;
        foreach ((ShardId, uint) due in _retries.Keys.Where(key => _retries[key] <= now).ToArray())
        {
            _retries.Remove(due);
        }

        if (!keyspace.Exists || keyspace.Find() is not { } first) { return; }
        foreach (ShardId shard in keyspace.Sharded?.Shards.Skip(1) ?? [first])
        {
            await CompactAsync(keyspace, shard, stops).ConfigureAwait(false);
        }
    }

    private async Task CompactAsync(KafkaKeyspace keyspace, ShardId shard, CancellationToken stops)
    {
        try
        {
            List<(uint Partition, Topic Topic)> due = FindDue(keyspace, shard);
            if (due.Count == 0) { return; }

            // Only a linearizable read returns the shard's clock.
            ReadResult read = await keyspace.Node.ReadAsync(shard, ReadLevel.Linearizable, stops).ConfigureAwait(false);
            if (read.View is null) { return; }
            read.View.Dispose();
            foreach ((uint partition, Topic topic) in due.Where(each => !_retries.ContainsKey((shard, each.Partition))))
            {
                await CompactAsync(keyspace, shard, topic, partition, read.Clock, stops).ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (!stops.IsCancellationRequested)
        {
            DropQueue(shard); // It may have lost changes.
            Report(keyspace, shard, failure, keyspace.Name);
        }
    }

    private static TimeSpan Report(KafkaKeyspace keyspace, ShardId shard, Exception failure, string subject)
    {
        if (failure is CorruptFileException damage) { keyspace.ReportDamage(damage, shard); }
        return keyspace.Node.Supervisor.Report(TaskName, failure, subject);
    }

    private List<(uint Partition, Topic Topic)> FindDue(KafkaKeyspace keyspace, ShardId shard)
    {
        using IReadView? view = keyspace.ShardClient.OpenNow(shard);
        if (view is null || keyspace.Node.StatusOf(shard) is not { } status || !IsOurs(keyspace, status, view))
        {
            return [];
        }

        _ours.Add(shard);
        if (_queues.GetValueOrDefault(shard)?.Term != status.Term)
        {
            DropQueue(shard);
            _queues[shard] = new(status.Term, keyspace.Shards.Follow(shard), keyspace.Node.Time);
        }

        return _queues[shard].FindDue(view);
    }

    private void DropQueue(ShardId shard)
    {
        if (_queues.Remove(shard, out CompactionQueue? queue)) { queue.Dispose(); }
    }

    // A partition stays due after a pass, which may have left work.
    private async Task CompactAsync(
        KafkaKeyspace keyspace, ShardId shard, Topic known, uint partition, long clock, CancellationToken stops)
    {
        CompactionQueue queue = _queues[shard];
        try
        {
            CompactionPass? pass;
            using (IReadView? view = keyspace.ShardClient.OpenNow(shard))
            {
                if (view is null) { return; }
                bool isHere = IsIn(keyspace, shard, partition);
                if (!isHere || CompactionPass.Begin(view, known, partition, clock) is null)
                {
                    long? next = isHere ? CompactionPass.NextCheck(view, known, partition, clock) : null;
                    queue.PutOff(partition, next - clock);
                    return;
                }

                // The topic may have changed during the passes before this one.
                Topic? topic = StreamQueries.FindTopic(view, known.Name);
                pass = topic?.Partitions.Contains(partition) == true
                    ? CompactionPass.Begin(view, topic, partition, clock)
                    : null;
            }

            if (pass is null) { return; }
            var key = (shard, queue.Term, partition);
            KeyIndex? index = _indexes.Take(key);
            var fresh = new KeyIndex(_indexes.FreeBytes);
            pass.UseIndex(index, fresh);
            await RunAsync(keyspace, shard, pass, stops).ConfigureAwait(false);
            BytesRead += pass.BytesRead;
            _indexes.Put(key, fresh);
        }
        catch (Exception failure) when (!stops.IsCancellationRequested)
        {
            TimeSpan pause = Report(keyspace, shard, failure, $"{keyspace.Name}/{known.Name}");
            _retries[(shard, partition)] = keyspace.Node.Time.Milliseconds + (long)pause.TotalMilliseconds;
        }
    }

    private static bool IsIn(KafkaKeyspace keyspace, ShardId shard, uint partition) =>
        keyspace.Sharded is not { } sharded || PartitionSlots.ShardOf(sharded, partition) == shard;

    private static bool IsOurs(KafkaKeyspace keyspace, ShardStatus status, IReadView view)
    {
        if (keyspace.Sharded is not null) { return status.LeaderNode == keyspace.Node.Node; }
        NodeId[] live = BrokerList.LiveMembers(keyspace, status);
        NodeId[] able = [.. StreamQueries.Brokers(view).Select(static broker => broker.Node).Intersect(live)];
        return keyspace.Node.Node == (able.Contains(status.LeaderNode) ? status.LeaderNode : able.FirstOrDefault());
    }

    private static async Task RunAsync(
        KafkaKeyspace keyspace, ShardId shard, CompactionPass pass, CancellationToken stops)
    {
        for (bool hasMore = true; hasMore;)
        {
            var command = new ByteWriter();
            long begun = Stopwatch.GetTimestamp();
            using (IReadView? view = keyspace.ShardClient.OpenNow(shard))
            {
                if (view is null) { return; }
                hasMore = pass.Step(view, command);
            }

            TimeSpan worked = Stopwatch.GetElapsedTime(begun);
            if (command.Length > 0)
            {
                (StreamError error, ReadOnlyMemory<byte> reply, _) = await keyspace
                    .ProposeSignedAsync(shard, command.WrittenMemory, order: null, stops).ConfigureAwait(false);
                if (error != StreamError.None || CreateTopic.ReadReply(reply.Span) != StreamError.None) { return; }
            }

            await Task.Delay(worked * RestsPerStep, keyspace.Node.Time, stops).ConfigureAwait(false);
        }
    }
}
