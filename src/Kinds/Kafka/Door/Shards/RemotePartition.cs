using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door.Shards;

/// <summary>
/// A partition as another member has read it for one request. It answers only what its <see cref="PartitionRead"/>
/// asked for.
/// </summary>
internal sealed record RemotePartition(
    uint Number, PartitionExtent Extent, (long, long) Found, byte[] Batches, List<AbortedTransaction> Aborted)
    : ITopicView
{
    /// <inheritdoc/>
    public int Partitions => 1;

    private PartitionHold? Hold { get; set; }

    private int Epoch { get; init; }

    private ImmutableArray<EpochStart> EpochStarts { get; init; } = [];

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

    /// <summary>Decodes the answer to a <see cref="PartitionQuery"/>.</summary>
    public static List<RemotePartition> ReadAll(ReadOnlySpan<byte> bytes, bool hasHolds)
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
                Epoch = field.Remaining > 0 ? field.ReadCount(int.MaxValue) : 0,
                EpochStarts = EpochStart.ReadAll(ref field),
            });
            for (int left = answer.ReadCount(answer.Remaining); left > 0; left--)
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
