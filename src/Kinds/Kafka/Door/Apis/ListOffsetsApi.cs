using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Finds offsets by time, and where a partition begins and ends. Always linearizable: who starts at the end must not miss what was acknowledged before.</summary>
internal static class ListOffsetsApi
{
    private const long End = -1;
    private const long Beginning = -2;
    private const long LocalBeginning = -4;
    private const long LastTiered = -5;

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        ListOffsetsRequest request = call.Read<ListOffsetsRequest>();
        IEnumerable<PartitionRead> reads = request.Topics.SelectMany(
            static asked => asked.Partitions,
            static (asked, partition) => new PartitionRead(asked.Name, partition.Index) { Time = partition.Timestamp });
        HashSet<(string, int)> repeated = Repeated.Among(reads.Select(static read => (read.Topic, read.Partition)));

        // A transaction across keyspaces that has reserved offsets may have committed already, so its partitions wait.
        // The others keep their answers, because a busy topic may never be free of reservations as a whole.
        Dictionary<(string, int), ListOffsetsResponse.Partition> answered = [];
        using var wait = new LockWait(call.Session.Keyspace.Node, call.Session.Keyspace.Scheduler);
        while (await TryReplyAsync().ConfigureAwait(false) is { } locked)
        {
            await wait.PauseAsync(locked, call.Session.Gone).ConfigureAwait(false);
            call.Session.Gone.ThrowIfCancellationRequested();
        }

        // Returns the shard of a lock to wait for, or null if it has replied.
        async ValueTask<ShardId?> TryReplyAsync()
        {
            using TopicViews? views =
                await TopicViews.OpenAsync(call.Session, reads, ReadLevel.Linearizable).ConfigureAwait(false);
            ShardId? shard = request.Topics.SelectMany(one => LocksIn(views, one)).FirstOrDefault();
            if (shard is null || !wait.HasTime)
            {
                call.Reply(new ListOffsetsResponse { Topics = request.Topics.Lazily(one => Describe(views, one)) });
                return null;
            }

            foreach (ListOffsetsRequest.Topic asked in request.Topics)
            {
                foreach (ListOffsetsResponse.Partition found in Describe(views, asked).Partitions)
                {
                    if (found.Error == StreamError.None) { answered[(asked.Name, found.Index)] = found; }
                }
            }

            return shard;
        }

        ListOffsetsResponse.Topic Describe(TopicViews? views, ListOffsetsRequest.Topic asked)
        {
            (ITopicView? topic, StreamError missing) =
                TopicViews.Find(views, call, call.About(AclResource.Topic, asked.Name));
            IReadOnlyList<ListOffsetsResponse.Partition> partitions = asked.Partitions.Lazily(partition =>
            {
                if (answered.GetValueOrDefault((asked.Name, partition.Index)) is { } known) { return known; }
                StreamError error = missing is not (StreamError.None or StreamError.UnknownTopicOrPartition) ? missing
                    : repeated.Contains((asked.Name, partition.Index)) ? StreamError.InvalidRequest
                    : partition.Timestamp < MinTimestamp(call.Version) ? StreamError.UnsupportedVersion
                    : topic?.Check(partition.Index, partition.CurrentLeaderEpoch) ?? missing;
                return error == StreamError.None
                    ? Answer(call, topic!, partition, isCommitted: request.IsolationLevel == 1)
                    : new() { Index = partition.Index, Error = error };
            });
            return new() { Name = asked.Name, Partitions = partitions };
        }

        IEnumerable<ShardId?> LocksIn(TopicViews? views, ListOffsetsRequest.Topic asked) =>
            TopicViews.Find(views, call, asked.Name).Topic is not { } topic ? [] : asked.Partitions
                .Where(partition => !answered.ContainsKey((asked.Name, partition.Index)))
                .Where(partition => topic.Check(partition.Index, partition.CurrentLeaderEpoch) == StreamError.None)
                .Select(partition => LockOf(call, topic, partition)).Where(static shard => shard is not null);
    }

    private static ListOffsetsResponse.Partition Answer(
        KafkaCall call, ITopicView topic, ListOffsetsRequest.Partition asked, bool isCommitted)
    {
        var found = new ListOffsetsResponse.Partition { Index = asked.Index };
        if (LockOf(call, topic, asked) is not null)
        {
            found.Error = call.Version < 5 ? StreamError.LeaderNotAvailable : StreamError.OffsetNotAvailable;
            return found;
        }

        (found.Timestamp, found.Offset) = Find(topic, asked.Index, asked.Timestamp, isCommitted);
        found.LeaderEpoch = found.Offset < 0 ? LeaderEpoch.Unknown : LeaderEpoch.At(topic, asked.Index, found.Offset);
        if (asked.Timestamp == End && topic.HoldOf(asked.Index) is { } hold) { (found.Held, found.Holder) = hold; }
        return found;
    }

    // The command line and the dashboard must keep working while a lost coordinator holds the lock.
    private static ShardId? LockOf(KafkaCall call, ITopicView topic, ListOffsetsRequest.Partition partition) =>
        call.Session.UsesOneMember || partition.Timestamp is Beginning or LocalBeginning or LastTiered
            ? null
            : topic.LockOf(partition.Index);

    private static long MinTimestamp(short version) => version switch
    {
        < 7 => Beginning,
        7 => StreamQueries.MaxTimestamp,
        8 => LocalBeginning,
        _ => LastTiered,
    };

    private static (long Time, long Offset) Find(ITopicView topic, int partition, long time, bool isCommitted)
    {
        PartitionExtent extent = topic.ExtentOf(partition);
        long end = isCommitted ? extent.Stable : extent.Next;
        if (time == LastTiered) { return (-1, -1); } // All records are local.
        if (time is End or Beginning or LocalBeginning) { return (-1, time == End ? end : extent.Start); }
        (long Time, long Offset) found = topic.FindTime(partition, time);
        return found.Offset < end ? found : (-1, -1);
    }
}
