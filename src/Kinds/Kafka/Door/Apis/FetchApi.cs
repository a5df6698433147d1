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
    /// <summary>Its number.</summary>
    public const short Key = 1;

    private const int MaxBytes = 64 * 1024 * 1024; // Whatever the client would take at once.
    private const long PollMilliseconds = 100;

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        FetchRequest request = call.Read<FetchRequest>();
        call.Session.IsBrowsing = request.ReplicaId == FetchRequest.DebuggingConsumer;
        bool usesIds = call.Version >= FetchAttempt.FirstVersionWithIds;
        (StreamError error, int sessionId, PartitionWaits? own) = call.Session.Fetches.Apply(request, usesIds);
        using PartitionWaits? ofRequest = own;
        PartitionWaits waits = own ?? call.Session.Fetches.Waits;
        SessionThrottle throttle = call.Session.Throttle;
        if (!await throttle.TryWaitToFetchAsync(call).ConfigureAwait(false)
            || error != StreamError.None || waits.Count == 0)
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
        long maxBytes = Math.Min(waits.MaxBytes, throttle.MaxFetchBytes);
        var room = new FetchRoom(call, (int)Math.Min(maxBytes, Math.Clamp(request.MaxBytes, 0, MaxBytes)));
        bool isFilled = false;
        while (true)
        {
            bool isLast = Left() == 0 || call.Hurried.IsCompleted || request.MinBytes <= 0;
            List<FetchedPartition> partitions = waits.TakeDue(includesQuiet: isLast, countsBytes: request.MinBytes > 1);
            IEnumerable<PartitionRead> reads = partitions.Select(static one =>
                new PartitionRead(one.Name, one.Index) { Offset = one.Offset, MaxBytes = Math.Max(1, one.MaxBytes) });
            Action<IReadView>? resolve = usesIds ? view => ResolveNames(call, view, partitions) : null;
            var attempt = new FetchAttempt(call, room, level, isCommitted) { MinBytes = request.MinBytes };
            using (TopicViews? views =
                await TopicViews.OpenAsync(call.Session, reads, level, isCommitted, resolve).ConfigureAwait(false))
            {
                attempt.Write(views, partitions, sessionId);
            }

            if (!call.Session.IsBrowsing && call.Session.Keyspace.Connected() is { } connected)
            {
                foreach (FetchedPartition one in partitions) { connected.NoteFetch(call.Session, one.Name); }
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

            bool isEnough = attempt.HasMinBytes || (attempt.Bytes > 0 && (room.IsReduced || isFilled));
            if (isEnough || attempt.HasErrors || isLast)
            {
                if (attempt.Bytes == 0 && !attempt.HasErrors && WaitsInVain(call.Session, attempt))
                {
                    room.Release(begin);
                    attempt = new FetchAttempt(call, room, level, isCommitted);
                    attempt.Write(views: null, partitions, sessionId); // Every partition gets NOT_LEADER_OR_FOLLOWER.
                }

                int named = call.Session.AuditLog.RecordsData(call.Session.Keyspace.Name) ? partitions.Count : 1;
                for (int i = 0; i < Math.Min(named, partitions.Count); i++)
                {
                    call.About(AclResource.Topic, partitions[i].Name);
                }

                attempt.Commit();
                waits.WatchAll(attempt.WaitsFor.Where(static awaited => awaited.IsQuiet));
                return;
            }

            room.Release(begin); // A consumer that waits holds no memory.
            level = ReadLevel.Local;
            waits.WatchAll(attempt.WaitsFor);

            // A first batch comes whole, whatever its partition's room. Other members do not announce their records.
            int missing = attempt.Bytes == 0 ? 0 : request.MinBytes - attempt.Bytes;
            bool polls = attempt.WaitsFor.Exists(static awaited => awaited.Place.Hub is null);
            await WaitAsync(Task.WhenAny(waits.WaitAsync(missing), call.Hurried), polls).ConfigureAwait(false);
            isFilled = missing > 0 && waits.ArrivedBytes >= missing;

            // The batches of a change topic have no size until they are made, so they are made only now and then.
            if (missing == 0 || isFilled || polls) { continue; }
            await WaitAsync(call.Hurried, polls: true).ConfigureAwait(false);
        }

        long Left() => Math.Max(0, request.MaxWaitMs - (long)clock.GetElapsedTime(began).TotalMilliseconds);

        ValueTask WaitAsync(Task news, bool polls) => call.Session.WaitAsync(
            news, TimeSpan.FromMilliseconds(polls ? Math.Min(Left(), PollMilliseconds) : Left()));
    }

    private static bool WaitsInVain(KafkaSession session, FetchAttempt attempt) => session.IsStranded
        && attempt.WaitsFor.TrueForAll(awaited => BrokerList.IsCutOff(session.Keyspace, awaited.Place.Shard));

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
