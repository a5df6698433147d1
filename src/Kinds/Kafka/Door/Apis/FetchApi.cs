using System.Buffers.Binary;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>
/// Gives batches to consumers, or waits for them. Any node can: what it has applied is a part of the truth from its beginning. Fetch sessions are not kept, which clients are told
/// by the id 0: each request is complete.
/// </summary>
internal static class FetchApi
{
    private const int MostBytes = 64 * 1024 * 1024; // Whatever the client would take at once.

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        request.Int32(); // A replica's number.
        int patience = request.Int32();
        int leastBytes = request.Int32();
        int mostBytes = Math.Clamp(request.Int32(), 0, MostBytes);
        bool isCommitted = request.Int8() == 1;
        if (call.Version >= 7 && ContinuesSession(request))
        {
            // Such a request names only the partitions that changed, so an answer to it would leave out the others.
            call.Answer.Int32(0);
            call.WriteError(StreamError.FetchSessionIdNotFound);
            call.Answer.Int32(0);
            call.Answer.Count(0);
            return;
        }

        List<FetchedTopic> topics = request.List(from => new FetchedTopic(call.About(AclResource.Topic, from.String()), from.List(part =>
        {
            int number = part.Int32();
            int leaderEpoch = call.Version >= 9 ? part.Int32() : -1;
            long offset = part.Int64();
            if (call.Version >= 5) { part.Int64(); }
            return new FetchedPartition(number, offset, part.Int32(), leaderEpoch);
        })));

        call.Answer.Share = null; // FetchRoom takes the memory.
        int begin = call.Answer.Bytes.Length;
        TimeProvider clock = call.Session.Keyspace.Scheduler;
        long began = clock.GetTimestamp();
        var level = ReadLevel.Local;
        long asked = topics.Sum(static topic => topic.Partitions.Sum(static one => (long)Math.Max(0, one.MostBytes)));
        var room = new FetchRoom(call, (int)Math.Min(asked, mostBytes));
        IEnumerable<PartitionRead> reads = topics.SelectMany(static topic => topic.Partitions, static (topic, one) =>
            new PartitionRead(topic.Topic, one.Number) { Offset = one.Offset, MaxBytes = Math.Max(1, one.MostBytes) });
        while (true)
        {
            var waitsFor = new List<Arrivals.Place>();
            call.Answer.Bytes.Truncate(begin);
            bool isEnough;
            bool isBehind;
            using (TopicViews? views = await TopicViews.OpenAsync(call.Session, reads, level, isCommitted).ConfigureAwait(false))
            {
                (isEnough, isBehind) = Write(call, topics, isCommitted, views, level, leastBytes, room, waitsFor);
            }

            if (room.MissingBytes > 0)
            {
                room.Release(begin);
                await room.WaitAsync().ConfigureAwait(false);
                continue;
            }

            if (isBehind && level == ReadLevel.Local)
            {
                room.Release(begin);
                level = ReadLevel.Linearizable; // Only that can tell what this node does not know yet from what is not there.
                continue;
            }

            long left = patience - (long)clock.GetElapsedTime(began).TotalMilliseconds;
            if (isEnough || left <= 0 || call.Hurried.IsCompleted) { return; }
            room.Release(begin); // A consumer that waits holds no memory.
            level = ReadLevel.Local;
            using var waits = new PartitionWaits(waitsFor);
            left = Math.Min(left, waits.MaxMilliseconds);
            await call.Session.WaitAsync(Task.WhenAny(waits.Arrived, call.Hurried), TimeSpan.FromMilliseconds(left)).ConfigureAwait(false);
        }
    }

    private static bool ContinuesSession(WireReader request)
    {
        request.Int32(); // The session's id.
        return request.Int32() is not (0 or -1); // These epochs mark a full request.
    }

    private static (bool IsEnough, bool IsBehind) Write(
        KafkaCall call, List<FetchedTopic> topics, bool isCommitted, TopicViews? views, ReadLevel level, int leastBytes,
        FetchRoom room, List<Arrivals.Place> waitsFor)
    {
        WireWriter answer = call.Answer;
        int total = 0;
        bool hasErrors = false;
        bool isBehind = false;
        answer.Int32(0);
        if (call.Version >= 7)
        {
            answer.Int16(0);
            answer.Int32(0);
        }

        answer.List(topics, (to, fetched) =>
        {
            to.String(fetched.Topic);
            bool isRefused = views?.AreOpenTo(call, fetched.Topic) == false;
            ITopicView? topic = isRefused ? null : views?.Find(fetched.Topic);
            to.List(fetched.Partitions, (_, wanted) =>
            {
                bool isThere = topic is not null && wanted.Number >= 0 && wanted.Number < topic.Partitions;
                bool isServed = views is not null && (!isThere || topic!.Serves(wanted.Number));
                PartitionExtent extent = isThere && isServed ? topic!.ExtentOf(wanted.Number) : new(-1, -1, 0);
                isBehind |= isServed && (!isThere || wanted.Offset < extent.Start || wanted.Offset > extent.Next);
                StreamError error = !isServed ? StreamError.NotLeaderOrFollower
                    : isRefused ? StreamError.TopicAuthorizationFailed
                    : !isThere ? StreamError.UnknownTopicOrPartition
                    : wanted.LeaderEpoch > 0 ? StreamError.UnknownLeaderEpoch
                    : level == ReadLevel.Linearizable && (wanted.Offset < extent.Start || wanted.Offset > extent.Next) ? StreamError.OffsetOutOfRange
                    : StreamError.None;
                hasErrors |= error != StreamError.None;
                answer.Int32(wanted.Number);
                call.WriteError(error);
                answer.Int64(extent.Next);
                answer.Int64(extent.Stable);
                if (call.Version >= 5) { answer.Int64(extent.Start); }
                int aborted = answer.Bytes.Length;
                answer.Count(isCommitted ? 0 : -1);
                if (call.Version >= 11) { answer.Int32(-1); }
                answer.Int32(0);
                if (error != StreamError.None) { return; }
                int place = answer.Bytes.Length - 4;
                bool isFirst = total == 0 && wanted.Offset < extent.Next;
                if (isFirst && !room.TryTake(topic!.FirstBatchBytes(wanted.Number, wanted.Offset))) { return; }
                int limit = Math.Min(wanted.MostBytes, room.Bytes - total);
                int copied = topic!.CopyBatches(wanted.Number, wanted.Offset, limit, total == 0, answer.Bytes);
                BinaryPrimitives.WriteInt32BigEndian(answer.Bytes.Patch(place, 4), copied);
                total += copied;
                waitsFor.Add(topic.PlaceOf(wanted.Number, copied == 0 ? wanted.Offset : isCommitted ? extent.Stable : extent.Next));
                if (copied > 0 && isCommitted) { AbortedList.Insert(answer, aborted, topic, wanted.Number, wanted.Offset, place + 4); }
            });
        });
        return (hasErrors || total >= leastBytes || (total > 0 && room.IsReduced) || topics.Count == 0, isBehind);
    }

    private sealed record FetchedTopic(string Topic, List<FetchedPartition> Partitions);

    private readonly record struct FetchedPartition(int Number, long Offset, int MostBytes, int LeaderEpoch);
}
