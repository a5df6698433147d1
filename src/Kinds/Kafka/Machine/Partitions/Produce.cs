using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Partitions;

/// <summary>
/// Appends batches, at most one to a partition. Each: topic bytes | partition varuint | batch bytes, until the end. Reply, for each: error u16 | first offset varint | start of
/// the partition varint | time of the append varint. What is refused of one touches no other.
/// If bit 32 of the partition is set, a summary follows it: earliest time varint | has all keys bool.
/// If bit 33 is set, the topic's id follows as a varuint. Bit 34 is <see cref="ProducedBatch.DeletesAtQuota"/>.
/// </summary>
public static class Produce
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x10;

    private const ulong HasSummary = 1UL << 32;
    private const ulong HasTopicId = 1UL << 33;
    private const ulong DeletesAtQuota = 1UL << 34;

    /// <summary>Begins the command.</summary>
    public static void Begin(ByteWriter to) => to.U8(Number);

    /// <summary>Adds a batch.</summary>
    /// <param name="to">The command.</param>
    /// <param name="topic">Its name, in UTF-8.</param>
    /// <param name="partition">Its place in the topic, from 0.</param>
    /// <param name="batch">One that <see cref="BatchHeader.Check"/> has found good.</param>
    /// <param name="summary">Of its records. Must be null below <see cref="FeatureLevel.KafkaValidation"/>.</param>
    /// <param name="topicId">In a sharded keyspace, the id of the topic by which the shard was chosen.</param>
    /// <param name="deletesAtQuota">Must be false below <see cref="FeatureLevel.QuotaTombstones"/>.</param>
    public static void Add(
        ByteWriter to,
        ReadOnlySpan<byte> topic,
        int partition,
        ReadOnlySpan<byte> batch,
        BatchSummary? summary = null,
        uint topicId = 0,
        bool deletesAtQuota = false)
    {
        to.Bytes(topic);
        to.VarUInt((uint)partition | (summary is null ? 0 : HasSummary) | (topicId == 0 ? 0 : HasTopicId)
            | (deletesAtQuota ? DeletesAtQuota : 0));
        if (summary is { } known)
        {
            to.VarInt(known.EarliestTime);
            to.Bool(known.HasAllKeys);
        }

        if (topicId != 0) { to.VarUInt(topicId); }
        to.Bytes(batch);
    }

    /// <summary>Reads the next batch of a command.</summary>
    public static ProducedBatch ReadBatch(scoped ref ByteReader command)
    {
        ReadOnlySpan<byte> topic = command.Bytes();
        ulong partition = command.VarUInt();
        BatchSummary? summary = (partition & HasSummary) == 0 ? null : new(command.VarInt(), command.Bool());
        return new()
        {
            Topic = topic,
            Partition = partition & ~(HasSummary | HasTopicId | DeletesAtQuota),
            DeletesAtQuota = (partition & DeletesAtQuota) != 0,
            Summary = summary,
            TopicId = (partition & HasTopicId) == 0 ? 0 : (uint)command.ReadCount(int.MaxValue),
            Bytes = command.Bytes(),
        };
    }

    /// <summary>Reads what became of the next batch.</summary>
    public static AppendResult ReadReply(ref ByteReader reply) => new((StreamError)reply.U16(), reply.VarInt(), reply.VarInt(), reply.VarInt());

    /// <summary>False if the quota admits all batches of a command, which is read after its first byte.</summary>
    internal static bool NeedsQuota(ByteReader command)
    {
        while (command.Remaining > 0)
        {
            if (!ReadBatch(ref command).DeletesAtQuota || command.Failed) { return true; }
        }

        return false;
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        while (command.Remaining > 0)
        {
            ProducedBatch batch = ReadBatch(ref command);
            ReadOnlySpan<byte> name = batch.Topic;
            ulong place = batch.Partition;
            Topic? topic = command.Failed ? null : state.Topics.Find(state.Store, name);
            StreamError refusal = state.Access.Judge(AclOperation.Write, AclResource.Topic, name);
            AppendResult result = refusal != StreamError.None ? new(refusal, -1, -1)
                : IsElsewhere(state, topic, batch) ? new(StreamError.NotLeaderOrFollower, -1, -1)
                : topic is not null && place < (ulong)topic.Partitions.Length ? Append(state, topic, state.Partitions.Of(state.Store, topic.Partitions[(int)place]), batch)
                : new(name.StartsWith("changes."u8) ? StreamError.InvalidTopic : StreamError.UnknownTopicOrPartition, -1, -1); // As Kafka of topics that it writes itself.
            reply.U16((ushort)result.Error);
            reply.VarInt(result.Offset);
            reply.VarInt(result.Start);
            reply.VarInt(result.Time);
        }
    }

    // Only the first shard can say that a partition does not exist. Another shard may have yet to learn of it.
    private static bool IsElsewhere(StreamState state, Topic? topic, in ProducedBatch batch) =>
        topic is null || batch.Partition >= (ulong)topic.Partitions.Length
            ? state.IsPartitionShard
            : !state.Holds(topic.Partitions[(int)batch.Partition])
                || state.Sync.IsStale
                || (batch.TopicId != 0 && batch.TopicId != topic.Id);

    internal static AppendResult Append(
        StreamState state, Topic topic, Partition partition, in ProducedBatch produced)
    {
        ReadOnlySpan<byte> batch = produced.Bytes;
        PartitionExtent extent = partition.Extent;
        if (!BatchHeader.TryRead(batch, out BatchHeader header)
            || header is { LastDelta: < 0 } or { Producer: >= 0, FirstSequence: < 0 })
        {
            return new(StreamError.CorruptMessage, -1, extent.Start);
        }

        ProducerState? producer = null;
        if (header.Producer >= 0)
        {
            // A repetition is told from what is new before room and limits: else a client hears that what is stored was refused.
            producer = ProducerState.Find(state.Store, partition, header.Producer);
            StreamError judged = ProducerState.Judge(producer, header, state.Head, out long stored);
            if (stored < 0) { judged = ProducerState.JudgeAfterLoss(state, partition, producer, header, judged); }
            if (judged != StreamError.None || stored >= 0) { return new(judged, stored, extent.Start, TimeOf(state, topic, partition, stored)); }
        }

        long? limit = produced.DeletesAtQuota ? partition.LimitForTombstones() : null;
        if (state.IsFull || (limit is not null && (!topic.Rules.Compacts || extent.Bytes + batch.Length > limit)))
        {
            return new(StreamError.StorageError, -1, extent.Start);
        }

        StreamError objection = Objection(state, topic.Rules, header, batch, produced.Summary);
        if (objection != StreamError.None) { return new(objection, -1, extent.Start); }
        long first = Reservation.NextFree(state, partition);
        long time = Store(state, topic, partition, batch, header, first);
        partition.QuotaLimit = limit;
        if (header.Producer < 0) { return new(StreamError.None, first, extent.Start, time); }
        producer ??= ProducerState.FindOrAdd(state, partition, header.Producer);
        bool isOpen = producer.FirstOpen is not null;
        producer.Note(header, first, state.Clock);
        if (!isOpen && producer.FirstOpen is not null)
        {
            state.Store.Put(StreamRows.Open(partition.Number, first), []);
            partition.Extent = partition.Extent with { FirstOpen = partition.Extent.FirstOpen ?? first };
        }

        return new(StreamError.None, first, extent.Start, time);
    }

    /// <summary>Stores an admitted batch at the end of a partition, or at offsets that were reserved for it.</summary>
    /// <returns>The time that its records got; -1 if they keep the producer's.</returns>
    internal static long Store(
        StreamState state, Topic topic, Partition partition, ReadOnlySpan<byte> batch, in BatchHeader header,
        long first)
    {
        PartitionExtent extent = partition.Extent;
        long last = first + header.LastDelta;
        bool isAtEnd = first >= extent.Next;
        ReadOnlySpan<byte> records = batch[BatchHeader.Bytes..];
        Span<byte> head = stackalloc byte[BatchHeader.Bytes];
        batch[..BatchHeader.Bytes].CopyTo(head);
        BatchHeader.Place(head, first, isAtEnd ? state.Epoch.Number : EpochStart.EpochAt(partition.Epochs, first));
        long time = topic.Rules.UsesAppendTime ? state.Time : -1;
        if (time >= 0) { BatchHeader.Stamp(head, records, time); }
        state.Store.Put(StreamRows.Batch(partition.Number, last), head, records);
        partition.Extent = extent with { Next = Math.Max(extent.Next, last + 1), Bytes = extent.Bytes + batch.Length };
        partition.QuotaLimit = null;
        state.Partitions.Change(partition);
        long latest = time >= 0 ? time : header.GreatestTime;
        if (isAtEnd) { Segment.Note(state, topic, partition, extent.Next, batch.Length, latest); }
        else { Segment.Insert(state, partition, first, batch.Length, latest); }
        return time;
    }

    // What a topic's settings have against a batch. Records that are compressed are looked at before the log: replicas must not depend on a codec.
    private static StreamError Objection(
        StreamState state, TopicRules rules, in BatchHeader header, ReadOnlySpan<byte> batch, BatchSummary? summary)
    {
        if (batch.Length > rules.MostBatchBytes) { return StreamError.MessageTooLarge; }
        if (summary is { } known)
        {
            bool isInTime = rules.AllowsTime(known.EarliestTime, state.Time)
                && rules.AllowsTime(header.GreatestTime, state.Time);
            return !isInTime ? StreamError.InvalidTimestamp
                : rules.Compacts && !known.HasAllKeys ? StreamError.InvalidRecord : StreamError.None;
        }

        if (!rules.UsesAppendTime && (Math.Max(0, header.GreatestTime) - state.Time > rules.MostAhead || state.Time - Math.Max(0, header.FirstTime) > rules.MostBehind))
        {
            return StreamError.InvalidTimestamp;
        }

        bool isReadable = rules.Compacts && (header.Attributes & BatchAttributes.Codec) == 0;
        return !isReadable || RecordWalk.HasKeys(header, batch[BatchHeader.Bytes..]) ? StreamError.None : StreamError.InvalidRecord;
    }

    // The time that a batch got when it came before.
    private static long TimeOf(StreamState state, Topic topic, Partition partition, long offset)
    {
        if (offset < 0 || !topic.Rules.UsesAppendTime) { return -1; }
        byte[] from = StreamRows.Batch(partition.Number, offset);
        bool isThere = state.Store.TryGetFirst(from.AsSpan(0, StreamRows.BatchPrefixBytes), from, out _, out ReadOnlySpan<byte> batch);
        return isThere && BatchHeader.TryRead(batch, out BatchHeader header) ? header.GreatestTime : -1;
    }
}

/// <summary>What became of a batch.</summary>
/// <param name="Error">Why it was not appended; None if it was, now or before.</param>
/// <param name="Offset">That of its first record; -1 if it was refused.</param>
/// <param name="Start">The partition's first offset; -1 if there is no such partition.</param>
/// <param name="Time">The time that its records got; -1 if they keep the producer's.</param>
public readonly record struct AppendResult(StreamError Error, long Offset, long Start, long Time = -1);
