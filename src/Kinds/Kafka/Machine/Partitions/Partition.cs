using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Retention;

namespace Quorate.Kafka.Machine.Partitions;

/// <summary>How far a partition is.</summary>
/// <param name="Start">The first offset that can be read.</param>
/// <param name="Next">The offset that the next record gets.</param>
/// <param name="Bytes">Of the batches in it.</param>
public readonly record struct PartitionExtent(long Start, long Next, long Bytes)
{
    /// <summary>Where the first open transaction that has written here began; null if there is none.</summary>
    public long? FirstOpen { get; init; }

    /// <summary>How many offsets from <see cref="Next"/> on a <see cref="Reservation"/> hides. Not stored.</summary>
    public long Held { get; init; }

    /// <summary>How many offsets the reservation keeps <see cref="Stable"/> back. Not stored.</summary>
    public long HeldStable { get; init; }

    /// <summary>The last stable offset: what is before it is decided, and all that readers of committed records get.</summary>
    public long Stable => FirstOpen is { } first ? Math.Max(first, Start) : Next;

    /// <summary>Reads it from its row.</summary>
    public static PartitionExtent Read(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return Read(ref reader);
    }

    /// <summary>The same, where more follows.</summary>
    public static PartitionExtent Read(ref ByteReader reader) =>
        new((long)reader.VarUInt(), (long)reader.VarUInt(), (long)reader.VarUInt()) { FirstOpen = reader.VarInt() is >= 0 and long first ? first : null };

    /// <summary>Writes it as the beginning of its row.</summary>
    public void Write(ByteWriter to)
    {
        to.VarUInt((ulong)Start);
        to.VarUInt((ulong)Next);
        to.VarUInt((ulong)Bytes);
        to.VarInt(FirstOpen ?? -1);
    }
}

/// <summary>A partition while the machine works on it; written when what was applied is published.</summary>
internal sealed class Partition(uint number)
{
    private const long MinTombstoneRoom = 1024 * 1024; // A batch of the default maximum size.
    private const ulong ForgottenMark = ulong.MaxValue; // No limit has this value.

    /// <summary>Its number.</summary>
    public uint Number { get; } = number;

    /// <summary>How far it is.</summary>
    public PartitionExtent Extent { get; set; }

    /// <summary>The segment that is being written.</summary>
    public Segment Segment { get; set; }

    /// <summary>Bytes of all batches that were ever written to it.</summary>
    public long Written { get; set; }

    /// <summary>When it will be looked at for what is old, by the shard's clock; 0: nothing is on the agenda.</summary>
    public long LookAt { get; set; }

    /// <summary>The first offset of each leader epoch after 0 in which the partition has changed.</summary>
    public ImmutableArray<EpochStart> Epochs { get; set; } = [];

    /// <summary>
    /// The size to which tombstones may grow it; null unless its last records are tombstones that came at the quota.
    /// </summary>
    public long? QuotaLimit { get; set; }

    /// <summary>True once it has forgotten an idle producer. It is recorded from the sixth release on.</summary>
    public bool HasForgotten { get; set; }

    /// <summary>Whether it has to be written.</summary>
    public bool IsChanged { get; set; }

    /// <summary>Those who have written to it lately, by id.</summary>
    public Dictionary<long, ProducerState> Producers { get; } = [];

    /// <summary>Reads a partition; an empty one if nothing was ever written to it.</summary>
    public static Partition Read(IStoreReader store, uint number) =>
        store.TryGet(StreamRows.Partition(number), out ReadOnlySpan<byte> value) ? Read(number, value) : new(number);

    /// <summary>Reads its row.</summary>
    public static Partition Read(uint number, ReadOnlySpan<byte> value)
    {
        var partition = new Partition(number);
        var reader = new ByteReader(value);
        partition.Extent = PartitionExtent.Read(ref reader);
        partition.Segment = Segment.Read(ref reader);
        partition.LookAt = (long)reader.VarUInt();
        partition.Written = (long)reader.VarUInt();

        // No epoch 0 is ever stored, so that number marks each optional field.
        for (ByteReader rest = reader; rest.Remaining > 0 && rest.U8() == 0; reader = rest)
        {
            ulong field = rest.VarUInt();
            if (field == ForgottenMark) { partition.HasForgotten = true; }
            else { partition.QuotaLimit = (long)field; }
        }

        partition.Epochs = EpochStart.ReadAll(ref reader);
        return partition;
    }

    /// <summary>Returns the <see cref="QuotaLimit"/>. The first tombstone at the quota fixes it.</summary>
    public long LimitForTombstones() =>
        QuotaLimit ?? (Extent.Bytes + Math.Min(Extent.Bytes, MinTombstoneRoom + (Extent.Bytes / 10)));

    /// <summary>Writes its row.</summary>
    public void Write(ByteWriter to)
    {
        Extent.Write(to);
        Segment.Write(to);
        to.VarUInt((ulong)LookAt);
        to.VarUInt((ulong)Written);
        if (QuotaLimit is { } limit)
        {
            to.U8(0);
            to.VarUInt((ulong)limit);
        }

        if (HasForgotten)
        {
            to.U8(0);
            to.VarUInt(ForgottenMark);
        }

        EpochStart.WriteAll(to, Epochs);
    }
}
