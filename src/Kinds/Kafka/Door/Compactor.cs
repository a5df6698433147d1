using System.Diagnostics;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Compaction;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Kafka.Door;

/// <summary>Compacts the topics of a keyspace, on one node: the group's leader if it has a port for it. Two at once would do no harm, since each command names what it replaces.</summary>
internal static class Compactor
{
    private const int RestsPerStep = 4; // So it takes a fifth of a core at most.

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    /// <summary>Goes on until it is cancelled.</summary>
    public static async Task KeepAsync(KafkaKeyspace keyspace, CancellationToken stops)
    {
        using var timer = new PeriodicTimer(Pause);
        while (await timer.WaitForNextTickAsync(stops).ConfigureAwait(false))
        {
            if (!keyspace.Exists || keyspace.Find() is not { } shard) { continue; }
            try
            {
                foreach (CompactionPass pass in await FindWorkAsync(keyspace, shard, stops).ConfigureAwait(false)) { await RunAsync(keyspace, pass, stops).ConfigureAwait(false); }
            }
            catch (CorruptFileException damage)
            {
                keyspace.ReportDamage(damage, shard);
            }
            catch (DiskException)
            {
                // The next time may go better.
            }
        }
    }

    private static async ValueTask<List<CompactionPass>> FindWorkAsync(KafkaKeyspace keyspace, ShardId shard, CancellationToken stops)
    {
        List<Topic> topics;
        using (IReadView? view = keyspace.ReadNow())
        {
            if (view is null || !IsOurs(keyspace, shard, view)) { return []; }
            topics = StreamQueries.CompactedTopics(view);
        }

        if (topics.Count == 0) { return []; }
        ReadResult read = await keyspace.Node.ReadAsync(shard, ReadLevel.Linearizable, stops).ConfigureAwait(false); // Only this tells the clock.
        using IReadView? now = read.View;
        return now is null ? [] : [.. topics.SelectMany(topic => topic.Partitions.Select(partition => CompactionPass.Begin(now, topic, partition, read.Clock))).OfType<CompactionPass>()];
    }

    private static bool IsOurs(KafkaKeyspace keyspace, ShardId shard, IReadView view)
    {
        if (keyspace.Node.StatusOf(shard) is not { } status) { return false; }
        NodeId[] live = BrokerList.LiveMembers(keyspace, status);
        NodeId[] able = [.. StreamQueries.Brokers(view).Select(static broker => broker.Node).Intersect(live)];
        return keyspace.Node.Node == (able.Contains(status.LeaderNode) ? status.LeaderNode : able.FirstOrDefault());
    }

    private static async Task RunAsync(KafkaKeyspace keyspace, CompactionPass pass, CancellationToken stops)
    {
        for (bool hasMore = true; hasMore;)
        {
            var command = new ByteWriter();
            long begun = Stopwatch.GetTimestamp();
            using (IReadView? view = keyspace.ReadNow())
            {
                if (view is null) { return; }
                hasMore = pass.Step(view, command);
            }

            TimeSpan worked = Stopwatch.GetElapsedTime(begun);
            if (command.Length > 0)
            {
                (StreamError error, ReadOnlyMemory<byte> reply) = await keyspace.ProposeAsync(command.WrittenMemory, stops).ConfigureAwait(false);
                if (error != StreamError.None || CreateTopic.ReadReply(reply.Span) != StreamError.None) { return; }
            }

            await Task.Delay(worked * RestsPerStep, stops).ConfigureAwait(false);
        }
    }
}
