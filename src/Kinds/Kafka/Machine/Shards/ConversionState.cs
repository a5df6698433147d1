using Quorate.Core;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>How far the <see cref="Conversion"/> is. Its row exists from the first step on, for ever.</summary>
/// <param name="Percent">An estimate, which is 100 exactly when all partitions are in their slots.</param>
/// <param name="Moved">The number of partitions that have moved.</param>
/// <param name="Topic">All topics before this name have moved.</param>
/// <param name="Copy">The partition of that topic that is being copied; null if there is none.</param>
internal sealed record ConversionState(int Percent, int Moved, string Topic, PartitionCopy? Copy)
{
    /// <summary>Reads it from a shard; null if no conversion has begun.</summary>
    public static ConversionState? Read(IStoreReader store) =>
        store.TryGet(StreamRows.Conversion, out ReadOnlySpan<byte> value) ? Read(value) : null;

    /// <summary>Reads its row; null if that is malformed.</summary>
    public static ConversionState? Read(ReadOnlySpan<byte> value)
    {
        var from = new ByteReader(value);
        var state = new ConversionState(
            from.ReadCount(100), from.ReadCount(int.MaxValue), from.Text(),
            from.Remaining > 0 ? PartitionCopy.Read(ref from) : null);
        return from.AtEnd ? state : null;
    }

    /// <summary>Writes its row.</summary>
    public void Write(IStoreWriter store)
    {
        var row = new ByteWriter();
        row.VarUInt((ulong)Percent);
        row.VarUInt((ulong)Moved);
        row.Text(Topic);
        Copy?.Write(row);
        store.Put(StreamRows.Conversion, row.Written);
    }
}
