using Quorate.Core;
using Quorate.Kafka.Door.Fetching;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Returns batches to a consumer, or waits for them. Any replica can, from the prefix that it has.</summary>
internal static class FetchApi
{
    private const int MaxBytes = 64 * 1024 * 1024; // Whatever the client would take at once.

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        FetchRequest request = call.Read<FetchRequest>();
        bool usesIds = call.Version >= FetchAttempt.FirstVersionWithIds;
        (StreamError error, int sessionId, List<FetchedPartition> partitions) =
            call.Session.Fetches.Apply(request, usesIds);
        if (partitions.Count == 0)
        {
            call.Reply(new FetchResponse { Error = error, SessionId = sessionId });
            return;
        }

        call.Answer.Share = null; // FetchRoom takes the memory.
        int begin = call.Answer.Bytes.Length;
        TimeProvider clock = call.Session.Keyspace.Scheduler;
        long began = clock.GetTimestamp();
        var level = ReadLevel.Local;
        bool isCommitted = request.IsolationLevel == 1;
        long asked = partitions.Sum(static one => (long)Math.Max(0, one.MaxBytes));
        var room = new FetchRoom(call, (int)Math.Min(asked, Math.Clamp(request.MaxBytes, 0, MaxBytes)));
        IEnumerable<PartitionRead> reads = partitions.Select(static one =>
            new PartitionRead(one.Name, one.Index) { Offset = one.Offset, MaxBytes = Math.Max(1, one.MaxBytes) });
        Action<IReadView>? resolve = usesIds ? view => ResolveNames(call, view, partitions) : null;
        while (true)
        {
            var attempt = new FetchAttempt(call, room, level, isCommitted);
            using (TopicViews? views =
                await TopicViews.OpenAsync(call.Session, reads, level, isCommitted, resolve).ConfigureAwait(false))
            {
                attempt.Write(views, partitions, sessionId);
            }

            if (room.MissingBytes > 0)
            {
                room.Release(begin);
                await room.WaitAsync().ConfigureAwait(false);
                continue;
            }

            if (attempt.IsBehind && level == ReadLevel.Local)
            {
                room.Release(begin);
                level = ReadLevel.Linearizable; // It distinguishes what this node lacks from what does not exist.
                continue;
            }

            long left = request.MaxWaitMs - (long)clock.GetElapsedTime(began).TotalMilliseconds;
            bool isEnough = attempt.Bytes >= request.MinBytes || (attempt.Bytes > 0 && room.IsReduced);
            if (isEnough || attempt.HasErrors || left <= 0 || call.Hurried.IsCompleted)
            {
                if (attempt.Bytes == 0 && !attempt.HasErrors && WaitsInVain(call.Session, attempt))
                {
                    room.Release(begin);
                    attempt = new FetchAttempt(call, room, level, isCommitted);
                    attempt.Write(views: null, partitions, sessionId); // Every partition gets NOT_LEADER_OR_FOLLOWER.
                }

                call.About(AclResource.Topic, partitions[0].Name);
                attempt.Commit();
                return;
            }

            room.Release(begin); // A consumer that waits holds no memory.
            level = ReadLevel.Local;
            using var waits = new PartitionWaits(attempt.WaitsFor);
            TimeSpan wait = TimeSpan.FromMilliseconds(Math.Min(left, waits.MaxMilliseconds));
            await call.Session.WaitAsync(Task.WhenAny(waits.Arrived, call.Hurried), wait).ConfigureAwait(false);
        }
    }

    private static bool WaitsInVain(KafkaSession session, FetchAttempt attempt) => session.IsStranded
        && attempt.WaitsFor.TrueForAll(place => BrokerList.IsCutOff(session.Keyspace, place.Shard));

    private static void ResolveNames(KafkaCall call, IReadView view, List<FetchedPartition> partitions)
    {
        FetchedPartition? last = null;
        foreach (FetchedPartition partition in partitions.Where(static partition => partition.Name.Length == 0))
        {
            partition.Name = partition.Topic == last?.Topic
                ? last.Name
                : call.Session.Keyspace.TopicIds.NameOf(view, partition.Topic.Id) ?? "";
            last = partition;
        }
    }
}
