using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Fetching;

/// <summary>Writes the response to a fetch from one view. A fetch that goes on waiting discards it.</summary>
internal sealed class FetchAttempt(KafkaCall call, FetchRoom room, ReadLevel level, bool isCommitted)
{
    /// <summary>The first version of Fetch that names topics by id.</summary>
    public const short FirstVersionWithIds = 13;

    private const int MaxAbortedBytes = 17; // Of one entry in the list of aborted transactions.
    private const int MaxLengthBytes = 5;
    private const int MaxThreeByteLength = (1 << 21) - 2;

    private readonly List<List<Finding>> _topics = [];
    private long _unusableBytes;

    /// <summary>The size of the batches in the response.</summary>
    public int Bytes { get; private set; }

    /// <summary>The size that the consumer waits for.</summary>
    public int MinBytes { get; init; }

    /// <summary>True if it has that size. As in Kafka, a partition with a backlog counts with all its room.</summary>
    public bool HasMinBytes => Bytes + _unusableBytes >= MinBytes;

    /// <summary>True if a partition has an error.</summary>
    public bool HasErrors { get; private set; }

    /// <summary>True if the view lacks a topic, a partition or an offset that the consumer asks for.</summary>
    public bool IsBehind { get; private set; }

    /// <summary>Where more records would arrive.</summary>
    public List<AwaitedPartition> WaitsFor { get; } = [];

    /// <summary>Writes the response. It leaves out the partitions about which the session knows everything.</summary>
    public void Write(TopicViews? views, List<FetchedPartition> partitions, int sessionId)
    {
        var topics = new Dictionary<FetchedTopic, (ITopicView?, StreamError)>();
        foreach (FetchedPartition wanted in partitions)
        {
            if (!topics.TryGetValue(wanted.Topic, out (ITopicView? View, StreamError Error) topic))
            {
                topics[wanted.Topic] = topic = FindTopic(views, wanted);
            }

            Finding found = Examine(wanted, topic.View, topic.Error);
            HasErrors |= !found.IsReadable;
            if (found.IsReadable && wanted.Reported == found.Offsets && wanted.Offset >= EndOf(found))
            {
                Arrivals.Place place = topic.View!.PlaceOf(wanted.Index, wanted.Offset);
                WaitsFor.Add(new(wanted, place, wanted.MaxBytes, IsQuiet: true));
            }
            else if (_topics.Count > 0 && _topics[^1][0].Wanted.Topic == wanted.Topic) { _topics[^1].Add(found); }
            else { _topics.Add([found]); }
        }

        var response = new FetchResponse
        {
            SessionId = sessionId,
            Topics = _topics.Lazily(findings => new FetchResponse.Topic
            {
                Name = findings[0].Wanted.Topic.Name,
                Id = findings[0].Wanted.Topic.Id,
                Partitions = findings.Lazily(Describe),
            }),
        };
        call.Answer.Message(response, call.Version);
    }

    /// <summary>Records that the consumer gets this response.</summary>
    public void Commit()
    {
        foreach (Finding found in _topics.SelectMany(static findings => findings))
        {
            call.Note(found.Error);
            found.Wanted.Reported = found.IsReadable ? found.Offsets : null;
            if (found.HasRecords) { call.Session.Fetches.MoveToEnd(found.Wanted); }
        }
    }

    private (ITopicView?, StreamError) FindTopic(TopicViews? views, FetchedPartition wanted)
    {
        bool usesIds = call.Version >= FirstVersionWithIds;
        if (views is not null && usesIds && (wanted.Name.Length == 0 || views.IdOf(wanted.Name) != wanted.Topic.Id))
        {
            return (null, StreamError.UnknownTopicId);
        }

        return TopicViews.Find(views, call, wanted.Name);
    }

    private Finding Examine(FetchedPartition wanted, ITopicView? topic, StreamError error)
    {
        if (topic is not null) { error = topic.Check(wanted.Index, wanted.LeaderEpoch); }
        if (error != StreamError.None)
        {
            IsBehind |= error is not
                (StreamError.NotLeaderOrFollower or StreamError.UnknownLeaderEpoch or StreamError.FencedLeaderEpoch);
            return new(wanted, topic, error, (-1, -1, -1));
        }

        PartitionExtent extent = topic!.ExtentOf(wanted.Index);
        (long, long) held = (extent.Held, extent.HeldStable);

        // A producer may have been given this offset already, although a reservation still hides it from consumers.
        if (wanted.Offset > extent.Next && topic.LockOf(wanted.Index) is not null)
        {
            return new(wanted, topic, error, (extent.Start, extent.Stable, extent.Next)) { Held = held };
        }

        bool isOutside = wanted.Offset > extent.Next
            || (wanted.Offset < extent.Start && (wanted.Offset < 0 || !topic.StartsAtReset(wanted.Index)));
        if (wanted.LastFetchedEpoch >= 0)
        {
            (int Epoch, long Offset) end = LeaderEpoch.EndOf(topic, wanted.Index, wanted.LastFetchedEpoch);
            isOutside |= end.Offset < 0;
            if (end.Offset >= 0 && (end.Epoch < wanted.LastFetchedEpoch || end.Offset < wanted.Offset))
            {
                IsBehind = true; // Only a linearizable view proves that the records are gone.
                return new(wanted, topic, error, (extent.Start, extent.Stable, extent.Next)) { Divergence = end };
            }
        }

        IsBehind |= isOutside;
        if (isOutside && level == ReadLevel.Linearizable) { error = StreamError.OffsetOutOfRange; }

        // Clients report this error, whereas they would answer OFFSET_OUT_OF_RANGE with a silent reset.
        if (!isOutside && topic.IsUnreadable(wanted.Offset)) { error = StreamError.CorruptMessage; }
        return new(wanted, topic, error, (extent.Start, extent.Stable, extent.Next)) { Held = held };
    }

