using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Transactions;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Shards;

/// <summary>
/// A partition as another member has read it for one request. It answers only what its <see cref="PartitionRead"/>
/// asked for.
/// </summary>
/// <remarks>
/// <code>
/// question  linearizable bool | committed bool | room varuint | each: number u32 | offset | max bytes | time
/// answer    for each that the shard has: number u32 | extent bytes | time | offset | batches bytes | aborted bytes...
/// extent    PartitionExtent | epoch varuint | n x EpochStart; only the first part in epoch 0
/// </code>
/// From <see cref="FeatureLevel.FifthRelease"/> on, a question sets bit 1 of its second byte. Each answer then ends
/// with held offsets varint | holder text.
/// </remarks>
internal sealed record RemotePartition(
    uint Number, PartitionExtent Extent, (long, long) Found, byte[] Batches, List<AbortedTransaction> Aborted)
    : ITopicView
{
    /// <summary>The first byte of the question.</summary>
    public const byte Question = 2;

    private const int CommittedFlag = 1;
    private const int HoldsFlag = 2;

    /// <inheritdoc/>
    public int Partitions => 1;

    private PartitionHold? Hold { get; set; }

    private int Epoch { get; init; }

    private ImmutableArray<EpochStart> EpochStarts { get; init; } = [];

    /// <summary>Has a member that holds the shard read partitions. Returns none if no member answers.</summary>
    public static async ValueTask<List<RemotePartition>> AskAsync(
        KafkaSession session,
        ShardId shard,
        IEnumerable<(uint Number, PartitionRead Read)> reads,
        ReadLevel level,
        bool isCommitted,
        int room)
    {
        var question = new ByteWriter();
        question.Bool(level == ReadLevel.Linearizable);
        bool hasHolds = session.Keyspace.Node.Level >= FeatureLevel.FifthRelease;
        question.U8((byte)((isCommitted ? CommittedFlag : 0) | (hasHolds ? HoldsFlag : 0)));
        question.VarUInt((ulong)room);
        foreach ((uint number, PartitionRead read) in reads.DistinctBy(static each => each.Number))
        {
            question.U32(number);
            question.VarInt(read.Offset);
            question.VarInt(read.MaxBytes);
            question.VarInt(read.Time ?? -1);
        }

        ProposeResult? answer = await session.Keyspace.Shards
            .AskAsync(Question, shard, question.WrittenMemory, session.Gone).ConfigureAwait(false);
        return answer is { Outcome: RequestOutcome.Done } done ? ReadAnswer(done.Reply.Span, hasHolds) : [];
    }

    /// <summary>Reads partitions for another member, which has authorized its client.</summary>
    public static async ValueTask<ProposeResult> AnswerAsync(
        INodeClient node, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        ReadLevel level = question.Span is [0, ..] ? ReadLevel.Local : ReadLevel.Linearizable;
        ReadResult read = await node.ReadAsync(shard, level, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        try
        {
            return view is null ? new(read.Outcome, default) : new(RequestOutcome.Done, Answer(view, question.Span));
        }
        catch (CorruptFileException damage)
        {
            node.Damaged(shard, damage);
            return new(RequestOutcome.NoShard, default);
        }
    }

    /// <inheritdoc/>
    public Arrivals.Place PlaceOf(int partition, long offset) => default;

    /// <inheritdoc/>
    public int EpochOf(int partition) => Epoch;

    /// <inheritdoc/>
    public ImmutableArray<EpochStart> EpochStartsOf(int partition) => EpochStarts;

    /// <inheritdoc/>
    public PartitionExtent ExtentOf(int partition) => Extent;

    /// <inheritdoc/>
    public PartitionHold? HoldOf(int partition) => Hold;

    /// <inheritdoc/>
    public (long Time, long Offset) FindTime(int partition, long time) => Found;

    /// <inheritdoc/>
    public int FirstBatchBytes(int partition, long offset) =>
        BatchHeader.TryRead(Batches, out BatchHeader first) ? first.Length : 0;

    /// <inheritdoc/>
    public int CopyBatches(int partition, long offset, int mostBytes, bool hasOneAtLeast, ByteWriter to)
    {
        int length = 0;
        while (BatchHeader.TryRead(Batches.AsSpan(length), out BatchHeader batch)
            && (batch.Length <= mostBytes - length || (hasOneAtLeast && length == 0)))
        {
            length += batch.Length;
        }

        to.Raw(Batches.AsSpan(0, length));
        return length;
    }

    /// <inheritdoc/>
    public List<AbortedTransaction> AbortedIn(int partition, long from, long until) =>
        Aborted.FindAll(aborted => aborted.First < until);

    private static ReadOnlyMemory<byte> Answer(IReadView view, ReadOnlySpan<byte> bytes)
    {
        var question = new ByteReader(bytes);
        (_, byte flags, int room) = (question.Bool(), question.U8(), question.Count(int.MaxValue));
        bool isCommitted = (flags & CommittedFlag) != 0;
        int lastSlot = ShardSlots.Read(view)?.Last ?? SlotRange.Count;
        int epoch = LeaderEpoch.Of(view);
        (ByteWriter answer, ByteWriter field) = (new(), new());
        for (int copied = 0; question.Remaining > 0;)
        {
            (uint number, long offset) = (question.U32(), question.VarInt());
            (int maxBytes, long time) = (Math.Min(question.VarInt32(), room - copied), question.VarInt());
            if (question.Failed || PartitionSlots.SlotOf(number) > lastSlot) { continue; }
            PartitionExtent extent = StreamQueries.Extent(view, number);
            answer.U32(number);
            AddField(to =>
            {
                extent.Write(to);
                if (epoch == 0) { return; }
                to.VarUInt((ulong)epoch);
                EpochStart.WriteAll(to, StreamQueries.EpochStarts(view, number));
            });
            (long Time, long Offset) found = time is < 0 and not StreamQueries.MaxTimestamp
                ? (-1, -1)
                : StreamQueries.FindTime(view, number, extent, time);
            answer.VarInt(found.Time);
            answer.VarInt(found.Offset);

            field.Clear();
            long end = isCommitted ? extent.Stable : extent.Next;
            if (maxBytes > 0 && offset >= extent.Start && offset < end)
            {
                copied += StreamQueries.CopyBatches(view, number, offset, end, maxBytes, copied == 0, field);
            }

            answer.Bytes(field.Written);
            List<AbortedTransaction> aborted = isCommitted && field.Length > 0
                ? TransactionQueries.AbortedIn(view, number, offset, BatchHeader.EndOf(field.Written))
                : [];
            answer.VarUInt((ulong)aborted.Count);
            aborted.ForEach(each => AddField(each.Write));
            if ((flags & HoldsFlag) == 0) { continue; }
            answer.VarInt(extent.Held);
            answer.Text(PartitionHold.Read(view, number, extent)?.Holder ?? "");
        }

        return answer.WrittenMemory;

        void AddField(Action<ByteWriter> write)
        {
            field.Clear();
            write(field);
            answer.Bytes(field.Written);
        }
    }

    private static List<RemotePartition> ReadAnswer(ReadOnlySpan<byte> bytes, bool hasHolds)
    {
        var all = new List<RemotePartition>();
        var answer = new ByteReader(bytes);
        while (answer.Remaining > 0)
        {
            uint number = answer.U32();
            var field = new ByteReader(answer.Bytes());
            PartitionExtent extent = PartitionExtent.Read(ref field);
            all.Add(new(number, extent, (answer.VarInt(), answer.VarInt()), answer.Bytes().ToArray(), [])
            {
                Epoch = field.Remaining > 0 ? field.Count(int.MaxValue) : 0,
                EpochStarts = EpochStart.ReadAll(ref field),
            });
            for (int left = answer.Count(answer.Remaining); left > 0; left--)
            {
                all[^1].Aborted.Add(AbortedTransaction.Read(answer.Bytes()));
            }

            if (!hasHolds) { continue; }
            var hold = new PartitionHold(answer.VarInt(), answer.Text());
            all[^1].Hold = hold.Offsets > 0 ? hold : null;
        }

        return answer.Failed ? [] : all;
    }
}
