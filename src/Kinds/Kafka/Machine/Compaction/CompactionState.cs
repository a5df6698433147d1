using Quorate.Core;

namespace Quorate.Kafka.Machine.Compaction;

/// <summary>What is known of a partition's compaction. Its row is written at the end of a pass.</summary>
/// <param name="End">Before this offset only the last record of each key is left.</param>
/// <param name="Written">What had been written to the partition by then, in bytes: what is more is new.</param>
/// <param name="HasTombstones">Whether there are records that delete a key, or markers of aborted transactions.</param>
/// <param name="TombstonesEnd">Those before this offset have been alone, without older records of their keys or of their transactions, ...</param>
/// <param name="TombstonesSince">... since this time of the shard's clock. Readers who saw the older ones have so long to come to them.</param>
internal readonly record struct CompactionState(long End, long Written, bool HasTombstones, long TombstonesEnd, long TombstonesSince)
{
    /// <summary>Reads that of a partition.</summary>
    public static CompactionState Read(IStoreReader store, uint partition)
    {
        if (!store.TryGet(StreamRows.Compaction(partition), out ReadOnlySpan<byte> value)) { return default; }
        var reader = new ByteReader(value);
        return new((long)reader.VarUInt(), (long)reader.VarUInt(), reader.Bool(), (long)reader.VarUInt(), (long)reader.VarUInt());
    }

    /// <summary>Writes its row.</summary>
    public void Write(IStoreWriter store, uint partition)
    {
        var value = new ByteWriter(32);
        value.VarUInt((ulong)End);
        value.VarUInt((ulong)Written);
        value.Bool(HasTombstones);
        value.VarUInt((ulong)TombstonesEnd);
        value.VarUInt((ulong)TombstonesSince);
        store.Put(StreamRows.Compaction(partition), value.Written);
    }
}