    private long EndOf(Finding found) => isCommitted ? found.Offsets.Stable : found.Offsets.Next;

    private FetchResponse.Partition Describe(Finding found)
    {
        (FetchedPartition wanted, ITopicView? topic, StreamError error, _) = found;
        var partition = new FetchResponse.Partition
        {
            Index = wanted.Index,
            Error = error,
            HighWatermark = found.Offsets.Next,
            LastStableOffset = found.Offsets.Stable,
            LogStartOffset = found.Offsets.Start,
            Aborted = isCommitted ? [] : null,
        };
        if (found.Divergence is { } end) { (partition.DivergingEpoch, partition.DivergingEndOffset) = end; }
        if (!found.IsReadable) { return partition; }
        if (found.Held.All > 0 && !call.Session.UsesOneMember)
        {
            // Clients derive their lag and the end of the partition from these, so they include the held records.
            partition.HighWatermark += found.Held.All;
            partition.LastStableOffset += found.Held.Stable;
        }

        bool isFirst = Bytes == 0 && wanted.Offset < found.Offsets.Next;
        if (isFirst && !room.TryTake(topic!.FirstBatchBytes(wanted.Index, wanted.Offset))) { return partition; }
        AddRecords(partition, topic!, wanted);
        Bytes += partition.Records.Length;
        found.HasRecords = !partition.Records.IsEmpty;
        Arrivals.Place place = topic!.PlaceOf(wanted.Index, found.HasRecords ? EndOf(found) : wanted.Offset);
        int left = Math.Max(0, wanted.MaxBytes) - partition.Records.Length;
        if (!HasMinBytes && found.HasRecords && place.Hub is { HasBatches: true }
            && BatchHeader.EndOf(partition.Records.Span) < EndOf(found))
        {
            _unusableBytes += Math.Max(0, left);
        }

        WaitsFor.Add(new(wanted, place, left, IsQuiet: false));
        return partition;
    }

    // The partition is the next thing that the response gets. Its batches are copied into the unused part of the same
    // buffer, behind a gap for its other fields. The gap is usually exact, so that writing them moves nothing.
    private void AddRecords(FetchResponse.Partition partition, ITopicView topic, FetchedPartition wanted)
    {
        ByteWriter buffer = call.Answer.Bytes;
        int begin = buffer.Length;
        call.Answer.Message(partition, call.Version);
        if (call.Answer.IsFlexible) { buffer.U8(0); } // With the empty length and the tags, a length of three bytes.
        int limit = Math.Min(wanted.MaxBytes, room.Bytes - Bytes);
        int copied = topic.CopyBatches(wanted.Index, wanted.Offset, limit, hasOneAtLeast: Bytes == 0, buffer);
        ReadOnlySpan<byte> batches = buffer.Written[^copied..];
        if (copied > 0 && isCommitted)
        {
            partition.Aborted = topic.AbortedIn(wanted.Index, wanted.Offset, BatchHeader.EndOf(batches)).ConvertAll(
                static each => new FetchResponse.Transaction { ProducerId = each.Producer, FirstOffset = each.First });
        }

        int aborted = partition.Aborted?.Count ?? 0;
        if (aborted > 0 || (call.Answer.IsFlexible && copied > MaxThreeByteLength))
        {
            buffer.Reserve((aborted * MaxAbortedBytes) + (2 * MaxLengthBytes));
            batches.CopyTo(buffer.Patch(buffer.Length - copied, copied));
        }

        partition.Records = buffer.WrittenMemory[^copied..];
        buffer.Truncate(begin);
    }

    private sealed record Finding(
        FetchedPartition Wanted, ITopicView? Topic, StreamError Error, (long Start, long Stable, long Next) Offsets)
    {
        public bool HasRecords { get; set; }

        // The offsets that a reservation hides.
        public (long All, long Stable) Held { get; init; }

        // Where the consumer's history leaves that of the partition.
        public (int Epoch, long Offset)? Divergence { get; init; }

        public bool IsReadable => Error == StreamError.None && Divergence is null;
    }
}
