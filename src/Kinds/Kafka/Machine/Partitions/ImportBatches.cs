using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Machine.Partitions;

/// <summary>The offsets of an <see cref="ImportBatches"/> command.</summary>
/// <param name="ExpectedEnd">The end offset that the partition must have before the import.</param>
/// <param name="Start">The start offset in the source. Earlier records are deleted.</param>
/// <param name="End">The end offset after the import. It may lie beyond the last batch.</param>
public readonly record struct ImportRange(long ExpectedEnd, long Start, long End);

/// <summary>
/// Appends batches at the offsets in their headers, which may leave gaps. topic | topic id varuint | partition varuint
/// | expected end varint | start varint | end varint | batches bytes. Reply: error u16 | end offset varint.
/// </summary>
public static class ImportBatches
{
    /// <summary>The only attributes that an imported batch may have.</summary>
    public const BatchAttributes Attributes = BatchAttributes.Codec | BatchAttributes.LogAppendTime;

    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x1A;

    private const long MaxOffset = 1L << 62; // Leaves room for later appends.

    /// <summary>The rights that it needs on the topic. It deletes records, and ignores the topic's limits.</summary>
    public static ImmutableArray<AclOperation> Rights { get; } =
        [AclOperation.Write, AclOperation.Delete, AclOperation.AlterConfigs];

    /// <summary>Writes the command. The batches must have no producer id.</summary>
    public static void Write(ByteWriter to, Topic topic, int partition, ImportRange range, ReadOnlySpan<byte> batches)
    {
        to.U8(Number);
        to.Text(topic.Name);
        to.VarUInt(topic.Id);
        to.VarUInt((ulong)partition);
        to.VarInt(range.ExpectedEnd);
        to.VarInt(range.Start);
        to.VarInt(range.End);
        to.Bytes(batches);
    }

    /// <summary>Reads the reply. OffsetOutOfRange means that the partition did not have the expected end.</summary>
    public static (StreamError Error, long End) ReadReply(ReadOnlySpan<byte> reply)
    {
        var reader = new ByteReader(reply);
        return ((StreamError)reader.U16(), reader.VarInt());
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        if (state.Level < FeatureLevel.Kafka4)
        {
            reply.U16((ushort)StreamError.UnsupportedVersion);
            return;
        }

        (StreamError error, long end) = Import(ref command, state);
        reply.U16((ushort)error);
        reply.VarInt(end);
    }

    private static (StreamError Error, long End) Import(ref ByteReader command, StreamState state)
    {
        ReadOnlySpan<byte> name = command.Bytes();
        (ulong id, int index) = (command.VarUInt(), command.ReadCount(int.MaxValue));
        var range = new ImportRange(command.VarInt(), command.VarInt(), command.VarInt());
        ReadOnlySpan<byte> batches = command.Bytes();
        if (!command.AtEnd) { return (StreamError.InvalidRequest, -1); }
        foreach (AclOperation right in Rights)
        {
            StreamError refusal = state.Access.Judge(right, AclResource.Topic, name);
            if (refusal != StreamError.None) { return (refusal, -1); }
        }

        // The door has seen the partition, so the client should retry if this shard does not have it.
        if (state.Topics.Find(state.Store, name) is not { } topic || topic.Id != id || index >= topic.Partitions.Length
            || !state.Holds(topic.Partitions[index]) || state.Sync.IsStale)
        {
            return (StreamError.NotLeaderOrFollower, -1);
        }

        Partition partition = state.Partitions.Of(state.Store, topic.Partitions[index]);
        bool isReserved = Reservation.Find(state.Store, partition.Number) is not null;
        StreamError error = isReserved ? StreamError.NotLeaderOrFollower
            : partition.Extent.Next != range.ExpectedEnd ? StreamError.OffsetOutOfRange
            : !IsInOrder(partition.Extent, range, batches) ? StreamError.InvalidRecord
            : state.IsFull ? StreamError.StorageError : StreamError.None;
        if (error == StreamError.None) { Store(state, topic, partition, range, batches); }
        return (error, partition.Extent.Next);
    }

    private static bool IsInOrder(PartitionExtent extent, ImportRange range, ReadOnlySpan<byte> batches)
    {
        long next = Math.Max(extent.Next, range.Start);

        // The first batch of a partition may begin before the start offset, as it does after DeleteRecords.
        long lowest = Math.Max(extent.Start, range.Start) == next ? 0 : next;
        for (; BatchHeader.TryRead(batches, out BatchHeader header); batches = batches[header.Length..])
        {
            if (header is not { Producer: -1, LastDelta: >= 0, FirstOffset: < MaxOffset } || header.FirstOffset < lowest
                || header.FirstOffset + header.LastDelta < next || (header.Attributes & ~Attributes) != 0)
            {
                return false;
            }

            lowest = next = header.FirstOffset + header.LastDelta + 1;
        }

        return batches.IsEmpty && range.End >= next && range.End <= MaxOffset;
    }

    private static void Store(
        StreamState state, Topic topic, Partition partition, ImportRange range, ReadOnlySpan<byte> batches)
    {
        if (range.Start > partition.Extent.Start)
        {
            partition.Extent = partition.Extent with { Next = Math.Max(partition.Extent.Next, range.Start) };
            Trimmer.Cut(state, partition, range.Start);
            Trimmer.Trim(state, topic, partition);
        }

        for (; BatchHeader.TryRead(batches, out BatchHeader header); batches = batches[header.Length..])
        {
            long last = header.FirstOffset + header.LastDelta;
            Append(state, topic, partition, batches[..header.Length], last, header.GreatestTime);
        }

        if (partition.Extent.Next == range.End) { return; }

        // Consumers reach the end offset only through a batch. They skip this marker, and no producer has the id 0.
        var marker = new ByteWriter();
        long time = partition.Segment.LatestSoFar;
        RecordBatch.Write(
            marker, [EndMarker.Record(commits: true, time)], producer: 0, epoch: 0, sequence: -1,
            BatchAttributes.Transactional | BatchAttributes.Control);
        BatchHeader.Place(marker.Patch(0, marker.Length), range.End - 1);
        Append(state, topic, partition, marker.Written, range.End - 1, time);
    }

    private static void Append(
        StreamState state, Topic topic, Partition partition, ReadOnlySpan<byte> batch, long last, long time)
    {
        PartitionExtent before = partition.Extent;
        BatchHeader.PutInEpoch(state.Store, StreamRows.Batch(partition.Number, last), batch, state.Epoch.Number);
        partition.Extent = before with { Next = last + 1, Bytes = before.Bytes + batch.Length };
        state.Partitions.Change(partition);
        Segment.Note(state, topic, partition, before.Next, batch.Length, time);
    }
}
